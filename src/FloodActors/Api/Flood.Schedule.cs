using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using FloodActors.Keys;
using FloodActors.Payloads;

namespace FloodActors;

/// <content>Issues and applies changes of the schedule. An outbox keeps a change between the two steps.</content>
public sealed partial class Flood
{
    /// <summary>The time that due times are compared with.</summary>
    internal DateTimeOffset ScheduleTime => (TestClock ?? TimeProvider.System).GetUtcNow().ToUniversalTime();

    internal long ScheduleTicks => ScheduleTime.UtcTicks;

    /// <summary>Traces a publish, and returns the change that schedules its message under a given or new id.</summary>
    internal async Task<(string Id, ScheduleChange Change)> IssueScheduleAsync(
        string topic, PreparedAppend append, DateTimeOffset dueAt, string? id)
    {
        ThrowIfCannotSchedule(topic);
        id ??= Guid.CreateVersion7().ToString();
        var utf8 = TopicCodecAndKey.Checked(nameof(id), id, TopicCodecAndKey.MaxKey);
        if (append is { Rejection: null, Request: var request })
        {
            // Derive the nonce from the due time and the id, so that equal calls yield one content id. A replica that
            // repeats the call after the message has been published then creates no second message.
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{dueAt.UtcTicks} {id}"));
            var body = NonceEnvelope.WithNonce(
                request.Kind, request.Body.Span, BinaryPrimitives.ReadInt64BigEndian(hash));
            var contentId = _shared.Codec.ContentId(request.Kind, body, request.Header);
            append = append with { Request = request with { Body = body, ContentId = contentId } };
        }
        var record = ScheduledMessage.Encode(utf8, dueAt, Defer(topic, append));
        return (id, (await IssueChangeAsync(topic, utf8, record).ConfigureAwait(false)).Change);
    }

    /// <summary>Returns the change that cancels a scheduled message, and whether this node has the message.</summary>
    internal Task<(ScheduleChange Change, bool IsWaiting)> IssueCancellationAsync(string topic, string id) =>
        IssueChangeAsync(topic, TopicCodecAndKey.Checked(nameof(id), id, TopicCodecAndKey.MaxKey), null);

    /// <summary>Applies a change. The default durability is <see cref="Nodes.Node.ScheduleDurability"/>.</summary>
    internal async Task<AppendResult> ChangeScheduleAsync(ScheduleChange change, DurabilityLevel? until = null)
    {
        var result = CheckSize(change) is { } tooLarge ? new Rejected(tooLarge)
            : await AwaitAppendAsync(Call<AppendResult>((node, answer, at) =>
                node.ChangeSchedule(change, until ?? node.ScheduleDurability, answer, at))).ConfigureAwait(false);
        if (result is Rejected rejected) Reject(rejected.Rejection);
        return result;
    }

    /// <summary>Returns the messages to publish, their durability, and the due time of the next message.</summary>
    internal Task<(List<ScheduledMessage> Batch, DurabilityLevel Until, long NextDueTicks)> TakeScheduledBatchAsync(
        long ticks) =>
        Call<(List<ScheduledMessage>, DurabilityLevel, long)>((node, answer, at) => answer.Complete(
            (node.TakeScheduledBatch(ticks, at), node.DueMessageDurability, node.State.Keys.Schedule.NextDueTicks)));

    private async Task<(ScheduleChange Change, bool IsWaiting)> IssueChangeAsync(
        string topic, byte[] id, byte[]? record)
    {
        var header = ScheduleChange.CreateHeader(
            TopicCodecAndKey.Checked(nameof(topic), topic, TopicCodecAndKey.MaxTopic), id, removes: record is null);
        var (change, isWaiting, isUsed, refusal) =
            await Call<(ScheduleChange, bool, bool, FloodRejection?)>((node, answer, at) =>
            {
                var keys = node.State.Keys;
                var issued = keys.IssueChange(header, record, at);
                answer.Complete(
                    (issued, keys.EntryOf(header)?.IsRemoved == false, keys.Schedule.IsUsed, keys.Check(issued)));
            }).ConfigureAwait(false);
        // A node without a store, such as the CLI's, can cancel messages once it has received a schedule.
        if (record is null && !isUsed) ThrowIfCannotSchedule(topic);
        return (refusal ?? CheckSize(change)) is { } rejection
            ? throw new FloodRejectedException(Reject(rejection)) : (change, isWaiting);
    }

    private FloodRejection? CheckSize(ScheduleChange change) => change.Body.Length > Settings.MaxMessageSize
        ? PayloadCodec.TooLarge(change.Body.Length, Settings.MaxMessageSize) : null;

    private string SettingsPath => Name == DefaultName ? "flood" : $"flood.instances.{Name}";

    /// <summary>Refuses a feature that needs a store. Its description begins the error message.</summary>
    internal void ThrowIfNoStore(string feature)
    {
        if (Settings.StorePath.Length == 0)
            throw new InvalidOperationException(
                $"{feature} needs a store, but this flood has no store. Give every node its own file:\n"
                + $"{SettingsPath}.store.path = \"data/flood.db\"");
    }

    /// <summary>Refuses a feature that repeats messages. Its description begins the error message.</summary>
    internal void ThrowIfSequenceIds(string feature)
    {
        if (Settings.MessageId != MessageIdMode.Content)
            throw new InvalidOperationException(
                $"{feature} needs {SettingsPath}.message-id = content, because sequence ids cannot recognize a "
                + "message that is published again. Change the setting on all nodes, or use another named flood.");
    }

    private void ThrowIfCannotSchedule(string topic)
    {
        if (topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal))
            throw new ArgumentException($"Topics that start with {ReservedTopics.Prefix} are reserved.", nameof(topic));
        ThrowIfNoStore("A scheduled message");
        ThrowIfSequenceIds("A scheduled message");
    }

    /// <summary>Starts the scheduler once this node has a scheduled message, so other floods pay nothing.</summary>
    private void StartSchedulerOnFirstUse()
    {
        if (Settings.StorePath.Length == 0) return;
        Tell((node, _) =>
        {
            var schedule = node.State.Keys.Schedule;
            if (schedule.Changed is not null) return; // another Flood object of this node was first
            var scheduler = new Lazy<IMessageScheduler?>(LoadScheduler);
            schedule.Changed = () => scheduler.Value?.Wake();
            if (schedule.IsUsed) schedule.Changed();
        });
    }

    /// <summary>Returns null if the application lacks FloodActors.Together. The node then only keeps copies.</summary>
    [UnconditionalSuppressMessage(
        "Trimming", "IL2026", Justification = "The name of the type is a constant, so it is kept with its package.")]
    private IMessageScheduler? LoadScheduler() =>
        new ScheduledMessages.MessageScheduler(this);
}

/// <summary>Publishes scheduled messages when they are due.</summary>
internal interface IMessageScheduler
{
    /// <summary>Makes the scheduler look for due messages. Called on the node's thread.</summary>
    void Wake();
}

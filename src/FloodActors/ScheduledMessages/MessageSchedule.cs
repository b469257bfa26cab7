using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FloodActors.Keys;
using FloodActors.Payloads;

namespace FloodActors.ScheduledMessages;

/// <summary>What a node knows about a change of the schedule, and about the message that it schedules.</summary>
/// <param name="Latest">The latest version of the change's key; null if the key is unknown.</param>
/// <param name="Waiting">The message that waits under that key, or null.</param>
/// <param name="IsSeen">Whether the node remembers that the message has been published.</param>
internal readonly record struct ScheduleLookup(ScheduleVersion? Latest, ScheduledMessage? Waiting, bool IsSeen);

/// <summary>Issues and applies changes of the schedule. An outbox keeps a change between the two steps.</summary>
internal sealed class MessageSchedule(Flood flood)
{
    /// <summary>Traces a publish, and returns the change that schedules its message under a given or new id.</summary>
    public async Task<(string Id, ScheduleChange Change)> IssueAsync(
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
            var contentId = flood.PayloadCodec.ContentId(request.Kind, body, request.Header);
            append = append with { Request = request with { Body = body, ContentId = contentId } };
        }
        var record = ScheduledMessage.Encode(utf8, dueAt, flood.Services.Deferred.Defer(topic, append));
        return (id, (await IssueChangeAsync(topic, utf8, record).ConfigureAwait(false)).Change);
    }

    /// <summary>Returns the change that cancels a scheduled message, and whether this node has the message.</summary>
    public Task<(ScheduleChange Change, bool IsWaiting)> IssueCancellationAsync(string topic, string id) =>
        IssueChangeAsync(topic, TopicCodecAndKey.Checked(nameof(id), id, TopicCodecAndKey.MaxKey), null);

    /// <summary>
    /// Prepares a job for publishing at a later time, and records the trace span of the publish now. Returns the job's
    /// message id, and the change that the caller must apply to add the job to the scheduled messages.
    /// </summary>
    /// <remarks>
    /// Every scheduled message has a text id under which it is scheduled, and a message id, which is a hash that covers
    /// a nonce in the body. For other scheduled messages, the nonce is derived from the text id and the due time. A job
    /// keeps its random nonce, and uses its message id as the text id, so the message id alone identifies the job both
    /// before and after it is published.
    /// </remarks>
    public async Task<(MessageId Id, ScheduleChange Change)> IssueJobAsync(
        string topic, PreparedAppend append, DateTimeOffset dueAt)
    {
        ThrowIfCannotSchedule(topic);
        var message = flood.Services.Deferred.Defer(topic, append);
        var id = TopicCodecAndKey.Checked("id", message.ContentId.ToString(), TopicCodecAndKey.MaxKey);
        var (change, _) =
            await IssueChangeAsync(topic, id, ScheduledMessage.Encode(id, dueAt, message)).ConfigureAwait(false);
        return (message.ContentId, change);
    }

    /// <summary>
    /// Returns the topic and due time of a job that is among this node's scheduled messages; otherwise null. The lookup
    /// takes constant time.
    /// </summary>
    public Task<(string Topic, DateTimeOffset DueAt)?> FindJobAsync(MessageId id) =>
        flood.Invoke<(string, DateTimeOffset)?>(
            node => node.State.Keys.Schedule.FindJob(id) is { } job ? (job.Topic, job.DueAt) : null);

    /// <summary>Looks up changes and the ids of their messages, all at one moment. Either may be absent.</summary>
    public Task<List<ScheduleLookup>> LookUpAsync(IEnumerable<(ScheduleChange? Change, MessageId? Id)> items)
    {
        var wanted = items.ToList();
        return flood.Invoke(node => wanted.ConvertAll(item =>
        {
            var (keys, isSeen) = (node.State.Keys, item.Id is { } id && node.State.HasSeen(id));
            if (item.Change is not { } change) return new ScheduleLookup(null, null, isSeen);
            var waiting = keys.EntryOf(change.Header) is { } entry ? keys.Schedule.Find(entry) : null;
            return new ScheduleLookup(keys.FindLatest(change), waiting, isSeen);
        }));
    }

    /// <summary>Returns the waiting messages, ordered by due time, topic and id. Null matches any name.</summary>
    public async Task<IReadOnlyList<ScheduledMessage>> ListAsync(
        string? topic = null, string? id = null, CancellationToken cancellation = default)
    {
        var messages = await flood.Invoke(node => node.State.Keys.Schedule.Messages.ToArray())
            .WaitAsync(cancellation).ConfigureAwait(false);
        return [.. messages.Where(one => (id is null || one.Id == id) && (topic is null || one.Topic == topic))
            .OrderBy(message => message.DueTicks)
            .ThenBy(message => message.Topic, StringComparer.Ordinal)
            .ThenBy(message => message.Id, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Adds, replaces or cancels a scheduled message, and throws unless that change reaches the
    /// <paramref name="required"/> durability. If that is null, it waits as <see cref="StoreConfirmation"/> describes.
    /// A node without a store waits for nothing.
    /// </summary>
    public async Task ApplyAsync(
        string topic, ScheduleChange change, DurabilityLevel? required, CancellationToken cancellation)
    {
        if (!MessageHeader.IsRemoval(change.Header))
            await flood.Services.Ledger.EnsureJobGroupAsync(topic).ConfigureAwait(false);
        // A scheduled message is accepted work, so it waits at least for this node's disk.
        if (required is { IsInMemory: true }) required = DurabilityLevel.OnDisk;
        var result = await AttemptAsync(required).ConfigureAwait(false);
        if (flood.Settings.StorePath.Length == 0) return;
        if (required is null) await StoreConfirmation.EnsureAsync(result, AttemptAsync, topic).ConfigureAwait(false);
        else FloodDurabilityException.ThrowIfNotReached(result, required, topic);

        Task<Appended> AttemptAsync(DurabilityLevel? until) =>
            ChangeAsync(change, until).WaitAsync(cancellation).OrThrow();
    }

    /// <summary>Applies a change. The default durability is <see cref="Nodes.Node.ScheduleDurability"/>.</summary>
    public async Task<AppendResult> ChangeAsync(ScheduleChange change, DurabilityLevel? until = null)
    {
        var result = CheckSize(change) is { } tooLarge ? new Rejected(tooLarge)
            : await flood.AwaitAppendAsync(flood.Call<AppendResult>((node, answer, at) =>
                node.ChangeSchedule(change, until ?? node.ScheduleDurability, answer, at))).ConfigureAwait(false);
        if (result is Rejected rejected) flood.Reject(rejected.Rejection);
        return result;
    }

    /// <summary>Returns the messages to publish, their durability, and the due time of the next message.</summary>
    public Task<(List<ScheduledMessage> Batch, DurabilityLevel Until, long NextDueTicks)> TakeBatchAsync(
        long ticks) =>
        flood.Call<(List<ScheduledMessage>, DurabilityLevel, long)>((node, answer, at) => answer.Complete(
            (node.TakeScheduledBatch(ticks, at), node.DueMessageDurability, node.State.Keys.Schedule.NextDueTicks)));

    private async Task<(ScheduleChange Change, bool IsWaiting)> IssueChangeAsync(
        string topic, byte[] id, byte[]? record)
    {
        var header = ScheduleChange.CreateHeader(
            TopicCodecAndKey.Checked(nameof(topic), topic, TopicCodecAndKey.MaxTopic), id, removes: record is null);
        var (change, isWaiting, isUsed, refusal) =
            await flood.Call<(ScheduleChange, bool, bool, FloodRejection?)>((node, answer, at) =>
            {
                var keys = node.State.Keys;
                var issued = keys.IssueChange(header, record, at);
                answer.Complete(
                    (issued, keys.EntryOf(header)?.IsRemoved == false, keys.Schedule.IsUsed, keys.Check(issued)));
            }).ConfigureAwait(false);
        // A node without a store, such as the CLI's, can cancel messages once it has received a schedule.
        if (record is null && !isUsed) ThrowIfCannotSchedule(topic);
        return (refusal ?? CheckSize(change)) is { } rejection
            ? throw new FloodRejectedException(flood.Reject(rejection)) : (change, isWaiting);
    }

    private FloodRejection? CheckSize(ScheduleChange change) => change.Body.Length > flood.Settings.MaxMessageSize
        ? PayloadCodec.TooLarge(change.Body.Length, flood.Settings.MaxMessageSize) : null;

    private void ThrowIfCannotSchedule(string topic)
    {
        if (topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal))
            throw new ArgumentException($"Topics that start with {ReservedTopics.Prefix} are reserved.", nameof(topic));
        flood.ThrowIfNoStore("A scheduled message");
        flood.ThrowIfSequenceIds("A scheduled message");
    }

    /// <summary>Starts the scheduler once this node has a scheduled message, so other floods pay nothing.</summary>
    public void StartSchedulerOnFirstUse() => flood.Tell((node, _) =>
    {
        var schedule = node.State.Keys.Schedule;
        var scheduler = new Lazy<MessageScheduler>(() => new MessageScheduler(flood));
        schedule.Changed = () => scheduler.Value.Wake();
        if (schedule.IsUsed) schedule.Changed();
    });
}

using System.Text;
using FloodActors.Ingest;
using FloodActors.Keys;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Wire;

namespace FloodActors.ScheduledMessages;

/// <summary>
/// Splits a publish into two steps, between which an outbox or the schedule keeps the encoded message. The first step
/// fixes the nonce and thus the content id, so any node can repeat the second step without creating another message.
/// </summary>
internal sealed class DeferredAppender(Flood flood)
{
    /// <summary>Records the publish span now, and returns the encoded message without appending it.</summary>
    /// <exception cref="FloodRejectedException">The message cannot be encoded, or its topic is not stored.</exception>
    public AppendRequest Defer(string topic, in PreparedAppend append)
    {
        var rejection = append.Rejection
            ?? (flood.Settings.WhyNotStored(topic) is { } why ? flood.Reject(ValidationFilter.NotStored(why)) : null);
        var span = flood.StartAppendSpan(append.Subject);
        var request = flood.Traced(append).Request;
        flood.EndSpan(span, rejection is null ? new Appended(request.ContentId, true) : new Rejected(rejection));
        return rejection is null ? request : throw new FloodRejectedException(rejection);
    }

    /// <summary>
    /// Appends messages from <see cref="Defer"/> and encoded changes of the schedule, in order. The results end before
    /// the first message that a full append queue or a rate limit has rejected; the caller retries from there. If a
    /// topic has no room for a message, its later messages are rejected too.
    /// </summary>
    /// <exception cref="FloodRejectedException">The node is leaving, or the node or its store has failed.</exception>
    public async Task<AppendResult[]> AppendAsync(
        IEnumerable<(PayloadKind Kind, byte[] Header, byte[] Body)> messages, DurabilityLevel until)
    {
        var batch = messages.Select(one => (Message: one, Change: ScheduleChange.TryDecode(one.Header, one.Body)))
            .ToList();
        var jobTopics = batch.Select(one => JobTopicOf(one.Message.Header, one.Change)).OfType<string>();
        foreach (var topic in jobTopics.Distinct())
            await flood.Services.Ledger.EnsureJobGroupAsync(topic).ConfigureAwait(false);
        var (appends, sequences) = (new List<Task<AppendResult>>(), new Dictionary<string, AppendSequence>());
        // Concurrent appends keep their order, and share one fsync.
        foreach (var ((kind, header, body), change) in batch)
        {
            var append = change is null
                ? AppendAsync(kind, header, body, until, sequences) : flood.Services.Schedule.ChangeAsync(change);
            appends.Add(append);
            // Stop if the append queue is full, because a later message might find room and overtake this one.
            if (append.IsCompleted && IsThrottled(await append.ConfigureAwait(false))) break;
        }
        var results = await Task.WhenAll(appends).ConfigureAwait(false);
        foreach (var rejection in results.OfType<Rejected>().Select(rejected => rejected.Rejection))
            if (rejection.Reason is RejectReason.Leaving or RejectReason.Failed or RejectReason.StoreFailed)
                throw new FloodRejectedException(rejection);
        return [.. results.TakeWhile(result => !IsThrottled(result))];
    }

    /// <summary>
    /// Returns the id that a message encoded by <see cref="Defer"/> gets when it is appended. The id is a hash of the
    /// encoded message, so it is the same whichever node appends the message.
    /// </summary>
    public MessageId IdOf(PayloadKind kind, byte[] header, byte[] body) =>
        flood.PayloadCodec.ContentId(kind, body, header);

    /// <summary>Returns whether a peer's store can confirm appends, and the end of the log.</summary>
    public Task<(PeerStoreState Stores, long LogEnd)> GetStoresAsync() =>
        flood.Invoke(node => (node.Expected.PeerStores.State, node.State.Log.Next));

    /// <summary>
    /// Returns whether the node would accept a new message of a topic now. <see cref="ReservedTopics.Scheduled"/>
    /// stands for the schedule.
    /// </summary>
    public Task<bool> HasRoomAsync(string topic) => flood.Invoke(node => topic == ReservedTopics.Scheduled
        ? !node.State.Keys.Schedule.IsFull : node.State.Backlogs.Check(Encoding.UTF8.GetBytes(topic)) is null);

    /// <summary>Returns the topic of a job, or of a change that schedules one; otherwise null.</summary>
    private static string? JobTopicOf(byte[] messageHeader, ScheduleChange? change)
    {
        var header = change is null ? messageHeader : ScheduledMessage.TryDecode(change.Body.Span)?.Header;
        return header is not null && MessageHeader.Validate(header) is null && JobTopics.Has(header)
            ? MessageHeader.TextOf(MessageHeader.TopicOf(header)) : null;
    }

    private static bool IsThrottled(AppendResult result) => result is Rejected { Rejection: var (reason, message) }
        && (reason == RejectReason.Busy || message.EndsWith(FloodLimits.TooMany, StringComparison.Ordinal));

    /// <summary>
    /// Appends one message, and paces the caller. The message is checked again, because a node with other settings may
    /// have encoded it. If the append queue rejects the message, the task is already complete.
    /// </summary>
    private async Task<AppendResult> AppendAsync(
        PayloadKind kind, byte[] header, byte[] body, DurabilityLevel until,
        Dictionary<string, AppendSequence> sequences)
    {
        if (body.Length > flood.Settings.MaxMessageSize)
            return new Rejected(flood.Reject(PayloadCodec.TooLarge(body.Length, flood.Settings.MaxMessageSize)));
        if (!Enum.IsDefined(kind) || MessageHeader.Validate(header) is not null || MessageHeader.TopicOf(header).IsEmpty
            || MessageHeader.AppendedAt(header) is null || NonceEnvelope.NonceOf(header, kind, body) is null)
            return new Rejected(flood.Reject(new FloodRejection(
                RejectReason.NotSerializable, "The encoded message is damaged. Delete it, and publish it again.")));
        var topic = Encoding.UTF8.GetString(MessageHeader.TopicOf(header));
        if (!sequences.TryGetValue(topic, out var sequence)) sequences[topic] = sequence = new AppendSequence();
        var request = new AppendRequest(kind, body, IdOf(kind, header, body), null)
        {
            Header = header, Until = until with { EndsWhenRefused = true }, Sequence = sequence,
        };
        var result = await flood.EnqueueAsync(new PreparedAppend(null, request)).ConfigureAwait(false);
        if (!flood.Throttle.IsOpen && result is Appended { IsNew: true })
            await flood.Throttle.WaitAsync(request, CancellationToken.None).ConfigureAwait(false);
        return result;
    }
}

using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <content>
/// Handles requests to retry dead-lettered messages. Each request has an id, which the member that carries it out
/// reports. All members therefore agree on the open requests, in whatever order they read the records.
/// </content>
internal sealed partial class GroupDeadLetterTracker
{
    private readonly Dictionary<MessageId, PendingRetryRequest> _requests = [];
    private readonly Dictionary<MessageId, List<PendingRetryRequest>> _requestsByMessage = [];
    private ulong _lastRequestNumber;
    private long _nextRetryCheckAt = long.MinValue;

    public MessageId[] RequestsFor(MessageId message) => _requests.Count > 0
        && _requestsByMessage.TryGetValue(message, out var open) ? [.. open.Select(one => one.Request.Id)] : [];

    /// <summary>
    /// Returns the hash of a dead letter's ordering key, or of its id if the key is unknown. The hash selects the dead
    /// letter's partition, and thereby the member that handles the message if a retry is requested.
    /// </summary>
    public ulong KeyHashOf(MessageId message) => KeyHashOf(_entries[message]);

    /// <summary>
    /// Asks the partition owners to deliver dead-lettered messages again. A listed message that is still being retried
    /// skips its backoff instead.
    /// </summary>
    public void RequestRetry(IEnumerable<MessageId> messages, RetryTrigger trigger = RetryTrigger.Operator)
    {
        var requests = new List<RetryRequest>();
        foreach (var entry in InPublishOrder(messages.Where(_entries.ContainsKey).Select(id => _entries[id])))
        {
            var id = entry.Id;
            if (entry.IsDead) requests.Add(new RetryRequest(NewRequestId(), id, KeyHashOf(entry), Trigger: trigger));
            else if (context.Queues.Find(id) is { } item) context.Queues.Expedite(item);
        }
        foreach (var batch in requests.Chunk(GroupRecordBatcher.MaxBatch))
            context.Records.Send(new RetryRequested(batch));
    }

    public void OnRetryRequested(RetryRequest request, long position)
    {
        var open = new PendingRetryRequest(request, position, context.Now);
        if (context.Finished.Contains(request.Id) || !_requests.TryAdd(request.Id, open)) return;
        if (!_requestsByMessage.TryGetValue(request.Message, out var all))
            _requestsByMessage[request.Message] = all = [];
        all.Add(open);
        if (request.Trigger == RetryTrigger.Operator && _entries.TryGetValue(request.Message, out var entry))
            entry.AttemptsBeforeRequest = entry.Attempts;
        if (context.Queues.Find(request.Message) is { } item) context.Queues.Expedite(item);
        _nextRetryCheckAt = long.MinValue;
    }

    /// <summary>Queues the messages of open retry requests for delivery.</summary>
    /// <param name="confirmedEnd">
    /// The position up to which the log has been read. A retry request before it that is still open has not been
    /// carried out by any member.
    /// </param>
    /// <param name="view">The current partition assignment.</param>
    /// <param name="isRunning">Tells whether this member still runs an earlier attempt at a message.</param>
    public void AdmitRetries(long confirmedEnd, View view, Func<MessageId, bool> isRunning)
    {
        if (_requests.Count == 0 || context.Now < _nextRetryCheckAt) return;
        _nextRetryCheckAt = context.Now + SweepIntervalMs;
        foreach (var (id, all) in _requestsByMessage.ToList())
        {
            if (all[^1].Position >= confirmedEnd || isRunning(id)) continue;
            var entry = _entries.GetValueOrDefault(id);
            // The ordering key's hash selects the partition. Prefer the hash that this member computed, because the
            // requesting member may use another ordering key version. A forwarded request's hash overrides both.
            var forwarded = all.FindLast(one => one.Request.IsForwarded);
            var keyHash = forwarded?.Request.KeyHash ?? entry?.KeyHash ?? all[0].Request.KeyHash;
            var isOwn = context.Queues.Startable.Contains(PartitionSet.PartitionOf(keyHash));
            if (context.Queues.Find(id) is { } item)
            {
                if (!item.IsDeadLetterRetry || item.KeyHash == keyHash) continue;
                context.Queues.Close(item);
            }
            // Several members may request an automatic retry. The first one that fails makes the others obsolete.
            var isObsolete = isOwn && entry is { SuspectedAt: null } && AutomaticRetryOf(id) is not null;
            if (isObsolete || context.Finished.Contains(id))
            {
                foreach (var request in RequestsFor(id)) Serve(request, isReported: isOwn);
            }
            else if (entry is { IsDead: true, HasCopy: true })
            {
                context.Queues.Add(new WorkItem(id, all[0].Position, keyHash)
                {
                    IsDeadLetterRetry = true, AdmittedAt = context.Now, ReceivedUnixMs = context.Driver.UnixTimeMs,
                });
            }
            else if (isOwn && context.Now - all[^1].ReadAt >= context.Timeouts.AckTimeoutMs)
            {
                ForwardOrDecline(id, forwarded is null ? view.PartitionsOf(all[^1].Request.Id.High) : default);
            }
        }
    }

    /// <summary>
    /// Declines a retry because the local copy of the message disappeared while the retry was starting.
    /// </summary>
    public void DeclineRetry(WorkItem item) => ForwardOrDecline(item.Id, default);

    /// <summary>
    /// Handles a request to retry a dead-lettered message of which this member has no copy. The request is forwarded to
    /// the requesting member if that member owns a partition, and is otherwise declined. The requesting member
    /// has the only copy of a dead letter that was never replicated.
    /// </summary>
    private void ForwardOrDecline(MessageId id, PartitionSet requesterPartitions)
    {
        var requests = RequestsFor(id);
        if (requesterPartitions.IsEmpty())
        {
            context.Report(
                GroupDiagnosticEventKind.AttemptFailed,
                $"Message {id} cannot be retried, because this member has no copy of it");
            context.Records.Send(new WorkDeadLettered(id, OwnerLacksMessage, Attempts: 0, requests));
        }
        else
        {
            var keyHash = 0UL;
            while (!requesterPartitions.Contains(PartitionSet.PartitionOf(keyHash))) keyHash++;
            context.Records.Send(
                new RetryRequested([new RetryRequest(NewRequestId(), id, keyHash, IsForwarded: true)]));
        }
        foreach (var request in requests) Serve(request, isReported: !requesterPartitions.IsEmpty());
    }

    /// <summary>Brings the next check forward only if a request waits, because a check visits all requests.</summary>
    private void CheckRetrySoon(MessageId message)
    {
        if (_requestsByMessage.ContainsKey(message)) _nextRetryCheckAt = long.MinValue;
    }

    private void Serve(MessageId request, bool isReported)
    {
        if (isReported) context.Records.AddCompleted(request);
        context.Finished.Add(request);
        OnRequestOrMessageFinished(request);
    }

    private void OnRequestOrMessageFinished(MessageId id)
    {
        if (!_requests.Remove(id, out var served)) return;
        var message = served.Request.Message;
        var all = _requestsByMessage[message];
        all.Remove(served);
        if (all.Count > 0) return;
        _requestsByMessage.Remove(message);
        if (context.Queues.Find(message) is { IsDeadLetterRetry: true } item) context.Queues.Close(item);
    }

    /// <summary>Restores each publisher's order, because retries of one ordering key run in request order.</summary>
    private static IEnumerable<TrackedDeadLetter> InPublishOrder(IEnumerable<TrackedDeadLetter> entries) =>
        entries.OrderBy(entry => (entry.SequenceId.High, entry.SequenceId.Low, entry.Position));

    private static ulong KeyHashOf(TrackedDeadLetter entry) => entry.KeyHash ?? PartitionSet.KeyHashOf(entry.Id);

    private MessageId NewRequestId() => new(context.Self.Id, ++_lastRequestNumber);

    private sealed record PendingRetryRequest(RetryRequest Request, long Position, long ReadAt);
}

using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The log to which a <see cref="GroupRecordQueue"/> appends.</summary>
internal interface IGroupRecordLog
{
    /// <summary>
    /// Starts to append a record, and calls <see cref="GroupRecordQueue.OnAccepted"/> once the node has accepted it. If
    /// the node rejects the started append, the implementation calls <see cref="GroupRecordQueue.OnRejected"/>, and
    /// tries again after <see cref="GroupRecordQueue.RejectedRetryMs"/>, as often as necessary.
    /// </summary>
    /// <returns>
    /// Null if the append has started. Otherwise the rejection with which the node has refused the record at once, as
    /// <see cref="RejectReason.Busy"/> or <see cref="RejectReason.TooLarge"/>. The implementation does not retry such a
    /// record, which remains the caller's responsibility.
    /// </returns>
    FloodRejection? TryAppend(GroupMessageDto record);

    /// <summary>
    /// Appends a record and waits for the disk in the background. Then calls
    /// <see cref="GroupMemberStateMachine.OnFlushed"/> with <paramref name="ticket"/>, which identifies this flush.
    /// </summary>
    void Flush(GroupMessageDto record, long ticket);

    /// <summary>
    /// Starts to append a record although the node delays or rejects appends, and calls
    /// <see cref="GroupRecordQueue.OnAccepted"/> once the store has written the record or has failed.
    /// </summary>
    /// <returns>Null, or the rejection of a record that is too large.</returns>
    FloodRejection? TryForce(GroupMessageDto record);
}

/// <summary>
/// Decides when a group member's records are appended to the log, when a flush (a request to make those records
/// durable) fails, and how a stopping member saves its last records. The class has no clock or threads, so the group
/// simulator can run the same code as production. It is not thread-safe.
/// </summary>
internal sealed class GroupRecordQueue(IGroupRecordLog log, ILoggingAdapter logger)
{
    /// <summary>
    /// The interval at which the queue's owner calls <see cref="Send"/> while records are unsent, and
    /// <see cref="MayStop"/> while the member is stopping.
    /// </summary>
    public const int PollMs = 20;

    public const int RejectedRetryMs = 250;

    /// <summary>How long a member that is stopping waits for its last records to be stored.</summary>
    public const long StopTimeoutMs = 5_000;

    /// <summary>
    /// How long a member that is stopping waits for the node to accept its results, before it forces them into the log.
    /// The wait outlasts the one-second window of a rate limit, and leaves the rest of the stop's time to the store.
    /// </summary>
    public const long ForceAfterMs = 2_000;

    private readonly List<GroupMessageDto> _unconfirmedResults = []; // the started results that have not been forced
    private readonly LinkedList<(GroupMessageDto Record, long? FlushTicket)> _unsent = new();
    private int _unconfirmed; // the number of records whose append has started but has not been accepted yet
    private bool _hasReportedRejection;
    private long? _stoppedAt;

    public bool HasUnsent => _unsent.Count > 0;

    public void Add(GroupMessageDto record) => _unsent.AddLast((record, null));

    /// <summary>
    /// Queues a flush, which makes the earlier records durable by appending an empty record and waiting for the disk.
    /// </summary>
    public void AddFlush(GroupMessageDto envelope, long ticket) => _unsent.AddLast((envelope, ticket));

    /// <summary>Drops the unsent records, when an internal error has stopped the member.</summary>
    public void Clear() => _unsent.Clear();

    /// <summary>
    /// Appends the queued records to the log in order. A record that a busy node rejects stays at the head of the
    /// queue, and holds back the later ones. Otherwise the member's acknowledgement of a rebalance could overtake its
    /// report of a finished message, and the partition's new owner would handle that message again.
    /// </summary>
    public void Send()
    {
        while (_unsent.First is { Value: var next })
        {
            // Flushes and rebalance acknowledgements wait until the node has accepted all earlier records. A proposed
            // partition assignment (View) waits too, because it counts as its author's acknowledgement.
            var mustWait = next.FlushTicket is not null || next.Record is { Ack: not null } or { View: not null };
            if (mustWait && _unconfirmed > 0) return;
            if (next.FlushTicket is { } ticket) log.Flush(next.Record, ticket);
            else if (log.TryAppend(next.Record) is not { } rejection) OnStarted(next.Record);
            else if (rejection.Reason == RejectReason.TooLarge) QueueSmallerRecords(_unsent.First, rejection);
            else return;
            _unsent.RemoveFirst();
        }
    }

    /// <summary>
    /// Notes that the node has accepted a record. Returns true if the caller should call <see cref="Send"/> again,
    /// because all started appends have been accepted and further records are queued.
    /// </summary>
    public bool OnAccepted(GroupMessageDto record)
    {
        _unconfirmedResults.Remove(record);
        if (--_unconfirmed > 0) return false;
        _hasReportedRejection = false;
        return HasUnsent;
    }

    /// <summary>
    /// Logs that the node has rejected a record, and reports each queued flush to the member as failed. A queued flush
    /// cannot run until the rejected record is accepted, and some handler calls start only when a flush has ended, so a
    /// failing store would otherwise stop deliveries. If the member has stopped, no call is waiting, and the flush of
    /// its last records stays in the queue. A node that is leaving never accepts a record again, so the member's
    /// results are forced into its log at once.
    /// </summary>
    public void OnRejected(GroupMemberStateMachine member, FloodRejection rejection)
    {
        if (rejection.Reason == RejectReason.Leaving) ForceResults();
        else if (!_hasReportedRejection)
            logger.Warning(
                "This node rejects a group record, so handovers wait; retrying: {Reason}", rejection.Message);
        _hasReportedRejection = true;
        if (member.IsStopped) return;
        for (var (node, next) = (_unsent.First, _unsent.First?.Next); node != null; (node, next) = (next, next?.Next))
        {
            if (node.Value.FlushTicket is not { } ticket) continue;
            _unsent.Remove(node);
            member.OnFlushed(ticket, isDurable: false);
        }
    }

    /// <summary>
    /// Returns whether a stopped member may finish shutting down. It may once all its records are stored, or once
    /// <see cref="StopTimeoutMs"/> has passed since the first call of this method. From <see cref="ForceAfterMs"/> on,
    /// the method forces the member's results into the log.
    /// </summary>
    /// <param name="now">The monotonic time in milliseconds.</param>
    /// <param name="isStoreWriting">
    /// Whether the store is still busy with a flush, or with the copy of a dead-lettered or postponed message.
    /// </param>
    public bool MayStop(long now, bool isStoreWriting)
    {
        if (!isStoreWriting && !HasUnsent && _unconfirmed == 0) return true;
        var waitedMs = now - (_stoppedAt ??= now);
        if (waitedMs >= ForceAfterMs) ForceResults();
        if (waitedMs < StopTimeoutMs) return false;
        logger.Warning(
            "This member stopped while its last records were waiting for the node or its store, so the handover may "
            + "be delayed");
        return true;
    }

    /// <summary>
    /// Whether a record is a result: it changes the state of a message, so no later member could write it instead. The
    /// other records only coordinate the members, which also notice without them that this member has gone.
    /// </summary>
    private static bool IsResult(GroupMessageDto record) => record is { Completed: not null }
        or { Attempts: not null } or { DeadLettered: not null } or { Retries: not null };

    private void OnStarted(GroupMessageDto record)
    {
        _unconfirmed++;
        if (IsResult(record)) _unconfirmedResults.Add(record);
    }

    /// <summary>
    /// Forces the results that the node has not accepted into its log, in order. An append that has started cannot be
    /// withdrawn, so the log may get its record a second time, which changes no message's outcome.
    /// </summary>
    private void ForceResults()
    {
        // Queue the started results again, because they precede the unsent ones.
        for (var i = _unconfirmedResults.Count - 1; i >= 0; i--) _unsent.AddFirst((_unconfirmedResults[i], null));
        _unconfirmedResults.Clear();
        for (LinkedListNode<(GroupMessageDto Record, long?)>? node = _unsent.First, next; node is not null; node = next)
        {
            var isResult = IsResult(node.Value.Record);
            if (isResult && log.TryForce(node.Value.Record) is { } rejection) QueueSmallerRecords(node, rejection);
            else if (isResult) _unconfirmed++;
            next = node.Next;
            if (isResult) _unsent.Remove(node);
        }
    }

    /// <summary>
    /// Queues smaller records behind a record that exceeds the message size limit, which the caller removes. Two kinds
    /// of record cannot be split, and are dropped. If a proposed partition assignment is dropped, the group keeps its
    /// current one. If the acknowledgement of an assignment is dropped, the group treats this member as unresponsive.
    /// </summary>
    private void QueueSmallerRecords(LinkedListNode<(GroupMessageDto Record, long?)> last, FloodRejection rejection)
    {
        var smaller = GroupMessageCodec.Shrink(last.Value.Record);
        foreach (var record in smaller) last = _unsent.AddAfter(last, (record, null));
        if (smaller.Length > 0) return;
        logger.Error(
            "The group cannot rebalance, because one of its records is too large. Raise flood.max-message-size on "
            + "every node: {Reason}",
            rejection.Message);
    }
}

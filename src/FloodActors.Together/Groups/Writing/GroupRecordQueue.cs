using Akka.Event;

namespace FloodActors.Together.Groups;

/// <summary>The log to which a <see cref="GroupRecordQueue"/> appends.</summary>
internal interface IGroupRecordLog
{
    /// <summary>
    /// Starts to append a record, and calls <see cref="GroupRecordQueue.OnAccepted"/> once the node has accepted it.
    /// After each rejection, the log calls <see cref="GroupRecordQueue.OnRejected"/>, and appends the record again
    /// after <see cref="GroupRecordQueue.RejectedRetryMs"/>.
    /// </summary>
    /// <returns>
    /// Null, unless the node refuses the record at once as <see cref="RejectReason.Busy"/> or
    /// <see cref="RejectReason.TooLarge"/>. The record then stays with the queue.
    /// </returns>
    FloodRejection? TryAppend(GroupMessageDto record);

    /// <summary>Appends a record durably, and then calls <see cref="GroupMemberStateMachine.OnFlushed"/>.</summary>
    void Flush(GroupMessageDto record, long ticket);
}

/// <summary>
/// Decides when a group member's records are appended to the log, when a flush (a request to make those records
/// durable) fails, and how long a stopping member waits for its last records. The class has no clock or threads, so the
/// group simulator can run the same code as production. It is not thread-safe.
/// </summary>
internal sealed class GroupRecordQueue(IGroupRecordLog log, ILoggingAdapter logger)
{
    /// <summary>
    /// The interval at which the driver calls <see cref="Send"/> while records are unsent, and <see cref="MayStop"/>
    /// while the member is stopping.
    /// </summary>
    public const int PollMs = 20;

    public const int RejectedRetryMs = 250;

    /// <summary>How long a member that is stopping waits for its last records to be stored.</summary>
    public const long StopTimeoutMs = 5_000;

    private readonly LinkedList<(GroupMessageDto Record, long? FlushTicket)> _unsent = new();
    private int _unconfirmed; // the number of records whose append has started but has not been accepted yet
    private bool _hasReportedRejection;
    private long? _giveUpAt;

    public bool HasUnsent => _unsent.Count > 0;

    public void Add(GroupMessageDto record) => _unsent.AddLast((record, null));

    /// <summary>
    /// Queues a flush, which makes the earlier records durable by appending an empty record and waiting for the disk.
    /// </summary>
    public void AddFlush(GroupMessageDto envelope, long ticket) => _unsent.AddLast((envelope, ticket));

    /// <summary>Drops the unsent records of a member that has failed.</summary>
    public void Clear() => _unsent.Clear();

    /// <summary>
    /// Appends the queued records to the log in order. A record that a busy node rejects stays at the head of the
    /// queue, because the acknowledgement of a rebalance must not overtake the report of a finished message.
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
            else if (log.TryAppend(next.Record) is not { } rejection) _unconfirmed++;
            else if (rejection.Reason == RejectReason.TooLarge) QueueSmallerRecords(rejection);
            else return;
            _unsent.RemoveFirst();
        }
    }

    /// <summary>
    /// Notes that the node has accepted a record. Returns true if the caller should call <see cref="Send"/> again,
    /// because all started appends have been accepted and further records are queued.
    /// </summary>
    public bool OnAccepted()
    {
        if (--_unconfirmed > 0) return false;
        _hasReportedRejection = false;
        return HasUnsent;
    }

    /// <summary>
    /// Logs that the node has rejected a record, and fails the flushes that are queued behind that record. Handler
    /// calls wait for those flushes before they start, so a failing store would otherwise stop all deliveries. If the
    /// member has stopped, its last flush stays in the queue instead.
    /// </summary>
    public void OnRejected(GroupMemberStateMachine member, FloodRejection rejection)
    {
        if (!_hasReportedRejection && rejection.Reason != RejectReason.Leaving)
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
    /// Returns whether the driver of a stopped member may shut down: everything is stored, or
    /// <see cref="StopTimeoutMs"/> has passed since the first call of this method.
    /// </summary>
    /// <param name="now">The monotonic time in milliseconds.</param>
    /// <param name="isStoreWriting">Whether a flush or the copy of a message is still being written.</param>
    public bool MayStop(long now, bool isStoreWriting)
    {
        if (!isStoreWriting && !HasUnsent && _unconfirmed == 0) return true;
        if (now < (_giveUpAt ??= now + StopTimeoutMs)) return false;
        logger.Warning(
            "This member stopped before its last records were stored, so some messages may be handled again");
        return true;
    }

    /// <summary>
    /// Replaces the first queued record, which exceeds the message size limit, with several smaller records. A
    /// partition assignment or its acknowledgement cannot be split, and is dropped. The group then keeps its current
    /// assignment, or treats this member as unresponsive.
    /// </summary>
    private void QueueSmallerRecords(FloodRejection rejection)
    {
        var last = _unsent.First!;
        var smaller = GroupMessageCodec.Shrink(last.Value.Record);
        foreach (var record in smaller) last = _unsent.AddAfter(last, (record, null));
        if (smaller.Length > 0) return;
        logger.Error(
            "The group cannot rebalance, because one of its records is too large. Raise flood.max-message-size on "
            + "every node: {Reason}",
            rejection.Message);
    }
}

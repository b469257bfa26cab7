using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The rows for which the node has no room. They wait in the table, in one queue for each full topic and one for the
/// schedule. This class knows only the queues, so a waiting row takes no memory. See docs/internals/outbox.md.
/// </summary>
internal sealed class WaitingRows(Flood flood)
{
    /// <summary>How often the relay looks for queues that another relay has begun, as in a network partition.</summary>
    private const long SearchIntervalMs = 30_000;

    /// <summary>The shortest pause after a queue has found no room.</summary>
    private const long RetryMs = 1000;

    private readonly Dictionary<long, RowQueue> _queues = [];
    private long _searchAt = long.MinValue;

    public bool IsEmpty => _queues.Count == 0;

    public bool HasScheduleRows => _queues.ContainsKey(WaitMark.FirstOfSchedule);

    public static bool IsLackOfRoom(FloodRejection rejection) =>
        rejection.Reason is RejectReason.BacklogFull or RejectReason.KeysFull;

    /// <summary>Adds the table's queues when a search is due. The search reads one row of each queue.</summary>
    public async Task SearchAsync(OutboxTable table, CancellationToken cancellation)
    {
        if (Environment.TickCount64 < _searchAt) return;
        _searchAt = Environment.TickCount64 + SearchIntervalMs;
        for (var from = WaitMark.First; from <= WaitMark.FirstOfSchedule;)
        {
            if (await table.FindWaitingAsync(from, cancellation).ConfigureAwait(false) is not { } row) return;
            var mark = Math.Min(row.KeptBy, WaitMark.FirstOfSchedule);
            var cause = new FloodRejection(
                mark == WaitMark.FirstOfSchedule ? RejectReason.KeysFull : RejectReason.BacklogFull, row.Error ?? "");
            _queues.TryAdd(mark, new RowQueue(mark, row.Topic, cause) { FirstId = row.Id, IsUntried = true });
            from = mark + 1;
        }
    }

    /// <summary>Returns the new rows that must join a queue without an attempt, each with that queue's cause.</summary>
    public async Task<Dictionary<FloodOutboxMessage, FloodRejection>> FindHeldAsync(
        IEnumerable<FloodOutboxMessage> rows)
    {
        var held = new Dictionary<FloodOutboxMessage, FloodRejection>();
        if (IsEmpty) return held;
        var changes = new List<(FloodOutboxMessage Row, ScheduleChange Change, RowQueue Queue)>();
        foreach (var row in rows.Where(row => row.KeptBy == FloodOutboxMessage.NoRelay))
        {
            if (!_queues.TryGetValue(WaitMark.QueueOf(row), out var queue)) continue;
            if (!queue.IsOfSchedule && row.Id > queue.FirstId) held[row] = queue.Cause;
            else if (ScheduleChange.TryDecode(row.Header, row.Body) is { } change
                && !MessageHeader.IsRemoval(change.Header)) changes.Add((row, change, queue));
        }
        if (changes.Count == 0) return held;
        var found = await flood.Services.Schedule
            .LookUpAsync(changes.Select(one => ((ScheduleChange?)one.Change, (MessageId?)null))).ConfigureAwait(false);
        // A replacement needs no room, and neither does a change that has been applied or superseded.
        foreach (var ((row, change, queue), (latest, waiting, _)) in changes.Zip(found))
            if (waiting is null && !(latest?.Version >= change.Version)) held[row] = queue.Cause;
        return held;
    }

    /// <summary>Puts rows into their queues, unless they are there already.</summary>
    public async Task AddAsync(
        OutboxTable table, IEnumerable<FloodOutboxMessage> rows, FloodRejection cause, CancellationToken cancellation)
    {
        foreach (var group in rows.GroupBy(WaitMark.QueueOf))
        {
            if (!_queues.TryGetValue(group.Key, out var queue))
                _queues[group.Key] = queue = new RowQueue(group.Key, group.First().Topic, cause);
            (queue.Cause, queue.FirstId) = (cause, Math.Min(queue.FirstId, group.Min(row => row.Id)));
            FloodOutboxMessage[] added = [.. group.Where(row => row.KeptBy != WaitMark.Of(row))];
            if (added.Length > 0)
                await table.MarkWaitingAsync(added, cause.Message, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Retries one batch of each queue that has room. Returns true if more should follow at once.</summary>
    /// <param name="table">The table.</param>
    /// <param name="upToId">The highest id to retry. A later row could overtake one that has not been read yet.</param>
    /// <param name="publish">Publishes a batch, and returns true if all of its rows have left the queue.</param>
    /// <param name="cancellation">Cancels the statements.</param>
    public async Task<bool> RetryAsync(
        OutboxTable table, long upToId, Func<List<FloodOutboxMessage>, Task<bool>> publish,
        CancellationToken cancellation)
    {
        var (now, hasMore) = (Environment.TickCount64, false);
        foreach (var queue in _queues.Values.Where(queue => queue.RetryAt <= now && queue.FirstId <= upToId).ToList())
        {
            queue.RetryAt = now + RetryMs;
            // The first rows of an earlier run's queue may have been published before a crash. Those need no room.
            if (!queue.IsUntried && !await flood.Services.Deferred.HasRoomAsync(queue.Topic).ConfigureAwait(false))
                continue;
            queue.IsUntried = false;
            var (rows, hasFurther) =
                await queue.Reader.ReadAsync(table, queue.Select, cancellation).ConfigureAwait(false);
            if (rows.Count > 0) queue.FirstId = rows[0].Id;
            hasFurther |= rows.RemoveAll(row => row.Id > upToId) > 0;
            if (!await publish(rows).ConfigureAwait(false)) continue;
            if (hasFurther) (queue.RetryAt, hasMore) = (now, true);
            else _queues.Remove(queue.Mark);
        }
        return hasMore;
    }

    private sealed class RowQueue(long mark, string topic, FloodRejection cause)
    {
        public long Mark => mark;

        public bool IsOfSchedule => mark == WaitMark.FirstOfSchedule;

        public string Topic => IsOfSchedule ? ReservedTopics.Scheduled : topic;

        public FloodRejection Cause { get; set; } = cause;

        public RowBatchReader Reader { get; } = new();

        /// <summary>The id of the first row when the queue was last read or changed.</summary>
        public long FirstId { get; set; } = long.MaxValue;

        public long RetryAt { get; set; } = long.MinValue;

        public bool IsUntried { get; set; }

        public IQueryable<FloodOutboxMessage> Select(IQueryable<FloodOutboxMessage> rows)
        {
            var from = mark;
            return (IsOfSchedule ? rows.Where(row => row.KeptBy >= from) : rows.Where(row => row.KeptBy == from))
                .OrderBy(row => row.Id);
        }
    }
}

using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Enforces retention by moving the start of the log past the oldest rows of the <c>messages</c> table, each of which
/// holds a group of consecutive messages. <see cref="KeptMessages"/> deletes what nobody needs in such a row. Each
/// write passes only a few rows, which bounds write latency. Messages of topics with shorter retention are removed
/// earlier by <see cref="TopicCompactor"/>, and rows that were copied from another store by
/// <see cref="DeleteOldCopies"/>.
/// </summary>
internal sealed partial class RetentionSweeper(
    SqliteStoreConnection connection, StoreOpenOptions setup, SubscriberTables subscribers)
{
    /// <summary>
    /// The number of old message rows that a write may delete, in addition to one for each row that it adds.
    /// </summary>
    internal const int DeletedPerWrite = 4;

    /// <summary>The number of old message rows that a write may delete if it adds no messages.</summary>
    internal const int DeletedWhenIdle = 32;

    /// <summary>Passing a row whose messages all stay counts for this part of the work of deleting it.</summary>
    private const double MinPassCost = 1.0 / 16;

    /// <summary>The number of pages that a write returns to the file system when too many are free.</summary>
    private int VacuumPagesPerWrite => (int)((512 << 10) / _pageSize);

    /// <summary>The number of free pages that a write returns to the file system if it adds no messages.</summary>
    private int VacuumPagesWhenIdle => 8 * VacuumPagesPerWrite;

    /// <summary>
    /// Estimates the bytes used by data other than messages, including the key index and unused page space.
    /// </summary>
    private const string NonMessageBytesSql =
        """
        SELECT (SELECT ifnull(sum(3 * length(name) + length(id) + length(record) + 40), 0) FROM keys)
            + (SELECT ifnull(sum(length(ids)), 0) FROM earlier_ids)
            + 100 * ((SELECT count(*) FROM origins) + (SELECT count(*) FROM places))
        """;

    /// <summary>
    /// A query that estimates the bytes used by the dead letters after a given row number. It also returns the last row
    /// number.
    /// <para>
    /// A message larger than half a page counts as at least a whole page, because two of them cannot share one.
    /// </para>
    /// </summary>
    private string DeadLetterBytesSql =>
        $"""
        SELECT ifnull(sum(
            CASE WHEN bytes > {_pageSize - 96} THEN bytes + {_pageSize / 8}
                WHEN bytes > {_pageSize / 2} - 48 THEN {_pageSize} ELSE bytes * 3 / 2 END), 0),
            ifnull(max(number), ?1)
        FROM (
            SELECT number, length(record) + length(id) + length(reason)
                + 3 * (length(name) + length(topic) + length(key)) + 40 AS bytes
            FROM set_aside WHERE number > ?1)
        """;

    private readonly ClockRegressionIndex _clockRegressions = new(connection);
    private readonly LogGapTable _gaps = new(connection);
    private readonly MessageRowEditor _rows = new(connection, setup);
    private readonly PreparedSqliteStatement _pages = connection.Prepare("PRAGMA page_count");
    private readonly PreparedSqliteStatement _freePages = connection.Prepare("PRAGMA freelist_count");

    private RetentionClock? _retentionClock;
    private bool _isClockSaved;
    private MessageRow _first; // the first row of the log
    private long _missing; // empty positions after the first message
    private long _pageSize;
    private long _awaitsGroupsFrom = long.MaxValue; // see WriteBatch.AwaitsGroups
    private long _nonMessageBytes;
    private long _estimatedAt = -1; // PagesWritten at the last estimate
    private long _lastDeadLetterRow; // last dead-letter row included in the estimate
    private bool _hasFreed; // there may be many free pages

    // Two ranges at the end of the log. _needed covers the messages that are loaded at startup, which are never
    // deleted. _announceable covers the messages whose ids can be announced to peers.
    private LogTailTracker _needed = new(0, 0);
    private LogTailTracker _announceable = new(0, 0);

    /// <summary>
    /// The log position from which rows of messages may still be merged with later writes. Per-topic retention leaves
    /// these rows alone.
    /// </summary>
    public long OpenFrom { get; set; } = long.MaxValue;

    private KeptMessages Kept => field ??= new(connection, setup, subscribers, _rows);

    private TopicCompactor Compactor => field ??= new(connection, setup, _rows, Kept);

    /// <summary>Reloads the cached state from the file.</summary>
    /// <param name="next">The end of the log.</param>
    public void Refresh(long next)
    {
        _pageSize = connection.Run("PRAGMA page_size") ?? 0;
        _missing = connection.Fact("missing");
        _gaps.Refresh();
        Kept.Refresh(_gaps.DeletedBefore ?? 0);
        (_hasFreed, _estimatedAt, _isClockSaved) = (true, -1, false);
        ReadOldest();
        _copies.RemoveBefore(_first.First); // earlier builds did not update the table
        _retentionClock ??= RetentionClock.Read(connection.BlobFact("ages"), next);
        Compactor.Refresh(next);
        _needed = new LogTailTracker(setup.Recent, setup.RecentBytes);
        _announceable = new LogTailTracker(setup.Ids / 2, long.MaxValue);
        var groups = new Stack<(long First, long Count, long Bytes)>();
        using var row = connection.PrepareOnce(
            "SELECT first, count, length(records) FROM messages ORDER BY first DESC");
        var (count, bytes) = (0L, 0L);
        while ((groups.Count == 0 || count < setup.Ids / 2 || (count < setup.Recent && bytes < setup.RecentBytes))
            && row.Step())
        {
            groups.Push((row.Number(0), row.Number(1), row.Number(2)));
            (count, bytes) = (count + row.Number(1), bytes + row.Number(2));
        }
        while (groups.TryPop(out var group)) OnGroup(group.First, group.Count, group.Bytes);
    }

    /// <summary>
    /// Records that a row with a group of consecutive messages was added to the <c>messages</c> table.
    /// </summary>
    public void OnGroup(long first, long count, long bytes)
    {
        _needed.Add(first, count, bytes);
        _announceable.Add(first, count, bytes);
    }

    /// <summary>
    /// Records that the message rows from a log position on were deleted, to be merged and written again.
    /// </summary>
    public void OnRewrite(long first)
    {
        _needed.RemoveFrom(first);
        _announceable.RemoveFrom(first);
        _copies.RemoveEmpty(first, long.MaxValue);
    }

    /// <summary>Returns the store's state. The size excludes the WAL.</summary>
    public StoreExtentAndSize State(long next)
    {
        var (oldestTicks, kept) = (_copies.OldestTicks(_first.FirstTicks), Kept.Oldest);
        if (kept is { } row) oldestTicks = Math.Min(oldestTicks, Math.Max(1, row.FirstTicks - Kept.PriorAgeOf(row)));
        return _gaps.Correct(
            new StoreExtentAndSize(
                _first.Count > 0 ? _first.First : next, oldestTicks, (_pages.Number() ?? 0) * _pageSize)
            {
                Missing = _missing, HasMoreToDelete = HasMore, Newest = _announceable.State,
                Kept = (kept?.First ?? 0, Kept.Count),
            },
            next);
    }

    /// <summary>
    /// Records the log positions, if any, that are skipped between the stored messages and the new ones.
    /// </summary>
    /// <param name="end">The end of the stored messages.</param>
    /// <param name="from">The position of the first new message.</param>
    /// <param name="unstored">How many skipped positions belong to topics that are configured not to be stored.</param>
    public void OnAppending(long end, long from, long unstored)
    {
        if (from == end) return;
        if (unstored > 0) _gaps.Begin(_first.Count > 0 ? _first.First : 0);
        _gaps.RecordLoss(from, from - end - unstored);
        if (end > 0) SaveMissing(_missing + from - end);
    }

    /// <summary>Counts new messages against the retention limits of their topics.</summary>
    public void OnAdding(IReadOnlyList<FloodMessage> messages) => Compactor.Add(messages);

    /// <summary>
    /// The recorded end of the log. It is beyond the last stored message if the log ends with messages of topics that
    /// are not stored.
    /// </summary>
    public long UnstoredEnd => _gaps.End;

    /// <summary>
    /// Moves the recorded end of the log beyond the last stored message, to account for messages of topics that are not
    /// stored.
    /// </summary>
    /// <param name="end">The new end of the log.</param>
    /// <param name="lost">The number of lost messages in the gap.</param>
    public void ExtendTo(long end, long lost)
    {
        _gaps.Begin(_first.Count > 0 ? _first.First : 0);
        _gaps.RecordLoss(end, lost);
        _gaps.SetEnd(end);
    }

    /// <summary>Advances the clocks. Call before the batch's messages are added.</summary>
    public void BeginWrite(WriteBatch writeBatch, long next)
    {
        _offsetsCoverEnd = writeBatch.OffsetsCoverEnd;
        _awaitsGroupsFrom = writeBatch.AwaitsGroups ? Math.Min(_awaitsGroupsFrom, next) : long.MaxValue;
        _retentionClock!.Advance(writeBatch.At);
        Kept.BeginWrite(writeBatch);
    }

    /// <summary>Performs a bounded amount of deletion, compaction and vacuuming.</summary>
    /// <param name="at">The current time.</param>
    /// <param name="next">The end of the log.</param>
    /// <param name="written">The number of message rows added by this write.</param>
    public void Run(MonotonicAndWallTime at, long next, int written)
    {
        _retentionClock!.Record(next, setup.KeepFor);
        ReadOldest();
        var max = written > 0 ? written + DeletedPerWrite : DeletedWhenIdle;
        HasMore = !DeleteOld(next, max, includesCopies: true);
        if (Compactor.IsEnabled) Compact(at, next, max);
        Shrink(written > 0 ? VacuumPagesPerWrite : VacuumPagesWhenIdle);
        if (_isClockSaved && !_retentionClock.IsDirty) return;
        connection.SetFact("ages").Set(2, _retentionClock.Write()).Run();
        _isClockSaved = true;
    }

    /// <summary>True if <see cref="FreeSpace"/> would free space.</summary>
    public bool CanFreeSpace => _freePages.Number() > VacuumPagesPerWrite || IsFirstEligible() || Kept.NeedsReview
        || Kept.FindExpired(_retentionClock!) is not null || (Kept.MayEvict && MustEvict());

    /// <summary>
    /// Deletes a few message rows that are past retention, and returns free pages to the file system.
    /// </summary>
    public void FreeSpace(long next)
    {
        DeleteOld(next, Compactor.IsEnabled ? DeletedWhenIdle : DeletedPerWrite, includesCopies: false);
        Vacuum(VacuumPagesPerWrite);
    }

    private bool HasMore { get; set; }

    private void Compact(MonotonicAndWallTime at, long next, int max)
    {
        Compactor.UpdateWatermarks(at, next, _retentionClock!);
        var oldest = _first.First;
        _gaps.Begin(oldest);
        var gone = Compactor.Run(Math.Min(_needed.From, OpenFrom), next, max * MessageGroupWriter.MaxCount);
        HasMore |= Compactor.HasMore || !CompactCopies(next, max, gone);
        if (gone.Count == 0) return;
        foreach (var (first, count) in gone)
        {
            _announceable.Remove(first, count);
            _copies.RemoveEmpty(first, first + 1);
        }
        _rows.DropOldIds(next);
        ReadOldest();
        SaveMissing(_missing + gone.Sum(group => group.Gone) - (_first.First - oldest));
        _hasFreed = true;
    }

    /// <summary>
    /// Returns true if the first row of the log is past the retention time, or must make room. The log keeps an eighth
    /// of <c>keep-bytes</c> beside the kept messages, and the messages that are loaded at startup.
    /// </summary>
    private bool IsFirstEligible() => _first.Count > 0 && _first.End <= _needed.From && !IsAwaitingGroups()
        && (_first.End <= _retentionClock!.OlderThan(setup.KeepFor)
            || MeasureMessages() > Math.Max(setup.KeepBytes, Kept.Bytes + (setup.KeepBytes / 8)));

    /// <summary>Whether the first row may belong to a group without an offset. The wait is bounded in size.</summary>
    private bool IsAwaitingGroups() => _first.End > _awaitsGroupsFrom && MeasureMessages() / 2 <= setup.KeepBytes;

    /// <summary>Whether the store is too large, although the log has given up all that it can.</summary>
    private bool MustEvict() => MeasureMessages() > setup.KeepBytes && !IsFirstEligible() && !IsAwaitingGroups();

    /// <summary>Deletes what retention allows, within a work budget. Returns false if that ran out first.</summary>
    private bool DeleteOld(long next, int max, bool includesCopies)
    {
        var (before, budget) = ((_first.First, Kept.Count), (long)max * MessageTable.GroupBytes);
        var isDone = Kept.Review(next, budget);
        isDone &= PassOld(next, max) && (!includesCopies || DeleteOldCopies(next, max));
        isDone &= Kept.Expire(next, budget, _retentionClock!);
        isDone = isDone && Kept.Evict(next, budget, MustEvict);
        Kept.Save();
        if (before == (_first.First, Kept.Count)) return isDone;
        var oldest = (Kept.Oldest ?? _first).First;
        _retentionClock!.TrimBefore(oldest);
        _clockRegressions.DeleteUpTo(Math.Max(0, oldest - 1));
        _hasFreed = true;
        return isDone;
    }

    /// <summary>Moves the start of the log past the eligible rows. Returns false if the budget ran out first.</summary>
    private bool PassOld(long next, int max)
    {
        // Topic compaction splits groups into many small rows. Extend the budget by the number of rows that it last
        // created, so that deletion keeps up.
        double budget = (max * MessageGroupWriter.MaxCount) + (Compactor.RowsCreated * TopicCompactor.MinRowCost);
        while (IsFirstEligible())
        {
            if (budget <= 0) return false;
            var (row, keptBefore) = (_first, Kept.Bytes);
            PassFirst(next);
            // Count a row by what it has freed, so that the file does not grow while the start passes a backlog.
            var share = Math.Max(MinPassCost, 1 - ((double)(Kept.Bytes - keptBefore) / row.Bytes));
            budget -= share
                * (Compactor.IsEnabled ? Math.Max(row.Count, TopicCompactor.MinRowCost) : MessageGroupWriter.MaxCount);
        }
        return true;
    }

    private void PassFirst(long next)
    {
        var end = _first.End;
        if (Kept.Take(_first, next) > 0) _gaps.Begin(_first.First);
        _gaps.OnDeleted(end);
        ReadOldest();
        _copies.RemoveBefore(end);
        // A gap that followed the row is now before the start of the log, so it no longer counts as missing.
        if (_missing > 0 && _first.First > end) SaveMissing(Math.Max(0, _missing - (_first.First - end)));
    }

    /// <summary>
    /// Shrinks the file if a quarter of it is free, for example after <c>keep-bytes</c> was lowered. Fewer free pages
    /// are left in place for reuse.
    /// </summary>
    private void Shrink(int max)
    {
        if (!_hasFreed) return;
        var free = _freePages.Number() ?? 0;
        _hasFreed = free > 2 * VacuumPagesPerWrite && free > (_pages.Number() ?? 0) / 4;
        if (_hasFreed) Vacuum(max);
        HasMore |= _hasFreed;
    }

    private void Vacuum(int max)
    {
        using var pages = connection.PrepareOnce($"PRAGMA incremental_vacuum({max})");
        pages.Run();
    }

    private void SaveMissing(long count) => connection.SetFact("missing").Set(2, _missing = count).Run();

    /// <summary>Estimates the size of all messages. Below <c>keep-bytes</c>, the result is an upper bound.</summary>
    private long MeasureMessages()
    {
        if (setup.KeepBytes == long.MaxValue) return 0;
        var used = ((_pages.Number() ?? 0) - (_freePages.Number() ?? 0)) * _pageSize;
        if (used <= setup.KeepBytes) return used;
        // Estimating the size of the non-message tables costs about as much as writing them. Repeat the estimate only
        // after that many bytes have been written.
        if (_estimatedAt < 0 || (connection.PagesWritten - _estimatedAt) * _pageSize > _nonMessageBytes)
        {
            _nonMessageBytes =
                (connection.Cached(NonMessageBytesSql).Number() ?? 0) + EvictedTombstoneTable.BytesIn(connection);
            (_estimatedAt, _lastDeadLetterRow) = (connection.PagesWritten, 0);
        }
        AddDeadLetterBytes();
        return used - _nonMessageBytes - subscribers.Postponed.Bytes;
    }

    /// <summary>
    /// Adds new dead letters to the estimated size of non-message data. This runs on every size check, because one
    /// subscription can create many dead letters at once.
    /// </summary>
    private void AddDeadLetterBytes()
    {
        using var row = connection.PrepareOnce(DeadLetterBytesSql);
        if (!row.Set(1, _lastDeadLetterRow).Step()) return;
        (_nonMessageBytes, _lastDeadLetterRow) = (_nonMessageBytes + row.Number(0), row.Number(1));
    }

    private void ReadOldest() => _first = _rows.FirstIn(Kept.End, long.MaxValue) ?? default;
}

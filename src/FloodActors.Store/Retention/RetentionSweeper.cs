using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Enforces retention by deleting the oldest rows of the <c>messages</c> table, each of which holds a group of
/// consecutive messages. Each write deletes only a few rows, which bounds write latency. <see cref="IsEligible"/>
/// decides whether a row may be deleted. Messages of topics with shorter retention are removed earlier by
/// <see cref="TopicCompactor"/>, and rows that were copied from another store by <see cref="DeleteOldCopies"/>.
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
    private readonly TopicCompactor _compactor = new(connection, setup, subscribers);
    private readonly PreparedSqliteStatement _oldest =
        connection.Prepare("SELECT first, count, first_ticks FROM messages ORDER BY first LIMIT 1");
    private readonly PreparedSqliteStatement _dropIds = connection.Prepare(
        """
        DELETE FROM earlier_ids
        WHERE first IN (SELECT first FROM earlier_ids WHERE first < ? ORDER BY first LIMIT 8)
        """);
    private readonly PreparedSqliteStatement _pages = connection.Prepare("PRAGMA page_count");
    private readonly PreparedSqliteStatement _freePages = connection.Prepare("PRAGMA freelist_count");

    private RetentionClock? _retentionClock;
    private bool _isClockSaved;
    private MessageBatchRow _first;
    private long _missing; // empty positions after the first message
    private long _pageSize;
    private long _wallTicks; // at the last write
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

    /// <summary>Reloads the cached state from the file.</summary>
    /// <param name="next">The end of the log.</param>
    public void Refresh(long next)
    {
        _pageSize = connection.Run("PRAGMA page_size") ?? 0;
        _missing = connection.Fact("missing");
        _gaps.Refresh();
        (_hasFreed, _estimatedAt, _isClockSaved) = (true, -1, false);
        ReadOldest();
        _copies.RemoveEmpty(0, _first.First); // earlier builds did not update the table
        _retentionClock ??= RetentionClock.Read(connection.BlobFact("ages"), next);
        _compactor.Refresh(next);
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
    public StoreExtentAndSize State(long next) => _gaps.Correct(
        new StoreExtentAndSize(
            _first.Count > 0 ? _first.First : next, _copies.OldestTicks(_first.FirstTicks),
            (_pages.Number() ?? 0) * _pageSize)
        {
            Missing = _missing, HasMoreToDelete = HasMore, Newest = _announceable.State,
        },
        next);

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
    public void OnAdding(IReadOnlyList<FloodMessage> messages) => _compactor.Add(messages);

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
    public void BeginWrite(WriteBatch writeBatch)
    {
        (_wallTicks, _offsetsCoverEnd) = (writeBatch.At.WallTicks, writeBatch.OffsetsCoverEnd);
        _retentionClock!.Advance(writeBatch.At);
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
        HasMore = !DeleteOld(next, max) || !DeleteOldCopies(next, max);
        if (_compactor.IsEnabled) Compact(at, next, max);
        Shrink(written > 0 ? VacuumPagesPerWrite : VacuumPagesWhenIdle);
        if (_isClockSaved && !_retentionClock.IsDirty) return;
        connection.SetFact("ages").Set(2, _retentionClock.Write()).Run();
        _isClockSaved = true;
    }

    /// <summary>True if <see cref="FreeSpace"/> would free space.</summary>
    public bool CanFreeSpace => _freePages.Number() > VacuumPagesPerWrite || (_first.Count > 0 && IsEligible(_first));

    /// <summary>
    /// Deletes a few message rows that are past retention, and returns free pages to the file system.
    /// </summary>
    public void FreeSpace(long next)
    {
        DeleteOld(next, _compactor.IsEnabled ? DeletedWhenIdle : DeletedPerWrite);
        Vacuum(VacuumPagesPerWrite);
    }

    private bool HasMore { get; set; }

    private bool HasRoomForCopies => subscribers.Postponed.Bytes < PostponedCopies.MaxBytes(setup.KeepBytes);

    private void Compact(MonotonicAndWallTime at, long next, int max)
    {
        _compactor.UpdateWatermarks(at, next, _retentionClock!);
        var oldest = _first.First;
        _gaps.Begin(oldest);
        var gone = _compactor.Run(Math.Min(_needed.From, OpenFrom), next, max * MessageGroupWriter.MaxCount);
        HasMore |= _compactor.HasMore || !CompactCopies(next, max, gone);
        if (gone.Count == 0) return;
        foreach (var (first, count) in gone)
        {
            _announceable.Remove(first, count);
            _copies.RemoveEmpty(first, first + 1);
        }
        _dropIds.Set(1, next - setup.Recent - setup.Ids - MessageGroupWriter.MaxCount).Run();
        ReadOldest();
        SaveMissing(_missing + gone.Sum(group => group.Gone) - (_first.First - oldest));
        _hasFreed = true;
    }

    /// <summary>
    /// Returns true if the oldest row of messages may be deleted, because it is past the retention time or the store
    /// exceeds its size limit. Messages that are loaded at startup are never deleted.
    /// </summary>
    private bool IsEligible(in MessageBatchRow group)
    {
        if (group.End > _needed.From) return false;
        var isTooOld = group.End <= _retentionClock!.OlderThan(setup.KeepFor)
            && (group.End <= _retentionClock.OlderThan(setup.KeepUnhandled)
                || !subscribers.AreWaitedFor(group.First, group.End, HasRoomForCopies));
        return isTooOld || IsTooLarge();
    }

    /// <summary>
    /// Deletes the oldest message rows that are past retention, within a work budget. Returns false if the budget ran
    /// out first.
    /// </summary>
    private bool DeleteOld(long next, int max)
    {
        // Topic compaction splits groups into many small rows. Extend the budget by the number of rows that it last
        // created, so that deletion keeps up.
        for (var budget = (max * MessageGroupWriter.MaxCount) + (_compactor.RowsCreated * TopicCompactor.MinRowCost);
            _first.Count > 0 && IsEligible(_first);)
        {
            if (budget <= 0) return false;
            budget -= _compactor.IsEnabled
                ? Math.Max((int)_first.Count, TopicCompactor.MinRowCost) : MessageGroupWriter.MaxCount;
            DeleteFirst(next);
        }
        return true;
    }

    private void DeleteFirst(long next)
    {
        Delete(_first, next);
        var end = _first.End;
        _retentionClock!.TrimBefore(end);
        _clockRegressions.DeleteUpTo(_first.First);
        ReadOldest();
        // A gap that followed the deleted group is now before the start of the log, so it no longer counts as missing.
        if (_missing > 0 && _first.First > end) SaveMissing(Math.Max(0, _missing - (_first.First - end)));
        _gaps.OnDeleted(end);
    }

    private void Delete(in MessageBatchRow group, long next)
    {
        var neededIds = next - setup.Recent - setup.Ids;
        if (setup.Ids > 0 && group.End > neededIds)
            connection.Cached("INSERT OR REPLACE INTO earlier_ids SELECT first, ids FROM messages WHERE first = ?")
                .Set(1, group.First).Run();
        _dropIds.Set(1, neededIds - MessageGroupWriter.MaxCount).Run();
        subscribers.OnDeleting(
            group.First, group.End, HasRoomForCopies, PostponedCopies.MaxBytes(setup.KeepBytes), _wallTicks);
        connection.Cached("DELETE FROM messages WHERE first = ?").Set(1, group.First).Run();
        _copies.RemoveEmpty(group.First, group.End);
        _hasFreed = true;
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

    private bool IsTooLarge()
    {
        if (setup.KeepBytes == long.MaxValue) return false;
        var used = ((_pages.Number() ?? 0) - (_freePages.Number() ?? 0)) * _pageSize;
        if (used <= setup.KeepBytes) return false;
        // Estimating the size of the non-message tables costs about as much as writing them. Repeat the estimate only
        // after that many bytes have been written.
        if (_estimatedAt < 0 || (connection.PagesWritten - _estimatedAt) * _pageSize > _nonMessageBytes)
        {
            _nonMessageBytes =
                (connection.Cached(NonMessageBytesSql).Number() ?? 0) + EvictedTombstoneTable.BytesIn(connection);
            (_estimatedAt, _lastDeadLetterRow) = (connection.PagesWritten, 0);
        }
        AddDeadLetterBytes();
        return used - _nonMessageBytes - subscribers.Postponed.Bytes > setup.KeepBytes;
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

    private void ReadOldest()
    {
        _first = default;
        if (!_oldest.Step()) return;
        _first = new MessageBatchRow(_oldest.Number(0), _oldest.Number(1), _oldest.Number(2));
        _oldest.Reset();
    }

    /// <summary>A row of the <c>messages</c> table, which holds a group of consecutive messages.</summary>
    /// <param name="First">The position of the first message.</param>
    /// <param name="Count">The number of messages.</param>
    /// <param name="FirstTicks">When the first message was received, in UTC ticks.</param>
    private readonly record struct MessageBatchRow(long First, long Count, long FirstTicks)
    {
        public long End => First + Count;
    }
}

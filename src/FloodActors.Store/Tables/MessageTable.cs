using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Writes the <c>messages</c> table. Each row holds a group of messages, because a row per message would cost four
/// times the CPU.
/// <para>
/// Small groups at the end of the log are merged with later groups of similar size, as in size-tiered compaction. A
/// message is thus rewritten only a few times, and a quiet node has as few rows as a busy node.
/// </para>
/// <para>Tiny groups are merged only once several have accumulated, so until then each write changes one page.</para>
/// </summary>
internal sealed class MessageTable(SqliteStoreConnection connection, RetentionSweeper sweeper)
{
    /// <summary>A row of the table takes no more messages once its encoded messages reach this many bytes.</summary>
    internal const int GroupBytes = 256 << 10;

    /// <summary>
    /// Small rows of messages are merged only up to this size in bytes, including per-message overhead.
    /// </summary>
    internal const int MaxMergeBytes = 64 << 10;

    /// <summary>
    /// Rows with fewer bytes of messages than this are merged only when <see cref="TinyGroups"/> of them have
    /// accumulated.
    /// </summary>
    private const int TinyBytes = 2 << 10;

    private const int TinyGroups = 32;

    private readonly MessageGroupWriter _group = new();
    private readonly ClockRegressionIndex _clockRegressions = new(connection);
    private readonly MessageRowWriter _rows = new(connection);
    private readonly PreparedSqliteStatement _last =
        connection.Prepare("SELECT first + count, last_ticks FROM messages ORDER BY first DESC LIMIT 1");

    private readonly List<MergeableMessageRow> _small = []; // trailing groups that may be merged
    private long _lastTicks;
    private MessageAge _rowAge; // the age with which the last rows began

    /// <summary>The position after the last stored message.</summary>
    public long Next { get; private set; }

    /// <summary>
    /// The end of the log, including any final messages of topics that are configured not to be stored.
    /// </summary>
    public long End => Math.Max(Next, sweeper.UnstoredEnd);

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh()
    {
        _small.Clear();
        (Next, _lastTicks) = (0, 0);
        if (!_last.Step()) return;
        (Next, _lastTicks) = (_last.Number(0), _last.Number(1));
        _last.Reset();
    }

    /// <summary>
    /// Appends the batch's messages, skipping those already stored. Returns the number of groups written.
    /// </summary>
    public int Write(WriteBatch writeBatch)
    {
        var groups = WriteAll(writeBatch);
        sweeper.OpenFrom = _small.Count > 0 ? _small[0].First : Next;
        return groups;
    }

    private int WriteAll(WriteBatch writeBatch)
    {
        var (groups, all) = (0, writeBatch.Messages);
        var before = End;
        for (var (start, unstored) = (0,
            writeBatch.Unstored + before - Next); start < all.Count; unstored = long.MaxValue)
        {
            // Find the next run of consecutive log positions, which is usually the whole batch. Positions between runs
            // belong to topics that are configured not to be stored.
            var end = all[^1].Position - all[start].Position == all.Count - start - 1 ? all.Count : start + 1;
            while (end < all.Count && all[end].Position == all[end - 1].Position + 1) end++;
            groups += Write(all[start].Position, end - start == all.Count ? all : [.. all.Take(start..end)], unstored);
            start = end;
        }
        if (writeBatch.End <= Math.Max(before, Next)) return groups;
        sweeper.ExtendTo(
            writeBatch.End, all.Count > 0 ? 0 : Math.Max(0, writeBatch.End - before - writeBatch.Unstored));
        // Cap the saved subscription offsets at the last stored message, in case of a downgrade. An earlier build
        // continues the log from there, and a higher offset would make the subscription skip new messages.
        if (writeBatch.Subscribers.Count > 0)
            connection.Cached("UPDATE subscribers SET position = ?1 WHERE position > ?1").Set(1, Next).Run();
        return groups;
    }

    private int Write(long from, IReadOnlyList<FloodMessage> messages, long unstored)
    {
        if (from < Next)
        {
            messages = [.. messages.Skip((int)Math.Min(Next - from, messages.Count))];
            from = Next;
        }
        return messages.Count > 0 ? Append(from, messages, unstored) : 0;
    }

    private int Append(long from, IReadOnlyList<FloodMessage> messages, long unstored)
    {
        var weight = messages.Sum(message => (long)message.AccountedSize);
        if (from > Next) _small.Clear();
        sweeper.OnAdding(messages);
        sweeper.OnAppending(Next, from, Math.Min(unstored, from - Next));
        if (messages[0].ReceivedTicks < _lastTicks || HasOtherAge(messages[0])) _small.Clear();
        var mergeFrom = _small.Count;
        var isTiny = weight < TinyBytes
            && (mergeFrom < TinyGroups || _small[mergeFrom - TinyGroups].Weight >= TinyBytes);
        var (first, all) = (from, messages.Count);
        while (mergeFrom > 0 && !isTiny && _small[mergeFrom - 1].Weight <= 2 * weight
            && _small[mergeFrom - 1].Weight + weight <= MaxMergeBytes
            && _small[mergeFrom - 1].Messages.Count + all <= MessageGroupWriter.MaxCount)
        {
            mergeFrom--;
            weight += _small[mergeFrom].Weight;
            all += _small[mergeFrom].Messages.Count;
            first = _small[mergeFrom].First;
        }
        if (mergeFrom < _small.Count)
        {
            connection.Cached("DELETE FROM messages WHERE first >= ?").Set(1, first).Run();
            sweeper.OnRewrite(first);
        }

        var groups = 0;
        var group = new MergeableMessageRow(first, [], 0);
        _group.Begin(first);
        for (var i = mergeFrom; i < _small.Count; i++)
            foreach (var message in _small[i].Messages) Add(message);
        _small.RemoveRange(mergeFrom, _small.Count - mergeFrom);
        foreach (var message in messages)
        {
            // Start a new group if the clock went backwards. A search by time relies on timestamps increasing within
            // each group.
            var clockRegressed = message.ReceivedTicks < _lastTicks;
            var isFull = _group.Count == MessageGroupWriter.MaxCount || _group.Length >= GroupBytes;
            if (_group.Count > 0 && (clockRegressed || isFull || HasOtherAge(message)))
            {
                EndGroup();
                _small.Clear();
                group = new MergeableMessageRow(group.First + group.Messages.Count, [], 0);
                _group.Begin(group.First);
            }
            if (HasOtherAge(message)) _rowAge = message.AgeOnArrival;
            if (clockRegressed) _clockRegressions.Add(group.First);
            Add(message);
            _lastTicks = message.ReceivedTicks;
        }
        EndGroup();
        _small.Add(group);
        TrimMergeCandidates();
        Next = from + messages.Count;
        return groups;

        void Add(FloodMessage message)
        {
            _group.Add(message);
            group.Messages.Add(message);
            group.Weight += message.AccountedSize;
        }

        void EndGroup()
        {
            sweeper.OnGroup(_group.First, _group.Count, _rows.Insert(_group));
            sweeper.RecordAges(group.First, group.Messages);
            groups++;
        }
    }

    private bool HasOtherAge(FloodMessage message) => !CopiedRangeTable.MayShareRow(_rowAge, message.AgeOnArrival);

    /// <summary>
    /// Stops tracking older groups that can no longer be merged, because together with the groups after them they reach
    /// <see cref="MaxMergeBytes"/>.
    /// </summary>
    private void TrimMergeCandidates()
    {
        var (open, weight) = (_small.Count, 0L);
        while (open > 0 && (weight += _small[open - 1].Weight) < MaxMergeBytes) open--;
        _small.RemoveRange(0, open);
    }

    private sealed class MergeableMessageRow(long first, List<FloodMessage> messages, long weight)
    {
        public long First { get; } = first;

        public List<FloodMessage> Messages { get; } = messages;

        public long Weight { get; set; } = weight;
    }
}

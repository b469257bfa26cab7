using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Store;

/// <summary>
/// Enforces the per-topic retention in <c>flood.topics</c>. Each row of the <c>messages</c> table holds a group of
/// consecutive messages, so a row is rewritten without its expired messages, as one new row for each remaining run of
/// positions. Each message is judged by its own topic only.
/// </summary>
/// <remarks>
/// A message that a subscription or a group still needs is retained, and then falls under the store's general
/// retention. The resulting gaps do not count as loss; see <see cref="LogGapTable"/>.
/// </remarks>
internal sealed class TopicCompactor(
    SqliteStoreConnection connection, StoreOpenOptions setup, MessageRowEditor rows, KeptMessages kept)
{
    /// <summary>The maximum number of rows examined by one write.</summary>
    private const int MaxRowsPerWrite = 4096;

    /// <summary>
    /// The minimum work that one row counts for in the per-write budgets of compaction and deletion. The budgets are
    /// measured in messages.
    /// </summary>
    internal const int MinRowCost = 32;

    private readonly TopicRetentionWatermarks _watermarks = new(connection, setup.Topics);
    // For each retention limit, the log position up to which expired messages have been removed.
    private readonly long[] _done = new long[setup.Topics.Limits.Count];
    private readonly long[] _doneBefore = new long[setup.Topics.Limits.Count]; // progress before the last write
    private int _firstLimit; // the limit that is processed first
    private readonly PreparedSqliteStatement _next = connection.Prepare(
        "SELECT first, count, topics FROM messages WHERE first >= ? ORDER BY first LIMIT 1");

    /// <summary>True if the last compaction step used up its work budget, so expired messages may remain.</summary>
    public bool HasMore { get; private set; }

    /// <summary>The number of rows created by the last <see cref="Run"/>.</summary>
    public int RowsCreated { get; private set; }

    /// <summary>True if any topic has a retention limit.</summary>
    public bool IsEnabled => _done.Length > 0;

    /// <summary>
    /// Reloads the retention state from the file, and forgets the compaction progress of the last write, because that
    /// write may have been rolled back.
    /// </summary>
    public void Refresh(long next)
    {
        _watermarks.Refresh(next);
        _doneBefore.CopyTo(_done, 0);
    }

    /// <summary>Counts new messages against the retention limits of their topics.</summary>
    public void Add(IReadOnlyList<FloodMessage> messages) => _watermarks.Add(messages);

    /// <summary>
    /// Recomputes the log position below which each retention limit allows deletion. Call after all new messages have
    /// been added.
    /// </summary>
    public void UpdateWatermarks(MonotonicAndWallTime at, long next, RetentionClock retentionClock) =>
        _watermarks.Update(at, next, retentionClock);

    /// <summary>Performs a bounded amount of compaction.</summary>
    /// <param name="before">Rows with messages at or after this log position are left unchanged.</param>
    /// <param name="next">The end of the log.</param>
    /// <param name="budget">The maximum number of messages to process.</param>
    /// <returns>The first position and the number of removed messages of each rewritten group.</returns>
    public List<(long First, long Gone)> Run(long before, long next, int budget)
    {
        (HasMore, RowsCreated) = (false, 0);
        _done.CopyTo(_doneBefore, 0);
        var (removed, examined, turn) = (new List<(long, long)>(), 0, _firstLimit);
        for (var limit = 0; limit < _done.Length; limit++)
        {
            var i = (turn + limit) % _done.Length;
            _done[i] = Math.Max(_done[i], kept.End);
            for (var end = Math.Min(_watermarks.EndOf(i), before); _done[i] < end
                && _next.Set(1, _done[i]).Step(); examined++)
            {
                var (first, groupEnd) = (_next.Number(0), _next.Number(0) + _next.Number(1));
                var mayHold = _next.IsNull(2) || _watermarks.AppliesToAny(_next.Bytes(2), i);
                _next.Reset();
                if (groupEnd > end) break;
                if (budget <= 0 || examined == MaxRowsPerWrite)
                {
                    // The work budget is used up. Start the next step with the following retention limit, so that one
                    // busy topic cannot starve the others.
                    (HasMore, _firstLimit) = (true, (i + 1) % _done.Length);
                    return removed;
                }
                _done[i] = groupEnd;
                if (!mayHold) continue;
                if (CompactGroup(first, groupEnd, next) is > 0 and var count) removed.Add((first, count));
                budget -= Math.Max((int)(groupEnd - first), MinRowCost);
            }
        }
        return removed;
    }

    /// <summary>Removes the expired messages of one row, and returns their count.</summary>
    /// <param name="first">The row's first position.</param>
    /// <param name="end">The position after the row.</param>
    /// <param name="next">The end of the log.</param>
    /// <param name="ageTicks">The age of a copied row, which is older than its position suggests.</param>
    public long CompactGroup(long first, long end, long next, long ageTicks = 0)
    {
        if (rows.Read(first) is not { } messages || messages.Count != end - first) return 0;
        var rule = kept.RuleBefore(end);
        var stays = messages.ConvertAll(one => !IsExpired(one, ageTicks) || rule.NeedOf(one) != MessageNeed.None);
        if (!stays.Contains(false) || !SavesSpace(messages, stays)) return 0;
        RowsCreated += rows.Split(messages, stays, next);
        return stays.Count(one => !one);
    }

    private bool IsExpired(FloodMessage message, long ageTicks)
    {
        var topic = MessageHeader.TopicOf(message.Header);
        foreach (var index in setup.Topics.LimitsOf(topic))
            if (setup.Topics.Limits[index] is { Unit: RetentionUnit.Ticks } limit && limit.Max < ageTicks) return true;
        return message.Position < _watermarks.EndOf(topic);
    }

    /// <summary>Returns false if the additional rows would use more space than compaction frees.</summary>
    private static bool SavesSpace(List<FloodMessage> messages, List<bool> stays)
    {
        var (freedBytes, runs) = (0L, 0);
        for (var i = 0; i < messages.Count; i++)
        {
            if (!stays[i]) freedBytes += TopicRetentionWatermarks.SizeOf(messages[i]);
            else if (i == 0 || !stays[i - 1]) runs++;
        }
        return freedBytes > (runs - 1) * MessageRowEditor.RowBytes;
    }
}

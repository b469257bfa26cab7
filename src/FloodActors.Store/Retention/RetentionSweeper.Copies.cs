using FloodActors.Retention;

namespace FloodActors.Store;

/// <content>
/// Applies the time limits to rows that were copied from another store, by their true age. A new node publishes while
/// it copies, so an expired row can follow a recent one, and is then deleted from the middle of the log.
/// </content>
internal sealed partial class RetentionSweeper
{
    /// <summary>
    /// The longest time for which a new store keeps expired copies; see <see cref="DeleteOldCopies"/>.
    /// </summary>
    private const long MaxSubscriptionGraceTicks = 10 * TimeSpan.TicksPerMinute;

    private readonly CopiedRangeTable _copies = new(connection);
    private long _offsetsCoverEnd;

    /// <summary>Copied rows that end after this position are left alone.</summary>
    private long CopiesEnd => Math.Min(_offsetsCoverEnd, Math.Min(_needed.From, OpenFrom));

    /// <summary>Records the ages that the messages of a new row had on arrival.</summary>
    public void RecordAges(long first, List<FloodMessage> row) => _copies.Add(first, row, _retentionClock!.UptimeTicks);

    /// <summary>
    /// Deletes expired copied rows in log order. With <c>keep-unhandled</c>, an unhandled message in the middle of the
    /// log retains the rows after it until that limit. Returns false if more than <c>max</c> rows may have expired.
    /// </summary>
    private bool DeleteOldCopies(long next, int max)
    {
        var uptime = _retentionClock!.UptimeTicks;
        // Durable subscriptions are not replicated, so a new store gives the application time to create them again.
        if (uptime < Math.Min(setup.KeepFor.Ticks / 100, MaxSubscriptionGraceTicks)) return true;
        for (; _copies.FirstPublishedBefore(uptime - setup.KeepFor.Ticks, CopiesEnd) is { } range; max--)
        {
            if (max == 0) return false;
            if (FirstRowIn(range.First, range.End) is not { } row)
            {
                _copies.RemoveEmpty(range.First, range.End);
                continue;
            }
            if (row.First == _first.First)
            {
                PassFirst(next);
                continue;
            }
            var rule = Kept.RuleBefore(row.End);
            if (setup.KeepUnhandled >= FloodSettings.Forever)
            {
                ThinInMiddle(row, rule, next);
                _copies.RemoveUpTo(range, row.End);
                continue;
            }
            var isUnhandled = rule.FirstOffset < row.End
                && _rows.Read(row.First)?.Exists(message => rule.NeedOf(message) != MessageNeed.None) != false;
            if (isUnhandled && uptime - range.PublishedUptimeTicks <= setup.KeepUnhandled.Ticks) break;
            DeleteFromMiddle(row, next, isLoss: isUnhandled);
        }
        return true;
    }

    /// <summary>Deletes a row's unneeded messages. The others stay until the start of the log passes them.</summary>
    private void ThinInMiddle(in MessageRow row, RetentionRule rule, long next)
    {
        if (_rows.Read(row.First) is not { } messages) return;
        var needs = rule.NeedsOf(messages, keepsRecords: true);
        var unneeded = needs.Count(need => need == MessageNeed.None);
        if (unneeded == 0) return;
        _gaps.Begin(_first.First);
        if (unneeded == row.Count) _rows.Delete(row, next);
        else _rows.Split(messages, needs, next);
        OnDeletedFromMiddle(row.First, unneeded, next);
    }

    private void DeleteFromMiddle(in MessageRow row, long next, bool isLoss)
    {
        _gaps.Begin(_first.First);
        if (isLoss) Kept.DeleteUnhandled(row, next, includesGroups: true);
        else _rows.Delete(row, next);
        _copies.RemoveEmpty(row.First, row.End);
        if (isLoss) _gaps.RecordLoss(row.End, row.Count);
        OnDeletedFromMiddle(row.First, row.Count, next);
    }

    private void OnDeletedFromMiddle(long first, long count, long next)
    {
        _rows.DropOldIds(next);
        _hasFreed = true;
        _announceable.Remove(first, count);
        SaveMissing(_missing + count);
    }

    /// <summary>
    /// Compacts the copied rows that have passed a topic's time limit, and adds the removed messages to <c>gone</c>.
    /// Returns false if more than <c>max</c> rows are due.
    /// </summary>
    private bool CompactCopies(long next, int max, List<(long First, long Gone)> gone)
    {
        var uptime = _retentionClock!.UptimeTicks;
        var limits = setup.Topics.Limits.Where(limit => limit.Unit == RetentionUnit.Ticks).Select(limit => limit.Max);
        for (; _copies.FirstDue(uptime, CopiesEnd) is { } range; max--)
        {
            if (max == 0) return false;
            var age = uptime - range.PublishedUptimeTicks;
            var hasPassedLimit = limits.Any(limit => limit < age);
            for (var from = range.First; hasPassedLimit && FirstRowIn(from, range.End) is { } row; from = row.End)
                if (Compactor.CompactGroup(row.First, row.End, next, age) is > 0 and var count)
                    gone.Add((row.First, count));
            _copies.SetDue(range, range.PublishedUptimeTicks + limits.Where(limit => limit >= age).Cast<long?>().Min());
        }
        return true;
    }

    private MessageRow? FirstRowIn(long from, long before) => _rows.FirstIn(Math.Max(from, Kept.End), before);
}

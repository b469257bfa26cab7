using FloodActors.Log;

namespace FloodActors.Retention;

/// <content>
/// Keeps the node within its share of the <see cref="MemoryBudget"/>. The catch-up window shrinks first, then
/// <c>capacity-bytes</c> and <c>max-lag</c>, and finally <c>seen.max-count</c>. A limit that the application has set
/// is never lowered, but the window always gives way to a full heap.
/// </content>
internal sealed partial class LogRetention
{
    // The node reports its usage after this much traffic or time, whichever comes first.
    private const long ReportIntervalBytes = 512 << 10;
    private const long ReportIntervalMs = 200;

    private static readonly FloodSettings Defaults = new();

    private MemoryBudget? _budget;
    private bool _hasWarned;
    private (long Bytes, long At) _nextReport;
    private long _capacityBytes = settings.CapacityBytes;
    private long _windowBytes = long.MaxValue;
    private long _unreservedBefore;

    /// <summary>True if the node must keep trimming although it is idle, because other nodes need memory.</summary>
    public bool IsBudgetExceeded => _budget?.IsExceeded == true;

    /// <summary>The oldest position that is kept for subscribers which have yet to start, if the heap allows.</summary>
    private long ReservedFrom => Math.Max(subscribers.Positions.ReservedFrom, _unreservedBefore);

    public void JoinBudget(MemoryBudget budget) => _budget = budget;

    public void LeaveBudget()
    {
        _budget?.Remove(this);
        _budget = null;
    }

    /// <summary>Frees the messages and ids of a stopped node, which the application may still reference.</summary>
    public void Release()
    {
        log.Clear();
        seen.Clear();
    }

    private void UpdateLimits()
    {
        if (_budget is null || (log.TotalBytes < _nextReport.Bytes && shared.Now < _nextReport.At)) return;
        _nextReport = (log.TotalBytes + ReportIntervalBytes, shared.Now + ReportIntervalMs);
        var isLagFixed = settings.IsExplicit(nameof(settings.MaxLag));
        var waitingBytes = log.BytesBetween(Math.Min(Window.FirstWaiting, ReservedFrom), log.DataStart);
        var lagBytes = isLagFixed ? log.RetainedBytes : Math.Max(LagBytes, waitingBytes);
        // A growing window fills the spare memory first, so only the larger of the two counts.
        var windowBytes = Math.Max(log.RetainedBytes - lagBytes, log.SpareBytes);
        var allowed = _budget.Report(this, new MemoryUsage(
            seen.AllocatedBytes + log.DataBytes + lagBytes + subscribers.OverflowBytes, windowBytes));

        var available = allowed.NeededBytes - seen.AllocatedBytes;
        if (available < 0 && !settings.IsExplicit(nameof(settings.SeenMaxCount)) && seen.StopGrowing() is { } count)
        {
            shared.LogWarning(
                $"Memory is short, so this node remembers {count} message ids instead of flood.seen.max-count = "
                + $"{settings.SeenMaxCount}. Raise the memory limit of the process to avoid this.");
        }
        // With on-lag = wait, lowering a limit would skip messages that have already been accepted.
        if (settings.OnLag != LagPolicy.Wait)
        {
            if (settings.Capacity == Defaults.Capacity && !settings.IsExplicit(nameof(settings.CapacityBytes)))
                _capacityBytes = Lower(settings.CapacityBytes, available / 3);
            // The log and the subscribers' overflow queues can each hold max-lag.
            if (!isLagFixed)
                shared.MaxLag = Lower(settings.MaxLag, (available - Math.Min(log.DataBytes, _capacityBytes)) / 2);
        }
        var share = isLagFixed ? shared.MaxLag : Math.Min(shared.MaxLag, lagBytes + allowed.WindowBytes);
        _windowBytes = Math.Clamp(lagBytes + windowBytes + _budget.MeasureHeadroom(), 0, share);
        if (_windowBytes < share) LimitReservation();
        WarnIfLimited(_budget, isHeapFull: _windowBytes < share);
    }

    /// <summary>Makes the startup's reservation give way too. A subscriber that needed it gets a loss notice.</summary>
    private void LimitReservation()
    {
        var maxBytes = Lower(settings.MaxLag, _windowBytes);
        if (ReservedFrom == long.MaxValue || log.RetainedBytes <= maxBytes) return;
        _unreservedBefore = log.OldestWithin(maxBytes);
        shared.PendingWork |= PendingWork.RecomputeRetention;
    }

    private long Lower(long limit, long to) =>
        Math.Min(limit, Math.Max(to, Math.Max(settings.MaxMessageSize, Defaults.MaxMessageSize)));

    private void WarnIfLimited(MemoryBudget budget, bool isHeapFull)
    {
        var isLimited = (_windowBytes < settings.MaxLag && log.RetainedBytes + ReportIntervalBytes > _windowBytes)
            || (_capacityBytes < settings.CapacityBytes && log.DataBytes + ReportIntervalBytes > _capacityBytes);
        if (!isLimited || _hasWarned) return;
        var cause = isHeapFull
            ? "The heap of this process is close to its memory limit"
            : $"The floods of this process share {budget.TotalBytes >> 20} MiB of its memory limit";
        shared.LogWarning(
            $"{cause}, so this node keeps "
            + "fewer messages than flood.max-lag and flood.capacity-bytes allow. Returning peers and slow subscribers "
            + "may miss messages, with a notice. Raise the memory limit to avoid this.");
        _hasWarned = true;
    }

    /// <summary>
    /// Returns the position before which the budget leaves no room for the catch-up window. Own messages that wait for
    /// a link count as a backlog instead.
    /// </summary>
    private long FirstWithinBudget() => log.RetainedBytes <= _windowBytes || _windowBytes >= settings.MaxLag
        ? log.First
        : Math.Min(log.OldestWithin(_windowBytes), Math.Max(Window.FirstWaiting, log.OldestWithin(shared.MaxLag)));
}

using FloodActors.Log;
using FloodActors.Scheduling;

namespace FloodActors.Durability;

/// <summary>
/// Chooses the peers that are asked to confirm durable appends. Each request makes a peer sync its disk at once, so
/// only as many peers are asked as the appends need. The others store the messages in their next regular write.
/// </summary>
/// <remarks>
/// A selection begins by asking all peers, and keeps those that answer first. A new selection begins with the first
/// append after a second, or when an append is overdue. A peer that disconnects or lacks a message is replaced.
/// </remarks>
/// <param name="awaited">The messages that appends wait for.</param>
/// <param name="shared">The node's clock.</param>
/// <param name="deadlines">The node's timers.</param>
internal sealed class PeerCopySelector(
    IReadOnlyList<PendingPeerCopies> awaited, SharedNodeContext shared, DeadlineRegistry deadlines)
{
    /// <summary>The longest time for which an append relies on the selected peers alone.</summary>
    internal const long MaxWaitMs = 100;

    internal const long SelectionIntervalMs = 1_000;

    private readonly List<LinkDurabilityRecordHandler> _selected = [];
    private readonly Deadline _nextCheck = deadlines.AddPrecise();
    private long _selectionBeganAt;
    private int _needed; // the most peers that an append has required since the selection began
    private bool _isAppendOverdue;

    /// <summary>Returns how long an append with this timeout relies on the selected peers alone.</summary>
    public static long WaitMsFor(long timeoutMs) => Math.Min(MaxWaitMs, timeoutMs / 10);

    public bool MayAsk(LinkDurabilityRecordHandler link) => _selected.Count < _needed || _isAppendOverdue
        || _selected.Exists(static selected => selected.IsClosed) || _selected.Contains(link);

    /// <summary>Called after a message has been added to the awaited messages.</summary>
    public void OnAwaiting(PendingPeerCopies message)
    {
        if (shared.Now - _selectionBeganAt >= SelectionIntervalMs)
        {
            _selected.Clear();
            (_selectionBeganAt, _needed) = (shared.Now, awaited.Max(static waiting => waiting.RequiredCopies));
        }
        _needed = Math.Max(_needed, message.RequiredCopies);
        if (!_isAppendOverdue) _nextCheck.NoLaterThan(message.OverdueAt);
    }

    public void OnResponse(LinkDurabilityRecordHandler link, bool hasAll)
    {
        _selected.RemoveAll(static selected => selected.IsClosed);
        if (!hasAll) _selected.Remove(link);
        else if (_selected.Count < _needed && !_selected.Contains(link)) _selected.Add(link);
    }

    /// <summary>Starts a new selection if one of the waiting appends is overdue.</summary>
    public void Tick()
    {
        if (shared.Now < _nextCheck.At) return;
        var overdueAt = awaited.Count > 0 ? awaited.Min(static message => message.OverdueAt) : DeadlineRegistry.Never;
        _isAppendOverdue = overdueAt <= shared.Now;
        _nextCheck.At = _isAppendOverdue ? shared.Now + MaxWaitMs : overdueAt;
        if (_isAppendOverdue) _selected.Clear();
    }
}

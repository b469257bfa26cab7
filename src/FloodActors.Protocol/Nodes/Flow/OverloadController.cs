using System.Runtime.CompilerServices;
using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>
/// Limits this node's <see cref="PublisherKind.Bulk"/> publishers, so that the total of all nodes follows what the
/// readers achieve. The controller measures each reader's <see cref="StarvationState"/>, combines these states and the
/// peers' reports into an <see cref="OverloadState"/>, and applies the rate that <see cref="PacingPolicy"/> decides.
/// </summary>
internal sealed class OverloadController(FloodState state, PauseRequests requests, StoreRoom room)
{
    /// <summary>A reader without progress for this long is frozen or cut off, and not starved.</summary>
    internal const long FrozenAfterMs = 3000;

    private readonly StarvedNodes _starved = new();
    private readonly BulkRateLimiter _limiter = new();
    private readonly Dictionary<ulong, bool> _foundHere = []; // the nodes measured as starved; true if at risk
    private readonly HashSet<ulong> _congested = []; // the nodes measured as delayed or worse
    private ILogReader? _backlogged; // a reader for which the publishers share the floor
    private ILogReader? _awaited; // a reader for which the publishers wait
    private bool _awaitsStore;
    private int _ownRoute;
    private OverloadState _overload;
    private long _recoveredAt;
    private long _lossThreatensUntil;
    private long _unlimitedCost; // of the latest appends, if no limit applied to them

    public PublisherRates Rates { get; } = new();

    public StarvationReports Reports { get; } = new(state);

    /// <summary>False while the readers must be examined regularly, although the log may not grow.</summary>
    public bool IsIdle { get => field && Reports.IsIdle; private set; } = true;

    /// <summary>The reader for which publishers are slowed, or null.</summary>
    public ILogReader? SlowReader => _awaited ?? _backlogged;

    public PacingReason Reason { get; private set; }

    public long PausedUntil => _limiter.PausedUntil;

    /// <summary>False while no loss threatens, so that a caller waits only for a brief pause.</summary>
    public bool MayHoldCallers => Reason switch
    {
        PacingReason.Store => true,
        // A burst above the shared floor threatens no loss until the excess could put a reader at risk.
        PacingReason.SharedFloor => PausedUntil - Now > Limits.AtRisk / PacingFloor.CostPerMs,
        _ => Now < _lossThreatensUntil,
    };

    private FlowThresholds Limits => new(state.Shared.MaxLag);

    private long Now => state.Shared.Now;

    public void OnAppended(int count, long bytes)
    {
        var cost = PacingFloor.CostOf(count, bytes);
        if (state.Routes.TryFind(state.Self.Incarnation, out _ownRoute)) Rates.Add(_ownRoute, cost, Now);
        _unlimitedCost = Decide().Reason == PacingReason.None ? cost : 0;
        if (_unlimitedCost > 0) return;
        UpdateRate();
        var burstShares = Rates.Shares * (_overload == OverloadState.None ? 1 : 8);
        _limiter.Take(cost, PacingFloor.BurstOf(count, bytes, Limits) / burstShares);
    }

    /// <summary>Finds the starved nodes, and sets the rate.</summary>
    /// <param name="readers">The connected peers and the subscribers, with their current progress.</param>
    [MethodImpl(Compilation.Untiered)]
    public void Update(Dictionary<ILogReader, ReaderProgress> readers)
    {
        Rates.Update();
        var weight = BacklogWeight();
        _foundHere.Clear();
        _congested.Clear();
        (_backlogged, IsIdle) = (null, true);
        ILogReader? delayed = null, atRisk = null, farBehind = null, outOfRoom = null;
        var (self, lastPeer, peers, joining, largest) = (state.Self.Incarnation, 0UL, 0, 0, 0L);
        foreach (var (reader, progress) in readers)
        {
            if (reader is Peer { IsStream: false } peer)
            {
                (lastPeer, peers) = (peer.Incarnation, peers + 1);
                if (ReadsHistory(peer)) joining++;
                if (IsOutOfRoom(peer, progress)) outOfRoom = peer;
            }
            var starvation = Measure(reader, progress, weight);
            if (starvation == StarvationState.None) continue;
            IsIdle = false;
            if (progress.Classify(Limits, Rates.Shares, Now) != LagState.Unpaced) _backlogged = reader;
            if (starvation == StarvationState.Measured) continue;
            var node = (reader as Peer)?.Incarnation ?? self;
            _starved.Add(node);
            if (starvation >= StarvationState.Delayed) _congested.Add(node);
            if (starvation == StarvationState.FarBehind) farBehind = reader;
            else _foundHere.TryAdd(node, false);
            if (starvation == StarvationState.Delayed) delayed = reader;
            if (starvation != StarvationState.AtRisk) continue;
            (atRisk, _foundHere[node], largest) = (reader, true, Math.Max(largest, progress.Starvation.Backlog));
        }
        atRisk = Reports.Merge(_foundHere, _starved, hasOnePeer: peers == 1) ?? atRisk;
        // With several publishers, this node or its only peer is enough: two nodes rarely starve at the same time.
        ReadOnlySpan<ulong> essential = peers == 1 ? [self, lastPeer] : [self];
        // Peers that read history are not measured, so they must not outvote the starved ones while a flood forms.
        var quorum = Math.Max(2, (peers - joining + 1) / 2);
        _starved.Evaluate(quorum, Rates.HasSeveralPublishers ? essential : [], Now);
        // A single publishing node waits only while a quorum is starved at the same time, so that one slow reader never
        // holds it below the floor.
        if (_starved.IsQuorumStarved) atRisk ??= farBehind;
        else if (!_starved.IsOverloaded || !Rates.HasSeveralPublishers) (atRisk, delayed) = (null, null);
        atRisk ??= outOfRoom;
        if (atRisk is not null) OnRisk(readers, weight);
        _awaited = atRisk ?? delayed;
        if (_awaited is null) _overload = Now < _recoveredAt ? OverloadState.Recovering : OverloadState.None;
        else if (_congested.Count >= quorum || largest > Limits.Tolerated || outOfRoom is not null)
            _overload = OverloadState.Congested;
        else _overload = OverloadState.Acute;
        // A small backlog only waits for the write interval.
        _awaitsStore = state.Retention.UnwrittenBytes
            > Math.Max(Limits.AtRisk, 2 * StoreWriteScheduler.ImmediateWriteBytes);
        if (_overload != OverloadState.None || _awaitsStore) IsIdle = false;
        UpdateRate();
    }

    /// <summary>Decides whether a reader at risk may hold callers, or the store takes the backlog.</summary>
    private void OnRisk(Dictionary<ILogReader, ReaderProgress> readers, double weight)
    {
        _recoveredAt = Now + StarvedNodes.MemoryMs;
        // The store has room only for the backlogs of links that this node can measure.
        if (_foundHere.GetValueOrDefault(state.Self.Incarnation) || Reports.HasRiskBeyondLinks
            || !room.FitsAllBacklogs(weight))
        {
            _lossThreatensUntil = _recoveredAt;
            return;
        }
        foreach (var progress in readers.Values)
            progress.UsesStoreRoom |= progress.Starvation.State >= StarvationState.Starved;
    }

    private static bool ReadsHistory(Peer peer) => peer.Cursor.Acked < peer.JoinPosition;

    // A loss is near, so a silent peer is awaited for as long as an adapter would await it.
    private bool IsOutOfRoom(Peer peer, ReaderProgress progress) =>
        progress.UsesStoreRoom && Now - progress.ActiveAt < FlowController.LinkTimeoutMs && !room.Fits(peer, weight: 1);

    [MethodImpl(Compilation.Untiered)]
    private StarvationState Measure(ILogReader reader, ReaderProgress progress, double weight)
    {
        var (log, peer) = (state.Log, reader as Peer);
        // A peer that still sends is not frozen, although it may hold this link back for messages on other links.
        var isFrozen = Now - Math.Max(progress.ActiveAt, peer?.Link?.LastBatchAt ?? 0) >= FrozenAfterMs;
        // A stream is exempt, because it may lead to a slow application. So is a new peer that still reads history.
        var isExempt = peer is null ? progress.Needed < log.First : peer.IsStream || ReadsHistory(peer);
        if (isFrozen || isExempt || !progress.SlowsPublishers)
        {
            progress.CatchUp = null;
            return progress.Starvation.Reset();
        }
        var handlerMs = reader is Subscriber subscriber ? subscriber.HandlerMs ?? Now : 0;
        var position = Math.Min(peer is null ? progress.Needed : BacklogStartOf(peer, progress), log.Next);
        var inMemory = Math.Max(position, log.First);
        var backlog = ((inMemory - position) * log.MeanSize) + log.BytesBetween(inMemory, log.Next);
        var sample = new ReaderSample(Now, position, log.TotalBytes - backlog, handlerMs, backlog)
        {
            // At the start of an overload, every peer may have such a backlog before any of its messages arrive here.
            MustStayShort = position == peer?.Cursor.Acked
                && (state.Keys.HasSeenGroups || backlog * state.Peers.Count > Limits.Tolerated),
        };
        return progress.Starvation.Classify(sample, Math.Min(progress.Lag, backlog), weight, Limits);
    }

    /// <summary>
    /// Returns the position from which a peer's backlog counts. For a peer that has reconnected or that the store
    /// serves, only the growth of the backlog counts, so that nobody waits for what an outage has left. The store also
    /// has room for a quarter of its retention.
    /// </summary>
    [MethodImpl(Compilation.Untiered)]
    private long BacklogStartOf(Peer peer, ReaderProgress progress)
    {
        var (log, acked, exchanged) = (state.Log, peer.Cursor.Acked, peer.Forwarded + peer.Received);
        var last = progress.CatchUp ?? (exchanged, acked, log.Next);
        progress.CatchUp = null;
        if (acked >= Math.Max(log.First, peer.Cursor.OfferEnd)) return acked;
        // The peer acknowledges a batch of ids only once it has fetched all of its messages, which can take a minute.
        // Until then, the messages that cross the link show its progress, unless a loss is near.
        var kept = room.Messages;
        var isLossNear = progress.Starvation.State >= StarvationState.AtRisk || log.Next - acked >= kept;
        var reached = Math.Max(acked, last.Reached + (isLossNear ? 0 : exchanged - last.Exchanged));
        var credited = Math.Min(log.Next, last.Credited + reached - last.Reached);
        progress.CatchUp = (exchanged, reached, credited);
        return state.StoredLog.Serves(acked) ? Math.Max(credited, acked + (kept / 4)) : credited;
    }

    /// <summary>
    /// Estimates a reader's total backlog as a multiple of the part in this node's log. The other publishing nodes may
    /// each hold as many unsent messages as this one, and those all need room when they arrive. Once a loss has
    /// threatened, the estimate assumes the worst, so that the backlogs stay small until the overload ends.
    /// </summary>
    [MethodImpl(Compilation.Untiered)]
    private double BacklogWeight() => Math.Max(
        1, Rates.BackloggedExcept(_ownRoute) * (Now < _recoveredAt ? 1 : Rates.FractionOf(_ownRoute)));

    private (int Divisor, PacingReason Reason) Decide() => PacingPolicy.Decide(
        _overload, _backlogged is not null || requests.MustPace, _awaitsStore, Rates.Shares,
        _awaited is not null && Rates.IsAmongHighest(_ownRoute));

    [MethodImpl(Compilation.Untiered)]
    private void UpdateRate()
    {
        var previous = Reason;
        (var divisor, Reason) = Decide();
        _limiter.SetRate(divisor, Now);
        // The debt of brief pauses is no excess above the shared floor.
        if ((previous, Reason) is (_, PacingReason.None) or (PacingReason.StarvedReader, PacingReason.SharedFloor))
            _limiter.ForgiveDebt();
        if (Reason != PacingReason.StarvedReader || _unlimitedCost == 0) return;
        // Start the wait now. Otherwise the callers would first fill the append queue again.
        _limiter.Take(_unlimitedCost, bucketSize: 0);
        _unlimitedCost = 0;
    }
}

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
internal sealed class OverloadController(FloodState state, PauseRequests requests)
{
    /// <summary>A reader without progress for this long is frozen or cut off, and not starved.</summary>
    internal const long FrozenAfterMs = 3000;

    private readonly StarvedNodes _starved = new();
    private readonly BulkRateLimiter _limiter = new();
    private readonly HashSet<ulong> _foundHere = []; // the nodes that this node's own measurements show to be starved
    private ILogReader? _backlogged; // a reader for which the publishers share the floor
    private ILogReader? _awaited; // a reader for which the publishers wait
    private bool _awaitsStore;
    private int _ownRoute;
    private OverloadState _overload;

    public PublisherRates Rates { get; } = new();

    public StarvationReports Reports { get; } = new(state);

    /// <summary>False while the readers must be examined regularly, although the log may not grow.</summary>
    public bool IsIdle { get => field && Reports.IsIdle; private set; } = true;

    /// <summary>The reader for which publishers are slowed, or null.</summary>
    public ILogReader? SlowReader => _awaited ?? _backlogged;

    public PacingReason Reason { get; private set; }

    public long PausedUntil => _limiter.PausedUntil;

    private FlowThresholds Limits => new(state.Call.MaxLag);

    private long Now => state.Call.Now;

    public void OnAppended(int count, long bytes)
    {
        var cost = PacingFloor.CostOf(count, bytes);
        if (state.Routes.TryFind(state.Self.Incarnation, out _ownRoute)) Rates.Add(_ownRoute, cost, Now);
        if (Decide().Reason == PacingReason.None) return;
        UpdateRate();
        var burstShares = Rates.Shares * (_starved.IsOverloaded ? 8 : 1);
        _limiter.Take(cost, PacingFloor.BurstOf(count, bytes, Limits) / burstShares);
    }

    /// <summary>Finds the starved nodes, and sets the rate.</summary>
    /// <param name="readers">The connected peers and the subscribers, with their current progress.</param>
    [MethodImpl(Compilation.Untiered)]
    public void Update(Dictionary<ILogReader, ReaderProgress> readers)
    {
        Rates.Update();
        _foundHere.Clear();
        (_backlogged, _awaited, IsIdle) = (null, null, true);
        ILogReader? ignored = null;
        ulong? activePeer = null;
        var (self, peers) = (state.Self.Incarnation, 0);
        foreach (var (reader, progress) in readers)
        {
            if (reader is Peer { IsStream: false } peer)
            {
                peers++;
                if (SilentMs(peer, progress) < FlowController.PacingTimeoutMs) activePeer = peer.Incarnation;
            }
            var starvation = Measure(reader, progress);
            if (starvation == StarvationState.None) continue;
            IsIdle = false;
            if (progress.Classify(Limits, Rates.Shares, Now) != LagState.Unpaced) _backlogged = reader;
            if (starvation == StarvationState.Measured) continue;
            var node = (reader as Peer)?.Incarnation ?? self;
            _starved.Add(node);
            if (starvation == StarvationState.FarBehind) ignored = reader;
            else _awaited = reader;
            if (_awaited == reader) _foundHere.Add(node);
        }
        _awaited = Reports.Merge(_foundHere, _starved, hasOnePeer: peers == 1) ?? _awaited;
        // With several publishers, this node stands for the whole flood. So does its only peer, unless that is silent.
        ReadOnlySpan<ulong> essential = peers == 1 && activePeer is { } onlyPeer ? [self, onlyPeer] : [self];
        var quorum = Math.Max(2, (peers + 1) / 2);
        _starved.Evaluate(quorum, Rates.HasSeveralPublishers ? essential : [], Now);
        // A single publishing node waits only while a quorum is starved at the same time, so that one slow reader never
        // holds it below the floor.
        if (_starved.IsQuorumStarved) _awaited ??= ignored;
        else if (!_starved.IsOverloaded || !Rates.HasSeveralPublishers) _awaited = null;
        _overload = !_starved.IsOverloaded ? OverloadState.None
            : _awaited is null ? OverloadState.Recovering
            : _foundHere.Count < quorum ? OverloadState.Acute : OverloadState.Congested;
        // A small backlog only waits for the write interval.
        _awaitsStore = state.Retention.UnwrittenBytes
            > Math.Max(Limits.AtRisk, 2 * StoreWriteScheduler.ImmediateWriteBytes);
        if (_starved.IsOverloaded || _awaitsStore) IsIdle = false;
        UpdateRate();
    }

    private StarvationState Measure(ILogReader reader, ReaderProgress progress)
    {
        var (log, starvation, peer) = (state.Log, progress.Starvation, reader as Peer);
        var silentMs = SilentMs(peer, progress);
        // Use the longer timeout for a reader with a large lag, which risks losing messages, and for a starved reader
        // in an overload, whose process may not have been scheduled.
        var isAtRisk = progress.Lag > Limits.Behind
            || (starvation.State >= StarvationState.Starved && _starved.IsOverloaded);
        var isFrozen = silentMs >= (isAtRisk ? FrozenAfterMs : ReaderProgress.StallTimeoutMs);
        // A stream is exempt, because it may lead to a slow application. So is a new peer that still reads history.
        var isExempt = isFrozen || !progress.SlowsPublishers || progress.Lag == long.MaxValue
            || peer is { IsStream: true } || progress.Needed < peer?.Cursor.OfferEnd;
        var threshold = peer is null ? Limits.MeasuredSubscriber : Limits.MeasuredPeer;
        var handlerMs = reader is Subscriber subscriber ? subscriber.HandlerMs ?? Now : 0;
        var position = Math.Clamp(progress.Needed, log.First, log.Next);
        // A link's window does not limit how much a peer lacks, because a few ids can stand for many bytes.
        var excessInFlight = Math.Max(0, log.BytesBetween(position, peer?.Cursor.Sent ?? position) - Limits.AtRisk);
        starvation.Update(
            isExempt ? 0 : progress.Lag + excessInFlight, progress.Lag, threshold, Limits,
            new ReaderSample(Now, position, log.TotalBytes - log.BytesBetween(position, log.Next), handlerMs));
        return starvation.State;
    }

    // A peer that still sends is not silent, although it may hold this link back for messages on other links.
    private long SilentMs(Peer? peer, ReaderProgress progress) =>
        Now - Math.Max(progress.ActiveAt, peer?.Link?.LastBatchAt ?? 0);

    private (int Divisor, PacingReason Reason) Decide() => PacingPolicy.Decide(
        _overload, _backlogged is not null || requests.MustPace, _awaitsStore, Rates.Shares,
        _awaited is not null && Rates.IsAmongHighest(_ownRoute));

    private void UpdateRate()
    {
        (var divisor, Reason) = Decide();
        _limiter.SetRate(divisor, Now);
        if (Reason == PacingReason.None) _limiter.ForgiveDebt();
    }
}

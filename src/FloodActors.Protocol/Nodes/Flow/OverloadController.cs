using System.Runtime.CompilerServices;
using FloodActors.Core;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>
/// Decides the rate of this node's <see cref="PublisherKind.Bulk"/> publishers, so that the total of all nodes follows
/// what the readers achieve.
/// <list type="bullet">
/// <item>While any reader has a backlog, the publishing nodes share one <see cref="PacingFloor"/>.</item>
/// <item>While the flood is overloaded (see <see cref="StarvedNodes"/>), the floor does not apply: publishers wait
/// until no reader is starved. The nodes with the highest rates wait first, and all keep to their shares between the
/// waits, which makes the result fair.</item>
/// <item>A single publishing node waits only while a quorum is starved at the same time, so that one slow reader never
/// holds it below the floor.</item>
/// <item>Publishers also wait for their own node's store, well before its backlog reaches <c>max-lag</c>. At that
/// limit, the node would also hold light publishers and everything that its peers send, including group leases.</item>
/// </list>
/// </summary>
internal sealed class OverloadController(FloodState state, PauseRequests requests)
{
    /// <summary>A reader without progress for this long is frozen or cut off, and not starved.</summary>
    internal const long FrozenAfterMs = 3000;

    /// <summary>
    /// Divides the rate of waiting publishers. The rate stays above zero, so that no publisher stops altogether.
    /// </summary>
    private const int WaitDivisor = 256;

    private readonly StarvedNodes _starved = new();
    private readonly BulkRateLimiter _limiter = new();
    private readonly HashSet<ulong> _foundHere = []; // the nodes that this node's own measurements show to be starved
    private object? _backlogged; // a reader for which the publishers share the floor
    private object? _awaited; // a reader for which the publishers wait
    private bool _awaitsStore;
    private int _ownRoute;
    private int _quorum;

    public PublisherRates Rates { get; } = new();

    public StarvationReports Reports { get; } = new(state);

    /// <summary>False while the readers must be examined regularly, although the log may not grow.</summary>
    public bool IsIdle { get => field && Reports.IsIdle; private set; } = true;

    /// <summary>The peer, subscriber or store for which publishers are slowed, or null.</summary>
    public object? SlowReader => _awaitsStore ? state.StoredLog : _awaited ?? _backlogged;

    public long PausedUntil => _limiter.PausedUntil;

    // The pacing of FlowController already keeps a single publisher to the floor.
    private bool IsLimited =>
        _awaitsStore || _starved.IsOverloaded || (Rates.Shares > 1 && (_backlogged is not null || requests.MustPace));

    private long Now => state.Call.Now;

    public void OnAppended(int count, long bytes)
    {
        var cost = PacingFloor.CostOf(count, bytes);
        if (state.Routes.TryFind(state.Self.Incarnation, out _ownRoute)) Rates.Add(_ownRoute, cost, Now);
        if (!IsLimited) return;
        UpdateRate();
        var burstShares = Rates.Shares * (_starved.IsOverloaded ? 8 : 1);
        _limiter.Take(cost, PacingFloor.BurstOf(count, bytes, state.Call.MaxLag) / burstShares);
    }

    /// <summary>Finds the starved nodes, and sets the rate.</summary>
    /// <param name="readers">The connected peers and the subscribers, with their current progress.</param>
    [MethodImpl(Compilation.Untiered)]
    public void Update(Dictionary<object, ReaderProgress> readers)
    {
        Rates.Update();
        _foundHere.Clear();
        (_backlogged, _awaited, IsIdle) = (null, null, true);
        object? ignored = null;
        ulong? activePeer = null;
        var (self, peers) = (state.Self.Incarnation, 0);
        foreach (var (reader, progress) in readers)
        {
            if (reader is Peer { IsStream: false } peer)
            {
                peers++;
                if (SilentMs(peer, progress) < FlowController.PacingTimeoutMs) activePeer = peer.Incarnation;
            }
            if (!IsStarved(reader, progress)) continue;
            var node = (reader as Peer)?.Incarnation ?? self;
            _starved.Add(node);
            // A reader that is this far behind is much slower than the others, and is awaited only together with them.
            if (progress.Lag >= state.Call.MaxLag / 4 * 3) ignored = reader;
            else _awaited = reader;
            if (_awaited == reader) _foundHere.Add(node);
        }
        _awaited = Reports.Merge(_foundHere, _starved, hasOnePeer: peers == 1) ?? _awaited;
        // With several publishers, this node stands for the whole flood. So does its only peer, unless that is silent.
        ReadOnlySpan<ulong> essential = peers == 1 && activePeer is { } onlyPeer ? [self, onlyPeer] : [self];
        _quorum = Math.Max(2, (peers + 1) / 2);
        _starved.Evaluate(_quorum, Rates.HasSeveralPublishers ? essential : [], Now);
        if (_starved.IsQuorumStarved) _awaited ??= ignored;
        else if (!_starved.IsOverloaded || !Rates.HasSeveralPublishers) _awaited = null;
        // A small backlog only waits for the write interval.
        _awaitsStore = state.Retention.UnwrittenBytes
            > Math.Max(state.Call.MaxLag / 4, 2 * StoreWriteScheduler.ImmediateWriteBytes);
        if (_starved.IsOverloaded || _awaitsStore) IsIdle = false;
        UpdateRate();
    }

    /// <summary>Measures a reader, and notes it if it has a backlog.</summary>
    private bool IsStarved(object reader, ReaderProgress progress)
    {
        var (log, maxLag, starvation, peer) = (state.Log, state.Call.MaxLag, progress.Starvation, reader as Peer);
        var silentMs = SilentMs(peer, progress);
        // Use the longer timeout for a reader with a large lag, which risks losing messages, and for a starved reader
        // in an overload, whose process may not have been scheduled.
        var isAtRisk = progress.Lag > maxLag / 8 || (starvation.IsStarved && _starved.IsOverloaded);
        var isFrozen = silentMs >= (isAtRisk ? FrozenAfterMs : ReaderProgress.StallTimeoutMs);
        // A stream is exempt, because it may lead to a slow application. So is a new peer that still reads history.
        var isExempt = isFrozen || !progress.SlowsPublishers || progress.Lag == long.MaxValue
            || peer is { IsStream: true } || progress.Needed < peer?.Cursor.OfferEnd;
        // A peer has the lower threshold, because it must work off the sum of all publishers' backlogs.
        var threshold = maxLag / (peer is null ? 32 : 128);
        var handlerMs = reader is Subscriber subscriber ? subscriber.HandlerMs ?? Now : 0;
        var position = Math.Clamp(progress.Needed, log.First, log.Next);
        // A link's window does not limit how much a peer lacks, because a few ids can stand for many bytes.
        var excessInFlight = Math.Max(0, log.BytesBetween(position, peer?.Cursor.Sent ?? position) - (maxLag / 4));
        starvation.Update(
            isExempt ? 0 : progress.Lag + excessInFlight, threshold, maxLag,
            new ReaderSample(Now, position, log.TotalBytes - log.BytesBetween(position, log.Next), handlerMs));
        if (!starvation.HasBacklog) return false;
        IsIdle = false;
        if (Now - progress.ActiveAt < FlowController.PacingTimeoutMs && progress.NewLag > maxLag / 8 / Rates.Shares)
            _backlogged = reader;
        return starvation.IsStarved;
    }

    // A peer that still sends is not silent, although it may hold this link back for messages on other links.
    private long SilentMs(Peer? peer, ReaderProgress progress) =>
        Now - Math.Max(progress.ActiveAt, peer?.Link?.LastBatchAt ?? 0);

    private void UpdateRate()
    {
        // A node below half of the highest publish rate need not wait, unless its own measurements show a quorum of
        // starved nodes. Its links then cannot carry what it has already published.
        var mustWait = _awaitsStore
            || (_awaited is not null && (Rates.IsAmongHighest(_ownRoute) || _foundHere.Count >= _quorum));
        _limiter.SetRate(Rates.Shares * (mustWait ? WaitDivisor : 1), Now);
        if (!IsLimited) _limiter.ForgiveDebt();
    }
}

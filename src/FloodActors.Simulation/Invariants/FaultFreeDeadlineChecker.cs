using FloodActors.Ingest;
using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Replication;
using FloodActors.Routing;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>
/// Checks that the system is fast and quiet while there are no faults. No node may raise or log a warning, retransmit a
/// frame or pause its publishers, and every operation must meet a deadline. Deadlines are multiples of the worst-case
/// time to cross one link. They are suspended while a node is joining, leaving or down, until the broadcast trees have
/// been repaired. Times are in microseconds.
/// </summary>
internal sealed class FaultFreeDeadlineChecker : InvariantCheckerBase
{
    /// <summary>Slack for millisecond clock resolution and for the batching of consecutive records.</summary>
    public const long ClockSlackMicros = 3000;

    /// <summary>The time allowed to repair routes after a node joins or leaves.</summary>
    private const long RouteRepairMicros = 400_000;

    /// <summary>
    /// Extra time for pending work to finish at the start of the run's fault-free period. The generated scenarios
    /// append nothing during this time.
    /// </summary>
    private const long GraceMicros = 1_000_000;

    private const long DayMicros = 24L * 3600 * 1_000_000;

    /// <summary>
    /// The deadline for a starting node to connect to its neighbours, as a multiple of the worst-case time to cross one
    /// link.
    /// </summary>
    private const int JoinDelays = 6;

    private readonly Dictionary<SimLink, long> _resentBefore = [];
    private readonly Dictionary<MessageId, long> _setAt = []; // when each keyed value was appended
    private bool _hasDroppedHistory; // a link came up after messages had left the log at one of its ends
    private long _linkDelay; // the worst-case time for anything to cross one link
    private long _slowStartMicros; // extra time for an initial sync during slow start
    private long _faultFreeFrom = long.MaxValue;
    private long _settledFrom; // when all nodes are due to be linked again

    public FaultFreeDeadlineChecker(SimWorld world, Oracle oracle)
        : base(world, oracle)
    {
        PrepareDeadlines();
    }

    /// <summary>The nodes that are down or leaving.</summary>
    public HashSet<int> AbsentNodes { get; } = [];

    public long LastLeaveMicros { get; private set; } = long.MinValue / 2;

    public bool IsFaultFree => World.Time >= _faultFreeFrom;

    /// <summary>
    /// The deadline for a message to reach any node just after routes have changed. Each node that refuses messages may
    /// cut the broadcast tree at a different point.
    /// </summary>
    private long DetourMicros => (Math.Max(1, World.Options.RefusesOneIn.Count) * RouteRepairMicros)
        + (3 * World.Options.Topology.Diameter * _linkDelay) + _slowStartMicros;

    /// <summary>
    /// Extra time allowed for a keyed value after the broadcast trees have changed. A node delays sending a value to a
    /// high-latency peer, waiting for the peer to confirm that another link supplied it.
    /// </summary>
    private long KeyDeferralMicros => World.Options.Network.MaxLatency.TotalMilliseconds * 2 < RttEstimator.NearMs
        ? 0 : Math.Max(
            1, World.Options.RefusesOneIn.Count) * 2
                * ((1000 * KeyRouter.AnnounceTimeoutMs) + (2 * _linkDelay));

    /// <summary>
    /// Extra time allowed for a graceful shutdown while the node's peers keep sending. To drain its links, the node
    /// delays new messages for 40 ms, then 160 ms and so on, until the interval covers a round trip. A pause of half
    /// the length precedes each interval. Jitter lengthens the total by up to seven eighths.
    /// </summary>
    private long LeaveBackoffMicros
    {
        get
        {
            var (before, turn) = (20_000L, 40_000L);
            for (; turn < 2 * _linkDelay; turn *= 4) before += 3 * turn;
            return Math.Max(200_000, before * 15 / 8);
        }
    }

    /// <summary>The time for a message or keyed value to travel between the two most distant nodes.</summary>
    private long TraversalMicros => (World.Options.Topology.Diameter + 2) * _linkDelay;

    /// <summary>
    /// Whether messages can be expected to follow undamaged broadcast trees. That is false if the run had faults,
    /// because the next messages must repair the trees. It is also false if validators refuse messages, because those
    /// messages need detours.
    /// </summary>
    private bool HasIntactTrees => _faultFreeFrom == 0 && World.Options.RefusesOneIn.Count == 0;

    /// <summary>
    /// Starts enforcing the fault-free deadlines, as soon as the nodes have finished recovering from the faults.
    /// </summary>
    public void BeginFaultFreePeriod()
    {
        if (Oracle.Quiescence.FindUnsettled(includeEarly: false) is var (_, text))
        {
            // Some work is still pending. That may be just a frame in flight, so try again until the grace period ends.
            if (World.Time >= SimWorld.Micros(World.Options.GoodFrom!.Value) + GraceMicros)
                Break(Guarantee.Prompt, $"{Ms(World.MicrosSinceFaults)} ms after the last fault, {text}");
            else World.Later(GraceMicros / 10, BeginFaultFreePeriod);
            return;
        }
        _faultFreeFrom = _settledFrom = World.Time;
        foreach (var link in World.Alive.SelectMany(node => node.Links).OfType<SimLink>())
            _resentBefore[link] = link.State.FramesResent;
    }

    /// <summary>
    /// Schedules the checks that a starting node connects to its neighbours and finishes its initial sync in time.
    /// </summary>
    public void OnStarted(SimNode node)
    {
        if (_linkDelay == 0) return;
        AbsentNodes.Remove(node.Index);
        _settledFrom = Math.Max(_settledFrom, World.Time + (JoinDelays * _linkDelay));
        if (!IsFaultFree) return;
        World.Later(JoinDelays * _linkDelay, () => CheckJoined(node));
        World.Later((JoinDelays * _linkDelay) + DetourMicros, () => CheckCaughtUp(node));
    }

    /// <summary>Records that a node has started to leave or is down.</summary>
    public void OnLeaving(SimNode node)
    {
        AbsentNodes.Add(node.Index);
        LastLeaveMicros = World.Time;
    }

    /// <summary>Checks that a node raises only expected events during the fault-free period.</summary>
    public void CheckAlarm(SimNode node, FloodEvent @event)
    {
        _hasDroppedHistory |= @event is PeerConnected { HistoryDropped: > 0 } or PeerConnected { HistoryLost: > 0 };
        if (!IsFaultFree) return;
        var isExpected = @event switch
        {
            PeerConnected or PeerCaughtUp or KeysNearlyFull => true,
            PeerDisconnected gone => gone.Cause == LinkEnd.Leaving,
            PeerRefused refused => refused.Cause == LinkEnd.Leaving,
            PeerUnreachable => World.Time < _settledFrom || AbsentNodes.Count > 0,
            // An event about skipped messages is expected if it covers only messages from before the peer joined, or if
            // the store has ever failed. The node reports unstored messages to a returning peer, because it cannot know
            // which of them the peer has.
            PeerLagged lagged => lagged.Skipped == lagged.History || node.Store?.HasFailed == true,
            SubscriberMissed => node.Store?.HasFailed == true, // likewise for a subscriber that replays the log
            // A node that starts or restarts gets only the newest messages, so the nodes behind it miss the others.
            // LossNoticeChecker verifies that a message is really missing.
            MessagesMissed => _hasDroppedHistory || LastLeaveMicros >= 0,
            MessageRefused refused =>
                refused.Topic == RefusalCategory.Rejected && World.Options.RefusesOneIn.ContainsKey(node.Index),
            MessageRejected { Rejection.Reason: RejectReason.NotAllowed } =>
                World.Options.RefusesOneIn.ContainsKey(node.Index) || World.Options.MostInASecond > 0,
            MessageRejected rejected => rejected.Rejection.Reason == RejectReason.Leaving,
            ValueOverruled => World.Options.Faults.Any(fault => fault is ClockFault { By: var by }
                && Math.Abs(SimWorld.Micros(by)) > DayMicros / 2),
            _ => false,
        };
        if (!isExpected) Break(Guarantee.Prompt, $"{node.Name} raised an unexpected event without any fault: {@event}");
    }

    public void CheckPause(SimNode node, long durationMs)
    {
        if (IsFaultFree && durationMs > 0)
            Break(Guarantee.Prompt, $"{node.Name} paused its publishers, although no reader or link is slow");
    }

    public void CheckWarning(SimNode node, string text)
    {
        if (IsFaultFree) Break(Guarantee.Prompt, $"{node.Name} logged a warning, although nothing is wrong: {text}");
    }

    public void CheckResends(SimLink link)
    {
        if (link.State.FramesResent == 0 || !IsFaultFree
            || link.State.FramesResent == _resentBefore.GetValueOrDefault(link)) return;
        Break(Guarantee.Prompt, $"{link.Owner.Name} retransmitted a frame, although none was lost");
    }

    /// <summary>Checks that a message or keyed value arrived within its deadline.</summary>
    /// <param name="node">The receiving node.</param>
    /// <param name="appended">The time of the append.</param>
    /// <param name="author">The index of the appending node.</param>
    /// <param name="message">The message, or null for a keyed value.</param>
    /// <param name="value">The keyed value, which is not causally ordered, or null for a message.</param>
    public void CheckDelay(SimNode node, long appended, int author, MessageGroundTruth? message, FloodMessage? value)
    {
        if (!IsFaultFree || AbsentNodes.Count > 0) return;
        var hops = Oracle.Statistics.DistancesFrom(author)[node.Index];
        var detours = DetourMicros + (value is null ? 0 : KeyDeferralMicros);
        var (since, deadline) = appended < _settledFrom ? (_settledFrom, detours)
            : (appended, HasIntactTrees && HaveAllCaughtUp(appended) ? TreeDeadlineMicros(hops, appended) : detours);
        if (World.Time - since <= deadline) return;
        if (message is not null && deadline < DetourMicros)
            deadline = Math.Min(DetourMicros, deadline + CausalWaitMicros(message));
        if (deadline < DetourMicros) deadline = Math.Min(DetourMicros, deadline + BurstMicros(appended));
        if (World.Time - since <= deadline) return;
        var what = value is null ? $"message {message!.Index}" : $"a value of {KeyedValues.NameOf(value)}";
        Break(
            Guarantee.Prompt,
            $"{what} took {Ms(World.Time - since)} ms to reach {node.Name}, {hops} hops away; the deadline is "
                + $"{Ms(deadline)} ms");
    }

    public void CheckDelay(SimNode node, FloodMessage value)
    {
        if (_linkDelay == 0) return;
        if (value.Author.Incarnation == node.Incarnation)
        {
            _setAt[value.Id] = Model.LastAppendMicros = World.Time;
        }
        else if (_setAt.TryGetValue(value.Id, out var at)
            && Model.Receivers.GetValueOrDefault(value.Author.Incarnation)
                is ExpectedNodeState { Node.Index: var author })
        {
            CheckDelay(node, at, author, null, value);
        }
    }

    /// <summary>Checks that a call completed or was cancelled within its deadline.</summary>
    public void CheckWait(SimPendingCall call)
    {
        if (!IsFaultFree || call.StartedAt < _faultFreeFrom || call.DeadlineInDelays == 0) return;
        var isLeaving = call.Description == SimClientOperations.Leaving;
        if (AbsentNodes.Count > (isLeaving ? 1 : 0)) return;
        var deadline = call.DeadlineInDelays * _linkDelay;
        // Extend the deadline after a recent append. The call can complete only after the messages in flight have
        // reached the node's peers, possibly over other nodes.
        if (Model.LastAppendMicros > call.StartedAt - TraversalMicros)
            deadline += TraversalMicros + (isLeaving ? LeaveBackoffMicros : 0);
        if (call.StartedAt < _settledFrom) deadline += _settledFrom - call.StartedAt + DetourMicros;
        else if (!HasIntactTrees) deadline += DetourMicros;
        // A node that leaves without a link waits for its next dial to reach a returning peer.
        if (isLeaving && call.StartedAt < _settledFrom) deadline += SimWorld.Micros(call.Node.Settings.RedialMax);
        if (call.DeadlineInDelays == SimPendingCall.Immediate) deadline = 0;
        if (World.Time - call.StartedAt <= deadline) return;
        Break(
            Guarantee.Prompt,
            $"{call.Description} on {call.Node.Name} took {Ms(World.Time - call.StartedAt)} ms; the deadline is "
                + $"{Ms(deadline)} ms");
    }

    private void PrepareDeadlines()
    {
        var options = World.Options;
        if (options.GoodFrom is not { } faultFreeFrom) return;
        if (faultFreeFrom == TimeSpan.Zero) _faultFreeFrom = 0;
        // A message larger than a quarter of the flow-control window is sent in parts, each after an acknowledgement.
        var largest = Math.Max(
            options.Appends.Select(append => append.Size).DefaultIfEmpty().Max(),
            options.Keys.Select(key => key.Size).DefaultIfEmpty().Max());
        // Deadlines assume at most the default flow-control window, even if the settings allow a larger one.
        var window = Math.Min(
            CongestionWindow.DefaultBytes, options.NodeSettings.Values.Append(options.Settings)
                .Min(settings => settings.Window));
        var parts = largest <= window / 8 ? 0 : (4L * largest / window) + 1;
        var longest = SimWorld.Micros(options.Network.MaxLatency);
        _linkDelay = (longest * (1 + (2 * Math.Max(parts, SlowStartRounds(largest))))) + ClockSlackMicros;
        var all = options.Appends.Sum(append => (long)append.Size) + options.Keys.Sum(key => (long)key.Size);
        _slowStartMicros = 2 * longest * SlowStartRounds(all);
    }

    /// <summary>
    /// The round trips needed to send <c>bytes</c> on a new link, whose congestion window doubles each round trip.
    /// </summary>
    private static int SlowStartRounds(long bytes)
    {
        var rounds = 0;
        for (long first = CongestionWindow.InitialBytes; first < Math.Min(
            bytes, CongestionWindow.DefaultBytes); first *= 2) rounds++;
        return rounds;
    }

    /// <summary>
    /// Extra time allowed for a message that was appended in a burst, while the links' congestion windows are still
    /// growing (slow start).
    /// </summary>
    private long BurstMicros(long appended)
    {
        var options = World.Options;
        var bytes = options.Appends.Select(append => (append.At, append.Size))
            .Concat(options.Keys.Select(key => (key.At, key.Size)))
            .Where(one => Math.Abs(SimWorld.Micros(one.At) - appended) <= TraversalMicros).Sum(one => one.Size + 100L);
        // Add a margin to the burst's size, because a congestion window counts as full once the next frame does not
        // fit.
        return 2 * SimWorld.Micros(options.Network.MaxLatency) * SlowStartRounds(bytes + CongestionWindow.MinBytes);
    }

    private void CheckJoined(SimNode node)
    {
        if (!IsPresent(node)) return;
        foreach (var index in World.Options.Topology.NeighboursOf(node.Index))
        {
            if (World.Nodes[index] is not { } neighbour || !IsPresent(neighbour)
                || World.Time - neighbour.Record.StartedAt < JoinDelays * _linkDelay) continue;
            if (!PeerLinkLookups.IsLinked(node, neighbour) || !PeerLinkLookups.IsLinked(neighbour, node))
                Break(
                    Guarantee.Prompt,
                    $"{node.Name} started {Ms(World.Time - node.Record.StartedAt)} ms ago and is not linked with "
                    + neighbour.Name);
        }
    }

    private void CheckCaughtUp(SimNode node)
    {
        if (!IsPresent(node) || AbsentNodes.Count > 0 || _settledFrom > World.Time - DetourMicros) return;
        foreach (var peer in node.Node.State.Peers)
        {
            if (!peer.Connected || !peer.Capabilities.Has(LinkFeatures.CaughtUp) || peer.InitialSync.IsDone)
                continue;
            Break(
                Guarantee.Prompt,
                $"{node.Name} started {Ms(World.Time - node.Record.StartedAt)} ms ago and has not caught up with "
                + peer.Id);
        }
    }

    private bool IsPresent(SimNode node) =>
        ReferenceEquals(World.Nodes[node.Index], node) && !AbsentNodes.Contains(node.Index);

    /// <summary>
    /// The deadline for a message to travel along a stable broadcast tree. The deadline is longer when the tree may not
    /// follow shortest paths. That happens after a node has left, and for a while after startup, when each node keeps
    /// receiving from the first neighbour that it chose.
    /// </summary>
    private long TreeDeadlineMicros(int hops, long appended)
    {
        var diameter = World.Options.Topology.Diameter;
        if (LastLeaveMicros >= 0) return 2 * diameter * _linkDelay;
        return ((appended < _settledFrom + (1000 * BroadcastTreeParents.HoldMs) ? diameter : hops) + 2) * _linkDelay;
    }

    /// <summary>
    /// Extra time allowed for causal ordering, which buffers a message until concurrent messages of other publishers
    /// arrive. Two nodes can each wait for a message that the other is buffering. Nodes normally avoid this by
    /// forwarding buffered messages. Nodes with a validator do not, and instead request the missing messages after a
    /// delay.
    /// </summary>
    private long CausalWaitMicros(MessageGroundTruth message)
    {
        if (World.Options.MostInASecond == 0) return 0;
        var others = Model.Messages.Count(other => other.AppendedAt > message.AppendedAt - DetourMicros
            && other.Authors[0].Incarnation != message.Authors[0].Incarnation);
        return others * ((PendingMessageTracker.MaxRequestDelayMs * 1000) + (2 * _linkDelay));
    }

    /// <summary>Whether every restarted node had time to catch up by <c>time</c>.</summary>
    private bool HaveAllCaughtUp(long time) => LastLeaveMicros < 0 || time > _settledFrom + DetourMicros;
}

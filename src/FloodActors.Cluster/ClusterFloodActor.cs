using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using FloodActors.Overlays;

namespace FloodActors.Cluster;

/// <summary>
/// Keeps the flood linked to the cluster members that <see cref="NeighbourSelector"/> chooses.
/// <para>
/// Before dialling a member, the actor sends it <c>Identify</c> to check that it runs the flood. When the neighbours
/// change, new links are established before old links are closed. When a member is removed, the link is closed by
/// either end, whichever dialled. A member that has exited gracefully first gets <c>leave-timeout</c> to hand over its
/// messages and close the link itself. If the member has been restarted at the same address and is linked again, the
/// actor waits a further <see cref="RejoinTimeoutMs"/> before it closes that link, so that the new process has time to
/// join the cluster.
/// </para>
/// </summary>
internal sealed class ClusterFloodActor : UntypedActor, IWithTimers
{
    /// <summary>Membership changes within this interval are handled as a batch.</summary>
    private static readonly TimeSpan MembershipDebounce = TimeSpan.FromMilliseconds(20);

    internal static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// For this many periodic checks after a member is removed from the cluster, any new link to that member is closed.
    /// The member may keep redialling until it learns of its removal.
    /// </summary>
    private const int DisconnectChecks = 5;

    /// <summary>
    /// The extra time that a restarted member gets to rejoin the cluster before its link is closed. It is added to the
    /// time (<c>leave-timeout</c>) for which a leaving member's link stays open. The flood keeps redialling the
    /// member's address, so it links to the new process before that process is a cluster member. Joining is slow,
    /// because Akka refuses the first attempt while it removes the old member. By default, the second attempt follows
    /// after 10 s.
    /// </summary>
    private const long RejoinTimeoutMs = 30_000;

    /// <summary>Marks the message id of an <c>Identify</c> that only measures the round-trip time (RTT).</summary>
    private const string RttProbePrefix = "how far: ";

    private readonly Flood _flood;
    private readonly ClusterFloodSettings _settings;
    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private readonly ClusterMembershipTracker _members;
    private readonly NeighbourSelector _neighbours;
    private readonly LowLatencyMemberSelector _nearby;
    private readonly string _self;
    private readonly string _path;
    private readonly Dictionary<string, int> _removedMembers = [];
    private readonly Dictionary<string, long> _exitDeadlinesMs = []; // for the links of removed members
    private readonly Dictionary<string, ulong> _memberProcesses = []; // the first one linked; 0 if a leave came first
    private bool _isPeerQueryPending;

    public ClusterFloodActor(Flood flood, ClusterFloodSettings settings)
    {
        _flood = flood;
        _settings = settings;
        _self = _cluster.SelfAddress.ToString();
        _path = flood.Actor.Path.ToStringWithoutAddress();
        _members = new ClusterMembershipTracker(_self, settings.Role);
        _neighbours = new NeighbourSelector(
            _self, new OverlayTopologySettings(settings.CompleteUpTo, settings.Cycles, settings.Patience),
            canProbe: true);
        _nearby = new LowLatencyMemberSelector(_self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => (long)Context.System.Scheduler.MonotonicClock.TotalMilliseconds;

    /// <summary>True if this member has exited, and the coordinated shutdown makes its flood leave.</summary>
    private bool HasExited => _cluster.IsTerminated
        && CoordinatedShutdown.Get(Context.System).ShutdownReason
            is not (null or CoordinatedShutdown.ClusterDowningReason);

    public static Props Props(Flood flood, ClusterFloodSettings settings) =>
        Akka.Actor.Props.Create(() => new ClusterFloodActor(flood, settings)).WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        // Watching a remote actor can lead to an Akka quarantine, but the flood's actor is local.
        Context.Watch(_flood.Actor);
        _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsSnapshot, typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer(CheckPeers.Instance, CheckPeers.Instance, CheckInterval);
        if (_settings.Role.Length > 0 && !_cluster.SelfRoles.Contains(_settings.Role))
            _log.Warning(
                "This node does not have the role '{Role}' of flood '{Flood}' (flood.cluster.role), "
                + "so the flood has no peers here; add it to akka.cluster.roles",
                _settings.Role, _flood.Name);
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.CurrentClusterState state: OnState(state); break;
            // When the cluster extension stops, it reports every member as removed. The leave still needs the links.
            case ClusterEvent.MemberRemoved when HasExited: break;
            case ClusterEvent.IMemberEvent changed: OnMember(changed); break;
            case ClusterEvent.ReachabilityEvent reached:
                _members.SetReachable(reached.Member, reached is ClusterEvent.ReachableMember);
                break;
            case MembershipChanged: OnChanged(); break;
            case CheckPeers:
                ProbeRtt();
                QueryPeers();
                break;
            case PeerListResult { Infos: { } infos }: OnPeers(infos); break;
            case PeerListResult: break; // The flood has stopped, and this actor will stop next.
            // If Akka cannot send an Identify, this node's own dead-letter actor replies. Such a reply says nothing
            // about whether the remote member runs the flood.
            case ActorIdentity { Subject: null } when Sender.Path.Address.HasLocalScope: break;
            case ActorIdentity { MessageId: string asked } far
                when asked.StartsWith(RttProbePrefix, StringComparison.Ordinal):
                OnRttReply(asked[RttProbePrefix.Length..], far.Subject is not null);
                break;
            case ActorIdentity { MessageId: string address } found: OnIdentity(
                address, found.Subject is not null); break;
            case GetMembershipView: Sender.Tell(View()); break;
            case Terminated: Context.Stop(Self); break;
            default: Unhandled(message); break;
        }
    }

    private ClusterFloodView View() => new([.. _members.Active], [.. _neighbours.Wanted], [.. _members.Unreachable])
    {
        WithoutFlood = [.. _neighbours.WithoutFlood],
    };

    private void OnState(ClusterEvent.CurrentClusterState state)
    {
        foreach (var member in state.Members) _members.Apply(member);
        foreach (var member in state.Unreachable) _members.SetReachable(member, reachable: false);
        // If the flood starts on an active member, the others may have concluded that the member has no flood. They
        // would not dial, so this node dials its first neighbours itself.
        _neighbours.IsKnown = !_members.SelfIsActive;
        OnChanged();
    }

    private void OnMember(ClusterEvent.IMemberEvent changed)
    {
        var address = changed.Member.Address.ToString();
        if (changed.Member.Status is MemberStatus.Leaving or MemberStatus.Exiting
            && _neighbours.Wanted.Contains(address)) _flood.Tell((node, now) => node.OnClusterNeighbourLeaving(now));
        // A joining member may be a new process at the address of a removed member. Forget that removal, because links
        // to the addresses in _removedMembers are closed, and a link to this address now leads to the new process.
        if (changed is ClusterEvent.MemberJoined) _removedMembers.Remove(address);
        if (_members.Apply(changed.Member))
        {
            if (changed is ClusterEvent.MemberRemoved { PreviousStatus: MemberStatus.Leaving or MemberStatus.Exiting })
                _exitDeadlinesMs[address] = Now + (long)_flood.Settings.LeaveTimeout.TotalMilliseconds;
            // A downed member gets no time to hand over its messages, so the deadline for closing its link is now.
            // CheckDepartures closes the link, unless it leads to a restarted process at the same address.
            else if (_memberProcesses.ContainsKey(address)) _exitDeadlinesMs.TryAdd(address, Now);
            else OnMemberRemoved(address);
        }
        else if (_members.IsMember(address))
        {
            _removedMembers.Remove(address);
            _exitDeadlinesMs.Remove(address);
            if (_members.Active.Contains(address)) _memberProcesses.Remove(address);
        }
        ScheduleMembershipUpdate();
    }

    private void ScheduleMembershipUpdate()
    {
        if (!Timers.IsTimerActive(MembershipChanged.Instance))
            Timers.StartSingleTimer(MembershipChanged.Instance, MembershipChanged.Instance, MembershipDebounce);
    }

    private void OnChanged()
    {
        if (_members.SelfIsMember) QueryPeers();
        // This node has not joined the cluster yet, or was removed from it, so it closes all its links.
        else foreach (var address in _neighbours.ReleaseAll()) Expel(address, nonMember: _self);
    }

    /// <summary>Requests the flood's peer list, which arrives as a message. At most one request is pending.</summary>
    private void QueryPeers()
    {
        if (_isPeerQueryPending) return;
        _isPeerQueryPending = true;
        _flood.PeersAsync().PipeTo(
            Self, success: infos => new PeerListResult(infos), failure: _ => new PeerListResult(null));
    }

    private void OnPeers(IReadOnlyList<PeerInfo> peers)
    {
        _isPeerQueryPending = false;
        var linked = peers.Where(peer => peer.Connected).Select(peer => AddressOf(peer.Address)).ToHashSet();
        CheckDepartures(peers);
        foreach (var peer in peers)
            if (AddressOf(peer.Address) is var address && _removedMembers.ContainsKey(address))
                Expel(peer.Id, nonMember: address);
        foreach (var (address, checksLeft) in _removedMembers.ToList())
            if (checksLeft == 1) _removedMembers.Remove(address);
            else _removedMembers[address] = checksLeft - 1;

        // While this node is leaving the cluster, it keeps its current links and opens no new links.
        if (!_members.SelfIsActive) return;
        var others = _members.Active.Where(address => address != _self).ToList();
        _flood.ExpectPeers(others.Exists(address => !_neighbours.WithoutFlood.Contains(address)));
        var nearby = IsFullMesh(others.Count)
            ? [] : _nearby.Choose([.. others.Except(_neighbours.WithoutFlood).Except(_neighbours.Suspects(Now))]);
        var (ask, dial, disconnect) = _neighbours.Evaluate(others, linked, Now, nearby);
        if (ask.Count == 0) _neighbours.IsKnown = true;
        foreach (var address in ask.Where(address => !_members.Unreachable.Contains(address)))
            Context.ActorSelection(address + _path).Tell(new Identify(address));
        // Do not release a member that is leaving the cluster, because it closes its own links.
        var released = disconnect.Except(_exitDeadlinesMs.Keys)
            .Where(address => _members.Active.Contains(address) || !_members.IsMember(address)).ToList();
        if (dial.Count + released.Count > 0) _flood.Tell((node, now) => node.OnClusterNeighbours(dial, released, now));
    }

    /// <summary>
    /// For each member that has left the cluster and has a deadline in <see cref="_exitDeadlinesMs"/>, calls
    /// <see cref="OnMemberRemoved"/> once its link has closed or that deadline has passed. A member that was restarted
    /// at the same address gets a further <see cref="RejoinTimeoutMs"/>. To detect a restart, the method records the id
    /// (the incarnation) of each member's first linked process, and compares it with the current id.
    /// </summary>
    private void CheckDepartures(IReadOnlyList<PeerInfo> peers)
    {
        foreach (var peer in peers)
            if (peer.Connected && AddressOf(peer.Address) is var address && _members.IsMember(address))
                _memberProcesses.TryAdd(address, peer.Incarnation);
        foreach (var address in _members.Leaving) _memberProcesses.TryAdd(address, 0);
        foreach (var (address, deadlineMs) in _exitDeadlinesMs.ToList())
        {
            var process = ProcessAt(address);
            var isSuccessor = _memberProcesses.GetValueOrDefault(address, process) != process;
            if (process == 0 || Now >= deadlineMs + (isSuccessor ? RejoinTimeoutMs : 0)) OnMemberRemoved(address);
        }

        ulong ProcessAt(string address) =>
            peers.FirstOrDefault(peer => peer.Connected && AddressOf(peer.Address) == address)?.Incarnation ?? 0;
    }

    private bool IsFullMesh(int others) => others < _settings.CompleteUpTo;

    /// <summary>
    /// Measures the round-trip time (RTT) to other members, because in a large cluster each node also links to members
    /// with a low RTT.
    /// </summary>
    private void ProbeRtt()
    {
        if (!_members.SelfIsActive || IsFullMesh(_members.Active.Count - 1)) return;
        var others = _members.Active.Except(_neighbours.WithoutFlood).Except(_members.Unreachable)
            .Where(address => address != _self).ToList();
        foreach (var address in _nearby.NextProbes(others, Now))
            Context.ActorSelection(address + _path).Tell(new Identify(RttProbePrefix + address));
    }

    /// <summary>Handles the reply to an <c>Identify</c> that was sent to measure the round-trip time.</summary>
    private void OnRttReply(string address, bool hasFlood)
    {
        if (hasFlood) _nearby.OnReply(address, Now);
        else OnIdentity(address, hasFlood);
    }

    /// <summary>
    /// Handles the reply to <c>Identify</c>, which says whether a member runs the flood. If it does not, another member
    /// is chosen as a neighbour immediately.
    /// </summary>
    private void OnIdentity(string address, bool hasFlood)
    {
        _neighbours.OnProbeResult(address, hasFlood);
        ScheduleMembershipUpdate();
    }

    /// <summary>Closes the link to a removed or downed member, whichever node dialled.</summary>
    private void OnMemberRemoved(string address)
    {
        _exitDeadlinesMs.Remove(address);
        _memberProcesses.Remove(address);
        if (address == _self) return;
        Expel(address + _path, nonMember: address);
        _removedMembers[address] = DisconnectChecks;
    }

    /// <summary>Closes the link with a peer, whoever wants it, because one of its ends is not in the cluster.</summary>
    private void Expel(string peer, string nonMember) =>
        _flood.Tell((node, now) => node.Disconnect(peer, $"{nonMember} is not a member of the cluster", now));

    private string AddressOf(string path) =>
        path.EndsWith(_path, StringComparison.Ordinal) ? path[..^_path.Length] : path;

    private sealed record MembershipChanged : INoSerializationVerificationNeeded
    {
        public static MembershipChanged Instance { get; } = new();
    }

    private sealed record CheckPeers : INoSerializationVerificationNeeded
    {
        public static CheckPeers Instance { get; } = new();
    }

    private sealed record PeerListResult(IReadOnlyList<PeerInfo>? Infos)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    internal sealed record GetMembershipView : INoSerializationVerificationNeeded
    {
        public static GetMembershipView Instance { get; } = new();
    }
}

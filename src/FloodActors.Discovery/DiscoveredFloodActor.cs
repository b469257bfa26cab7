using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Nodes;

namespace FloodActors.Discovery;

/// <summary>
/// Looks up the service, checks the links, and dials and disconnects as <see cref="DiscoveredPeerSelector"/> decides.
/// </summary>
internal sealed class DiscoveredFloodActor : UntypedActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Flood _flood;
    private readonly DiscoverySettings _settings;
    private readonly ServiceLookup _lookup;
    private readonly DiscoveredPeerSelector _peers;
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private readonly Address _own = ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;
    private HashSet<string> _listed = [];
    private bool _isNewLookup;
    private bool _isLookingUp;
    private bool _isPeerQueryPending;
    private bool _isListed;
    private string? _failure;
    private string? _reportedName;

    public DiscoveredFloodActor(Flood flood, DiscoverySettings settings, ServiceLookup lookup)
    {
        (_flood, _settings, _lookup) = (flood, settings, lookup);
        _peers = new DiscoveredPeerSelector(lookup.Self, settings);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private string PathPrefix => $"{_own.Protocol}://{_own.System}@";

    private long Now => (long)Context.System.Scheduler.MonotonicClock.TotalMilliseconds;

    public static Props Props(Flood flood, DiscoverySettings settings, ServiceLookup lookup) =>
        Akka.Actor.Props.Create(() => new DiscoveredFloodActor(flood, settings, lookup)).WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        // Watching a remote actor can lead to an Akka quarantine, but the flood's actor is local.
        Context.Watch(_flood.Actor);
        Timers.StartPeriodicTimer(
            StartServiceLookup.Instance, StartServiceLookup.Instance, TimeSpan.Zero, _settings.Interval);
        Timers.StartPeriodicTimer(CheckPeers.Instance, CheckPeers.Instance, CheckInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StartServiceLookup: OnLookUp(); break;
            case LookupResult lookupResult: OnFound(lookupResult); break;
            case LookupFailed failed: OnLookupFailed(failed.Reason); break;
            case CheckPeers: QueryPeers(); break;
            case PeerListResponse peers: OnLinks(peers); break;
            case GetDiscoveryView: Sender.Tell(View()); break;
            case Terminated: Context.Stop(Self); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>Starts a lookup, unless a lookup is already pending.</summary>
    private void OnLookUp()
    {
        if (_isLookingUp) return;
        _isLookingUp = true;
        _lookup.ResolveAsync().PipeTo(Self, failure: e => new LookupFailed(e is TimeoutException
            ? $"no answer within {_settings.LookupTimeout} (flood.discovery.lookup-timeout)"
            : e.GetBaseException().Message));
    }

    private void OnFound(LookupResult lookupResult)
    {
        if (lookupResult.Addresses.Count == 0)
        {
            // Treat an empty result as a failure: a registry that has lost its data must not partition the flood.
            OnLookupFailed("it found no address");
            return;
        }
        _isLookingUp = false;
        if (_failure is not null)
            _log.Info("Flood '{Flood}': the lookup of '{Service}' has recovered", _flood.Name, _settings.ServiceName);
        _failure = null;
        _isListed = lookupResult.Addresses.Contains(_lookup.Self);
        if (lookupResult.NonCanonicalSelf is { } name && name != _reportedName)
        {
            _reportedName = name;
            _log.Warning(
                "Flood '{Flood}': the lookup of '{Service}' returns {Returned} for this node, but its address is "
                    + "{Address}, so no other node can link with it. Make them equal: set "
                    + "akka.remote.dot-netty.tcp.public-hostname, or flood.discovery.dial",
                _flood.Name, _settings.ServiceName, name, _lookup.Self);
        }
        (_listed, _isNewLookup) = (PathsOf(lookupResult.Addresses), true);
        _peers.OnFound(lookupResult.Addresses, Now);
        QueryPeers();
    }

    private void OnLookupFailed(string reason)
    {
        _isLookingUp = false;
        if (_failure is null)
        {
            _log.Warning(
                "Flood '{Flood}': the lookup of '{Service}' failed: {Reason}. Existing links are kept; retrying "
                    + "every {Interval}", _flood.Name, _settings.ServiceName, reason, _settings.Interval);
        }
        _failure = reason;
    }

    /// <summary>Requests the flood's peer list, which arrives as a message. At most one request is pending.</summary>
    private void QueryPeers()
    {
        if (_isPeerQueryPending) return;
        _isPeerQueryPending = true;
        var self = Self;
        TellNode((node, _) => self.Tell(new PeerListResponse(
            node.Peers(), [.. node.Expected.Directory?.Addresses ?? []], node.Expected.NeedsLookup)));
    }

    private void OnLinks(PeerListResponse response)
    {
        _isPeerQueryPending = false;
        var linked = response.Peers.Where(peer => peer.Connected).Select(peer => AddressOf(peer.Address));
        // Discovery dials HOST:PORT, which cannot reach a member whose actor system has another name.
        var members = response.Members.Where(path => path.StartsWith(PathPrefix, StringComparison.Ordinal));
        _peers.OnMembers(members.Select(AddressOf).OfType<string>().ToHashSet(), Now);
        var (dial, disconnect) = _peers.Reconcile(linked.OfType<string>().ToHashSet(), Now);
        var isOnly = _isListed && _listed.Count == 1 && !_peers.Others.Except(_peers.Suspects(Now)).Any();
        var view = new MemberView(PathsOf(_peers.Others), _listed, isOnly) { IsFailing = _failure is not null };
        var (isNewLookup, paths) = (_isNewLookup, PathsOf(dial));
        _isNewLookup = false;
        TellNode((node, now) => node.OnDiscovered(view, isNewLookup, paths, now));
        // The next periodic check sees which links remain, so the results are not awaited.
        foreach (var address in disconnect) _ = _flood.DisconnectAsync(address, "no longer neighbours");
        if (response.NeedsLookup && !isNewLookup && _failure is null) OnLookUp();
    }

    private void TellNode(Action<Node, MonotonicAndWallTime> call) => _flood.Actor.Tell(new FloodCommand.Call(call));

    /// <summary>Converts <c>HOST:PORT</c> addresses to the normalized actor paths that the node uses.</summary>
    private HashSet<string> PathsOf(IEnumerable<string> addresses) => [.. addresses.Select(address =>
        FloodAddress.TryParse(PathPrefix + address, _flood.Actor.Path.ToStringWithoutAddress(), out var path)
            ? path.Text : address)];

    private DiscoveryView View() =>
        new([.. _peers.Others], [.. _peers.Wanted], [.. _peers.Suspects(Now)], _isListed, _failure);

    private static string? AddressOf(string actorPath) =>
        ActorPath.TryParse(actorPath, out var path) && path.Address is { Host: { } host, Port: { } port }
            ? ServiceLookup.Normalize(host, port)
            : null;

    private sealed record StartServiceLookup : INoSerializationVerificationNeeded
    {
        public static StartServiceLookup Instance { get; } = new();
    }

    private sealed record LookupFailed(string Reason)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private sealed record CheckPeers : INoSerializationVerificationNeeded
    {
        public static CheckPeers Instance { get; } = new();
    }

    private sealed record PeerListResponse(IReadOnlyList<PeerInfo> Peers, string[] Members, bool NeedsLookup)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    internal sealed record GetDiscoveryView : INoSerializationVerificationNeeded
    {
        public static GetDiscoveryView Instance { get; } = new();
    }
}

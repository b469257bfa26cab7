using Akka.Actor;
using Akka.Event;
using FloodActors.Nodes;

namespace FloodActors.Discovery;

/// <summary>Looks up the service, and reports each result to the node's <see cref="DiscoveryOverlay"/>.</summary>
internal sealed class DiscoveredFloodActor : UntypedActor, IWithTimers
{
    private readonly Flood _flood;
    private readonly DiscoverySettings _settings;
    private readonly ServiceLookup _lookup;
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private bool _isLookingUp;
    private string? _failure;
    private string? _reportedName;

    public DiscoveredFloodActor(Flood flood, DiscoverySettings settings, ServiceLookup lookup) =>
        (_flood, _settings, _lookup) = (flood, settings, lookup);

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Flood flood, DiscoverySettings settings, ServiceLookup lookup) =>
        Akka.Actor.Props.Create(() => new DiscoveredFloodActor(flood, settings, lookup)).WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        // Watching a remote actor can lead to an Akka quarantine, but the flood's actor is local.
        Context.Watch(_flood.Actor);
        Timers.StartPeriodicTimer(
            StartServiceLookup.Instance, StartServiceLookup.Instance, TimeSpan.Zero, _settings.Interval);
        var (self, peers) = (Self, _settings.CreateSelector(_lookup.Self));
        _flood.Tell((node, now) => node.StartDiscovery(peers, () => self.Tell(StartServiceLookup.Instance), now));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StartServiceLookup: OnLookUp(); break;
            case LookupResult lookupResult: OnFound(lookupResult); break;
            case LookupFailed failed: OnLookupFailed(failed.Reason); break;
            case GetDiscoveryView: SendView(Sender); break;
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
        if (lookupResult.NonCanonicalSelf is { } name && name != _reportedName)
        {
            _reportedName = name;
            _log.Warning(
                "Flood '{Flood}': the lookup of '{Service}' returns {Returned} for this node, but its address is "
                    + "{Address}, so no other node can link with it. Make them equal: set "
                    + "akka.remote.dot-netty.tcp.public-hostname, or flood.discovery.dial",
                _flood.Name, _settings.ServiceName, name, _lookup.Self);
        }
        _flood.Tell((node, now) => node.OnDiscovered(lookupResult.Addresses, now));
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
        _flood.Tell((node, now) => node.OnDiscoveryFailed(reason, now));
    }

    private void SendView(IActorRef replyTo) => _flood.Tell((node, at) =>
    {
        if (node.Discovery is not { Peers: var peers } discovery) return; // the node has ended
        replyTo.Tell(new DiscoveryView(
            [.. peers.Others], [.. peers.Wanted], [.. peers.Suspects(at.Now)], discovery.IsListed, discovery.Failure));
    });

    private sealed record StartServiceLookup : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static StartServiceLookup Instance { get; } = new();
    }

    private sealed record LookupFailed(string Reason)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    internal sealed record GetDiscoveryView : INoSerializationVerificationNeeded
    {
        public static GetDiscoveryView Instance { get; } = new();
    }
}

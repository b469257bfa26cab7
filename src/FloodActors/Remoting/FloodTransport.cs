using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using FloodActors.Remoting.DotNetty;
using FloodActors.Remoting.Sockets;
using FloodActors.Sections;

namespace FloodActors.Remoting;

/// <summary>
/// The Akka.Remote TCP transport of a system with a flood. Depending on <c>flood.sockets</c>, the class wraps
/// <see cref="SocketTransport"/> (.NET sockets) or <see cref="DotNettyTransport"/> (Akka's transport); both use the
/// same wire format.
/// <para>
/// Every connection is wrapped in a <see cref="HandshakeInspectingAssociation"/>, which reads the handshake, enforces
/// the limits of a hardened node and registers with <see cref="RemoteConnectionRegistry"/>. Links can then write to
/// open connections directly (<see cref="TransportFastPath"/>). The socket transport adds <see cref="Preconnector"/>,
/// <see cref="ClosedConnectionMonitor"/> and <see cref="StalledConnectionRecovery"/>.
/// </para>
/// </summary>
/// <remarks>
/// Selected by <c>akka.remote.dot-netty.tcp.transport-class</c>. All other keys in that section are Akka's, except for
/// those below <c>flood</c>, which hardened.conf explains.
/// </remarks>
internal sealed class FloodTransport : Transport
{
    private readonly Transport _tcp;
    private readonly DialResultRegistry _dials;
    private readonly EscapingLogger _log;
    private readonly bool _onlyDialled;
    private readonly AssociationInspectionOptions _watch;
    private readonly InboundConnectionLimiter _inbound;

    /// <summary>The constructor that Akka.Remote calls.</summary>
    public FloodTransport(ActorSystem system, Config config)
    {
        // Validate the host and port before any other code reads them.
        NodeAddressSettings.Check(system.Settings.Config);
        (System, Config) = (system, config);
        _log = EscapingLogger.For(system, typeof(FloodTransport));
        // Register the flood's serializer now, because peers may connect before the flood has started. Akka would
        // otherwise warn about each of their handshakes.
        system.Settings.InjectTopLevelFallback(FloodExtension.DefaultConfig());
        _dials = DialResultRegistry.Of(system);
        var claimDuration = config.GetTimeSpan("flood.address-kept-for", TimeSpan.Zero);
        var claims = claimDuration > TimeSpan.Zero
            ? new AddressOwnershipTracker(claimDuration, TimeProvider.System)
            : null;
        var checkMessages = config.GetBoolean("flood.check-messages", false);
        var fastPath = TransportFastPath.Of(system);
        fastPath.HasTransport = true;
        fastPath.IsOn = config.GetBoolean("flood.shortcuts", true) && !HasAdapters(config);
        _watch = new AssociationInspectionOptions(
            Dialled: null, checkMessages, claims, _log, Announced: null, new MisaddressedMessageFilter(
                system, _log), fastPath)
        {
            // Send four heartbeats within the longest pause that Akka's failure detector tolerates.
            HeartbeatInterval = system.Settings.Config.GetTimeSpan(
                "akka.remote.transport-failure-detector.acceptable-heartbeat-pause", TimeSpan.Zero) / 4,
        };
        _inbound = new InboundConnectionLimiter(config.GetInt("flood.max-connections", 0), _log);
        _onlyDialled = config.GetBoolean("flood.only-dialled", false);
        var usesSockets = config.GetBoolean("flood.sockets", true);
        if (!usesSockets && TlsFiles.Read(system.Settings.Config) is not null)
            TlsChecks.ReportUnsupported(
                system, hasAkkaTls: config.GetBoolean("enable-ssl", false),
                $"flood.tls needs {SocketSettings.Section}.flood.sockets = on.");
        _tcp = usesSockets ? new SocketTransport(system, config) : new DotNettyTransport(system, config);
        TlsChecks.CheckClusterSeeds(system.Settings, _tcp.SchemeIdentifier, _log);
        if (_tcp is not SocketTransport sockets) return;
        fastPath.CertificateExpiry = sockets.Expiry;
        _dials.Preconnect = address => Preconnect(sockets, address);
        _watch = _watch with
        {
            Announced = sockets.DiscardPreconnected,
            Closures = new ClosedConnectionMonitor(sockets, _dials, fastPath),
            Recovery = new StalledConnectionRecovery(
                sockets, MayDial, fastPath.Connections, system.Settings.Config, _log),
        };
    }

    public override string SchemeIdentifier => _tcp.SchemeIdentifier;

    public override long MaximumPayloadBytes => _tcp.MaximumPayloadBytes;

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<bool> ManagementCommand(object message) => _tcp.ManagementCommand(message);

    public override Task<bool> Shutdown()
    {
        _watch.FastPath.Connections.SendShutdown();
        return _tcp.Shutdown();
    }

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, inner) = await _tcp.Listen().ConfigureAwait(false);
        _watch.FastPath.Probe = new HandshakeProbe(_tcp, address, _log);
        var outer = new TaskCompletionSource<IAssociationEventListener>();
        _ = outer.Task.ContinueWith(
            listener => inner.TrySetResult(new InboundListener(listener.Result, _watch, _inbound)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return (address, outer);
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (!MayDial(remoteAddress)) return ReuseInbound(remoteAddress);
        var began = _watch.FastPath.Connections.Version;
        try
        {
            var handle = await _tcp.Associate(remoteAddress).ConfigureAwait(false);
            void Announced(Address own)
            {
                _dials.Connected(remoteAddress, own);
                _watch.Announced?.Invoke(remoteAddress);
            }
            var watch = _watch with { Dialled = remoteAddress, DialledAt = began, Announced = Announced };
            return new HandshakeInspectingAssociation(handle, watch);
        }
        catch (Exception e)
        {
            _dials.Failed(remoteAddress, e, _log);
            throw;
        }
    }

    /// <summary>
    /// Checks that an address is reachable. Returns null to leave the check to Akka, for example when a working
    /// connection exists.
    /// </summary>
    private Task<bool>? Preconnect(SocketTransport sockets, Address address)
    {
        var connections = _watch.FastPath.Connections;
        if (address.Protocol != $"akka.{sockets.SchemeIdentifier}") return null;
        var open = connections.Find(address);
        var outage = open is null ? null : _watch.Recovery!.WhenRecovered(open);
        return open is null || outage is not null ? Try() : null;

        async Task<bool> Try()
        {
            if (outage is not null) await outage.ConfigureAwait(false);
            if (connections.Find(address) is not null) return true;
            var remote = address.WithProtocol(sockets.SchemeIdentifier);
            try
            {
                await sockets.Preconnect(remote).ConfigureAwait(false);
                if (connections.Find(address) is not null) sockets.DiscardPreconnected(remote);
                return true;
            }
            catch (InvalidAssociationException e)
            {
                _dials.Failed(remote, e, _log);
                return false;
            }
        }
    }

    private bool MayDial(Address address) => !_onlyDialled || _dials.Find(address) is not null;

    /// <summary>
    /// Handles Akka's request to connect to an address that the <c>only-dialled</c> setting forbids. Returns the
    /// existing inbound connection from that system instead, or throws if there is no usable one.
    /// </summary>
    private ReusedInboundAssociation ReuseInbound(Address address)
    {
        var connection = _watch.FastPath.Connections.Find(address);
        if (connection is { IsUnread: false }) return new ReusedInboundAssociation(connection);
        // The remote side does not read this connection. Closing it makes the remote side dial again.
        connection?.Disassociate("the other side does not read it, and this side may not dial", _log);
        throw new InvalidAssociationException(
            $"No flood here dials {address.Host}:{address.Port}, and flood.only-dialled is on.");
    }

    /// <summary>
    /// True if Akka transport adapters, such as a throttle, are configured. The fast path is then disabled, because it
    /// would bypass them.
    /// </summary>
    private static bool HasAdapters(Config config) => config.GetStringList("applied-adapters", []).Count > 0;

    /// <summary>
    /// Applies the connection limit to inbound connections, and wraps them in a
    /// <see cref="HandshakeInspectingAssociation"/>.
    /// </summary>
    private sealed class InboundListener(
        IAssociationEventListener listener, AssociationInspectionOptions watch, InboundConnectionLimiter limit)
        : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev)
        {
            if (ev is not InboundAssociation { Association: var handle })
            {
                listener.Notify(ev);
                return;
            }
            watch.Recovery?.OnInboundConnection(handle.RemoteAddress.Host);
            if (limit.TryEnter(handle) is { } permit)
                listener.Notify(new InboundAssociation(new HandshakeInspectingAssociation(handle, watch, permit)));
        }
    }
}

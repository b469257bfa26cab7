using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using FloodActors.Remoting.Sockets;
using FloodActors.Subscriptions;

namespace FloodActors.Remoting;

/// <summary>
/// Keeps Akka from connecting to a system under an address that the system does not advertise. A system reads only its
/// newest connection from each peer, so such a connection would silence the one that carries the messages.
/// </summary>
internal sealed class AddressVerifier(ExtendedActorSystem system) : IExtension
{
    /// <summary>
    /// How long a remote system that is shutting down may keep its port open after closing its connections. This covers
    /// Akka's 2 s <c>flush-wait-on-shutdown</c>.
    /// </summary>
    private const long ShutdownMs = 3000;

    /// <summary>
    /// How long a match outlasts failed connections. Behind a balancer with a dead backend, the probes could otherwise
    /// use up every connection that succeeds.
    /// </summary>
    private const long MatchLifetimeMs = 10_000;

    private readonly TransportFastPath _fastPath = TransportFastPath.Of(system);
    private readonly DialResultRegistry _dials = DialResultRegistry.Of(system);
    private readonly EscapingLogger _log = EscapingLogger.For(system, typeof(FloodTransport));
    private readonly Lazy<Task<HandshakeProbe?>> _probe = new(() => Task.Run(() => CreateProbeAsync(system)));

    // Until when an address needs no probe, in Environment.TickCount64.
    private readonly ConcurrentDictionary<Address, long> _trustedUntil = new();

    public static AddressVerifier Of(ActorSystem system) =>
        system.WithExtension<AddressVerifier, AddressVerifierProvider>();

    /// <summary>
    /// Returns true if Akka may send to the address, and records the finding in the <see cref="DialResultRegistry"/>.
    /// </summary>
    public async Task<bool> VerifyAsync(Address address)
    {
        if (!await PreconnectAsync(address).ConfigureAwait(false)) return false;
        // The probe uses up the open connection, so Akka needs another.
        return IsKnownToMatch(address) || (await ProbeAsync(address).ConfigureAwait(false)
            && await PreconnectAsync(address).ConfigureAwait(false));
    }

    /// <inheritdoc cref="HandshakeProbe.IsSharedAsync"/>
    public async Task<bool> IsSharedAsync(string host) => await _probe.Value.ConfigureAwait(false) is { } probe
        && await probe.IsSharedAsync(host).ConfigureAwait(false);

    /// <summary>
    /// Tracks the associations of Akka's own transport. An associated system is not probed, because it may be reachable
    /// only through its own connection. Neither is one that is shutting down, which would log an aborted TLS handshake.
    /// </summary>
    public void OnAssociationEvent(AssociationEvent ev)
    {
        var (address, now) = (ev.RemoteAddress, Environment.TickCount64);
        if (ev is AssociatedEvent && (ev.IsInbound || HasMatched(address) == true))
            Trust(address, long.MaxValue);
        else if (ev is DisassociatedEvent)
            _trustedUntil.TryUpdate(address, now + ShutdownMs, long.MaxValue);
    }

    private bool IsKnownToMatch(Address address)
    {
        if (address.HasLocalScope || address.Equals(system.Provider.DefaultAddress)) return true;
        // Akka's own transport reports no failure, so its latest answer may be out of date.
        if (_fastPath.HasTransport && HasMatched(address) == false) return false;
        // Verify an address again once its connection has ended. The process may have frozen since, and no transport
        // reports an unanswered handshake.
        return _fastPath.Connections.Find(address) is not null
            || _trustedUntil.GetValueOrDefault(address) > Environment.TickCount64;
    }

    private void Trust(Address address, long until)
    {
        foreach (var entry in _trustedUntil)
            if (entry.Value < Environment.TickCount64) _trustedUntil.TryRemove(entry);
        _trustedUntil.AddOrUpdate(address, until, (_, earlier) => Math.Max(earlier, until));
    }

    /// <summary>Whether the latest answer had the dialled address; null if the latest attempt got none.</summary>
    private bool? HasMatched(Address address) =>
        _dials.Find(address) is { Announced: not null } last ? !last.IsNonCanonical(address) : null;

    private Task<bool> PreconnectAsync(Address address) => _dials.Preconnect?.Invoke(address) ?? Task.FromResult(true);

    private async Task<bool> ProbeAsync(Address address)
    {
        if (await _probe.Value.ConfigureAwait(false) is not { } probe)
        {
            _dials.Set(address, last => last with { IsUnverifiable = true });
            return true;
        }
        try
        {
            var (advertised, isSelf) = await probe.AskAsync(address).ConfigureAwait(false);
            var result = new DialResult(null, advertised) { IsOwnListener = isSelf && IsThisMachine(address.Host!) };
            _dials.Set(address, _ => result);
            if (result.IsNonCanonical(address)) return false;
            Trust(address, Environment.TickCount64 + MatchLifetimeMs);
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _dials.Failed(address, e, _log);
            return false;
        }
    }

    private static bool IsThisMachine(string host) =>
        HostPatterns.IsLoopback(host) || (IPAddress.TryParse(host, out var ip) && LocalAddresses.All().Contains(ip));

    /// <summary>
    /// Returns the probe of <see cref="FloodTransport"/>. Akka's own transport gives no access to its connections, so
    /// its probe uses a <see cref="SocketTransport"/> with the same settings. Any other transport has no probe.
    /// </summary>
    private static async Task<HandshakeProbe?> CreateProbeAsync(ExtendedActorSystem system)
    {
        if (TransportFastPath.Of(system).Probe is { } probe) return probe;
        var (config, own) = (system.Settings.Config, system.Provider.DefaultAddress);
        if (own.HasLocalScope || config.GetStringList("akka.remote.enabled-transports") is not [SocketSettings.Section]
            || !config.GetString($"{SocketSettings.Section}.transport-class")
                .StartsWith("Akka.Remote.Transport.DotNetty.TcpTransport", StringComparison.Ordinal)) return null;
        var log = EscapingLogger.For(system, typeof(AddressVerifier));
        try
        {
            var sockets = await SocketTransport.StartClient(system, config.GetConfig(SocketSettings.Section))
                .ConfigureAwait(false);
            system.RegisterOnTermination(() => _ = sockets.Shutdown());
            return new HandshakeProbe(sockets, own.WithProtocol(sockets.SchemeIdentifier), log);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log.Warning("Cannot probe addresses, so each seed must be listed as advertised: {Reason}", e.Message);
            return null;
        }
    }
}

/// <inheritdoc cref="AddressVerifier"/>
internal sealed class AddressVerifierProvider : ExtensionIdProvider<AddressVerifier>
{
    public override AddressVerifier CreateExtension(ExtendedActorSystem system)
    {
        var verifier = new AddressVerifier(system);
        if (TransportFastPath.Of(system).HasTransport) return verifier;
        system.EventStream.Subscribe(
            new InlineActorRef(system.DeadLetters, ev => verifier.OnAssociationEvent((AssociationEvent)ev)),
            typeof(AssociationEvent));
        return verifier;
    }
}

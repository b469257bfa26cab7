using System.Net;
using Akka.Actor;
using Akka.Event;
using FloodActors.Remoting.Sockets;

namespace FloodActors.Remoting;

/// <summary>
/// Keeps Akka from connecting to a system under an address that the system does not advertise. A system reads only its
/// newest connection from each peer, so such a connection would silence the one that carries the messages.
/// </summary>
internal sealed class AddressVerifier(ExtendedActorSystem system) : IExtension
{
    private readonly TransportFastPath _fastPath = TransportFastPath.Of(system);
    private readonly DialResultRegistry _dials = DialResultRegistry.Of(system);
    private readonly EscapingLogger _log = EscapingLogger.For(system, typeof(FloodTransport));
    private readonly Lazy<Task<HandshakeProbe?>> _probe = new(() => Task.Run(() => CreateProbeAsync(system)));

    public static AddressVerifier Of(ActorSystem system) =>
        system.WithExtension<AddressVerifier, AddressVerifierProvider>();

    /// <summary>
    /// Returns true if Akka may send to the address, and records the finding in the <see cref="DialResultRegistry"/>.
    /// </summary>
    public async Task<bool> VerifyAsync(Address address) =>
        (IsKnownToMatch(address) || await ProbeAsync(address).ConfigureAwait(false))
        && (_dials.Preconnect?.Invoke(address) is not { } preconnect || await preconnect.ConfigureAwait(false));

    /// <inheritdoc cref="HandshakeProbe.IsSharedAsync"/>
    public async Task<bool> IsSharedAsync(string host) => await _probe.Value.ConfigureAwait(false) is { } probe
        && await probe.IsSharedAsync(host).ConfigureAwait(false);

    private bool IsKnownToMatch(Address address)
    {
        if (address.HasLocalScope || address.Equals(system.Provider.DefaultAddress)) return true;
        // Akka's own transport reports no failure, so an earlier finding may be out of date.
        if (!_fastPath.HasTransport) return false;
        return _dials.Find(address) is { Announced: not null } last
            ? !last.IsNonCanonical(address) : _fastPath.Connections.Find(address) is not null;
    }

    private async Task<bool> ProbeAsync(Address address)
    {
        if (await _probe.Value.ConfigureAwait(false) is not { } probe) return true;
        try
        {
            var (advertised, isSelf) = await probe.AskAsync(address).ConfigureAwait(false);
            var result = new DialResult(null, advertised) { IsOwnListener = isSelf && IsThisMachine(address.Host!) };
            _dials.Set(address, _ => result);
            return !result.IsNonCanonical(address);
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
    public override AddressVerifier CreateExtension(ExtendedActorSystem system) => new(system);
}

using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;

namespace FloodActors.Remoting.DotNetty;

/// <summary>
/// Wraps Akka's DotNetty TCP transport so that a failed dial has no side effects. When an outbound TLS handshake fails,
/// Akka assumes a local fault and terminates the system that owns the transport. A flood dials arbitrary configured
/// addresses, so with TLS a <see cref="ShutdownAbsorbingActorSystem"/> owns the transport.
/// </summary>
/// <remarks>
/// Used with <c>flood.sockets = off</c>. <see cref="ShutdownAbsorbingActorSystem"/> and
/// <see cref="PendingConnectCache"/> give this transport the same guarantees for dials as the default transport, and
/// are needed as long as that setting exists.
/// </remarks>
internal sealed class DotNettyTransport : Transport
{
    private const string AkkaTransport = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private readonly Transport _tcp;
    private readonly ShutdownAbsorbingActorSystem? _decoy;
    private readonly PendingConnectCache _pending;

    public DotNettyTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        // Use connection-timeout, because Akka ignores akka.remote.handshake-timeout for this transport.
        var timeout = config.GetTimeSpan("connection-timeout", TimeSpan.FromSeconds(15));
        _pending = new PendingConnectCache(timeout, EscapingLogger.For(system, typeof(DotNettyTransport)));
        _decoy = config.GetBoolean("enable-ssl", false) ? ShutdownAbsorbingActorSystem.For(system) : null;
        // Turn tcp-reuse-addr off unless it was explicitly set to on. Akka enables it outside Windows, where it would
        // let two processes listen on the same port. It is not needed there to rebind a port quickly.
        if (!config.GetString("tcp-reuse-addr", "").Equals("on", StringComparison.OrdinalIgnoreCase))
            config = ConfigurationFactory.ParseString("tcp-reuse-addr = off").WithFallback(config);
        try
        {
            var type = Type.GetType(AkkaTransport, throwOnError: true)!;
            object[] arguments = [_decoy?.System ?? system, config];
            _tcp = (Transport)Activator.CreateInstance(type, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
        }
        catch
        {
            _decoy?.End();
            throw;
        }
    }

    public override string SchemeIdentifier => _tcp.SchemeIdentifier;

    public override long MaximumPayloadBytes => _tcp.MaximumPayloadBytes;

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<bool> ManagementCommand(object message) => _tcp.ManagementCommand(message);

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        try
        {
            return await _tcp.Listen().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Terminate the helper actor system here. The real system fails to start, so Akka will never call Shutdown.
            _decoy?.End();
            var (hostname, port) = (Config.GetString("hostname", ""), Config.GetInt("port", 0));
            throw new RemoteTransportException($"Cannot listen on {hostname}:{port}: {e.Message}", e);
        }
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress) =>
        _pending.Dial(remoteAddress, () => _tcp.Associate(remoteAddress));

    public override async Task<bool> Shutdown()
    {
        try
        {
            return await _tcp.Shutdown().ConfigureAwait(false);
        }
        finally
        {
            _decoy?.End();
        }
    }
}

using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Diagnostics;
using FloodActors.Remoting.Sockets.Linux;
using FloodActors.Sections;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// An Akka.Remote TCP transport on .NET sockets. The settings and wire format are those of Akka's DotNetty transport,
/// so nodes with either transport interoperate. A failed dial leaks no resources and has no side effects.
/// <para>
/// Each connection is a <see cref="SocketAssociation"/> with a <see cref="FrameSender"/> and a
/// <see cref="FrameReceiver"/>. Outbound connections come from <see cref="Preconnector"/> and
/// <see cref="HappyEyeballsConnector"/>. On Linux, a <see cref="SocketPoller"/> can wait for the sockets.
/// </para>
/// </summary>
internal sealed class SocketTransport : Transport
{
    /// <summary>The delay after a failed accept, for example at the file descriptor limit.</summary>
    private static readonly TimeSpan s_acceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly SocketSettings _settings;
    private readonly TlsHandshaker? _tls;
    private readonly SocketLog _log;
    private readonly ConcurrentDictionary<SocketAssociation, bool> _open = new(ReferenceEqualityComparer.Instance);
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Preconnector _preconnector;
    private readonly SocketPoller? _poller; // null: use .NET's asynchronous socket I/O
    private readonly bool _isClient;

    /// <summary>The constructor that Akka.Remote calls.</summary>
    public SocketTransport(ActorSystem system, Config config)
        : this(system, config, isClient: false)
    {
    }

    private SocketTransport(ActorSystem system, Config config, bool isClient)
    {
        (System, Config, _isClient) = (system, config, isClient);
        _preconnector = new Preconnector(remote => Dial(remote, remote.Host));
        // A client runs beside Akka's own transport, which applies the settings and reports their problems.
        ILoggingAdapter log = isClient ? NoLogger.Instance : EscapingLogger.For(system, typeof(SocketTransport));
        _settings = SocketSettings.Read(
            config, system.Settings.Config.GetConfig("akka.remote"), all: system.Settings.Config);
        _log = new SocketLog(log, _settings.LogTransport);
        if (_settings.UsesPollerThreads && !isClient) _poller = SocketPoller.Shared;
        if (!isClient && TlsFiles.Read(system.Settings.Config) is { } files)
            _tls = TlsHandshaker.Read(files, config, log);
        else if (_settings.HasTls) _tls = TlsHandshaker.Read(system, config, log);
        SchemeIdentifier = HasTls ? "ssl.tcp" : "tcp";
        MaximumPayloadBytes = _settings.MaxFrameBytes;
        if (_settings.IgnoredKeys.Count > 0)
        {
            log.Warning(
                "These settings in {Section} have no effect on this transport: {Keys}", SocketSettings.Section,
                string.Join(", ", _settings.IgnoredKeys));
        }
    }

    /// <summary>Connections that have not ended.</summary>
    public int Connections => _open.Count;

    public bool HasTls => _tls is not null;

    /// <inheritdoc cref="TlsHandshaker.Expiry"/>
    public CertificateExpiryMonitor? Expiry => _tls?.Expiry;

    /// <summary>The listening socket; null before <see cref="Listen"/>.</summary>
    internal Socket? Server { get; private set; }

    /// <summary>Starts a transport that dials, but does not listen.</summary>
    public static async Task<SocketTransport> StartClient(ActorSystem system, Config config)
    {
        var client = new SocketTransport(system, config, isClient: true);
        if (client._tls is { } tls) await tls.Start(system.Scheduler, client._shutdown.Token).ConfigureAwait(false);
        return client;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        if (_tls is not null) await _tls.Start(System.Scheduler, _shutdown.Token).ConfigureAwait(false);
        IPEndPoint own;
        try
        {
            own = await EndpointResolver.Find(_settings.Hostname, _settings.Port, _settings).ConfigureAwait(false);
            Server = Open(own);
            Server.Bind(own);
            Server.Listen(_settings.Backlog);
            own = (IPEndPoint)Server.LocalEndPoint!;
        }
        catch (Exception e) when (e is SocketException or InvalidDataException)
        {
            Server?.Dispose();
            var problem = (e as SocketException)?.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse =>
                    $"the port is in use. Stop the process that uses it, or change {SocketSettings.Section}.port",
                SocketError.AccessDenied => $"permission denied. Change {SocketSettings.Section}.port",
                _ => $"{e.Message.TrimEnd('.')}. Set {SocketSettings.Section}.hostname to an address of this machine",
            };
            throw new RemoteTransportException(
                $"Cannot listen on {_settings.Hostname}:{_settings.Port}: {problem}.", e);
        }
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _ = Accept(Server, listener.Task);
        return (AddressOf(_settings.PublicHostname, _settings.PublicPort ?? own.Port), listener);
    }

    /// <summary>
    /// Opens a connection in advance, to check that the address is reachable. Akka's next attempt to connect to the
    /// address takes over that connection.
    /// </summary>
    /// <exception cref="InvalidAssociationException">The address is unreachable.</exception>
    public Task Preconnect(Address remoteAddress) => _preconnector.Preconnect(remoteAddress);

    /// <inheritdoc cref="Preconnector.IsOpen"/>
    public bool IsPreconnected(Address remoteAddress) => _preconnector.IsOpen(remoteAddress);

    /// <inheritdoc cref="Preconnector.Discard"/>
    public void DiscardPreconnected(Address remoteAddress) => _preconnector.Discard(remoteAddress);

    public override Task<AssociationHandle> Associate(Address remoteAddress) => Associate(remoteAddress, null);

    /// <summary>Connects to a system, optionally at one IP address of its host name. TLS validates the name.</summary>
    public async Task<AssociationHandle> Associate(Address remoteAddress, string? ip)
    {
        var (connection, stream) = (ip is null ? _preconnector.Take(remoteAddress) : null)
            ?? await Dial(remoteAddress, ip ?? remoteAddress.Host).ConfigureAwait(false);
        SocketAssociation association;
        try
        {
            association = Admit(connection, remoteAddress);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has closed in the meantime.
            await connection.DisposeAsync().ConfigureAwait(false);
            throw new InvalidAssociationException(Explain(remoteAddress, e, isConnected: false));
        }
        _log.Opened(remoteAddress, "Connected to");
        association.Start(stream);
        _ = Run(association, accept: null);
        return association;
    }

    public override async Task<bool> Shutdown()
    {
        await _shutdown.CancelAsync().ConfigureAwait(false);
        Server?.Dispose();
        _preconnector.EndAll();
        var open = _open.Keys.ToList();
        foreach (var association in open) association.Close();
        await Task.WhenAll(open.Select(association => association.Ended)).ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// Creates the timeout for one connection attempt, which covers the DNS lookup and the TCP and TLS handshakes.
    /// </summary>
    private CancellationTokenSource CreateDialTimeout(Address remote)
    {
        if ((Server is null && !_isClient) || _shutdown.IsCancellationRequested)
            throw new InvalidAssociationException($"This system does not listen, so it cannot dial {remote}");
        var timeout = CancellationTokenSource.CreateLinkedTokenSource(_shutdown.Token);
        timeout.CancelAfter(_settings.ConnectTimeout);
        return timeout;
    }

    private async Task<DialledConnection> Dial(Address remote, string host)
    {
        using var timeout = CreateDialTimeout(remote);
        NetworkStream? connection = null;
        try
        {
            connection = await Connect(remote.WithHost(host), timeout.Token).ConfigureAwait(false);
            var stream = _tls is null
                ? connection
                : await _tls.Dial(connection, remote, timeout.Token).ConfigureAwait(false);
            return new DialledConnection(connection, stream);
        }
        catch (Exception e)
        {
            var isConnected = connection is { Socket.Connected: true };
            connection?.Dispose();
            throw new InvalidAssociationException(Explain(remote, e, isConnected));
        }
    }

    private async Task<NetworkStream> Connect(Address remote, CancellationToken cancel)
    {
        var all = await EndpointResolver.FindAll(remote.Host, remote.Port!.Value, _settings, cancel)
            .ConfigureAwait(false);
        return await HappyEyeballsConnector.First([.. all.Select(EndpointResolver.ToDial)], Connect, cancel)
            .ConfigureAwait(false);
    }

    private async Task<NetworkStream> Connect(IPEndPoint endpoint, CancellationToken cancel)
    {
        var socket = Open(endpoint);
        try
        {
            if (_poller is null) await socket.ConnectAsync(endpoint, cancel).ConfigureAwait(false);
            else await EpollNetworkStream.Connect(socket, endpoint, _poller, cancel).ConfigureAwait(false);
            return StreamOf(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task Accept(Socket server, Task<IAssociationEventListener> listening)
    {
        var hasLogged = false;
        var listener = await listening.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!_shutdown.IsCancellationRequested)
        {
            try
            {
                var socket = await server.AcceptAsync(_shutdown.Token).ConfigureAwait(false);
                Accept(socket, listener);
            }
            catch (Exception) when (_shutdown.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // Keep accepting after any error. A node that stopped accepting would still appear healthy.
                if (!hasLogged) _log.CannotAccept(e);
                hasLogged = true;
                await Task.Delay(s_acceptRetryDelay).ConfigureAwait(false);
            }
        }
    }

    private void Accept(Socket socket, IAssociationEventListener listener)
    {
        SocketAssociation association;
        NetworkStream? connection = null;
        EndPoint? remote;
        try
        {
            SetUp(socket);
            remote = socket.RemoteEndPoint;
            var from = (IPEndPoint)remote!;
            connection = StreamOf(socket);
            association = Admit(connection, AddressOf(EndpointResolver.Text(from.Address), from.Port));
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // The client has already disconnected.
            connection?.Dispose();
            socket.Dispose();
            return;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
        _log.Opened(association.RemoteAddress, "Accepted a connection from");
        if (_tls is null) association.Start(connection);
        _ = Run(association, _tls is null ? null : () => _tls.Accept(connection, remote));
        listener.Notify(new InboundAssociation(association));
    }

    private NetworkStream StreamOf(Socket socket) =>
        _poller is null ? new NetworkStream(socket, ownsSocket: true) : new EpollNetworkStream(socket, _poller);

    private SocketAssociation Admit(NetworkStream connection, Address remote)
    {
        var local = AddressOf(_settings.Hostname, ((IPEndPoint)connection.Socket.LocalEndPoint!).Port);
        var association = new SocketAssociation(local, remote, connection, _settings, _log);
        _open.TryAdd(association, true);
        // Check for shutdown after registering the association, so that a concurrent Shutdown cannot miss it.
        if (_shutdown.IsCancellationRequested) association.Close();
        return association;
    }

    private async Task Run(SocketAssociation association, Func<Task<Stream>>? accept)
    {
        await association.Run(accept).ConfigureAwait(false);
        _open.TryRemove(association, out _);
    }

    private Socket Open(IPEndPoint endpoint)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (endpoint.AddressFamily == AddressFamily.InterNetworkV6) socket.DualMode = !_settings.IsFamilyEnforced;
        if (_settings.ReceiveBuffer is { } receive) socket.ReceiveBufferSize = receive;
        if (_settings.SendBuffer is { } send) socket.SendBufferSize = send;
        // Apply ReuseAddress only on Windows. Other systems can rebind a port immediately without it, and there it
        // would let two processes listen on the same port.
        if (_settings.ReuseAddress && OperatingSystem.IsWindows())
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        SetUp(socket);
        return socket;
    }

    private void SetUp(Socket socket)
    {
        socket.NoDelay = _settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, _settings.KeepAlive);
    }

    private Address AddressOf(string host, int port) =>
        EndpointResolver.AddressOf(SchemeIdentifier, System.Name, host, port);

    private string Explain(Address remote, Exception e, bool isConnected)
    {
        var hostPort = $"{remote.Host}:{remote.Port}";
        var seconds = _settings.ConnectTimeout.TotalSeconds;
        return e switch
        {
            _ when _shutdown.IsCancellationRequested => $"Cannot dial {hostPort}: the system is shutting down",
            OperationCanceledException when isConnected =>
                $"{hostPort} accepted the connection and sent nothing for {seconds:0.#} s",
            OperationCanceledException =>
                $"{hostPort} does not answer within {seconds:0.#} s ({SocketSettings.Section}.connection-timeout)",
            AuthenticationException or IOException when isConnected =>
                $"TLS handshake failed for {remote}: {ExceptionText.WithCauses(e.InnerException ?? e)}"
                + (e is IOException ? $" {TlsHandshaker.MismatchHint}" : ""),
            SocketException => $"{e.Message} {remote}",
            _ => $"Cannot dial {remote}: {ExceptionText.WithCauses(e)}",
        };
    }
}

using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using FloodActors.Remoting;
using FloodActors.Wire;

namespace FloodActors.Tests.Remoting;

/// <summary>
/// Dials whose TLS handshake fails. FloodActors.Host.Tests covers untrusted certificates with real processes.
/// </summary>
public class TlsTests : IDisposable
{
    private readonly TestCertificate _certificate = new();
    private readonly string _tls;

    public TlsTests() => _tls = _certificate.Hocon;

    public void Dispose() => _certificate.Dispose();

    [Fact]
    public async Task Plain_Akka_terminates_a_system_that_dials_a_port_without_TLS()
    {
        using var port = new NonTlsTcpServer();
        await using var node = TestNode.Start("node", _tls);
        _ = node.Flood.ConnectAsync(port.Address);
        await node.System.WhenTerminated.Soon();
    }

    [Fact]
    public async Task Dialling_a_port_without_TLS_is_reported_and_retried_and_the_node_keeps_working()
    {
        using var port = new NonTlsTcpServer();
        await using var node = TestNode.Start("node", $"{FloodRemoting.Config()}\n{_tls}");
        var dials = DialResultRegistry.Of(node.System);
        dials.Add(port.Dialled);
        _ = node.Flood.ConnectAsync(port.Address);
        await Eventually.Holds(
            () =>
                node.Events.OfType<PeerUnreachable>()
                    .Any(e => e.Address.Contains(port.Address, StringComparison.Ordinal)),
            "the peer is reported unreachable");
        await Eventually.Holds(() => port.Connections >= 3, "the port is dialled again");
        await Eventually.Holds(
            () => dials.Find(port.Dialled)!.Problem?.Contains("TLS handshake failed", StringComparison.Ordinal) == true,
            "the reason is known");
        await AssertStillLinks(node);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Repeatedly_dialling_a_port_that_never_responds_leaks_no_connections()
    {
        using var port = new NonTlsTcpServer(isSilent: true);
        await using var node = TestNode.Start(
            "node", $"akka.remote.dot-netty.tcp.connection-timeout = 300ms\n{FloodRemoting.Config()}\n{_tls}");
        var attempts = 0;
        var counter = node.System.ActorOf(
            Props.Create(
                () => new MessageCountingActor<AssociationErrorEvent>(() => Interlocked.Increment(ref attempts))));
        node.System.EventStream.Subscribe(counter, typeof(AssociationErrorEvent));
        var dials = DialResultRegistry.Of(node.System);
        dials.Add(port.Dialled);
        _ = node.Flood.ConnectAsync(port.Address);
        // After a failed preconnect (a test connection) Akka does not dial and reports no error, so also count the
        // connections that reach the port.
        await Eventually.Holds(
            () => Volatile.Read(ref attempts) >= 5 || port.Connections >= 5, "the port is dialled repeatedly");
        // On a busy machine, an attempt may time out before it has connected, which is another problem.
        await Eventually.Holds(
            () => dials.Find(port.Dialled)!.Problem?.Contains("sent nothing", StringComparison.Ordinal) == true,
            "the reason is known");
        // The next dial may start before the port notices that the previous connection has closed.
        await Eventually.Holds(() => port.Waiting <= 2, "the earlier connections are closed");

        port.HangUp();
        await Eventually.Holds(() => port.Connections > 1, "the port is dialled again after it closes");
        await AssertStillLinks(node);
    }

    [Fact]
    public async Task Connections_without_a_TLS_handshake_are_evicted_at_the_connection_limit()
    {
        const int maxConnections = 8;
        await using var node = TestNode.Start(
            "node",
            $"{FloodHardening.Config()}\n{_tls}\nakka.remote.dot-netty.tcp.flood.max-connections = {maxConnections}");
        List<TcpClient> silent = [];
        try
        {
            for (var i = 0; i < 5 * maxConnections; i++)
            {
                silent.Add(new TcpClient());
                await silent[^1].ConnectAsync(IPEndPoint.Parse(node.Address));
            }
            await Eventually.Holds(
                () => silent.Count(client => client.Client.Poll(0, SelectMode.SelectRead)) > 3 * maxConnections,
                "the longest-idle connections are closed");
            await AssertStillLinks(node);
        }
        finally
        {
            silent.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task Hardened_node_does_not_connect_to_the_spoofed_sender_address_of_a_handshake()
    {
        using var port = new NonTlsTcpServer();
        await using var node = TestNode.Start("node", $"{FloodHardening.Config()}\n{_tls}");
        await using var peer = HostilePeer.Start(_tls);
        var link = peer.Open(node, "stranger", "akka.ssl.tcp");
        link.ToNode(new Hello(link.Session, 9, link.Info));
        await link.Receives<Refused>();

        link.ToNode(
            new Hello(link.Session, 9, link.Info), peer.Find($"akka.ssl.tcp://flood@{port.Address}/user/nobody"));
        link.ToNode(new Hello(link.Session, 9, link.Info));
        await Eventually.Holds(() => link.Received.Count() == 2, "both genuine handshakes are answered");
        await AssertStillLinks(node);
        Assert.Equal(0, port.Connections);
    }

    [Fact]
    public async Task Unhardened_node_keeps_working_after_replying_to_a_spoofed_sender_that_has_no_TLS()
    {
        using var port = new NonTlsTcpServer();
        await using var node = TestNode.Start("node", $"{FloodRemoting.Config()}\n{_tls}");
        await using var peer = HostilePeer.Start(_tls);
        var link = peer.Open(node, "stranger", "akka.ssl.tcp");
        var nobody = peer.Find($"akka.ssl.tcp://flood@{port.Address}/user/nobody");
        await Eventually.Holds(
            () =>
            {
                // Resend on each poll, because messages are lost while a connection is failing.
                link.ToNode(new Hello(link.Session, 9, link.Info), nobody);
                return port.Connections > 0;
            },
            "the node dials the spoofed address");
        await AssertStillLinks(node);
    }

    private async Task AssertStillLinks(TestNode node)
    {
        await using var caller = TestNode.Start("caller", $"{FloodHardening.Config()}\n{_tls}");
        Assert.Equal(new Connected("node"), await caller.Flood.ConnectAsync(node.Address).Soon());
        await using var called = TestNode.Start("called", $"{FloodHardening.Config()}\n{_tls}");
        Assert.Equal(new Connected("called"), await node.Flood.ConnectAsync(called.Address).Soon());
        await caller.Flood.AppendAsync("through it");
        await Eventually.Holds(() => called.Received.Contains("through it"), "the node still delivers messages");
        Assert.False(node.System.WhenTerminated.IsCompleted);
    }

    private sealed class MessageCountingActor<T>(Action count) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is T) count();
        }
    }

    /// <summary>A port without TLS that either replies with an HTTP error and closes, or stays silent.</summary>
    private sealed class NonTlsTcpServer : IDisposable
    {
        private readonly TcpListener _listener;
        private readonly ConcurrentQueue<Socket> _open = [];
        private readonly bool _isSilent;
        private int _connections;
        private int _waiting;

        public NonTlsTcpServer(bool isSilent = false, int port = 0)
        {
            _isSilent = isSilent;
            _listener = new TcpListener(IPAddress.Loopback, port);
            _listener.Start();
            _ = Serve();
        }

        public string Address => $"127.0.0.1:{((IPEndPoint)_listener.LocalEndpoint).Port}";

        public Address Dialled => new("ssl.tcp", "flood", "127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port);

        public int Connections => Volatile.Read(ref _connections);

        /// <summary>The number of connections to a silent port that the remote side has not closed.</summary>
        public int Waiting => Volatile.Read(ref _waiting);

        public void HangUp()
        {
            while (_open.TryDequeue(out var socket)) socket.Dispose();
        }

        public void Dispose()
        {
            _listener.Dispose();
            HangUp();
        }

        private async Task Drain(Socket socket)
        {
            Interlocked.Increment(ref _waiting);
            try
            {
                var bytes = new byte[4096];
                while (await socket.ReceiveAsync(bytes) > 0)
                {
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // An error also ends the connection.
            }
            Interlocked.Decrement(ref _waiting);
        }

        private async Task Serve()
        {
            try
            {
                while (true)
                {
                    var socket = await _listener.AcceptSocketAsync();
                    _open.Enqueue(socket);
                    Interlocked.Increment(ref _connections);
                    if (_isSilent)
                    {
                        _ = Drain(socket);
                        continue;
                    }
                    await socket.SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
                    HangUp();
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The test is over, or the remote side closed first.
            }
        }
    }
}

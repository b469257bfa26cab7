using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using FloodActors.Remoting;
using FloodActors.Remoting.Sockets;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Sockets;

/// <summary>Tests <see cref="Preconnector"/>, which checks that an address is reachable before Akka dials.</summary>
public sealed class PreconnectTests
{
    [Fact]
    public async Task Concurrent_preconnects_share_one_connection_that_the_next_dial_uses()
    {
        await using var here = await StandaloneTestTransport.Start();
        await using var there = await StandaloneTestTransport.Start();
        await Task.WhenAll(Preconnect(here, there.Address), Preconnect(here, there.Address));
        await Preconnect(here, there.Address);
        var outbound = await here.Dial(there.Address);
        await outbound.Send([1]);
        await (await there.Next()).Receives(1);
        await (await here.Dial(there.Address)).Send([2]);
        await (await there.Next()).Receives(1);
    }

    [Fact]
    public async Task Failed_preconnect_reports_the_same_error_as_a_dial()
    {
        await using var here = await StandaloneTestTransport.Start();
        var nowhere = here.Address.WithPort(FreePort.Next());
        var preconnect = await Assert.ThrowsAsync<InvalidAssociationException>(() => Preconnect(here, nowhere));
        var dial = await Assert.ThrowsAsync<InvalidAssociationException>(() => here.Dial(nowhere));
        Assert.Equal(dial.Message, preconnect.Message);
    }

    [Fact]
    public async Task Dial_does_not_use_a_preconnected_connection_that_has_closed()
    {
        await using var here = await StandaloneTestTransport.Start();
        Address address;
        await using (var before = await StandaloneTestTransport.Start())
        {
            address = before.Address;
            await Preconnect(here, address);
            await before.Next();
        }
        await using var after = await StandaloneTestTransport.Start(tcp: $"port = {address.Port}");
        await (await here.Dial(address)).Send([1]);
        await (await after.Next()).Receives(1);
    }

    [Fact]
    public async Task Preconnected_connection_is_closed_when_the_remote_side_closes()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var here = await StandaloneTestTransport.Start();
        await Preconnect(here, here.Address.WithPort(((IPEndPoint)listener.LocalEndpoint).Port));
        using var accepted = await listener.AcceptSocketAsync();
        accepted.Shutdown(SocketShutdown.Send);
        // This timeout is shorter than the idle timeout of an unused connection, so only the remote close can end the
        // connection in time.
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(8));
        Assert.Equal(0, await accepted.ReceiveAsync(new byte[1], timeout.Token));
    }

    [Fact]
    public async Task Shutdown_closes_preconnected_connections()
    {
        await using var there = await StandaloneTestTransport.Start();
        await using var here = await StandaloneTestTransport.Start();
        await Preconnect(here, there.Address);
        var inbound = await there.Next();
        await here.Transport.Shutdown();
        await inbound.Ended();
        await Assert.ThrowsAsync<InvalidAssociationException>(() => Preconnect(here, there.Address));
    }

    /// <summary>
    /// An application's tests may start and stop hundreds of actor systems in one process, so a stopped system must not
    /// stay in memory.
    /// </summary>
    [Fact]
    public async Task Preconnect_does_not_prevent_garbage_collection_of_its_owner_after_shutdown()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var owner = await PreconnectAndShutDown((IPEndPoint)server.LocalEndpoint);
        await Eventually.Holds(
            () =>
            {
                GC.Collect();
                return !owner.IsAlive;
            },
            "the owner has been collected");
    }

    private static async Task<WeakReference> PreconnectAndShutDown(IPEndPoint there)
    {
        var owner = new object();
        var preconnector = new Preconnector(async _ =>
        {
            GC.KeepAlive(owner);
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(there);
            var connection = new NetworkStream(socket, ownsSocket: true);
            return new DialledConnection(connection, connection);
        });
        var address = new Address("tcp", "there", "127.0.0.1", there.Port);
        await preconnector.Preconnect(address);
        await using (preconnector.Take(address)) preconnector.EndAll();
        return new WeakReference(owner);
    }

    /// <summary>
    /// If the unused test connection stayed open, Akka on the remote side would log an error when its handshake timeout
    /// expires.
    /// </summary>
    [Fact]
    public async Task Unused_preconnected_socket_is_closed_without_an_error_when_the_peer_connects_first()
    {
        await using var here = TestNode.Start("here", FloodRemoting.Config().ToString());
        await using var there = TestNode.Start(
            "there", $"{FloodRemoting.Config()}\nakka.remote.dot-netty.tcp.connection-timeout = 4s");
        using var log = Inbox.Create(there.System);
        there.System.EventStream.Subscribe(log.Receiver, typeof(Error));
        var provider = ((ExtendedActorSystem)there.System).Provider;
        Assert.True(await DialResultRegistry.Of(here.System).Preconnect!(provider.DefaultAddress)!);
        await there.Flood.ConnectAsync(here.Address).Soon();
        await Eventually.Holds(() => Accepted(provider.DefaultAddress) == 0, "the preconnected socket is closed");
        log.Receiver.Tell("end");
        Assert.Equal("end", await log.ReceiveAsync(Eventually.DefaultTimeout));
    }

    /// <summary>Counts the established inbound connections of a port.</summary>
    private static int Accepted(Address address) =>
        IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
            .Count(one => one.LocalEndPoint.Port == address.Port && one.State == TcpState.Established);

    [Fact]
    public async Task Peer_that_starts_late_causes_no_warnings()
    {
        await using var node = TestNode.Start("node", FloodRemoting.Config().ToString());
        using var log = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Warning));
        node.System.EventStream.Subscribe(log.Receiver, typeof(Error));
        var port = FreePort.Next();
        _ = node.Flood.ConnectAsync($"127.0.0.1:{port}");
        await Eventually.Holds(() => node.Events.OfType<PeerUnreachable>().Any(), "the peer is reported unreachable");
        await using var late = TestNode.Start("late", $"akka.remote.dot-netty.tcp.port = {port}");
        await Eventually.Holds(() => node.Events.OfType<PeerConnected>().Any(), "the peer has connected");
        log.Receiver.Tell("end");
        Assert.Equal("end", await log.ReceiveAsync(Eventually.DefaultTimeout));
    }

    private static Task Preconnect(StandaloneTestTransport from, Address address) =>
        ((SocketTransport)from.Transport).Preconnect(address);
}

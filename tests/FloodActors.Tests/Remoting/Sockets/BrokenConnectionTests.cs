using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets;
using Google.Protobuf;

namespace FloodActors.Tests.Sockets;

/// <summary>Remote sides that abort, send slowly, stop reading or send invalid data.</summary>
public class BrokenConnectionTests
{
    [Fact]
    public async Task Frame_sent_byte_by_byte_is_reassembled()
    {
        await using var node = await StandaloneTestTransport.Start();
        using var peer = await RawSocketPeer.Dial(node.Port);
        var payload = new byte[45_000];
        new Random(1).NextBytes(payload);
        foreach (var one in RawSocketPeer.Frame(payload)) await peer.Send([one]);
        await peer.Send([.. RawSocketPeer.Frame([]), .. RawSocketPeer.Frame([7])]);
        var inbound = await node.Next();
        await inbound.Receives(2);
        Assert.Equal([payload, [7]], inbound.Frames);
    }

    [Theory, InlineData(2), InlineData(4), InlineData(20_000)]
    public async Task Reset_in_mid_frame_ends_only_that_connection_and_notifies_once(int bytes)
    {
        await using var node = await StandaloneTestTransport.Start();
        using var other = await RawSocketPeer.Dial(node.Port);
        var survivor = await node.Next();
        using (var peer = await RawSocketPeer.Dial(node.Port))
        {
            await peer.Send(RawSocketPeer.Frame([1]));
            var inbound = await node.Next();
            await inbound.Receives(1);
            await peer.Send(RawSocketPeer.Frame(new byte[40_000])[..bytes]);
            peer.Reset();
            await inbound.Ended();
            Assert.Equal((1, 1), (inbound.Ends, inbound.Frames.Count));
            Assert.False(inbound.Handle.Write(ByteString.CopyFrom(1)));
            inbound.Close();
        }
        await other.Send(RawSocketPeer.Frame([2]));
        await survivor.Receives(1);
        Assert.False(survivor.HasEnded);
        await Eventually.Holds(() => ((SocketTransport)node.Transport).Connections == 1, "one connection remains");
    }

    [Fact]
    public async Task Send_queue_is_bounded_and_all_accepted_frames_arrive()
    {
        const int maxUnsent = 2 << 20;
        await using var node = await StandaloneTestTransport.Start(tcp: "flood.max-unsent = 2 MiB");
        using var peer = await RawSocketPeer.Dial(node.Port);
        var inbound = await node.Next();
        var accepted = 0;
        while (inbound.Handle.Write(Numbered(accepted))) accepted++;
        // The kernel's socket buffers accept some bytes in addition to the max-unsent limit.
        Assert.InRange(accepted * 10_000L, maxUnsent - 10_000, maxUnsent + (16 << 20));
        Assert.False(inbound.HasEnded);

        for (var i = 0; i < accepted; i++) Assert.Equal(i, BitConverter.ToInt32(await peer.Read()));
        await Eventually.Holds(() => inbound.Handle.Write(Numbered(accepted)), "the send queue accepts frames again");
        Assert.Equal(accepted, BitConverter.ToInt32(await peer.Read()));

        static ByteString Numbered(int number)
        {
            var frame = new byte[10_000];
            BitConverter.TryWriteBytes(frame, number);
            return UnsafeByteOperations.UnsafeWrap(frame);
        }
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Peer_that_stops_reading_is_disconnected_when_the_send_queue_stays_full()
    {
        await using var node = await StandaloneTestTransport.Start(
            tcp: "flood.max-unsent = 1 MiB",
            hocon: "akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 200ms");
        using var peer = await RawSocketPeer.Dial(node.Port);
        var inbound = await node.Next();
        var frame = ByteString.CopyFrom(new byte[10_000]);
        // Keep retrying, as Akka's writer does with a rejected frame.
        await Eventually.Holds(() => !inbound.Handle.Write(frame) && inbound.HasEnded, "the peer is disconnected");
        await Eventually.Holds(() => node.Warnings.Any(), "a warning is logged");
        Assert.Contains("it has read nothing for 0.2 s", Assert.Single(node.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Local_close_completes_when_the_peer_never_reads()
    {
        await using var node = await StandaloneTestTransport.Start(hocon: "akka.remote.flush-wait-on-shutdown = 100ms");
        using var peer = await RawSocketPeer.Dial(node.Port);
        var inbound = await node.Next();
        while (inbound.Handle.Write(ByteString.CopyFrom(new byte[100_000])))
        {
        }
        inbound.Close();
        await inbound.Ended();
        await Eventually.Holds(() => ((SocketTransport)node.Transport).Connections == 0, "no connection remains");
    }

    [Fact]
    public async Task Local_close_completes_when_the_peer_never_closes()
    {
        await using var node = await StandaloneTestTransport.Start(hocon: "akka.remote.flush-wait-on-shutdown = 100ms");
        using var peer = await RawSocketPeer.Dial(node.Port);
        var inbound = await node.Next();
        await inbound.Send([1]);
        // The peer never answers the half-close, like a machine that has lost power.
        inbound.Close();
        await inbound.Ended();
        await Eventually.Holds(() => ((SocketTransport)node.Transport).Connections == 0, "no connection remains");
    }

    [Fact]
    public async Task Half_close_by_the_peer_ends_the_connection()
    {
        await using var node = await StandaloneTestTransport.Start();
        using var peer = await RawSocketPeer.Dial(node.Port);
        await peer.Send(RawSocketPeer.Frame([1]));
        peer.CloseHalf();
        var inbound = await node.Next();
        await inbound.Ended();
        Assert.Single(inbound.Frames);
        Assert.False(inbound.Handle.Write(ByteString.CopyFrom(1)));
        Assert.Null(await peer.Read());
    }

    [Fact]
    public async Task Local_close_is_immediate_when_nothing_was_sent()
    {
        // At max-connections the node evicts connections that have sent nothing, so closing one must not wait.
        await using var node = await StandaloneTestTransport.Start(hocon: "akka.remote.flush-wait-on-shutdown = 1h");
        using var peer = await RawSocketPeer.Dial(node.Port);
        var inbound = await node.Next();
        inbound.Close();
        await inbound.Ended();
    }

    [Fact]
    public async Task Oversized_frame_disconnects_the_peer_and_is_logged_once()
    {
        await using var node = await StandaloneTestTransport.Start();
        for (var i = 0; i < 3; i++)
        {
            using var peer = await RawSocketPeer.Dial(node.Port);
            await peer.Send([.. RawSocketPeer.Frame([1]), .. RawSocketPeer.LengthPrefix(128_001), .. new byte[100]]);
            var inbound = await node.Next();
            await inbound.Ended();
            Assert.Single(inbound.Frames);
        }
        await Eventually.Holds(() => node.Warnings.Any(), "a warning is logged");
        var line = Assert.Single(node.Warnings);
        Assert.Contains("128001 bytes", line, StringComparison.Ordinal);
        Assert.Contains("maximum-frame-size", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Outbound_connection_is_closed_when_no_read_listener_is_registered_in_time()
    {
        await using var there = await StandaloneTestTransport.Start();
        await using var here = await StandaloneTestTransport.Start(tcp: "connection-timeout = 200ms");
        // Dial without registering a read listener, as happens when the Akka actor that asked has given up.
        // The short timeout also applies to the dial, which may miss it on a busy machine.
        await Eventually.HoldsAsync(
            async () => await Record.ExceptionAsync(() => here.Transport.Associate(there.Address)) is null,
            "a dial succeeds");
        await (await there.Next()).Ended();
        await Eventually.Holds(() => ((SocketTransport)here.Transport).Connections == 0, "no connection remains");
    }

    [Fact]
    public async Task Unanswered_dial_fails_after_the_connection_timeout()
    {
        using var full = NeverAccepting(out var address);
        await using var node = await StandaloneTestTransport.Start(tcp: "connection-timeout = 300ms");
        var error = await Assert.ThrowsAsync<InvalidAssociationException>(async () =>
        {
            for (var i = 0; i < 8; i++) await node.Transport.Associate(address);
        });
        Assert.Contains("does not answer within 0.3 s", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Shutdown_cancels_pending_dials()
    {
        using var full = NeverAccepting(out var address);
        var node = await StandaloneTestTransport.Start(tcp: "connection-timeout = 1h");
        List<Task<AssociationHandle>> dials = [];
        for (var i = 0; i < 8; i++) dials.Add(node.Transport.Associate(address));
        await node.DisposeAsync();
        foreach (var dial in dials)
        {
            await Task.WhenAny(dial).WaitAsync(Eventually.DefaultTimeout);
            if (dial.IsFaulted) Assert.IsType<InvalidAssociationException>(dial.Exception.InnerException);
        }
        Assert.Contains(dials, dial => dial.IsFaulted);
        await Eventually.Holds(() => ((SocketTransport)node.Transport).Connections == 0, "no connection remains");
    }

    [Fact]
    public async Task Blocking_listener_does_not_block_other_connections()
    {
        using var release = new ManualResetEventSlim();
        await using var node = await StandaloneTestTransport.Start();
        List<RawSocketPeer> peers = [];
        try
        {
            // Open more connections than there are poller threads, and block the listener of each.
            for (var i = 0; i < Environment.ProcessorCount + 4; i++)
            {
                peers.Add(await RawSocketPeer.Dial(node.Port));
                var inbound = await node.Next();
                inbound.Release = release;
                await peers[i].Send(RawSocketPeer.Frame([1]));
                await inbound.Receives(1);
            }
        }
        finally
        {
            release.Set();
            peers.ForEach(peer => peer.Dispose());
        }
    }

    /// <summary>Creates a socket that never accepts, so that connects hang once its backlog is full.</summary>
    private static Socket NeverAccepting(out Address address)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen(0);
        address = new Address("tcp", "wire", "127.0.0.1", ((IPEndPoint)socket.LocalEndPoint!).Port);
        return socket;
    }
}

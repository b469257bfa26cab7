using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets;
using Google.Protobuf;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// The contract that Akka expects of a transport, tested on the socket transport, on DotNetty and across the two.
/// </summary>
public class SocketTransportTests
{
    public static TheoryData<TransportUnderTest, TransportUnderTest> Pairs { get; } = new()
    {
        { TransportUnderTest.Sockets, TransportUnderTest.Sockets },
        { TransportUnderTest.Sockets, TransportUnderTest.DotNetty },
        { TransportUnderTest.DotNetty, TransportUnderTest.Sockets },
        { TransportUnderTest.DotNetty, TransportUnderTest.DotNetty },
    };

    [Theory, MemberData(nameof(Pairs))]
    [Trait("Tier", "Integration")]
    public Task Frames_of_all_sizes_arrive_whole_and_in_order_both_ways(
        TransportUnderTest dialler, TransportUnderTest dialled) =>
        Exchange(dialler, dialled, "");

    [Theory, MemberData(nameof(Pairs))]
    [Trait("Tier", "Integration")]
    public Task Frames_arrive_intact_with_big_endian_length_prefixes(
        TransportUnderTest dialler, TransportUnderTest dialled) =>
        Exchange(dialler, dialled, "byte-order = big-endian");

    [Theory, MemberData(nameof(Pairs))]
    public async Task Frames_written_before_a_close_are_delivered(
        TransportUnderTest dialler, TransportUnderTest dialled)
    {
        await using var here = await StandaloneTestTransport.Start(
            dialler, hocon: "akka.remote.flush-wait-on-shutdown = 2m");
        await using var there = await StandaloneTestTransport.Start(dialled);
        var outbound = await here.Dial(there.Address);
        var frames = Frames(40, 90_000);
        await outbound.Send(frames);
        outbound.Close();
        outbound.Close();
        Assert.False(outbound.Handle.Write(ByteString.CopyFrom(1)));
        var inbound = await there.Next();
        await inbound.Ended();
        inbound.AssertReceived(frames);
        await outbound.Ended();
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Frames_written_before_shutdown_are_delivered(TransportUnderTest dialled)
    {
        await using var there = await StandaloneTestTransport.Start(dialled);
        await using var here = await StandaloneTestTransport.Start(hocon: "akka.remote.flush-wait-on-shutdown = 2m");
        var frames = Frames(40, 90_000);
        var outbound = await here.Dial(there.Address);
        await outbound.Send(frames);
        Assert.True(await here.Transport.Shutdown());
        // Shutdown has waited for the remote side to read everything and close.
        Assert.True(outbound.HasEnded);
        await Eventually.Holds(() => ((SocketTransport)here.Transport).Connections == 0, "no connection remains");
        var inbound = await there.Next();
        await inbound.Ended();
        inbound.AssertReceived(frames);
    }

    [Theory, MemberData(nameof(Pairs))]
    public async Task A_system_that_shuts_down_ends_its_connections_and_frees_its_port(
        TransportUnderTest dialler, TransportUnderTest dialled)
    {
        await using var there = await StandaloneTestTransport.Start(dialled);
        FrameRecordingConnection outbound, inbound;
        int port;
        await using (var here = await StandaloneTestTransport.Start(dialler))
        {
            port = here.Port;
            outbound = await here.Dial(there.Address);
            inbound = await there.Next();
        }
        await outbound.Ended();
        await inbound.Ended();
        using var again = new TcpListener(IPAddress.Loopback, port);
        again.Start();
    }

    [Fact]
    public async Task Frames_from_concurrent_writers_stay_intact_and_in_per_thread_order()
    {
        const int threads = 8;
        const int each = 5_000;
        await using var here = await StandaloneTestTransport.Start();
        await using var there = await StandaloneTestTransport.Start();
        var outbound = await here.Dial(there.Address);
        await Task.WhenAll(Enumerable.Range(0, threads).Select(thread => Task.Run(async () =>
        {
            for (var i = 0; i < each; i++)
            {
                var frame = new byte[8 + (i % 700)];
                BitConverter.TryWriteBytes(frame, thread);
                BitConverter.TryWriteBytes(frame.AsSpan(4), i);
                await outbound.Send(frame);
            }
        })));
        var inbound = await there.Next();
        await inbound.Receives(threads * each);
        foreach (var own in inbound.Frames.GroupBy(frame => BitConverter.ToInt32(frame)))
        {
            Assert.Equal(Enumerable.Range(0, each), own.Select(frame => BitConverter.ToInt32(frame, 4)));
            Assert.All(own, frame => Assert.Equal(8 + (BitConverter.ToInt32(frame, 4) % 700), frame.Length));
        }
    }

    [Fact]
    public async Task A_thousand_connections_carry_frames_at_the_same_time()
    {
        await using var node = await StandaloneTestTransport.Start();
        List<RawSocketPeer> peers = [];
        try
        {
            for (var i = 0; i < 1_000; i++) peers.Add(await RawSocketPeer.Dial(node.Port));
            foreach (var (i, peer) in peers.Index()) await peer.Send(RawSocketPeer.Frame(BitConverter.GetBytes(i)));
            await Eventually.Holds(
                () => node.Accepted.Count == peers.Count && node.Accepted.All(inbound => inbound.Frames.Count == 1),
                "a frame has arrived on each connection");
            foreach (var inbound in node.Accepted) await inbound.Send(inbound.Frames.Single());
            foreach (var (i, peer) in peers.Index()) Assert.Equal(BitConverter.GetBytes(i), await peer.Read());
        }
        finally
        {
            peers.ForEach(peer => peer.Dispose());
        }
        await Eventually.Holds(() => ((SocketTransport)node.Transport).Connections == 0, "no connection remains");
    }

    [Fact]
    public async Task A_second_system_on_the_same_port_does_not_start()
    {
        await using var first = await StandaloneTestTransport.Start();
        var error = await Assert.ThrowsAsync<RemoteTransportException>(
            () => StandaloneTestTransport.Start(tcp: $"port = {first.Port}"));
        Assert.Contains($"127.0.0.1:{first.Port}", error.Message, StringComparison.Ordinal);
        Assert.IsType<SocketException>(error.InnerException);
    }

    [Fact]
    public async Task Failed_dial_reports_a_concise_error_and_leaks_no_connection()
    {
        await using var node = await StandaloneTestTransport.Start();
        using var closed = new TcpListener(IPAddress.Loopback, 0);
        closed.Start();
        var port = ((IPEndPoint)closed.LocalEndpoint).Port;
        closed.Stop();
        await Fails($"tcp://flood@127.0.0.1:{port}", "refused");
        // The label exceeds the DNS limit, so no name server is queried.
        await Fails($"tcp://flood@{new string('a', 70)}:1", "aaa");

        async Task Fails(string address, string why)
        {
            var error = await Assert.ThrowsAsync<InvalidAssociationException>(
                () => node.Transport.Associate(Address.Parse(address)));
            Assert.Null(error.InnerException);
            Assert.Contains(why, error.Message, StringComparison.OrdinalIgnoreCase);
            Assert.Equal(0, ((SocketTransport)node.Transport).Connections);
        }
    }

    private static async Task Exchange(TransportUnderTest dialler, TransportUnderTest dialled, string tcp)
    {
        await using var here = await StandaloneTestTransport.Start(dialler, tcp);
        await using var there = await StandaloneTestTransport.Start(dialled, tcp);
        var outbound = await here.Dial(there.Address);
        var inbound = await there.Next();
        // DotNetty accepts four bytes less than maximum-frame-size.
        var frames = Frames(200, 127_996);
        await Task.WhenAll(outbound.Send(frames), inbound.Send(frames));
        await Task.WhenAll(outbound.Receives(frames.Length), inbound.Receives(frames.Length));
        inbound.AssertReceived(frames);
        outbound.AssertReceived(frames);
        Assert.Equal((0, 0), (outbound.Ends, inbound.Ends));
    }

    private static byte[][] Frames(int count, int maxBytes)
    {
        var frames = new byte[count][];
        for (var i = 0; i < count; i++)
        {
            frames[i] = new byte[i % 10 == 0 ? maxBytes : 1 + (i * 7919 % 3000)];
            new Random(i).NextBytes(frames[i]);
        }
        return frames;
    }
}

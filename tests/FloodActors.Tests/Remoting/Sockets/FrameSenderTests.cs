using System.Net;
using System.Net.Sockets;
using FloodActors.Remoting.Sockets;
using FloodActors.Remoting.Sockets.Linux;

namespace FloodActors.Tests.Sockets;

public sealed class FrameSenderTests
{
    private const int Frames = 20_000;

    /// <summary>Each socket write has a fixed cost that outweighs a small frame, so frames are batched.</summary>
    [Fact]
    public async Task Burst_of_small_frames_is_coalesced_and_stays_in_order()
    {
        await using var written = new CountingStream();
        var (sender, emptied) = StartSender(written);
        for (var i = 0; i < Frames; i++) Assert.True(sender.TrySend(BitConverter.GetBytes(i)));
        sender.Close();
        await emptied.WaitAsync(TimeSpan.FromMinutes(2));

        Assert.InRange(written.Writes, 1, Frames - 1);
        var reader = new BinaryReader(new MemoryStream(written.ToArray()));
        for (var i = 0; i < Frames; i++) Assert.Equal((sizeof(int), i), (reader.ReadInt32(), reader.ReadInt32()));
    }

    /// <summary>The first frame exceeds the socket's buffers, so only a part of it is written in place.</summary>
    [LinuxTheory, InlineData(false), InlineData(true)]
    public async Task Caller_may_reuse_a_large_frame_that_the_socket_has_not_accepted(bool isBigEndian)
    {
        var (local, remote) = await ConnectAsync();
        await using var stream = new EpollNetworkStream(local, SocketPoller.Shared);
        await using var input = new NetworkStream(remote, ownsSocket: true);
        var (sender, emptied) = StartSender(stream, isBigEndian);
        var (random, reused) = (new Random(1), new byte[4_000_000]);
        List<byte> expected = [];
        foreach (var length in new[] { reused.Length, 10, 60_000 })
        {
            random.NextBytes(reused);
            Assert.True(sender.TrySend(reused.AsMemory(^length..)));
            expected.AddRange(BitConverter.GetBytes(isBigEndian ? IPAddress.HostToNetworkOrder(length) : length));
            expected.AddRange(reused.AsSpan(^length..));
        }
        sender.Close();
        Assert.False(emptied.IsCompleted);

        var received = new byte[expected.Count];
        await input.ReadExactlyAsync(received).AsTask().WaitAsync(TimeSpan.FromMinutes(2));
        Assert.True(expected.SequenceEqual(received));
        await emptied.WaitAsync(TimeSpan.FromMinutes(2));
    }

    /// <summary>Depending on the reader's progress, a frame is written in place wholly, partly or not at all.</summary>
    [LinuxFact]
    public async Task Large_and_small_frames_of_concurrent_callers_arrive_whole_and_in_each_callers_order()
    {
        const int Callers = 3, FramesPerCaller = 200;
        var (local, remote) = await ConnectAsync();
        await using var stream = new EpollNetworkStream(local, SocketPoller.Shared);
        await using var input = new NetworkStream(remote, ownsSocket: true);
        var (sender, emptied) = StartSender(stream);
        var sending = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(async () =>
        {
            var (random, reused) = (new Random(caller), new byte[300_000]);
            for (var i = 0; i < FramesPerCaller; i++)
            {
                reused.AsSpan().Fill((byte)i);
                reused[0] = (byte)caller;
                Assert.True(sender.TrySend(reused.AsMemory(0, random.Next(2, 1 << random.Next(12, 19)))));
                if (i % 4 == 0) await Task.Delay(1);
            }
        })));

        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var (next, prefix) = (new int[Callers], new byte[sizeof(int)]);
        for (var i = 0; i < Callers * FramesPerCaller; i++)
        {
            await input.ReadExactlyAsync(prefix, timeout.Token);
            var frame = new byte[BitConverter.ToInt32(prefix)];
            await input.ReadExactlyAsync(frame, timeout.Token);
            Assert.False(frame.AsSpan(1).ContainsAnyExcept((byte)next[frame[0]]++));
        }
        await sending;
        sender.Close();
        await emptied.WaitAsync(timeout.Token);
    }

    [LinuxFact]
    public async Task Failed_write_of_a_large_frame_is_reported_and_closes_the_sender()
    {
        var (local, remote) = await ConnectAsync();
        await using var stream = new EpollNetworkStream(local, SocketPoller.Shared);
        using var peer = remote;
        List<Exception> failures = [];
        var sender = new FrameSender(Settings(), () => Assert.Fail("The sender was not closed."), failures.Add);
        sender.Start(stream);
        local.Shutdown(SocketShutdown.Send);

        Assert.True(sender.TrySend(new byte[60_000]));
        Assert.False(sender.TrySend(new byte[60_000]));
        Assert.IsType<IOException>(Assert.Single(failures));
    }

    private static SocketSettings Settings(bool isBigEndian = false) =>
        new() { Hostname = "", PublicHostname = "", MaxUnsentBytes = int.MaxValue, IsBigEndian = isBigEndian };

    private static (FrameSender Sender, Task Emptied) StartSender(Stream stream, bool isBigEndian = false)
    {
        var emptied = new TaskCompletionSource();
        var sender = new FrameSender(Settings(isBigEndian), emptied.SetResult, emptied.SetException);
        sender.Start(stream);
        return (sender, emptied.Task);
    }

    private static async Task<(Socket Local, Socket Remote)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 64 << 10;
        listener.Start();
        var local = new Socket(SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 64 << 10 };
        local.Connect(listener.LocalEndpoint);
        return (local, await listener.AcceptSocketAsync());
    }

    /// <summary>A stream that counts writes and never blocks.</summary>
    private sealed class CountingStream : MemoryStream
    {
        public int Writes { get; private set; }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Writes++;
            Write(buffer.Span);
            return default;
        }
    }
}

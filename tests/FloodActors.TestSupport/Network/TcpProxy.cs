using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace FloodActors.Tests;

/// <summary>A TCP proxy between two loopback ports that can cut, pause or throttle its connections.</summary>
public sealed class TcpProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int _targetPort;
    private readonly ConcurrentQueue<byte[]> _abandonedDials = [];
    private volatile CancellationTokenSource _cut = new();
    private volatile TaskCompletionSource? _resumed;
    private int _delayedDials;

    public TcpProxy(int targetPort)
    {
        _targetPort = targetPort;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = Task.Run(AcceptAsync);
    }

    public int Port { get; }

    /// <summary>The limit for each direction of each connection; 0 for none.</summary>
    public int BytesPerSecond { get; set; }

    /// <summary>True to end connections with a TCP reset instead of an orderly close.</summary>
    public bool ClosesWithReset { get; init; }

    /// <summary>The number of connections that clients have opened during silent partitions.</summary>
    public int DelayedDials => Volatile.Read(ref _delayedDials);

    private Task Resumed => _resumed?.Task ?? Task.CompletedTask;

    /// <summary>Closes the current connections, and accepts new ones.</summary>
    public void CloseConnections() => Interlocked.Exchange(ref _cut, new()).Cancel();

    /// <summary>Closes every connection, and closes new connections until <see cref="Heal"/> is called.</summary>
    public void Cut() => _cut.Cancel();

    public void Heal()
    {
        if (_cut.IsCancellationRequested) _cut = new();
    }

    /// <summary>Starts a silent partition: no data passes, and neither does the closing of a connection.</summary>
    public void Pause() => _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Ends a silent partition and delivers the delayed data, except on connections that a client opened and closed
    /// during the partition.
    /// </summary>
    public void Resume() => _resumed?.TrySetResult();

    /// <summary>
    /// Replays, and then closes, each connection that a client opened and closed during a silent partition.
    /// </summary>
    public Task ReplayAbandonedDialsAsync()
    {
        var replays = new List<Task>();
        while (_abandonedDials.TryDequeue(out var data)) replays.Add(ReplayAsync(data));
        return Task.WhenAll(replays);
    }

    public void Dispose()
    {
        Cut();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true) _ = RelayAsync(await _listener.AcceptSocketAsync(), _cut.Token);
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException)
        {
            // The proxy was disposed.
        }
    }

    private async Task RelayAsync(Socket client, CancellationToken cut)
    {
        using Socket source = client, target = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            source.NoDelay = target.NoDelay = true;
            if (ClosesWithReset) source.LingerState = target.LingerState = new LingerOption(true, 0);
            // A stream that owns its socket shuts it down in order before closing it.
            await using var from = new NetworkStream(source, ownsSocket: !ClosesWithReset);
            if (await BufferUntilResumedAsync(from, cut) is not { } buffered) return;
            await target.ConnectAsync(IPAddress.Loopback, _targetPort, cut);
            await using var to = new NetworkStream(target, ownsSocket: !ClosesWithReset);
            await to.WriteAsync(buffered, cut);
            var ended = await Task.WhenAny(CopyAsync(from, to, cut), CopyAsync(to, from, cut));
            await Resumed.WaitAsync(cut);
            await ended;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            // Disposing both sockets passes the failure on to both ends.
        }
    }

    /// <summary>Returns what a new client sends during a partition, or null if the client gives up.</summary>
    private async Task<byte[]?> BufferUntilResumedAsync(Stream client, CancellationToken cut)
    {
        if (Resumed.IsCompleted) return [];
        Interlocked.Increment(ref _delayedDials);
        using var data = new MemoryStream();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cut);
        var reading = client.CopyToAsync(data, stop.Token);
        var isAbandoned = await Task.WhenAny(reading, Resumed) == reading;
        await stop.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!isAbandoned) return data.ToArray();
        _abandonedDials.Enqueue(data.ToArray());
        return null;
    }

    private async Task ReplayAsync(byte[] data)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _targetPort);
        var stream = client.GetStream();
        try
        {
            await stream.WriteAsync(data);
            client.Client.Shutdown(SocketShutdown.Send);
            await stream.CopyToAsync(Stream.Null);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // The target may reject the stale connection by resetting it.
        }
    }

    private async Task CopyAsync(Stream from, Stream to, CancellationToken cut)
    {
        var (buffer, clock, due) = (new byte[80 << 10], Stopwatch.StartNew(), TimeSpan.Zero);
        var burst = TimeSpan.FromMilliseconds(20);
        while (await from.ReadAsync(buffer, cut) is > 0 and var count)
        {
            await Resumed.WaitAsync(cut);
            await to.WriteAsync(buffer.AsMemory(0, count), cut);
            if (BytesPerSecond is not (> 0 and var rate)) continue;
            due = (due > clock.Elapsed ? due : clock.Elapsed) + TimeSpan.FromSeconds((double)count / rate);
            if (due - clock.Elapsed > burst) await Task.Delay(burst, cut);
        }
    }
}

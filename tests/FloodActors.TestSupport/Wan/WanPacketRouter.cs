using System.Buffers;
using System.Diagnostics;

namespace FloodActors.Wan;

/// <summary>Forwards packets between tunnels, with the delay and loss of the path between their regions.</summary>
internal sealed class WanPacketRouter : IDisposable
{
    private const int MaxPacketBytes = 2048;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, (int Region, TunDevice Tunnel)> _hosts = [];
    private readonly Dictionary<(int From, int To), NetworkPath> _paths = [];
    private readonly PriorityQueue<(byte[] Bytes, int Length, TunDevice To), (long At, long Number)> _inFlight = new();
    private readonly AutoResetEvent _hasEarlier = new(initialState: false);
    private readonly Random _random = new(1);
    private long _number;
    private volatile bool _hasEnded;

    public WanPacketRouter() => Start(Deliver);

    private static long Now => Stopwatch.GetElapsedTime(0).Ticks;

    /// <summary>The path from one region to another.</summary>
    public NetworkPath this[int from, int to]
    {
        get
        {
            lock (_gate)
            {
                if (!_paths.TryGetValue((from, to), out var line)) _paths[(from, to)] = line = new NetworkPath();
                return line;
            }
        }
    }

    /// <summary>Registers the tunnel of the host 10.77.REGION.NUMBER.</summary>
    public void Add(int region, int number, TunDevice tunnel)
    {
        lock (_gate) _hosts[(region << 8) | number] = (region, tunnel);
        Start(() => ReadPackets(region, tunnel));
    }

    public void Dispose()
    {
        _hasEnded = true;
        _hasEarlier.Set();
    }

    private static void Start(Action work) => new Thread(() => work()) { IsBackground = true }.Start();

    private void ReadPackets(int region, TunDevice tunnel)
    {
        while (true)
        {
            var bytes = ArrayPool<byte>.Shared.Rent(MaxPacketBytes);
            var length = tunnel.Read(bytes);
            if (length <= 0) return;
            const int version4 = 0x45;
            if (length < 40 || bytes[0] != version4) continue;
            Send(region, bytes, length);
        }
    }

    private void Send(int from, byte[] bytes, int length)
    {
        lock (_gate)
        {
            if (!_hosts.TryGetValue((bytes[18] << 8) | bytes[19], out var to)) return;
            if (this[from, to.Region].Pass(bytes.AsSpan(0, length), Now, _random) is not { } at) return;
            _inFlight.Enqueue((bytes, length, to.Tunnel), (at, _number++));
            if (_inFlight.Peek().Bytes == bytes) _hasEarlier.Set();
        }
    }

    private void Deliver()
    {
        while (!_hasEnded)
        {
            var wait = Timeout.InfiniteTimeSpan;
            lock (_gate)
            {
                while (_inFlight.TryPeek(out var packet, out var when))
                {
                    wait = TimeSpan.FromTicks(when.At - Now);
                    if (wait > TimeSpan.Zero) break;
                    _inFlight.Dequeue();
                    packet.To.Write(packet.Bytes, packet.Length);
                    ArrayPool<byte>.Shared.Return(packet.Bytes);
                    wait = Timeout.InfiniteTimeSpan;
                }
            }
            // Waits have millisecond resolution, and finer timing is not worth a spinning thread.
            var milliseconds = (int)Math.Ceiling(wait.TotalMilliseconds);
            _hasEarlier.WaitOne(wait == Timeout.InfiniteTimeSpan ? Timeout.Infinite : milliseconds);
        }
    }
}

namespace FloodActors.Wan;

/// <summary>An emulated one-way network path between two regions, shared by all their hosts.</summary>
public sealed class NetworkPath
{
    private const int Synchronize = 2;

    private readonly HashSet<int> _new = []; // new connections, keyed by both ports
    private readonly Queue<(long At, int Length)> _inFlight = new();
    private long _length; // total bytes in _inFlight
    private long _busyUntil; // in TimeSpan ticks, like all times in this class

    /// <summary>The one-way latency.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>The packet loss rate, from 0 to 1.</summary>
    public double Loss { get; set; }

    /// <summary>Whether all packets are dropped.</summary>
    public bool IsCut { get; set; }

    /// <summary>Whether data on previously opened connections is dropped. Pure acknowledgements still pass.</summary>
    public bool PassesOnlyNewConnections { get; set; }

    /// <summary>The bandwidth; 0 means unlimited.</summary>
    public long BytesPerSecond { get; set; }

    /// <summary>The bottleneck queue size in bytes. Further packets are dropped.</summary>
    public long QueueBytes { get; set; } = 200_000;

    /// <summary>The path MTU in bytes; 0 means unlimited. Larger packets are dropped silently.</summary>
    public int Mtu { get; set; }

    /// <summary>The longest queueing delay since this property was last set.</summary>
    public TimeSpan MaxQueueDelay { get; set; }

    /// <summary>The peak number of bytes in flight.</summary>
    public long PeakBytesInFlight { get; private set; }

    /// <summary>Returns a packet's delivery time, or null if the packet is dropped.</summary>
    /// <param name="packet">An IPv4 packet with a TCP segment.</param>
    /// <param name="now">The current time.</param>
    /// <param name="random">The source of random packet loss.</param>
    public long? Pass(ReadOnlySpan<byte> packet, long now, Random random)
    {
        var (length, began) = (packet.Length, now);
        if (IsCut || (Mtu > 0 && length > Mtu) || random.NextDouble() < Loss) return null;
        if (PassesOnlyNewConnections && IsOfOldConnection(packet)) return null;
        if (BytesPerSecond > 0)
        {
            var waits = Math.Max(0, _busyUntil - now);
            if (waits > MaxQueueDelay.Ticks) MaxQueueDelay = TimeSpan.FromTicks(waits);
            if (waits * BytesPerSecond / TimeSpan.TicksPerSecond > QueueBytes) return null;
            _busyUntil = now + waits + (length * TimeSpan.TicksPerSecond / BytesPerSecond);
            now = _busyUntil;
        }
        while (_inFlight.TryPeek(out var first) && first.At <= began) _length -= _inFlight.Dequeue().Length;
        _inFlight.Enqueue((now + Delay.Ticks, length));
        PeakBytesInFlight = Math.Max(PeakBytesInFlight, _length += length);
        return now + Delay.Ticks;
    }

    private bool IsOfOldConnection(ReadOnlySpan<byte> packet)
    {
        var tcp = packet[20..];
        var ports = BitConverter.ToInt32(tcp);
        if ((tcp[13] & Synchronize) != 0) _new.Add(ports);
        var head = tcp[12] >> 4 << 2;
        return tcp.Length > head && !_new.Contains(ports);
    }
}

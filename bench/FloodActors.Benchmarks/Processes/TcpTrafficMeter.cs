using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace FloodActors.Benchmarks.Processes;

/// <summary>
/// Measures this process's TCP traffic from the kernel's per-connection counters, so other traffic on the machine has
/// no effect. Adds 40 bytes of IP and TCP headers per segment, plus 12 if TCP timestamps are enabled. Pure ACKs and
/// retransmissions are included. The totals are NaN on systems other than Linux.
/// </summary>
/// <remarks>Traffic between the last sample and the close of a connection is not counted.</remarks>
internal sealed partial class TcpTrafficMeter
{
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;

    private readonly Dictionary<string, TcpByteCounts> _last = [];

    public double Sent { get; private set; }

    public double Received { get; private set; }

    /// <summary>Adds each connection's traffic since the previous sample.</summary>
    public void Sample()
    {
        if (!OperatingSystem.IsLinux())
        {
            (Sent, Received) = (double.NaN, double.NaN);
            return;
        }
        var info = new byte[256];
        foreach (var file in Directory.EnumerateFiles("/proc/self/fd"))
        {
            if (new FileInfo(file).LinkTarget is not { } target) continue;
            if (!target.StartsWith("socket:", StringComparison.Ordinal)) continue;
            var length = info.Length;
            if (GetSocketOption(int.Parse(Path.GetFileName(file)), TcpLevel, TcpInfo, info, ref length) != 0) continue;
            if (TcpByteCounts.Read(info.AsSpan(0, length)) is { } counts) Add(target, counts);
        }
    }

    /// <summary>Updates the totals from one connection's cumulative counters.</summary>
    /// <param name="connection">A name that is unique for the lifetime of the process.</param>
    /// <param name="counts">The kernel's counters.</param>
    public void Add(string connection, TcpByteCounts counts)
    {
        var last = _last.GetValueOrDefault(connection);
        Sent += counts.Sent - last.Sent;
        Received += counts.Received - last.Received;
        _last[connection] = counts;
    }

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetSocketOption(int socket, int level, int name, [Out] byte[] value, ref int length);
}

/// <summary>Cumulative byte counts of a connection, including headers.</summary>
internal readonly record struct TcpByteCounts(double Sent, double Received)
{
    private const int Header = 40;
    private const int Timestamps = 12;

    /// <summary>
    /// Parses Linux's <c>struct tcp_info</c>. Returns null for an unconnected socket or a kernel before 4.19.
    /// </summary>
    public static TcpByteCounts? Read(ReadOnlySpan<byte> info)
    {
        if (info.Length < 208 || info[0] is 0 or 10) return null; // listening, or no state at all
        var header = Header + ((info[5] & 1) != 0 ? Timestamps : 0);
        return new TcpByteCounts(
            BinaryPrimitives.ReadUInt64LittleEndian(info[200..])
                + ((double)BinaryPrimitives.ReadUInt32LittleEndian(info[136..]) * header),
            BinaryPrimitives.ReadUInt64LittleEndian(info[128..])
                + ((double)BinaryPrimitives.ReadUInt32LittleEndian(info[140..]) * header));
    }
}

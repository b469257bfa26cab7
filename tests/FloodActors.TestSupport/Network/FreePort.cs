using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace FloodActors.Tests;

/// <summary>
/// Allocates unused ports for nodes whose address must be known in advance or survive a restart. The ports are below
/// the ephemeral range, so the OS never assigns them to another socket, including the dialling socket. Each port is
/// handed out once.
/// </summary>
public static class FreePort
{
    private const int Lowest = 10_240;
    private const string Range = "/proc/sys/net/ipv4/ip_local_port_range";

    private static readonly int End = EphemeralRangeStart();
    private static int _next = Random.Shared.Next(Lowest, End);

    public static int Next()
    {
        while (true)
        {
            var port = Lowest + (Interlocked.Increment(ref _next) % (End - Lowest));
            if (IsFree(port)) return port;
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>
    /// Returns the start of the ephemeral port range: 32768 by default on Linux, and higher on other systems.
    /// </summary>
    private static int EphemeralRangeStart()
    {
        const int defaultStart = 32_768;
        if (!File.Exists(Range)) return defaultStart;
        var begin = int.Parse(File.ReadAllText(Range).Split('\t', ' ')[0], CultureInfo.InvariantCulture);
        return begin > Lowest + 1_000 ? begin : defaultStart;
    }
}

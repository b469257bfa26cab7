using System.Diagnostics;

namespace FloodActors.Wan;

/// <summary>
/// An emulated WAN: hosts in several regions, each in its own network namespace, and the paths between the regions. No
/// traffic leaves the emulation, and disposal removes all namespaces.
/// </summary>
public sealed class EmulatedWan : IAsyncDisposable
{
    private static int s_count;

    private readonly string _prefix = $"fw{Environment.ProcessId % 100_000}x{Interlocked.Increment(ref s_count)}x";
    private readonly List<string> _hosts = [];
    private readonly WanPacketRouter _router = new();

    private EmulatedWan()
    {
    }

    /// <summary>Creates a network with the given number of hosts in each region, starting with region 1.</summary>
    public static async Task<EmulatedWan> Create(params int[] hosts)
    {
        var network = new EmulatedWan();
        try
        {
            for (var region = 1; region <= hosts.Length; region++)
                for (var number = 1; number <= hosts[region - 1]; number++) await network.Add(region, number);
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
        return network;
    }

    public static string AddressOf(int region, int number) => $"10.77.{region}.{number}";

    /// <summary>The path from one region to another.</summary>
    public NetworkPath this[int from, int to] => _router[from, to];

    /// <summary>Changes the path between two regions in both directions.</summary>
    public void Between(int one, int other, Action<NetworkPath> change)
    {
        change(_router[one, other]);
        change(_router[other, one]);
    }

    /// <summary>Builds a command that runs on one of the hosts.</summary>
    /// <remarks>
    /// Each command runs in its own session, because Linux's autogroup scheduling gives all processes of a session a
    /// single CPU share.
    /// </remarks>
    public ProcessStartInfo Command(int region, int number, params string[] command) => new("ip",
        ["netns", "exec", NameOf(region, number), "setsid", .. command]);

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _hosts) await Ip("netns", "del", name);
        _router.Dispose();
    }

    private string NameOf(int region, int number) => $"{_prefix}{region}x{number}";

    private async Task Add(int region, int number)
    {
        var name = NameOf(region, number);
        var tunnel = new TunDevice(name);
        await Ip("netns", "add", name);
        _hosts.Add(name);
        await Ip("link", "set", name, "netns", name);
        await Ip("-n", name, "link", "set", "lo", "up");
        await Ip("-n", name, "link", "set", name, "mtu", "1500", "txqueuelen", "10000", "up");
        await Ip("-n", name, "addr", "add", $"{AddressOf(region, number)}/32", "dev", name);
        await Ip("-n", name, "route", "add", "10.77.0.0/16", "dev", name);
        _router.Add(region, number, tunnel);
    }

    private static async Task Ip(params string[] arguments)
    {
        var run = await Process.RunAndCaptureTextAsync("ip", arguments);
        if (run.ExitStatus.ExitCode != 0)
            throw new IOException($"ip {string.Join(' ', arguments)} has failed: {run.StandardError}");
    }
}

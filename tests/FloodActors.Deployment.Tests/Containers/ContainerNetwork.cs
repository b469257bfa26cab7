using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace FloodActors.Deployments;

/// <summary>
/// A bridge and a DNS server in a network namespace that has no route out. Each container has its own network, host
/// name and resolver files. The namespaces have no names, so they end with their processes.
/// </summary>
internal sealed class ContainerNetwork(bool isIPv6) : IAsyncDisposable
{
    private const int Gateway = 1, DnsPort = 53, NetworkNamespace = 0x4000_0000;

    private readonly CancellationTokenSource _stopping = new();
    private readonly Process _bridge = Process.Start(new ProcessStartInfo("unshare", ["--net", "sh", "-e"])
    {
        RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
    })!;

    private UdpClient? _dnsSocket;
    private Task _serving = Task.CompletedTask;

    public IPAddress AddressOf(int host) => IPAddress.Parse(isIPv6 ? $"fd78::{host}" : $"10.78.0.{host}");

    public async Task StartAsync(CachingDnsServer dns)
    {
        await RunAtBridgeAsync($"ip link add name br0 address {MacOf(Gateway)} type bridge\n{BringUp("br0", Gateway)}");
        _dnsSocket = await Task.Factory.StartNew(BindDnsSocket, TaskCreationOptions.LongRunning);
        _serving = dns.ServeAsync(_dnsSocket, _stopping.Token);
    }

    /// <summary>Returns a prefix that runs a command in a new container, and writes to its working folder.</summary>
    public string[] CommandOf(int host, string hostName, string domain) =>
    [
        "unshare", "--net", "--uts", "--mount", "sh", "-ec",
        $"""
        ip link add name eth0 address {MacOf(host)} type veth peer name host{host} netns {_bridge.Id}
        nsenter --target {_bridge.Id} --net ip link set host{host} master br0 up
        {BringUp("eth0", host)}
        ip route add default via {AddressOf(Gateway)}
        hostname {hostName}
        printf '127.0.0.1 localhost\n{AddressOf(host)} {hostName}\n' >hosts
        printf 'nameserver {AddressOf(Gateway)}\nsearch {domain}\noptions ndots:5\n' >resolv.conf
        echo 'hosts: files dns' >nsswitch.conf
        for file in hosts resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done
        exec "$@"
        """,
        "container",
    ];

    /// <summary>Drops all packets from and to a container, so that no peer sees its connections close.</summary>
    public Task UnplugAsync(int host) => RunAtBridgeAsync($"ip link set host{host} nomaster");

    /// <summary>Frees an ended container's address, unless the kernel has already removed its namespace.</summary>
    public Task ReleaseAsync(int host) =>
        RunAtBridgeAsync($"ip link delete host{host} || test -z \"$(ip link show host{host})\"");

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _dnsSocket?.Dispose();
        _bridge.Kill();
        _bridge.Dispose();
        if (_serving.IsFaulted) await _serving;
    }

    /// <summary>Derives the MAC address from the IP address, so that a reused address is reachable at once.</summary>
    private static string MacOf(int host) => $"02:00:00:00:00:{host:x2}";

    private string BringUp(string device, int host) => $"""
        ip link set lo up
        ip link set {device} up
        ip address add {AddressOf(host)}/{(isIPv6 ? "64 nodad" : "24")} dev {device}
        """;

    private async Task RunAtBridgeAsync(string script)
    {
        await _bridge.StandardInput.WriteLineAsync($"{script}\necho done");
        if (await _bridge.StandardOutput.ReadLineAsync() != "done")
            throw new IOException(await _bridge.StandardError.ReadToEndAsync());
    }

    /// <summary>Visits the bridge's namespace, because a socket stays in the one where it was created.</summary>
    private UdpClient BindDnsSocket()
    {
        using var own = File.OpenHandle("/proc/thread-self/ns/net");
        using var bridge = File.OpenHandle($"/proc/{_bridge.Id}/ns/net");
        Enter(bridge);
        try
        {
            return new UdpClient(new IPEndPoint(AddressOf(Gateway), DnsPort));
        }
        finally
        {
            Enter(own);
        }
    }

    private static void Enter(SafeHandle network)
    {
        if (SetNamespace(network, NetworkNamespace) != 0) throw new Win32Exception();
    }

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static extern int SetNamespace(SafeHandle file, int type);
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace SharedWork;

/// <summary>
/// A cluster of locally installed RabbitMQ servers, with its own Erlang port mapper (epmd) on a private port. Without a
/// private port mapper, Erlang would start a shared daemon that outlives the benchmark. Disposing kills the servers and
/// the port mapper.
/// </summary>
internal sealed class RabbitCluster : IAsyncDisposable
{
    /// <summary>
    /// The path of the Debian start script that runs RabbitMQ as the calling user. Debian's script on the PATH switches
    /// to the user rabbitmq, who cannot read the benchmark's folder.
    /// </summary>
    private const string DebianServer = "/usr/lib/rabbitmq/bin/rabbitmq-server";

    private readonly List<Process> _processes = [];
    private readonly ConcurrentQueue<string> _output = new();
    private readonly string _folder;
    private readonly int _mapperPort;
    private readonly int[] _clientPorts;
    private readonly int[] _clusterPorts;

    public RabbitCluster(string folder, int count)
    {
        var ports = FreePortFinder.Free((2 * count) + 1);
        (_folder, _mapperPort, _clientPorts, _clusterPorts) = (folder, ports[^1], ports[..count], ports[count..^1]);
        Urls = [.. _clientPorts.Select(port => $"amqp://127.0.0.1:{port}")];
    }

    public IReadOnlyList<string> Urls { get; }

    private static string? Server =>
        File.Exists(DebianServer) ? DebianServer : ThirdPartySoftware.Find("rabbitmq-server");

    private static string Control => Path.Combine(Path.GetDirectoryName(Server)!, "rabbitmqctl");

    /// <summary>Reads the version from the installation, because rabbitmqctl would start a shared epmd.</summary>
    public static ThirdPartySoftware Describe()
    {
        if (Server is not { } server) return new ThirdPartySoftware("RabbitMQ", null);
        var script = File.ResolveLinkTarget(server, returnFinalTarget: true)?.FullName ?? server;
        var plugins = new DirectoryInfo(Path.Combine(Path.GetDirectoryName(script)!, "..", "plugins"));
        var core = plugins.Exists ? plugins.EnumerateFileSystemInfos("rabbit-*").FirstOrDefault() : null;
        return new ThirdPartySoftware("RabbitMQ", ThirdPartySoftware.VersionIn(core?.Name ?? ""));
    }

    /// <summary>Completes when all servers accept connections and have joined the cluster.</summary>
    public async Task StartAsync(CancellationToken deadline)
    {
        var mapper = ThirdPartySoftware.Find("epmd")
            ?? throw new InvalidOperationException("Erlang's epmd is not on the PATH.");
        _processes.Add(Start(mapper, ["-port", $"{_mapperPort}", "-address", "127.0.0.1"], []));
        await WaitForPortAsync(_mapperPort, deadline);

        var settings = Path.Combine(_folder, "rabbitmq.conf");
        File.WriteAllLines(settings, [
            "cluster_formation.peer_discovery_backend = classic_config",
            .. _clientPorts.Select((port, i) => $"cluster_formation.classic_config.nodes.{i + 1} = {NameOf(port)}"),
        ]);
        // Create the Erlang cookie first, because servers that start together would each generate a different cookie.
        var cookie = Path.Combine(_folder, ".erlang.cookie");
        File.WriteAllText(cookie, Guid.NewGuid().ToString("N"));
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(cookie, UnixFileMode.UserRead);
        foreach (var (port, clusterPort) in _clientPorts.Zip(_clusterPorts))
            _processes.Add(Start(Server!, [], new()
            {
                ["RABBITMQ_CONFIG_FILE"] = settings,
                ["RABBITMQ_NODENAME"] = NameOf(port),
                ["RABBITMQ_NODE_IP_ADDRESS"] = "127.0.0.1",
                ["RABBITMQ_NODE_PORT"] = $"{port}",
                ["RABBITMQ_DIST_PORT"] = $"{clusterPort}",
                ["RABBITMQ_MNESIA_BASE"] = Path.Combine(_folder, "data"),
                ["RABBITMQ_LOG_BASE"] = Path.Combine(_folder, "log"),
                ["RABBITMQ_ENABLED_PLUGINS_FILE"] = Path.Combine(_folder, "plugins"),
            }));
        foreach (var port in _clientPorts) await WaitForPortAsync(port, deadline);

        var waiting = Start(Control, ["-n", NameOf(_clientPorts[0]), "await_online_nodes", $"{Urls.Count}"], []);
        _processes.Add(waiting);
        await waiting.WaitForExitAsync(deadline);
        if (waiting.ExitCode != 0) throw StartFailure();
    }

    public async ValueTask DisposeAsync()
    {
        // Kill the Erlang port mapper last, because a running server would restart it as a daemon.
        foreach (var process in Enumerable.Reverse(_processes))
            await process.KillAndDisposeAsync(entireProcessTree: true);
    }

    private static string NameOf(int port) => $"bench{port}@localhost";

    private InvalidOperationException StartFailure() =>
        new($"RabbitMQ failed to start: {string.Join(' ', _output.TakeLast(20))}");

    private async Task WaitForPortAsync(int port, CancellationToken deadline)
    {
        while (true)
        {
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync(IPAddress.Loopback, port, deadline);
                return;
            }
            catch (SocketException)
            {
                if (_processes.Exists(process => process.HasExited)) throw StartFailure();
                await Task.Delay(100, deadline);
            }
        }
    }

    private Process Start(string program, string[] arguments, Dictionary<string, string> environment)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = _folder,
        };
        start.Environment["HOME"] = _folder; // holds the shared Erlang cookie
        start.Environment["ERL_EPMD_PORT"] = $"{_mapperPort}";
        start.Environment["ERL_EPMD_ADDRESS"] = "127.0.0.1";
        // Listen on loopback only. Also disable busy-waiting in the Erlang schedulers, as for the .NET thread pools.
        start.Environment["ERL_FLAGS"] =
            "-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none";
        foreach (var (name, value) in environment) start.Environment[name] = value;
        var process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginErrorReadLine();
        return process;
    }
}

using AdapterBenchmarks.Servers;

namespace AdapterBenchmarks.Measurement;

/// <summary>The processes of one system under test: a sender, a receiver, and Redis if the system needs it.</summary>
/// <param name="contestant">The system.</param>
/// <param name="isCuttable">Whether the receiver's connections pass through proxies that can cut them.</param>
internal sealed class Deployment(Contestant contestant, bool isCuttable) : IAsyncDisposable
{
    private readonly string _countersPath = Path.GetTempFileName();
    private readonly List<ServerProcess> _servers = [];
    private readonly List<TcpProxy> _proxies = [];
    private RedisServer? _redis;

    public Contestant Contestant => contestant;

    public ServerProcess Sender => _servers[0];

    public ServerProcess Receiver => _servers[1];

    /// <summary>Starts the processes, and completes when messages reach the receiver.</summary>
    public async Task StartAsync()
    {
        if (contestant.UsesRedis) _redis = await RedisServer.StartAsync();
        await AddServerAsync(ServerRole.Sender);
        await AddServerAsync(ServerRole.Receiver);
        await Sender.ExecuteAsync(ServerCommand.WaitUntilConnected);
    }

    public Task AddServerAsync(ServerRole role)
    {
        var port = FreePort.Next();
        var redisPort = _redis is null ? 0 : role == ServerRole.Receiver ? RouteTo(_redis.Port) : _redis.Port;
        int[] peerPorts = [.. _servers.Select(server => server.Settings.PublicPort)];
        _servers.Add(new(new(contestant, role, port, RouteTo(port), peerPorts, redisPort, _countersPath)));
        return _servers[^1].WaitUntilStartedAsync();
    }

    public void Cut() => _proxies.ForEach(proxy => proxy.Cut());

    public void Heal() => _proxies.ForEach(proxy => proxy.Heal());

    /// <summary>Returns the CPU time that the processes have used since their start.</summary>
    public CpuMicroseconds ReadCpu()
    {
        double[] servers = [.. _servers.Select(server => ProcessCpuClock.ReadMicroseconds(server.ProcessId))];
        var redis = _redis is null ? 0 : ProcessCpuClock.ReadMicroseconds(_redis.ProcessId);
        return new(Total: servers.Sum() + redis, ThirdServer: servers.ElementAtOrDefault(2));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers) await server.DisposeAsync();
        _servers.Clear();
        _proxies.ForEach(proxy => proxy.Dispose());
        _proxies.Clear();
        if (Interlocked.Exchange(ref _redis, null) is { } redis) await redis.DisposeAsync();
        File.Delete(_countersPath);
    }

    /// <summary>Returns the port to dial in order to reach a port.</summary>
    private int RouteTo(int port)
    {
        if (!isCuttable) return port;
        _proxies.Add(new(port));
        return _proxies[^1].Port;
    }
}

/// <summary>The CPU time of all processes of a deployment, including Redis, and the third server's share.</summary>
internal sealed record CpuMicroseconds(double Total, double ThirdServer)
{
    public CpuMicroseconds PerMessageSince(CpuMicroseconds before, double messages) =>
        new((Total - before.Total) / messages, (ThirdServer - before.ThirdServer) / messages);
}

using System.Diagnostics;
using System.Globalization;
using FloodActors.Benchmarks.Support.Brokers;

namespace SharedWork;

/// <summary>A JetStream cluster of locally installed nats-server processes. Disposing kills them.</summary>
internal sealed class NatsCluster : IAsyncDisposable
{
    private readonly List<Process> _servers = [];

    public NatsCluster(string folder, int count)
    {
        var free = FreePortFinder.Free(2 * count);
        var (ports, routes) = (free[..count], free[count..]);
        for (var i = 0; i < count; i++)
        {
            var settings = Path.Combine(folder, $"server-{i}.conf");
            File.WriteAllText(settings, string.Create(CultureInfo.InvariantCulture, $$"""
                server_name: server-{{i}}
                listen: "127.0.0.1:{{ports[i]}}"
                jetstream { store_dir: "{{folder}}/server-{{i}}" }
                cluster {
                  name: bench
                  listen: "127.0.0.1:{{routes[i]}}"
                  routes: [{{string.Join(", ", routes.Select(port => $"\"nats://127.0.0.1:{port}\""))}}]
                }
                """));
            _servers.Add(Process.Start(NatsServer.Program()!, ["-c", settings, "-l", "/dev/null"]));
        }
        Urls = [.. ports.Select(port => $"nats://127.0.0.1:{port}")];
    }

    public IReadOnlyList<string> Urls { get; }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers) await server.KillAndDisposeAsync();
    }
}

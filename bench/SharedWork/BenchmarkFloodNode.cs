using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace SharedWork;

/// <summary>
/// A hosted FloodActors node on a loopback port. It has the settings that the guide to consumer groups requires, and
/// the defaults otherwise.
/// </summary>
internal sealed class BenchmarkFloodNode(IHost host, string address) : IAsyncDisposable
{
    public Flood Flood { get; } = host.Services.GetRequiredService<Flood>();

    public string Address => address;

    public FloodTopic<Order> Orders => Flood.Topic<Order>("orders");

    public static async Task<BenchmarkFloodNode> StartAsync(string name, string folder, params string[] peers)
    {
        var port = FreePortFinder.Free(1)[0];
        var settings = new Dictionary<string, string?>
        {
            ["NodeName"] = name, ["Port"] = $"{port}", ["MessageId"] = "sequence",
            ["Store:Path"] = Path.Combine(folder, $"{name}.db"),
        };
        foreach (var (i, peer) in peers.Index()) settings[$"Peers:{i}"] = peer;
        // The empty builder has no console logger, which would write into the answers to the benchmark's commands.
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        var host = builder.Build();
        await host.StartAsync();
        return new BenchmarkFloodNode(host, $"127.0.0.1:{port}");
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}

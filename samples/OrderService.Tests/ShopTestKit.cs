using Akka.TestKit.Xunit2;
using FloodActors;
using FloodActors.Hosting;
using FloodActors.Simulation;
using FloodActors.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace OrderService.Tests;

/// <summary>Gives each test three linked nodes with stores, and an empty database.</summary>
public abstract class ShopTestKit() : TestKit(Timeouts), IAsyncLifetime
{
    // The limits are generous so that the tests pass on a busy build server. A passing test never waits for them.
    private const string Timeouts = "akka.test.single-expect-default = 60s, flood.peer-timeout = 60s";

    private readonly string _folder = Directory.CreateTempSubdirectory("shop-tests-").FullName;
    private readonly List<IHost> _hosts = [];

    protected FloodNetwork Network { get; private set; } = null!;

    protected ShopDatabase Database { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Database = new ShopDatabase(Path.Combine(_folder, "shop.db"));
        Network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Ring(3), new FloodNetworkOptions
        {
            Stores = true,
            Configure = settings => settings with { MessageId = MessageIdMode.Sequence },
        });
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
        await Network.DisposeAsync();
        await Sys.Terminate();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Starts a host whose handlers, maps and singleton tasks use a node of the network.</summary>
    protected async Task<IHost> StartHostAsync(FloodTestNode node, Action<IServiceCollection> add)
    {
        var host = await new HostBuilder()
            .ConfigureServices(services => add(services.AddSingleton(node.Flood).AddSingleton(Database))).StartAsync();
        _hosts.Add(host);
        return host;
    }

    protected async Task<Storefront> StartStorefrontAsync(FloodTestNode node)
    {
        var host = await StartHostAsync(
            node, services => services.AddFloodMap<bool>(Topics.Flags).AddSingleton<Storefront>());
        return host.Services.GetRequiredService<Storefront>();
    }

    protected Task EventuallyAsync(Func<Task<bool>> condition) =>
        AwaitConditionAsync(condition, max: null, interval: TimeSpan.FromMilliseconds(20));
}

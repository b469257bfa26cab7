using Akka.Configuration;
using FloodActors.Simulation;
using Xunit.Abstractions;

namespace FloodActors.TestKit.Tests;

public sealed class FloodNetworkTests(ITestOutputHelper output) : LongTimeoutTestKit(OneThread)
{
    /// <summary>A dispatcher with a single thread that a test can block.</summary>
    private static readonly Config OneThread = ConfigurationFactory.ParseString(
        "one-thread { type = ForkJoinDispatcher, throughput = 1, dedicated-thread-pool { thread-count = 1 } }");

    [Fact]
    public async Task In_process_hop_count_is_at_most_twice_the_shortest_path()
    {
        var topology = Topology.RandomRegular(100, 4, seed: 3);
        Assert.InRange(topology.Diameter, 4, 6);
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, topology);
        const int Messages = 20;
        // Compare whole numbers: if every message takes a shortest path, two means could differ by rounding alone.
        var shortest = 0;
        for (var i = 0; i < Messages; i++)
        {
            await network[i * 5].Flood.AppendAsync($"message {i}");
            await network.AwaitMessagesAsync(i + 1, within: TimeSpan.FromMinutes(2));
            shortest += topology.Distances(i * 5).Sum();
        }
        var received = network.Nodes.SelectMany(node => node.Received).ToList();
        var hops = received.Sum(message => message.Hops);
        output.WriteLine($"total distance {shortest}, total hops {hops}");
        Assert.Equal(Messages * (topology.Nodes - 1), received.Count);
        Assert.InRange(hops, shortest, 2 * shortest);
    }

    [Fact]
    public async Task Network_has_not_converged_until_all_nodes_have_delivered()
    {
        using var release = new ManualResetEventSlim();
        await using var network = await FloodNetwork.InOneSystemAsync(
            Sys, Topology.Line(3), s => s with { ListenerDispatcher = "one-thread" });
        Sys.Dispatchers.Lookup("one-thread").Schedule(release.Wait);
        _ = network[0].Flood.AppendAsync("not told yet");
        var converged = network.AwaitConvergenceAsync();
        var all = network.AwaitMessagesAsync(1);
        await AwaitConditionAsync(async () => (await network[2].Flood.StatsAsync()).Delivered == 1);
        Assert.False(converged.IsCompleted);
        Assert.False(all.IsCompleted);
        release.Set();
        await converged;
        await all;
        Assert.All(network.Nodes, node => Assert.Single(node.Messages));
    }

    [Fact]
    public async Task Convergence_does_not_require_superseded_keyed_values()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(3), link: false);
        var prices = network[0].Flood.Topic<int>("prices");
        for (var price = 1; price <= 3; price++)
        {
            await prices.AppendAsync(price, key: "EUR/USD");
            // Wait for the node's own subscriber, which would skip a value that the next one replaces.
            await AwaitConditionAsync(() => Task.FromResult(network[0].Messages.Count == price));
        }
        await network.LinkAsync(0, 1);
        await network.LinkAsync(1, 2);

        await network.AwaitConvergenceAsync();

        Assert.Equal([1, 2, 3], network[0].Messages.Select(message => message.AsJson().GetInt32()));
        Assert.Equal(3, Assert.Single(network[2].Messages).AsJson().GetInt32());
        await network.UnlinkAsync(1, 2);
        await prices.AppendAsync(4, key: "EUR/USD");
        Assert.Throws<FloodNotConvergedException>(network.AssertConverged);
        await network.LinkAsync(1, 2);
        await network.AwaitConvergenceAsync();
        Assert.Equal(4, network[2].Messages[^1].AsJson().GetInt32());
    }
}

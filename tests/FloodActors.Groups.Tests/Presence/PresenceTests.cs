using System.Collections.Concurrent;
using System.Text.Json;

namespace FloodActors.Groups.Tests;

public sealed class PresenceTests : InFolder
{
    [Fact]
    public async Task Concurrent_first_calls_start_one_presence_service()
    {
        for (var i = 0; i < 5; i++)
        {
            await using var node = new DurableNode($"node {i}", Folder).Start();
            var published = new ConcurrentQueue<bool>(); // for each record, whether it has the description
            await node.Flood.Topic<JsonElement>("$flood.nodes").ObserveAsync(
                record => published.Enqueue(record.Value.TryGetProperty("about", out _)),
                _ => published.Enqueue(false));
            using var together = new Barrier(4);
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Factory.StartNew(
                () =>
                {
                    together.SignalAndWait();
                    return node.Flood.NodesAsync();
                },
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()));
            await node.Flood.DescribeAsync("description", OrderJson.Default.String);
            await Eventually.Holds(() => published.Contains(true), "the description is published");
            Assert.Equal([false, true], published);
        }
    }

    [Fact]
    public async Task Presence_and_a_group_add_no_subscriber_that_receives_every_message()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var member = await node.Orders.ConsumeAsync("billing", _ => Task.CompletedTask);

        var ofAllTopics = await node.Flood.Invoke(
            state => state.State.Subscribers.Needs.Count(need => need.Subscriber.Topic is null));

        Assert.Equal(0, ofAllTopics);
    }

    [Fact]
    public async Task Node_list_includes_indirect_nodes_with_descriptions_until_they_die()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var middle = new DurableNode("middle", Folder, first).Start();
        await using var last = new DurableNode("last", Folder, middle).Start();
        await last.Flood.DescribeAsync("zone 3", OrderJson.Default.String);
        foreach (var node in new[] { first, middle, last }) await node.Flood.NodesAsync();

        // The first node is linked only to the middle one.
        await Eventually.HoldsAsync(
            async () => (await first.Flood.NodesAsync()).Count(node => node.Since is not null) == 3
                && (await first.Flood.NodesAsync()).Any(node => node.About is not null),
            "the first node has all advertisements");
        var nodes = await first.Flood.NodesAsync();
        Assert.Equal(["first", "last", "middle"], nodes.Select(node => node.Name).Order());
        Assert.Equal("zone 3", nodes.Single(node => node.Name == "last").AboutAs(OrderJson.Default.String));
        Assert.True(nodes[0].IsSelf);

        await last.Abort();
        await foreach (var now in first.Flood.WatchNodesAsync())
            if (now.Count == 2) break;
        Assert.DoesNotContain(await first.Flood.NodesAsync(), node => node.Name == "last");
    }

    /// <summary><c>flood nodes</c> stops polling as soon as every listed node has advertised itself.</summary>
    [Fact]
    public async Task Node_list_of_a_chain_is_complete_once_every_listed_node_has_advertised_itself()
    {
        await using var a = new DurableNode("a", Folder).Start();
        await using var b = new DurableNode("b", Folder, a).Start();
        await using var c = new DurableNode("c", Folder, b).Start();
        await using var d = new DurableNode("d", Folder, c).Start();
        foreach (var (node, links) in new[] { (a, 1), (b, 2), (c, 2), (d, 1) })
        {
            await node.Flood.WhenConnectedAsync(links);
            // Completes although no node has advertised itself yet.
            await node.Flood.EnablePresenceAsync().WaitAsync(Eventually.DefaultTimeout);
        }

        IReadOnlyList<FloodNode> nodes = [];
        await Eventually.HoldsAsync(
            async () => (nodes = await a.Flood.NodesAsync()).All(node => node.Since is not null),
            "every listed node has advertised itself");
        Assert.Equal(["a", "b", "c", "d"], nodes.Select(node => node.Name).Order());
    }

    [Fact]
    public async Task Description_that_is_too_large_or_too_deep_is_refused_and_the_previous_one_stays()
    {
        await using var node = new DurableNode("node", Folder).Start();
        await node.Flood.DescribeAsync(Nested(60));
        await node.Flood.DescribeAsync((Zone: "west", Load: 3));

        var large = await Assert.ThrowsAsync<ArgumentException>(
            () => node.Flood.DescribeAsync(new string('x', 5_000_000)));
        var deep = await Assert.ThrowsAsync<ArgumentException>(() => node.Flood.DescribeAsync(Nested(64)));

        Assert.Contains("the limit is 524288", large.Message);
        Assert.Contains("more than 60 levels", deep.Message);
        Assert.Equal(("west", 3), (await node.Flood.NodesAsync())[0].AboutAs<(string, int)>());

        static JsonElement Nested(int depth) => JsonElement.Parse(new string('[', depth) + new string(']', depth));
    }
}

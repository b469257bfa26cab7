using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

/// <summary>
/// The scenarios of go-libp2p-pubsub's floodsub_test.go that apply to a flood without topics, run on real nodes.
/// </summary>
public sealed class FloodsubScenarioTests : LongTimeoutTestKit
{
    [Fact]
    public async Task Twenty_randomly_connected_nodes_each_deliver_a_hundred_messages_exactly_once()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.RandomRegular(20, 10, seed: 1),
            WithLargeCapacity);
        for (var i = 0; i < 100; i++) await network[i * 7 % 20].Flood.AppendAsync($"message {i} of the flood");
        await network.AwaitMessagesAsync(100);
    }

    /// <summary>
    /// This scenario is not from floodsub_test.go. All nodes publish concurrently, so most peers switch from sending
    /// payloads to announcing ids (lazy push). Every node must still deliver each message once, in the order in which
    /// its publisher sent it.
    /// </summary>
    [Fact]
    public async Task Dense_network_under_load_switches_to_lazy_push_without_losing_messages()
    {
        const int nodes = 5;
        await using var network = await FloodNetwork.OverRemotingAsync(Topology.Complete(nodes), s =>
            s with { Capacity = 100_000 }, LongLinkTimeouts);
        var appended = 0;
        for (var round = 0; round < 400 && !await AllHaveAnnouncedIds(); round++)
        {
            for (var i = 0; i < 25; i++)
            {
                for (var n = 0; n < nodes; n++) Assert.True(
                    await network[n].Flood.AppendAsync($"{n}: {round} {i}") is Appended { IsNew: true });
                appended += nodes;
            }
        }
        Assert.True(await AllHaveAnnouncedIds(), "after 10,000 messages each a node has announced no id");
        await network.AwaitMessagesAsync(appended);
        foreach (var node in network.Nodes)
        {
            var texts = node.Messages.Select(m => m.AsText()).ToList();
            Assert.Equal(appended, texts.Distinct().Count());
            Assert.Equal(appended, texts.Count);
            for (var n = 0; n < nodes; n++)
                Assert.Equal(network[n].Messages.Where(m => m.IsOwn).Select(m => m.AsText()),
                    texts.Where(t => t.StartsWith($"{n}:", StringComparison.Ordinal)));
        }

        async Task<bool> AllHaveAnnouncedIds()
        {
            foreach (var node in network.Nodes)
                if ((await node.Flood.StatsAsync()).IdsTold == 0) return false;
            return true;
        }
    }

    [Fact]
    public async Task Message_is_relayed_over_five_hops_in_a_chain_of_six_nodes()
    {
        await using var network = await FloodNetwork.OverRemotingAsync(Topology.Line(6), hocon: LongLinkTimeouts);
        await network[0].Flood.AppendAsync("far");
        await network.AwaitMessagesAsync(1);
        Assert.Equal(5, network[5].Received.Single().Hops);
        Assert.Equal("n4", network[5].Received.Single().From);
    }

    [Fact]
    public async Task Reconnected_node_receives_missed_and_subsequent_messages()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Custom(3, (0, 1), (0, 2)));
        await network[0].Flood.AppendAsync("before");
        await network.AwaitMessagesAsync(1);
        await network.UnlinkAsync(0, 1);
        await network[0].Flood.AppendAsync("meanwhile");
        await network[2].Flood.WhenConnectedAsync();
        await network.LinkAsync(0, 1);
        await network[0].Flood.AppendAsync("after");
        await network.AwaitMessagesAsync(3);
        Assert.Equal(["before", "meanwhile", "after"], network[1].Received.Select(m => m.AsText()));
    }

    [Fact]
    public async Task Unconnected_node_completes_an_append_that_no_other_node_receives()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Complete(4), link: false);
        Assert.True(await network[2].Flood.AppendAsync("alone") is Appended { IsNew: true });
        foreach (var node in network.Nodes.Where(node => node.Index != 2)) Assert.Empty(
            (await node.Flood.DataAsync()).Messages);
        var missing = Assert.Throws<FloodNotConvergedException>(network.AssertConverged);
        Assert.Equal("n0 is missing 1 of 1 message: 'alone'; n1 is missing 1 of 1 message: 'alone'; "
            + "n3 is missing 1 of 1 message: 'alone'", missing.Message);
    }

    [Fact]
    public async Task Node_without_peers_delivers_its_own_message()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(1));
        await network[0].Flood.AppendAsync("mine");
        await network.AwaitMessagesAsync(1);
        Assert.True(network[0].Messages.Single().IsOwn);
        Assert.Empty(network[0].Received);
        Assert.Equal("mine", (await network[0].Flood.DataAsync()).Messages.Single().AsText());
    }

    [Fact]
    public async Task Message_reaches_the_other_node_in_a_network_of_two()
    {
        await using var network = await FloodNetwork.OverRemotingAsync(Topology.Line(2), hocon: LongLinkTimeouts);
        await network[1].Flood.AppendAsync("hello");
        await network.AwaitMessagesAsync(1);
        Assert.Equal("hello", network[0].Received.Single().AsText());
    }

    [Fact]
    public async Task Tree_topology_produces_no_duplicates()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Tree(10));
        foreach (var index in new[] { 0, 9, 4 }) await network[index].Flood.AppendAsync($"from {index}");
        await network.AwaitMessagesAsync(3);
        foreach (var node in network.Nodes) Assert.Equal(0, (await node.Flood.StatsAsync()).Duplicates);
    }

    [Fact]
    public async Task Leaving_peer_is_reported_and_the_remaining_nodes_continue()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Star(5));
        await network.StopAsync(3);
        await AwaitConditionAsync(async () => (await network[0].Flood.PeersAsync()).Count(p => p.Connected) == 3);
        await AwaitConditionAsync(() => Task.FromResult(
            network[0].Events.Any(e => e is PeerDisconnected { Peer: "n3" })));
        Assert.Contains(network[0].Events, e => e is PeerDisconnected { Peer: "n3", Cause: LinkEnd.Leaving });
        await network[1].Flood.AppendAsync("without three");
        await network.AwaitMessagesAsync(1);
    }

    [Fact]
    public async Task Message_reports_the_previous_hop_as_its_sender()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(3));
        await network[0].Flood.AppendAsync("from zero");
        await network[2].Flood.AppendAsync("from two");
        await network.AwaitMessagesAsync(2);
        Assert.Equal(["n0", "n2"], network[1].Received.Select(m => m.From).Order());
        Assert.All(network[0].Received, m => Assert.Equal("n1", m.From));
    }

    [Fact]
    public async Task Message_at_the_size_limit_arrives_intact_and_a_larger_append_is_rejected()
    {
        await using var network = await FloodNetwork.OverRemotingAsync(Topology.Line(3), hocon: LongLinkTimeouts);
        var large = new byte[4 << 20];
        new Random(5).NextBytes(large);
        await network[0].Flood.AppendAsync(large);
        await network.AwaitMessagesAsync(1);
        Assert.True(network[2].Received.Single().Body.Span.SequenceEqual(large));
        Assert.True(await network[0].Flood.AppendAsync(
            new byte[large.Length + 1]) is Rejected { Rejection.Reason: RejectReason.TooLarge });
    }

    [Fact]
    public async Task Message_published_between_two_nodes_reaches_nodes_that_connect_later()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(4), link: false);
        await network.LinkAsync(1, 2);
        await network[1].Flood.AppendAsync("early");
        await network.LinkAsync(0, 1);
        await network.LinkAsync(2, 3);
        await network.AwaitMessagesAsync(1);
    }

    [Fact]
    public async Task Simultaneous_dials_from_both_sides_leave_one_link()
    {
        await using var network = await FloodNetwork.OverRemotingAsync(
            Topology.Line(2), hocon: LongLinkTimeouts, link: false);
        await Task.WhenAll(network.LinkAsync(0, 1), network.LinkAsync(1, 0), network.LinkAsync(0, 1));
        for (var i = 0; i < 50; i++) await network[i % 2].Flood.AppendAsync($"{i}");
        await network.AwaitMessagesAsync(50);
        foreach (var node in network.Nodes)
        {
            Assert.Single(await node.Flood.PeersAsync());
            Assert.Equal(0, (await node.Flood.StatsAsync()).Duplicates);
        }
    }

    private static FloodSettings WithLargeCapacity(FloodSettings settings) => settings with { Capacity = 1000 };
}

namespace FloodActors.Cluster.Tests;

public sealed class PartitionTests
{
    [Fact]
    public async Task Partition_shorter_than_the_failure_detectors_loses_no_message_and_closes_no_link()
    {
        var nodes = await ClusterNode.StartCluster(3, ClusterNode.Throttled);
        await Eventually.Holds(() => nodes.All(n => n.Links == 2), "all nodes are connected");
        await SetPartitioned(nodes[2], nodes, true);
        await AppendOnBothSides(nodes, "during");
        await Eventually.HoldsAsync(
            async () => (await nodes[0].Flood.PeersAsync()).Any(p => p.Id == "n2" && p.Behind > 0),
            "n0 has messages that n2 has not acknowledged");
        await SetPartitioned(nodes[2], nodes, false);
        await AssertAllReceived(nodes, 60);
        Assert.All(nodes, n => Assert.Empty(n.Events.OfType<PeerDisconnected>()));
        Assert.All(nodes, n => Assert.Equal(3, n.CountUp));
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task Partition_longer_than_the_failure_detectors_heals_and_loses_no_message()
    {
        var nodes = await ClusterNode.StartCluster(3, ClusterNode.Throttled, configure: s =>
            s with { PeerTimeout = TimeSpan.FromSeconds(1), PingInterval = TimeSpan.FromMilliseconds(200) });
        await Eventually.Holds(() => nodes.All(n => n.Links == 2), "all nodes are connected");
        await AppendOnBothSides(nodes, "before");
        await SetPartitioned(nodes[2], nodes, true);
        await AppendOnBothSides(nodes, "during");
        await Eventually.Holds(
            () => nodes[0].SeesUnreachable(nodes[2]) && nodes[2].SeesUnreachable(nodes[0]),
            "both sides mark each other as unreachable");
        await Eventually.Holds(
            () => nodes[2].Links == 0 && nodes[0].Links == 1, "the links across the partition have timed out");
        Assert.All(nodes[2].Events.OfType<PeerDisconnected>(), e => Assert.Equal(LinkEnd.Timeout, e.Cause));
        // An unreachable member has not been removed, so it remains a neighbour.
        await Eventually.HoldsAsync(
            async () => (await nodes[0].Clustered.ViewAsync()).Unreachable.Contains(nodes[2].Address.ToString()),
            "the flood lists n2 as unreachable");
        Assert.Contains(nodes[2].Address.ToString(), (await nodes[0].Clustered.ViewAsync()).Neighbours);
        await AppendOnBothSides(nodes, "after the links");
        await SetPartitioned(nodes[2], nodes, false);
        await Eventually.Holds(() => nodes.All(n => n.Links == 2), "all nodes are connected again");
        await AssertAllReceived(nodes, 180);
        await TerminateAll(nodes);
    }

    private static async Task SetPartitioned(ClusterNode node, IEnumerable<ClusterNode> nodes, bool on)
    {
        foreach (var other in nodes)
            if (other != node) await node.Blackhole(other, on);
    }

    private static async Task AppendOnBothSides(List<ClusterNode> nodes, string when)
    {
        for (var i = 0; i < 20; i++)
            foreach (var node in nodes)
                Assert.IsType<Appended>(await node.Flood.AppendAsync($"{when}: {node.Name} {i}"));
    }

    private static async Task AssertAllReceived(List<ClusterNode> nodes, int count)
    {
        await Eventually.Holds(() => nodes.All(n => n.Texts.Count >= count), $"every node has all {count} messages");
        Assert.All(nodes, n => Assert.Equal(count, n.Texts.Distinct().Count()));
        Assert.All(nodes, n => Assert.Equal(count, n.Texts.Count));
    }

    private static async Task TerminateAll(IEnumerable<ClusterNode> nodes) =>
        await Task.WhenAll(nodes.Select(n => n.System.Terminate()));
}

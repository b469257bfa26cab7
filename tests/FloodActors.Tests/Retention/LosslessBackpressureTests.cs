using FloodActors.Nodes;


namespace FloodActors.Tests.Retention;

/// <summary>With <c>on-lag = wait</c>, appends block instead of making slow peers skip messages.</summary>
public sealed class LosslessBackpressureTests
{
    [Theory, Trait("Tier", "Integration")]
    [InlineData(1, 1 << 20), InlineData(10, 1 << 20), InlineData(1000, 1 << 20), InlineData(1000, 3 << 20)]
    public void Slow_peer_loses_no_message_with_any_mix_of_message_sizes(int capacity, int capacityBytes)
    {
        var random = new Random(capacity + capacityBytes);
        var node = new NodeHarness(s => s with
        {
            Capacity = capacity, CapacityBytes = capacityBytes, MaxMessageSize = 1 << 20, MaxLag = 1 << 20,
            OnLag = LagPolicy.Wait, AppendQueueBytes = 1 << 30,
        });
        var peer = node.Link("p", 10);
        peer.IsStuck = true;
        var sizes = Enumerable.Range(0, 200)
            .Select(_ => random.Next(3) == 0 ? (1 << 20) - 10 : random.Next(1, 100_000)).ToList();
        var appends = sizes.Select((size, i) => node.Append($"{i:000} {new string('.', size)}")).ToList();
        for (var turn = 0; turn < 1000 && !appends.TrueForAll(append => append.Outcome is Appended); turn++)
        {
            peer.IsStuck = false;
            peer.AckAll();
            peer.IsStuck = true;
        }
        Assert.All(appends, append => Assert.IsType<Appended>(append.Outcome));
        Assert.Equal((0, 0), (node.Node.State.Counters.Skipped, peer.Peer.Cursor.AtRisk));
        peer.IsStuck = false;
        node.Serve();
        Assert.Equal(200, peer.Texts.Count());
    }

    [Fact]
    public void Keyed_value_is_not_blocked_by_log_backpressure()
    {
        var node = new NodeHarness(s => s with
        {
            Capacity = 1, MaxLag = 1024, OnLag = LagPolicy.Wait, AppendQueue = 16,
        });
        var peer = node.Link("p", 10);
        peer.IsStuck = true;
        // Fill the queue of blocked appends.
        while (node.Queue.Count < 32)
            node.Append($"{peer.Peer.Cursor.Acked} {node.Queue.Count} {new string('.', 900)}");
        Assert.IsType<Appended>(node.Append("value", key: "k").Outcome);
        Assert.Equal("value", NodeStateHarness.TextOf(node.Node.State.Keys.LatestOf("t", "k")!));
    }
}

namespace FloodActors.Tests.Topics;

public sealed class MapWriteTests
{
    [Fact]
    public async Task Writes_are_visible_locally_on_completion_and_reach_other_nodes()
    {
        await using var first = TestNode.Start("first");
        await using var second = TestNode.Start("second");
        await second.Flood.ConnectAsync(first.Address);
        await using var written = await first.Flood.MapAsync<int>("numbers");
        await using var replica = await second.Flood.MapAsync<int>("numbers");
        for (var i = 0; i < 200; i++)
        {
            await written.RemoveAsync("key");
            Assert.False(written.ContainsKey("key"));
            await written.SetAsync("key", i);
            Assert.Equal(i, written["key"]);
        }
        await written.SetAsync("brief", 1, new() { TimeToLive = TimeSpan.FromMilliseconds(1) });
        await Eventually.Holds(
            () => !written.ContainsKey("brief") && replica.GetValueOrDefault("key") == 199, "the maps have converged");
    }

    [Fact]
    public async Task SetAsync_does_not_complete_while_a_Changed_handler_blocks_on_an_earlier_change()
    {
        await using var node = TestNode.Start("node");
        await using var map = await node.Flood.MapAsync<int>("numbers");
        using var gate = new ManualResetEventSlim();
        map.Changed += _ => gate.Wait();
        await map.Topic.AppendAsync(1, "earlier");
        await Eventually.Holds(() => map.ContainsKey("earlier"), "the handler is running");
        var write = map.SetAsync("key", 2);
        await Eventually.HoldsAsync(
            async () => await map.Topic.KeyedMessageAsync("key") is not null, "the node has the key");
        await node.Flood.StatsAsync();
        var wasEarly = write.IsCompleted;
        gate.Set();
        await write;
        Assert.False(wasEarly);
        Assert.Equal(2, map["key"]);
    }

    [Fact]
    public async Task SetAsync_does_not_hang_inside_a_Changed_handler_or_after_the_map_is_disposed()
    {
        await using var node = TestNode.Start("node");
        var map = await node.Flood.MapAsync<int>("numbers");
        map.Changed += change =>
        {
            if (change.Key == "cause") map.SetAsync("effect", 2).GetAwaiter().GetResult();
        };
        await map.SetAsync("cause", 1).WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(() => map.ContainsKey("effect"), "the handler's write is visible");
        await map.DisposeAsync();
        await map.SetAsync("late", 3).WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task SetAsync_beyond_the_key_limit_and_MapAsync_with_a_wildcard_topic_throw()
    {
        await using var node = TestNode.Start("node", "flood.keys.max-count = 1");
        await using var map = await node.Flood.MapAsync<int>("numbers");
        await map.SetAsync("first", 1);
        await Assert.ThrowsAsync<FloodRejectedException>(() => map.SetAsync("second", 2));
        await Assert.ThrowsAsync<InvalidOperationException>(() => node.Flood.MapAsync<int>("numbers.*"));
    }
}

using FloodActors.Tests;

namespace FloodActors.Store.Tests;

public sealed class FutureDatedKeyTests : StoreTestBase
{
    [Fact]
    public async Task Replicated_map_applies_new_keys_after_a_restart_with_a_key_that_was_stored_under_a_future_date()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start(wallClockSkew: TimeSpan.FromDays(365));
        await node.Flood.Topic("limits", FloodCodec.Text).AppendAsync("future", key: "first");
        await node.Leave();

        node.Start();
        var topic = node.Flood.Topic("limits", FloodCodec.Text);
        await using var map = await topic.LatestMapAsync();
        for (var i = 0; i < 100; i++) await topic.AppendAsync("new", key: $"key{i}");

        await Eventually.Holds(() => map.Count == 101, "the map has the stored key and all new keys");
        Assert.Equal("future", map["first"]);
    }
}

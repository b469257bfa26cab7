namespace FloodActors.Tests.Topics;

/// <summary>Readers of keyed values do not depend on the order of their timestamps.</summary>
public sealed class MapWallClockJumpTests
{
    [Fact]
    public async Task Replicated_map_still_applies_updates_after_the_wall_clock_is_set_back()
    {
        await using var node = TestNode.Start("node", SteadyScheduler.Hocon);
        var topic = node.Flood.Topic("limits", FloodCodec.Text);
        await topic.AppendAsync("100", key: "EUR");
        await topic.AppendAsync("100", key: "GBP");
        await topic.AppendAsync("100", key: "CHF");
        await using var map = await topic.MapAsync();

        SteadyScheduler.Of(node.System).StepWallClock(TimeSpan.FromDays(-365));
        await map.SetAsync("EUR", "0");
        await map.RemoveAsync("GBP");
        await map.SetAsync("USD", "5");

        Assert.Equal(["CHF=100", "EUR=0", "USD=5"], map.Select(pair => $"{pair.Key}={pair.Value}").Order());
        Assert.Equal(["CHF", "EUR", "USD"], (await topic.KeyedMessagesAsync()).Select(value => value.Key));
    }
}

using Akka.Actor;

namespace FloodActors.Store.Tests;

public sealed class FutureDatedKeyTests : StoreTestBase
{
    [Fact]
    public async Task Replicated_map_applies_new_keys_after_a_restart_with_a_key_that_was_stored_under_a_future_date()
    {
        await RunNode(TimeSpan.FromDays(365), async topic => await topic.AppendAsync("future", key: "first"));

        await RunNode(TimeSpan.Zero, async topic =>
        {
            await using var map = await topic.MapAsync();
            for (var i = 0; i < 100; i++) await topic.AppendAsync("new", key: $"key{i}");

            await Eventually.Holds(() => map.Count == 101, "the map has the stored key and all new keys");
            Assert.Equal("future", map["first"]);
        });
    }

    private async Task RunNode(TimeSpan wallClockSkew, Func<FloodTopic<string>, Task> use)
    {
        using var system = ActorSystem.Create("store", $"akka.loglevel = WARNING\n{SteadyScheduler.Hocon}");
        SteadyScheduler.Of(system).StepWallClock(wallClockSkew);
        var flood = Flood.Start(system, configure: settings => settings with { NodeName = "a", StorePath = File });
        await use(flood.Topic("limits", FloodCodec.Text));
        await flood.LeaveAsync();
        await system.Terminate();
    }
}

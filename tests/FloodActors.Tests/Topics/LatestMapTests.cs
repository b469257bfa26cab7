using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;

namespace FloodActors.Tests.Topics;

/// <summary>The latest values of a topic as a dictionary.</summary>
public sealed class LatestMapTests
{
    [Fact]
    public async Task MapAsync_on_a_new_node_returns_only_after_all_existing_keys_have_replicated()
    {
        await using var first = TestNode.Start("first");
        var written = first.Flood.Topic("prices", PriceJson.Default.Price);
        for (var i = 0; i < 2000; i++) await written.AppendAsync(new Price("x", i), key: $"k{i}");
        await written.RemoveKeyAsync("k7");

        await using var late = TestNode.Start("late", configure: s => s with { Peers = [first.Address] });
        await using var prices = await late.Flood.Topic("prices", PriceJson.Default.Price).MapAsync();

        Assert.Equal(1999, prices.Count);
        Assert.Equal(1999, prices.Keys.Distinct().Count());
        Assert.Equal(1234, prices["k1234"].Rate);
        Assert.Equal(1234, Assert.Single(prices, pair => pair.Key == "k1234").Value.Rate);
        Assert.False(prices.ContainsKey("k7"));
        var unknown = Assert.Throws<KeyNotFoundException>(() => prices["k7"]);
        Assert.Contains("'k7'", unknown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Map_applies_updates_and_removals_until_disposed()
    {
        await using var node = TestNode.Start("node");
        var topic = node.Flood.Topic("prices", PriceJson.Default.Price);
        await topic.AppendAsync(new Price("x", 1), key: "a");
        var prices = await topic.MapAsync();
        var changes = new ConcurrentQueue<FloodMapChange<Price>>();
        prices.Changed += _ => throw new InvalidOperationException("a handler that fails");
        prices.Changed += changes.Enqueue;

        await topic.AppendAsync(new Price("no key", 1));
        await topic.AppendAsync(new Price("x", 2), key: "b");
        await Eventually.Holds(() => prices.Count == 2, "the new key is there");
        await prices.RemoveAsync("a");
        await Eventually.Holds(() => changes.Count == 2, "both changes are reported");

        Assert.Equal(["b"], prices.Keys);
        Assert.Equal(("b", 2), (changes.First().Key, (int)changes.First().Value.Rate));
        Assert.Equal(("a", true), (changes.Last().Key, changes.Last().IsRemoval));
        Assert.Throws<InvalidOperationException>(() => changes.Last().Value);

        await prices.DisposeAsync();
        await topic.AppendAsync(new Price("x", 3), key: "b");
        await node.Flood.StatsAsync();
        Assert.Equal(2, prices["b"].Rate);
    }

    [Fact]
    public async Task Map_removes_a_key_whose_tombstone_was_evicted_before_delivery()
    {
        await using var node = TestNode.Start("node", configure: s => s with { KeysMaxCount = 2 });
        var topic = node.Flood.Topic("prices", PriceJson.Default.Price);
        await topic.AppendAsync(new Price("x", 1), key: "removed");
        await topic.AppendAsync(new Price("x", 1), key: "slow");
        await using var prices = await topic.MapAsync();
        using var gate = new ManualResetEventSlim();
        prices.Changed += change => gate.Wait(Eventually.DefaultTimeout);

        await topic.AppendAsync(new Price("x", 2), key: "slow");
        await Eventually.Holds(() => prices["slow"].Rate == 2, "the handler is busy");
        await topic.RemoveKeyAsync("removed");
        Assert.IsType<Appended>(await topic.AppendAsync(new Price("x", 3), key: "in its place"));
        Assert.Equal(1, (await node.Flood.StatsAsync()).RemovalsForgotten);
        gate.Set();

        await Eventually.Holds(
            () => prices.ContainsKey("in its place") && !prices.ContainsKey("removed"),
            "the removed key has left the map");
    }

    [Fact]
    public async Task Actor_subscription_with_replay_completes_after_the_replay_is_delivered()
    {
        await using var node = TestNode.Start("node");
        var topic = node.Flood.Topic("prices", PriceJson.Default.Price);
        for (var i = 0; i < 2000; i++) await topic.AppendAsync(new Price("x", i), key: $"k{i}");
        for (var i = 0; i < 50; i++) await topic.AppendAsync(new Price("y", i));
        Assert.Equal(2050, await CountReplayedAsync<TopicMessage<Price>>(actor => topic.SubscribeAsync(actor, true)));
        Assert.Equal(2050, await CountReplayedAsync<MessageAppended>(actor => node.Flood.SubscribeAsync(actor, true)));
        // The task also completes when the replay is empty.
        await node.Flood.Topic("other", FloodCodec.Text).SubscribeAsync(Actor<object>(node, _ => { }), replay: true);

        async Task<int> CountReplayedAsync<T>(Func<IActorRef, Task> subscribe)
        {
            var count = 0;
            var counter = node.System.ActorOf(actor =>
            {
                actor.Receive<T>((_, _) => count++);
                actor.Receive<string>((_, context) => context.Sender.Tell(count));
            });
            await subscribe(counter);
            return await counter.Ask<int>("count", Eventually.DefaultTimeout);
        }
    }

    [Fact]
    public async Task Reading_Value_of_a_removal_throws_in_an_actor_and_returns_the_default_in_a_loop()
    {
        await using var node = TestNode.Start("node");
        var topic = node.Flood.Topic("prices", PriceJson.Default.Price);
        var delivered = new ConcurrentQueue<TopicMessage<Price>>();
        await topic.SubscribeAsync(Actor<TopicMessage<Price>>(node, delivered.Enqueue));
        var loop = topic.MessagesAsync();
        await topic.RemoveKeyAsync("a");
        await Eventually.Holds(() => !delivered.IsEmpty, "the actor has been notified");

        var removal = Assert.Single(delivered);
        Assert.True(removal.IsRemoval);
        var missing = Assert.Throws<InvalidOperationException>(() => removal.Value);
        Assert.Contains("IsRemoval", missing.Message, StringComparison.Ordinal);
        Assert.Contains("removed a", removal.ToString(), StringComparison.Ordinal);
        Assert.Null((await loop.FirstAsync().AsTask().Soon()).Value);
    }

    [Fact]
    public async Task Value_with_a_TTL_expires_on_every_node()
    {
        await using var first = TestNode.Start("first");
        await using var second = TestNode.Start("second");
        Assert.IsType<Connected>(await second.Flood.ConnectAsync(first.Address));
        await using var flags = await second.Flood.Topic("flags", FloodCodec.Text).MapAsync();
        var changes = new ConcurrentQueue<FloodMapChange<string>>();
        flags.Changed += changes.Enqueue;
        var written = first.Flood.Topic("flags", FloodCodec.Text);
        await using var writer = await written.MapAsync();
        // The reader pauses first, so that its clock cannot be ahead of the writer's.
        second.Clock.Pause();
        first.Clock.Pause();
        await writer.SetAsync("beta", "on", new() { TimeToLive = TimeSpan.FromMilliseconds(300) });
        await Eventually.Holds(() => !changes.IsEmpty, "the value has arrived");
        first.Clock.Resume();
        second.Clock.Resume();

        await Eventually.Holds(() => changes.Count == 2, "the value was added and has expired");
        Assert.Equal([false, true], changes.Select(change => change.IsRemoval));
        Assert.Empty(flags);
        await Eventually.Holds(() => writer.Count == 0, "the writer's copy expired");
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => writer.SetAsync("beta", "on", new() { TimeToLive = TimeSpan.Zero }));
    }

    private static IActorRef Actor<T>(TestNode node, Action<T> receive) =>
        node.System.ActorOf(actor => actor.Receive<T>((message, _) => receive(message)));
}

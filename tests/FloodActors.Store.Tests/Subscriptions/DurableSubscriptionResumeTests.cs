using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary>Durable subscriptions resume from their committed offsets.</summary>
public sealed class DurableSubscriptionResumeTests : InFolder
{
    private static readonly SubscriptionOptions Billing = new() { DurableName = "billing" };

    private readonly ConcurrentQueue<string> _handled = new();

    [Fact]
    public async Task Each_message_is_delivered_once_across_a_graceful_restart()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        await node.Publish("before"); // a new subscription does not receive this
        await node.Orders.SubscribeAsync(Handle, Billing);
        for (var i = 0; i < 300; i++) await node.Publish($"m{i}");
        await node.Leave();
        var first = _handled.Count;
        node.Start();
        await node.Publish("while away");
        await node.Orders.SubscribeAsync(Handle, Billing);
        await node.Publish("last");

        await Eventually.Holds(() => _handled.Contains("last"), "the last message is handled");
        Assert.InRange(first, 0, 300);
        Assert.Equal([.. Enumerable.Range(0, 300).Select(i => $"m{i}"), "while away", "last"], _handled);
    }

    [Fact]
    public async Task Failed_message_is_retried_and_blocks_only_its_own_subscriber()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var (attempts, others) = (0, new ConcurrentQueue<string>());
        await node.Orders.SubscribeAsync(
            order => order.Value == "bad" && ++attempts < 3 ? throw new IOException("not now") : Handle(order),
            Billing);
        await node.Orders.OnEachAsync(order => others.Enqueue(order.Value), new() { DurableName = "other" });
        foreach (var text in new[] { "good", "bad", "next" }) await node.Publish(text);

        await Eventually.Holds(() => others.Count == 3, "the other subscriber has all messages");
        await Eventually.Holds(() => _handled.Count == 3, "the failing subscriber has all messages");
        Assert.Equal(["good", "bad", "next"], _handled);
        Assert.Equal(3, attempts);
        await Eventually.Holds(() => node.Log.Count() == 2, "the log has both failures");
        Assert.All(node.Log, line => Assert.Matches("^The subscriber 'billing' threw; .* at position 1, the", line));
    }

    [Fact]
    public async Task Disposed_subscriber_is_not_retried_and_cancellation_is_not_a_failure()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var (attempts, call) = (0, new TaskCompletionSource());
        // The backoff is 1 ms after the failure and a day after the cancellation, so the test disposes during it.
        var backoff = new RetryBackoff
        {
            Initial = TimeSpan.FromMilliseconds(1), Multiplier = 1e9, Max = TimeSpan.FromDays(1),
        };
        var billing = await node.Orders.SubscribeAsync(
            _ => ++attempts < 2 ? throw new IOException("not now") : call.Task, Billing with { Backoff = backoff });
        await node.Publish("one");
        await Eventually.Holds(() => attempts == 2, "the last call has begun");
        await Task.Run(call.SetCanceled); // returns once the subscription has observed the cancellation
        await billing.DisposeAsync();

        Assert.Equal((2, 1), (attempts, (await node.Flood.StatsAsync()).CallbackFailures));
        await node.Orders.SubscribeAsync(Handle, Billing);
        await Eventually.Holds(() => _handled.Contains("one"), "the message is redelivered");
    }

    [Fact]
    public async Task Durable_subscription_name_allows_only_one_active_subscriber_and_requires_a_store()
    {
        var began = DateTimeOffset.UtcNow;
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var all = node.Flood.Topic<string>(">");
        var first = await all.SubscribeAsync(Handle, Billing);
        await node.Orders.SubscribeAsync(Handle, Billing);

        var taken = await Assert.ThrowsAsync<InvalidOperationException>(() => all.SubscribeAsync(Handle, Billing));
        Assert.Contains("'billing'", taken.Message);
        await first.DisposeAsync();
        await all.SubscribeAsync(Handle, Billing);
        var here = await node.Flood.Store.ListSubscriptionsAsync();
        Assert.Equal(
            [("billing", null, true), ("billing", "orders", true)],
            here.OrderBy(s => s.Topic).Select(s => (s.Name, s.Topic, s.IsPresent)));
        Assert.All(here, s => Assert.InRange(s.LastSeen, began, DateTimeOffset.UtcNow));

        await using var bare = new RestartableNode("b", Folder, settings => settings with { StorePath = "" });
        bare.Start();
        var storeless = await Assert.ThrowsAsync<InvalidOperationException>(
            () => bare.Orders.SubscribeAsync(Handle, Billing));
        Assert.Contains("flood.store.path", storeless.Message);
    }

    [Fact]
    public async Task Anonymous_subscriber_leaves_nothing_in_the_store()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        await using (await node.Orders.SubscribeAsync(Handle)) await node.Publish("one");

        var two = Assert.IsType<Appended>(await node.Flood.AppendAsync("two", DurabilityLevel.OnDisk));
        Assert.True(two.IsOnDisk);
        Assert.Empty(node.Events.OfType<StoreFailed>());
        Assert.Empty(await node.Flood.Store.ListSubscriptionsAsync());
    }

    [Fact]
    public async Task Append_can_wait_for_the_local_store_and_for_replicas()
    {
        await using var a = new RestartableNode("a", Folder);
        await using var b = new RestartableNode("b", Folder);
        a.Start();
        b.Start();
        var alone = Assert.IsType<Appended>(await a.Flood.AppendAsync("alone", DurabilityLevel.OnDisk));
        await b.Flood.ConnectAsync(a.Address);
        var both = Assert.IsType<Appended>(await a.Flood.AppendAsync("both", DurabilityLevel.OnPeers(1)));
        var key = Assert.IsType<Appended>(
            await a.Flood.Topic<string>("t").AppendAsync("value", DurabilityLevel.OnPeers(1), "key"));
        // There is no second peer, so this append times out. On a busy disk, the timeout can precede the two fsyncs.
        var (three, timeout) = (both, TimeSpan.FromMilliseconds(300));
        await Eventually.HoldsAsync(
            async () =>
            {
                three = Assert.IsType<Appended>(
                    await a.Flood.AppendAsync(
                        $"three {Guid.NewGuid()}", DurabilityLevel.OnPeers(2) with { Timeout = timeout }));
                return three is { IsOnDisk: true, PeerDisks: > 0 };
            },
            "both stores have synced a message before its timeout");

        Assert.Equal((true, 0), (alone.IsOnDisk, alone.PeerDisks));
        Assert.Equal((true, 1), (both.IsOnDisk, both.PeerDisks));
        Assert.Equal((true, 1), (key.IsOnDisk, key.PeerDisks));
        Assert.Equal((true, 1), (three.IsOnDisk, three.PeerDisks));
    }

    [Fact]
    public async Task Messages_that_a_stopped_actor_has_not_acknowledged_are_redelivered()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        foreach (var text in new[] { "one", "two" }) await node.Publish(text);
        await node.Orders.AppendAsync("three", DurabilityLevel.OnDisk); // puts all three in one batch
        var first = node.Create(Props.Create(() => new SelfStoppingSubscriberActor(_handled, "one")));
        await node.Orders.SubscribeAsync(first, Billing with { Start = StartPosition.Oldest });
        await Eventually.HoldsAsync(
            async () => (await node.Flood.Store.ListSubscriptionsAsync()).All(subscriber => !subscriber.IsPresent),
            "it has ended");
        await node.Orders.SubscribeAsync(
            node.Create(Props.Create(() => new SelfStoppingSubscriberActor(_handled, null))), Billing);

        await Eventually.Holds(() => _handled.Contains("three"), "the last message is handled");
        Assert.Equal(["one", "one", "two", "three"], _handled);
    }

    /// <summary>
    /// An actor that records the messages that it receives, and stops instead of replying to the message <c>last</c>.
    /// </summary>
    private sealed class SelfStoppingSubscriberActor : ReceiveActor
    {
        public SelfStoppingSubscriberActor(ConcurrentQueue<string> handled, string? last) =>
            Receive<MessageContext<string>>(order =>
            {
                handled.Enqueue(order.Value);
                if (order.Value == last) Context.Stop(Self);
                else Sender.Tell("done");
            });
    }

    private Task Handle(MessageContext<string> order)
    {
        _handled.Enqueue(order.Value);
        return Task.CompletedTask;
    }
}

using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions;

/// <summary>Tests durable subscriptions at scale: tens of thousands, most of them idle.</summary>
public sealed class DurableSubscriptionsTests
{
    [Fact]
    public void Messages_of_other_topics_cause_few_offset_writes()
    {
        const int Names = 20_000;
        var node = With(names: Names);
        for (var i = 0; i < Names; i++) Assert.Empty(node.Notices(Add(node, $"tenant {i}", $"topic {i}")));
        Assert.Equal(Names, Save(node));
        var written = 0;
        for (var i = 0; i < 2000; i++)
        {
            node.Append($"{i}");
            if (i % 20 == 0) written += Save(node);
        }

        // Each store write also saves a few offsets of idle subscriptions, which limits how much they reread after a
        // restart.
        Assert.InRange(written, 1, 64 * 100);
        Assert.Empty(node.State.Subscribers.Awake);
    }

    [Fact]
    public void Messages_of_other_topics_do_not_poll_every_lagging_subscriber()
    {
        const int Names = 2000;
        var (node, driver) = (With(names: Names), new StalledSubscriberStub());
        var subscribers = node.State.Subscribers;
        for (var i = 0; i < Names; i++)
        {
            var subscriber = subscribers.Add(new Subscriber(driver, false) { Name = $"{i}" }, replay: false, "slow");
            subscribers.Deliver(subscriber, new SubscriberBatchDemand());
        }
        for (var i = 0; i < 100; i++)
        {
            Append(node, "other", $"{i}");
            Save(node);
        }

        Assert.Equal(Names, driver.Polls);
    }

    [Fact]
    public void Subscription_limit_evicts_inactive_subscriptions_whose_next_message_has_been_deleted()
    {
        var node = With(names: 3);
        var away = Add(node, "away", null);
        node.State.Subscribers.Remove(away);
        for (var i = 0; i < 10; i++) node.Append($"{i}");
        node.State.Subscribers.Remove(Add(node, "was here", null));
        Add(node, "is here", null);
        var named = node.State.Subscribers.Durable;
        Assert.Contains("flood.listener.max-names", named.CheckSubscribe("new", null));

        node.State.StoredLog.State = new StoreExtentAndSize(First: 5, 0, 0);
        Assert.Null(named.CheckSubscribe("new", null));
        Assert.Equal(["is here", "was here"], named.Offsets.Select(place => place.Name).Order());
    }

    [Fact]
    public void Inactive_subscription_resumes_at_an_explicitly_set_offset()
    {
        var node = With(names: 3);
        for (var i = 0; i < 10; i++) node.Append($"{i}");
        var named = node.State.Subscribers.Durable;
        Assert.Null(named.SetOffset("billing", null, 4));
        Assert.NotNull(named.SetOffset("billing", null, 11));
        var subscriber = Add(node, "billing", null);
        Assert.Equal(4, subscriber.Next);

        Assert.Contains("is active", named.SetOffset("billing", null, 5));
        node.State.Subscribers.Remove(subscriber);
        Assert.Equal(4, Assert.Single(named.Offsets).Position);
        Assert.Null(named.SetOffset("billing", null, 7));
        Assert.Equal(7, Assert.Single(named.Offsets).Position);
    }

    [Fact]
    public void Durable_subscription_name_keeps_its_offsets_when_it_subscribes_to_a_different_topic()
    {
        var before = new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0)
        {
            Subscribers =
            [
                new SubscriptionOffset("billing", "orders", 4, 0, 1), new SubscriptionOffset(
                    "billing", "refunds", 2, 0, 1),
            ],
        };
        var node = new NodeStateHarness(s => s with { Capacity = 100 }, stored: before);
        string[] topics = ["orders", "refunds", "prices"];
        for (var i = 0; i < 12; i++) Append(node, topics[i % 3], $"{i}");
        node.State.StoredLog.Stored = 12;

        Assert.Equal(["5", "8", "11"], Delivered(node, "prices"));
        Assert.Equal(["6", "9"], Delivered(node, "orders"));
        // The all-topics subscription resumes "refunds" at its saved position 2, and all other topics at position 4.
        Assert.Equal(["4", "5", "6", "7", "8", "9", "10", "11"], Delivered(node, null));
    }

    [Theory]
    [InlineData(null), InlineData("orders")]
    public void Deleted_subscription_restarts_at_the_end_of_the_log(string? topic)
    {
        var before = new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0)
        {
            Subscribers = [new SubscriptionOffset("billing", topic, 0, 0, 1)],
        };
        var node = new NodeStateHarness(s => s with { Capacity = 100 }, stored: before);
        for (var i = 0; i < 4; i++) Append(node, "orders", $"{i}");

        Assert.True(node.State.Subscribers.Durable.Forget("billing", topic));
        Assert.Equal(4, Add(node, "billing", topic).Next);
        Assert.Equal(4, Add(node, "billing", "prices").Next);
    }

    [Fact]
    public void Dead_letters_added_after_a_subscription_is_deleted_and_recreated_are_kept()
    {
        var node = With(names: 3);
        node.Append("bad");
        var named = node.State.Subscribers.Durable;
        node.State.Subscribers.Remove(DeadLetterFirst());
        Assert.True(named.Forget("billing", null));
        Assert.Equal(0, named.DeadLetters.CountOf(("billing", null)));
        DeadLetterFirst();

        // The store applies dead-letter entries in order and operator commands last. If the deletion were a command, it
        // would also delete the entry that was added after it.
        var writeBatch = node.Durability.WriteBuffer.BuildBatch(node.Time, isFull: true);
        Assert.Equal(
            [DeadLetterCause.Failed, DeadLetterCause.None, DeadLetterCause.Failed], writeBatch.DeadLetters.Select(
                aside => aside.Cause));
        Assert.Empty(writeBatch.DeadLetterCommands);

        Subscriber DeadLetterFirst()
        {
            var (subscriber, batch) = (Add(node, "billing", null), new SubscriberBatchDemand());
            batch.DeadLetterUpdates.Enqueue(new DeadLetterUpdate(node.State.Log[0], DeadLetterCause.Failed, "no", 1));
            named.DeadLetters.Apply(subscriber, batch);
            return subscriber;
        }
    }

    [Fact]
    public void Stalled_subscriber_is_reported_once_per_message()
    {
        var (node, batch) = (With(names: 1), new SubscriberBatchDemand());
        var subscriber = node.State.Subscribers.Add(
            new Subscriber(new StalledSubscriberStub(), wantsDrops: false) { Name = "billing" }, replay: false, null);
        node.State.Subscribers.OnDemand(subscriber, batch, maxBatchSize: 10);
        node.State.Subscribers.Deliver(subscriber, batch);
        foreach (var text in new[] { "one", "two" })
        {
            node.Append(text);
            batch.Current = node.State.Log[node.State.Log.Next - 1];
            for (var second = 0; second < 300; second++)
            {
                node.Advance(TimeSpan.FromSeconds(1));
                node.State.Tick(node.Time);
            }
        }

        var told = node.Events.OfType<SubscriberStuck>().ToList();
        Assert.Equal(["one", "two"], told.Select(stuck => NodeStateHarness.TextOf(stuck.Message!)));
        Assert.All(told, stuck => Assert.Equal("billing", stuck.Subscriber));
    }

    [Theory, InlineData(2), InlineData(5)]
    public void Subscription_that_stops_before_handling_a_batch_is_told_of_every_deleted_message_on_return(int firstGap)
    {
        var node = With(names: 1);
        var (subscribers, durable) = (node.State.Subscribers, node.State.Subscribers.Durable);
        var stopping = subscribers.Add(
            new Subscriber(new StalledSubscriberStub(), wantsDrops: false) { Name = "billing" }, false, "orders");
        for (var i = 0; i < 5; i++) Append(node, "orders", $"{i}");
        Save(node);
        // Retention deletes all five messages, but the subscriber still reads those after the first gap from memory.
        node.State.StoredLog.State = new StoreExtentAndSize(First: 5, 0, 0);
        durable.OnDeleted([new("billing", "orders", Count: 5)]);
        durable.OnGap(stopping, firstGap, end: firstGap);
        stopping.Next = firstGap;
        Assert.IsType<SubscriberLagged>(node.Notices(stopping).First().Event);
        subscribers.Deliver(stopping, new SubscriberBatchDemand());
        subscribers.Remove(stopping);

        var returning = Add(node, "billing", "orders");
        durable.OnGap(returning, positions: 5, end: 5);

        Assert.Equal((0, 5), (returning.Next, returning.Skipped));
    }

    private static List<string> Delivered(NodeStateHarness node, string? topic)
    {
        var subscriber = Add(node, "billing", topic);
        return [.. node.Notices(subscriber).Select(notice => NodeStateHarness.TextOf(notice.Message!))];
    }

    private static void Append(NodeStateHarness node, string topic, string text)
    {
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text"));
        Assert.True(node.State.Append(
            PayloadKind.Text, System.Text.Encoding.UTF8.GetBytes(text), NodeStateHarness.IdOf(text), node.Time, out _,
            header));
    }

    private static NodeStateHarness With(int names) => new(
        s => s with { Capacity = 10_000, ListenerMaxNames = names },
        stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0));

    private static Subscriber Add(NodeStateHarness node, string name, string? topic) => node.State.Subscribers.Add(
        new Subscriber(driver: null, wantsDrops: false) { Name = name }, replay: false, topic);

    /// <summary>Simulates a store write and returns the number of offsets written.</summary>
    private static int Save(NodeStateHarness node)
    {
        var writeBatch = node.Durability.WriteBuffer.BuildBatch(node.Time, isFull: true);
        node.Durability.WriteBuffer.OnSaved(writeBatch);
        return writeBatch.Subscribers.Count;
    }

    private sealed class StalledSubscriberStub : ISubscriberDriver
    {
        public int Polls { get; private set; }

        public void Deliver(SubscriberBatchDemand demand)
        {
        }

        public SubscriberBatchDemand? PollDemand(long news)
        {
            Polls++;
            return null;
        }
    }
}

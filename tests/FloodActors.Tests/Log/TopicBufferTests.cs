using System.Text;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Log;

/// <summary>A busy topic with its own buffer does not evict the messages of other topics.</summary>
public sealed class TopicBufferTests
{
    private const int Prices = 20_000;

    [Fact]
    public void Busy_topic_evicts_only_its_own_messages()
    {
        var node = NodeWithTraffic();
        Assert.Equal(
            ["order 0", "order 1", "order 2", "price 19998", "price 19999", "limit"],
            node.State.Log.Data.Select(NodeStateHarness.TextOf));
        Assert.Equal((6, Prices - 2L), (node.State.Log.Count, node.State.Counters.Dropped));
        // Memory use depends on the number of retained messages, not on the range of log positions between them.
        Assert.InRange(node.State.Log.Next - node.State.Log.First, 1, 8);
        Assert.Equal(0, node.State.Log.RetainedBytes);
    }

    [Fact]
    public void Topics_without_their_own_buffer_share_the_capacity_of_the_main_log()
    {
        var node = NodeWithTraffic(capacity: 5);
        for (var i = 3; i < 10; i++) Append(node, "orders", $"order {i}");
        Assert.Equal(
            ["price 19998", "price 19999", "order 5", "order 6", "order 7", "order 8", "order 9"],
            node.State.Log.Data.Select(NodeStateHarness.TextOf));
        // The count of evicted messages that new peers are told excludes evictions from a topic's own buffer.
        Assert.Equal(6, node.State.Log.Dropped);
    }

    [Fact]
    public void Late_joiner_receives_the_messages_of_the_main_log_and_of_every_topic_buffer()
    {
        var node = NodeWithTraffic();
        var late = node.Connect("late");
        node.WantAll(late);
        Assert.Equal(
            ["order 0", "order 1", "order 2", "price 19998", "price 19999", "limit"], node.Send(late));
        Assert.Equal(node.State.Log.Next, late.Cursor.Acked);
        // The evicted prices count as unreplicated, because no peer ever received them.
        Assert.Equal(Prices - 2, node.State.CountUnreplicated());
        Assert.Equal(0, late.SkipCounts.Count + late.SkipCounts.ToReport);
    }

    [Fact]
    public void Late_joiner_receives_a_stored_topic_despite_heavy_traffic_on_an_unstored_topic()
    {
        var node = new NodeStateHarness(
            s => s with { Capacity = 10, Topics = ["prices: store = off, capacity = 2"] },
            stored: new Storage.RecoveredState(1, default, Next: 0));
        for (var i = 0; i < 3; i++) Append(node, "orders", $"order {i}");
        node.Durability.WriteBuffer.OnSaved(node.Durability.WriteBuffer.BuildBatch(node.Time));
        for (var i = 0; i < Prices; i++) Append(node, "prices", $"price {i}");
        var late = node.Connect("late");
        node.WantAll(late);
        // Only the orders are sent now, because the node must read from the store before it can send later messages.
        Assert.Equal(["order 0", "order 1", "order 2"], node.Send(late));
        Assert.Equal((0, 0), (late.SkipCounts.Count + late.SkipCounts.ToReport, node.State.Log.Dropped));
    }

    [Fact]
    public void Replay_delivers_all_buffered_messages_and_reports_no_loss()
    {
        var node = NodeWithTraffic();
        var all = node.State.Subscribers.Add(wantsDrops: false, replay: true);
        var orders = node.State.Subscribers.Add(wantsDrops: false, replay: true, "orders");
        var prices = node.State.Subscribers.Add(wantsDrops: false, replay: true, "prices");
        Append(node, "orders", "order 3");
        Assert.Equal(
            ["order 0", "order 1", "order 2", "price 19998", "price 19999", "limit", "order 3"], Delivered(node, all));
        Assert.Equal(["order 0", "order 1", "order 2", "order 3"], Delivered(node, orders));
        Assert.Equal(["price 19998", "price 19999"], Delivered(node, prices));
    }

    [Theory]
    [InlineData(true, false, 0), InlineData(true, true, 1), InlineData(false, false, 1)]
    public void Eviction_of_history_is_reported_unless_an_observer_has_received_nothing_yet(
        bool isObserver, bool hasReceived, int skipped)
    {
        var node = NodeWithTraffic(capacity: 4);
        var all = node.State.Subscribers.Add(wantsDrops: false, replay: true);
        all.Description = new(Replay: true) { IsObserver = isObserver };
        if (hasReceived)
        {
            all.RequestedCount = 1;
            Assert.True(node.State.Subscribers.Pull(all, []));
            Append(node, "orders", "order 3");
        }

        Append(node, "orders", "order 4");

        Assert.Equal(
            skipped, node.Notices(all).Select(notice => notice.Event).OfType<SubscriberLagged>().Sum(e => e.Skipped));
    }

    [Fact]
    public void Slow_subscriber_receives_all_of_a_quiet_topic_and_a_count_of_messages_skipped_on_a_busy_one()
    {
        var node = new NodeStateHarness(s => s with { Topics = ["prices: capacity = 2"] });
        var orders = node.State.Subscribers.Add(wantsDrops: false, replay: false, "orders");
        var all = node.State.Subscribers.Add(wantsDrops: false, replay: false);
        AppendTraffic(node);
        Assert.Equal(["order 0", "order 1", "order 2"], Delivered(node, orders));
        var notices = node.Notices(all, demand: 100_000);
        var missed = notices.Select(notice => notice.Event).OfType<SubscriberLagged>().Sum(lagged => lagged.Skipped);
        var texts = notices.Where(notice => notice.Message is not null)
            .Select(notice => NodeStateHarness.TextOf(notice.Message!)).ToList();
        Assert.Equal(["order 0", "order 1", "order 2"], texts[..3]);
        Assert.Equal("limit", texts[^1]);
        Assert.Equal(Prices + 4, texts.Count + missed);
        Assert.InRange(missed, 1, Prices);
    }

    [Fact]
    public void Reconnecting_peer_receives_all_of_a_quiet_topic_and_its_skips_on_a_busy_topic_are_reported()
    {
        var node = new NodeStateHarness(s => s with { Topics = ["prices: capacity = 2"] });
        var peer = node.Connect("p");
        node.Send(peer);
        node.State.Disconnect(peer, keep: true, node.Time.Now);
        AppendTraffic(node);
        peer = node.Connect("p");
        node.WantAll(peer);
        var texts = node.Send(peer);
        Assert.Equal(["order 0", "order 1", "order 2"], texts[..3]);
        Assert.Equal("limit", texts[^1]);
        node.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(Prices + 4, texts.Count + node.Events.OfType<PeerLagged>().Sum(lagged => lagged.Skipped));
    }

    [Fact]
    public void Eviction_notices_are_delivered_when_messages_leave_their_topic_buffer()
    {
        var node = new NodeStateHarness(s => s with { Capacity = 2, Topics = ["prices: capacity = 1"] });
        var listener = node.State.Subscribers.Add(wantsDrops: true, replay: false);
        Append(node, "orders", "a");
        for (var i = 0; i < 3; i++) Append(node, "prices", $"{i}");
        Append(node, "orders", "b");
        Append(node, "orders", "c");
        var notices = node.Notices(listener);
        Assert.Equal(["0", "1", "a"], notices.Where(n => n.IsDrop).Select(n => NodeStateHarness.TextOf(n.Message!)));
        Assert.Equal(6, notices.Count(notice => notice is { IsDrop: false, Message: not null }));
    }

    [Fact]
    public void Message_still_in_its_topic_buffer_is_deduplicated_regardless_of_age()
    {
        var node = NodeWithTraffic(seen: 10);
        node.Advance(TimeSpan.FromDays(2));
        var next = node.State.Log.Next;
        Append(node, "orders", "order 1");
        Assert.Equal(next, node.State.Log.Next);
        Append(node, "prices", "price 5"); // no longer in the deduplication window
        Assert.Equal(next + 1, node.State.Log.Next);
    }

    [Fact]
    public void Evicted_message_is_still_deduplicated_after_heavy_traffic_on_another_topic()
    {
        var node = NodeWithTraffic(capacity: 2, seen: 1000);
        Append(node, "orders", "order 9");
        for (var i = 0; i < 3; i++) Append(node, "orders", $"last {i}");
        for (var i = 0; i < 5000; i++)
        {
            if (i % 100 == 0) node.Advance(TimeSpan.FromSeconds(2));
            Append(node, "prices", $"later {i}");
        }
        var next = node.State.Log.Next;
        Append(node, "orders", "order 9"); // a peer may resend it
        Assert.Equal(next, node.State.Log.Next);
    }

    [Fact]
    public void Message_from_before_a_restart_is_still_deduplicated_after_heavy_traffic_on_another_topic()
    {
        var node = new NodeStateHarness(
            s => s with { SeenMaxCount = 1000, Topics = ["prices: store = off, capacity = 2"] },
            stored: new Storage.RecoveredState(
                1, default, Next: 1) { Ids = [NodeStateHarness.IdOf("orders order 1")] });
        for (var i = 0; i < 5000; i++)
        {
            if (i % 100 == 0) node.Advance(TimeSpan.FromSeconds(2));
            Append(node, "prices", $"price {i}");
        }
        var next = node.State.Log.Next;
        Append(node, "orders", "order 1");
        Assert.Equal(next, node.State.Log.Next);
    }

    [Fact]
    public void Replay_with_a_store_includes_messages_appended_during_the_replay()
    {
        var node = new NodeStateHarness(
            s => s with { Topics = ["prices: store = off, capacity = 2"] },
            stored: new Storage.RecoveredState(1, default, Next: 0));
        for (var i = 0; i < 3; i++) Append(node, "orders", $"order {i}");
        node.Durability.WriteBuffer.OnSaved(node.Durability.WriteBuffer.BuildBatch(node.Time));
        for (var i = 0; i < 5; i++) Append(node, "prices", $"price {i}");
        var all = node.State.Subscribers.Add(wantsDrops: false, replay: true);
        for (var i = 5; i < 15; i++) Append(node, "prices", $"price {i}");
        Assert.Equal(
            ["order 0", "order 1", "order 2", .. Enumerable.Range(3, 12).Select(i => $"price {i}")], Delivered(
                node, all));
    }

    /// <summary>Creates a node without peers that holds three orders, thousands of prices and a limit.</summary>
    private static NodeStateHarness NodeWithTraffic(int capacity = 1000, int seen = 100_000)
    {
        var node = new NodeStateHarness(s => s with
        {
            Capacity = capacity, SeenMaxCount = seen, Topics = ["prices: capacity = 2"],
        });
        AppendTraffic(node);
        return node;
    }

    private static void AppendTraffic(NodeStateHarness node)
    {
        for (var i = 0; i < 3; i++) Append(node, "orders", $"order {i}");
        for (var i = 0; i < Prices; i++) Append(node, "prices", $"price {i}");
        Append(node, "limits", "limit");
    }

    private static void Append(NodeStateHarness node, string topic, string text)
    {
        node.State.Append(
            PayloadKind.Text, Encoding.UTF8.GetBytes(text), NodeStateHarness.IdOf($"{topic} {text}"), node.Time, out _,
            MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text")));
        node.State.Trim();
    }

    private static List<string> Delivered(NodeStateHarness node, FloodActors.Subscriptions.Subscriber subscriber)
    {
        var notices = node.Notices(subscriber);
        Assert.All(notices, notice => Assert.Null(notice.Event));
        return [.. notices.Select(notice => NodeStateHarness.TextOf(notice.Message!))];
    }
}

using System.Text;
using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Retention;

/// <summary>Tests which slow readers apply backpressure to appends under <c>on-lag = wait</c>.</summary>
public sealed class AppendBackpressureTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private NodeHarness _node = new(s => s with
    {
        Capacity = 1, MaxLag = 4096, OnLag = LagPolicy.Wait, ListenerBatch = 1, LagTimeout = Timeout,
    });

    [Fact]
    public void Two_lagging_subscribers_that_append_do_not_deadlock()
    {
        Subscribe();
        Subscribe();
        var held = FillUp();
        Assert.IsType<Appended>(Append("by the first", AppendCallerKind.Subscriber).Outcome);
        Assert.IsType<Appended>(Append("by the second", AppendCallerKind.Subscriber).Outcome);
        Assert.Null(held.Outcome);
        Assert.Equal(0, _node.Node.State.Counters.SubscriberSkipped);
    }

    [Fact]
    public void Appends_from_actors_are_blocked_only_when_the_backlog_reaches_twice_the_lag_limit()
    {
        var subscriber = Subscribe();
        var held = FillUp();
        var count = 0;
        while (Append($"by an actor {count} {new string('.', 500)}", AppendCallerKind.Actor).Outcome is Appended)
            count++;
        Assert.InRange(count, 4, 8);
        Assert.Null(held.Outcome);
        Assert.Equal(0, _node.Node.State.Counters.SubscriberSkipped);
        Assert.Equal(8192, _node.Node.State.Retention.Backpressure.RetentionBytes, tolerance: 700);

        while (held.Outcome is null) subscriber.Handle();
        while (subscriber.HasNotices) subscriber.Handle();
        Append("one more", AppendCallerKind.Other);
        Assert.Equal(4096, _node.Node.State.Retention.Backpressure.RetentionBytes);
    }

    [Fact]
    public void Subscriber_that_appends_endlessly_skips_messages_and_is_notified()
    {
        var subscriber = Subscribe();
        FillUp();
        for (var i = 0; i < 100; i++)
            Assert.IsType<Appended>(Append($"{i} {new string('.', 500)}", AppendCallerKind.Subscriber).Outcome);
        Assert.InRange(_node.Node.State.Log.RetainedBytes, 4096, 2 * 4096);
        subscriber.Handle();
        Assert.Contains(subscriber.Delivered, told => told.Event is SubscriberLagged);
    }

    [Fact]
    public void Subscriber_appends_that_bypass_backpressure_do_not_grow_the_queue_of_blocked_appends()
    {
        Subscribe();
        var held = FillUp();
        for (var i = 0; i < 5000; i++) Append($"{i}", AppendCallerKind.Subscriber);
        Assert.Null(held.Outcome);
        Assert.Equal(1, _node.Queue.Count);
        Assert.InRange(_node.Queue.ListLength, 1, 2000);
    }

    [Fact]
    public void Append_from_a_subscriber_handler_is_blocked_by_a_stalled_peer()
    {
        _node.Link("p", 10).IsStuck = true;
        FillUp();
        Assert.Null(Append("by a subscriber", AppendCallerKind.Subscriber).Outcome);
    }

    [Fact]
    public void Backpressure_stops_waiting_for_a_stalled_peer_but_keeps_waiting_for_a_slow_peer()
    {
        var (dead, slow) = (_node.Link("dead", 10), _node.Link("slow", 11));
        dead.IsStuck = slow.IsStuck = true;
        var held = FillUp();
        for (var elapsed = TimeSpan.Zero; elapsed < Timeout - TimeSpan.FromSeconds(1); elapsed += Timeout / 10)
        {
            _node.Advance(Timeout / 10);
            Assert.Null(held.Outcome);
            slow.AckPrevious();
        }
        _node.Advance(Timeout);
        Assert.Equal([new LaggardGivenUp("dead", null)], _node.Events.OfType<LaggardGivenUp>());
        for (var i = 0; i < 20; i++) slow.AckPrevious();
        Assert.IsType<Appended>(held.Outcome);
    }

    [Fact]
    public void Blocked_append_completes_when_backpressure_stops_waiting_for_the_stalled_peer()
    {
        _node.Link("dead", 10).IsStuck = true;
        var held = FillUp();
        _node.Advance(Timeout / 2);
        Assert.Null(held.Outcome);
        _node.Advance(Timeout);
        Assert.IsType<Appended>(held.Outcome);
    }

    [Fact]
    public void Stalled_subscriber_loses_nothing_by_default_and_causes_warnings_with_backoff()
    {
        _node = new NodeHarness(s => s with { Capacity = 1, MaxLag = 4096, OnLag = LagPolicy.Wait, ListenerBatch = 1 });
        var warnings = _node.Warnings;
        var subscriber = Subscribe();
        var held = FillUp();
        for (var seconds = 0; seconds < 300; seconds++) _node.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(held.Outcome);
        Assert.Equal(3, warnings.Count); // after one, two and four minutes
        Assert.Contains("a subscriber of all topics has made no progress for 60 s", warnings[0]);

        while (subscriber.HasNotices) subscriber.Handle();
        Assert.IsType<Appended>(held.Outcome);
        Assert.Equal(0, _node.Node.State.Counters.SubscriberSkipped);
    }

    /// <summary>Appends until an append blocks, and returns that append.</summary>
    private FailOnAbortResultRecorder<AppendResult> FillUp()
    {
        for (var i = 0; i < 1000; i++)
            if (Append($"{i} {new string('.', 500)}", AppendCallerKind.Other) is { Outcome: null } held) return held;
        throw new InvalidOperationException("No append waits.");
    }

    private FailOnAbortResultRecorder<AppendResult> Append(string text, AppendCallerKind by) =>
        _node.Append(text, by: by);

    private ManuallyDrainedSubscriber Subscribe() => new(_node);

    private sealed class ManuallyDrainedSubscriber : ISubscriberDriver
    {
        private readonly NodeHarness _node;
        private readonly Subscriber _subscriber;
        private readonly SubscriberBatchDemand _demand = new();

        public ManuallyDrainedSubscriber(NodeHarness node)
        {
            _node = node;
            _subscriber = node.Node.Subscribe(this, wantsDrops: false, replay: false);
            Handle();
        }

        public List<SubscriberDeliveryItem> Delivered { get; } = [];

        public bool HasNotices => _demand.Notices.Count > 0;

        public void Handle()
        {
            _demand.Notices.Clear();
            _node.Node.OnDemand(_subscriber, _demand, _node.Time);
        }

        public void Deliver(SubscriberBatchDemand demand) => Delivered.AddRange(demand.Notices);
    }
}

using FloodActors.Retention;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Retention;

public sealed class MemoryBudgetTests
{
    private const long MiB = 1 << 20;

    private static readonly byte[] Payload = new byte[MiB - FloodMessage.Overhead];

    private readonly MemoryBudget _budget = new(60 * MiB);
    private readonly List<NodeStateHarness> _nodes = [];

    [Theory, InlineData(1, null), InlineData(3, null), InlineData(3, "prices: capacity = 5")]
    public void Nodes_stay_within_the_budget_and_report_every_skipped_message(int count, string? topicRule)
    {
        var settings = new FloodSettings { Topics = topicRule is null ? [] : [topicRule] };
        var subscribers = Enumerable.Range(0, count).Select(_ => Subscribe(Start(settings))).ToList();

        foreach (var node in _nodes) Append(node, 100);

        Assert.InRange(_nodes.Sum(node => node.State.Log.DataBytes + node.State.Log.RetainedBytes), 30 * MiB, 60 * MiB);
        Assert.All(_nodes.Zip(subscribers, Drain), result => Assert.Equal(100, result.Handled + result.Skipped));
        Assert.Equal(count, _nodes.Sum(node => node.Logged.Warnings.Count));
    }

    [Fact]
    public void Idle_nodes_give_up_their_windows_before_another_node_skips()
    {
        var settings = new FloodSettings { Capacity = 1 };
        var (first, second, busy) = (Start(settings), Start(settings), Start(settings));
        Append(first, 28);
        Append(second, 28);
        var subscriber = Subscribe(busy);
        Assert.Equal(27 * MiB, first.State.Log.RetainedBytes);

        Append(busy, 28);

        Assert.InRange(first.State.Log.RetainedBytes + second.State.Log.RetainedBytes, 20 * MiB, 30 * MiB);
        Assert.Equal((28, 0), Drain(busy, subscriber));
    }

    [Fact]
    public void Explicit_limits_are_not_lowered()
    {
        var node = Start(new FloodSettings { CapacityBytes = 50 * MiB, MaxLag = 40 * MiB });

        Append(node, 100);

        Assert.Equal((50 * MiB, 40 * MiB), (node.State.Log.DataBytes, node.State.Log.RetainedBytes));
        Assert.Empty(node.Logged.Warnings);
    }

    [Fact]
    public void Node_that_waits_for_slow_readers_skips_nothing()
    {
        var node = Start(new FloodSettings { OnLag = LagPolicy.Wait });
        var subscriber = Subscribe(node);

        Append(node, 96);

        Assert.Equal((96, 0), Drain(node, subscriber));
    }

    [Fact]
    public void Own_messages_that_wait_for_a_link_outlast_the_window()
    {
        Append(Start(new FloodSettings { CapacityBytes = 60 * MiB }), 60);
        var node = Start(new FloodSettings { Capacity = 1 });
        node.State.Retention.Window.ExpectsPeers = () => true;

        Append(node, 10);

        Assert.Equal(0, node.State.Log.First);
    }

    [Fact, Trait("Tier", "Integration")]
    public void Deduplication_table_stops_growing_but_keeps_more_than_half_of_its_ids()
    {
        var node = new NodeStateHarness(_ => new FloodSettings());
        node.State.Retention.JoinBudget(new MemoryBudget(MiB));

        for (var i = 0UL; i < 900_000; i++)
        {
            node.State.Append(PayloadKind.Bytes, default, new MessageId(1, i), node.Time, out _);
            if (i % 1000 == 0) node.State.Trim();
        }

        Assert.InRange(node.State.SeenCount, 500_000, 800_000);
        Assert.Single(
            node.Logged.Warnings, warning => warning.Contains("flood.seen.max-count", StringComparison.Ordinal));
    }

    [Fact]
    public void Stopped_node_returns_its_share()
    {
        var (large, node) = (Start(new() { CapacityBytes = 60 * MiB }), Start(new() { Capacity = 1 }));
        Append(large, 60);
        Append(node, 10);
        Assert.Equal(0, node.State.Log.RetainedBytes);

        large.State.Retention.LeaveBudget();
        Append(node, 10);

        Assert.Equal(10 * MiB, node.State.Log.RetainedBytes);
    }

    [Fact]
    public void Batches_of_large_messages_are_short_and_the_subscriber_is_told_to_ask_again()
    {
        var node = Start(new FloodSettings { Capacity = 10 });
        Append(node, 10);
        var subscriber = node.State.Subscribers.Add(wantsDrops: true, replay: false);
        Append(node, 5);

        var sizes = new List<int>();
        while (node.State.Subscribers.HasMoreFor(subscriber)) sizes.Add(node.Notices(subscriber).Count);

        Assert.Equal([2, 2, 2, 2, 2], sizes);
    }

    private static Subscriber Subscribe(NodeStateHarness node) =>
        node.State.Subscribers.Add(wantsDrops: false, replay: false);

    private static (long Handled, long Skipped) Drain(NodeStateHarness node, Subscriber subscriber)
    {
        var items = new List<SubscriberDeliveryItem>();
        while (node.Notices(subscriber) is { Count: > 0 } batch) items.AddRange(batch);
        return (items.Count(item => item.Message is not null),
            items.Sum(item => item.Event is SubscriberLagged(var skipped) ? skipped : 0));
    }

    private NodeStateHarness Start(FloodSettings settings)
    {
        var node = new NodeStateHarness(_ => settings);
        node.State.Retention.JoinBudget(_budget);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Appends messages of 1 MiB, one a second.</summary>
    private void Append(NodeStateHarness node, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var id = new MessageId(1, (ulong)node.State.Log.Next);
            node.State.Append(PayloadKind.Bytes, Payload, id, node.Time, out _);
            node.State.Trim();
            foreach (var each in _nodes) each.Advance(TimeSpan.FromSeconds(1));
        }
    }
}

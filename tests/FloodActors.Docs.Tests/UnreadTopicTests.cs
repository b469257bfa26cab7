using System.Collections.Concurrent;
using System.Security.Cryptography;

namespace FloodActors.Docs.Tests;

/// <summary>
/// Tests what docs/guides/several-services.md and docs/reference/topic-rules.md say about a busy topic, <c>clicks</c>,
/// and a service that reads only <c>orders</c>.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class UnreadTopicTests : InFolder
{
    private const int Clicks = 600;

    private readonly ConcurrentQueue<string> _handled = [];

    [Theory]
    [InlineData(null), InlineData("clicks: keep-bytes = 256 KiB")]
    public async Task Unread_topic_evicts_no_unhandled_order(string? rule)
    {
        await using var publisher = Node("publisher", rule, keepBytes: 1 << 20);
        await using var consumer = Node("consumer", rule, keepBytes: 1 << 20);
        await JoinAndStopGroupAsync(publisher, consumer);

        await PublishAsync(publisher, "orders", "waiting", DurabilityLevel.OnPeers(1));
        await PublishClicksAsync(publisher, DurabilityLevel.OnPeers(1));

        // Restart both nodes, so that only their stores have the messages.
        await Task.WhenAll(publisher.Leave(), consumer.Leave());
        consumer.Start();
        await using var member = await ConsumeAsync(consumer);
        await PublishAsync(consumer, "orders", "last", DurabilityLevel.OnDisk);
        await Eventually.Holds(() => _handled.Contains("last"), "the group has handled the last order");
        Assert.Equal(["first", "waiting", "last"], _handled);
    }

    [Theory]
    [InlineData("clicks: keep-count = 50")]
    [InlineData("clicks: keep-bytes = 256 KiB")]
    [InlineData("clicks: store = off")]
    public async Task Returning_node_reports_what_a_rule_removed_although_its_group_gets_every_order(string rule)
    {
        await using var publisher = Node("publisher", rule);
        await using var consumer = Node("consumer", rule);
        await JoinAndStopGroupAsync(publisher, consumer);

        await using var member = await ReturnAfterClicksAsync(publisher, consumer);

        await Eventually.Holds(
            () => member.Status.Problems.Any(problem => problem.Contains("of unknown topics")),
            "the member reports the loss as a problem");
        await Eventually.Holds(() => consumer.Log.Any(line => line.Contains("may have missed")), "the node warns");
        await Eventually.Holds(() => consumer.Events.OfType<MessagesMissed>().Any(), "the node raises the notice");
        Assert.Equal(["first", "before", "after"], _handled);
    }

    [Fact]
    public async Task Rule_keeps_the_orders_that_a_group_on_another_node_has_not_handled()
    {
        await using var publisher = Node("publisher", "orders, clicks: keep-count = 1");
        await using var consumer = Node("consumer", "orders, clicks: keep-count = 1");
        await JoinAndStopGroupAsync(publisher, consumer);
        await Eventually.HoldsAsync(
            async () => await publisher.Flood.Store.ListSubscriptionsAsync() is [{ Name: "$group:shipping" }],
            "the publisher's store follows the group");

        await using var member = await ReturnAfterClicksAsync(publisher, consumer);

        Assert.Equal(["first", "before", "after"], _handled);
    }

    /// <summary>A rule's deletions need their notice, because this reader has really lost messages.</summary>
    [Theory]
    [InlineData(50, true), InlineData(Clicks, false)]
    public async Task Returning_reader_of_the_topic_is_notified_unless_the_rule_covers_its_outage(
        int keepCount, bool isNotified)
    {
        await using var publisher = Node("publisher", $"clicks: keep-count = {keepCount}");
        await using var consumer = Node("consumer", $"clicks: keep-count = {keepCount}");
        ConcurrentDictionary<string, bool> received = [];
        ConcurrentQueue<FloodEvent> notices = [];
        await JoinAndStopGroupAsync(publisher, consumer);
        await SubscribeAsync();
        // With these earlier clicks, both rules delete messages during the outage.
        await PublishClicksAsync(publisher, DurabilityLevel.OnPeers(1));
        await Eventually.Holds(() => received.Count == Clicks, "the earlier clicks are received");

        await using var member = await ReturnAfterClicksAsync(publisher, consumer);
        await SubscribeAsync();

        await Eventually.Holds(
            () => received.Count + consumer.Events.OfType<MessagesMissed>().Sum(one => one.Count) == 2 * Clicks,
            "every click is either received or reported");
        await Eventually.Holds(() => notices.IsEmpty != isNotified, "only a subscription with a loss is notified");
        Assert.Equal(isNotified, received.Count < 2 * Clicks);

        Task SubscribeAsync() => consumer.Flood.SubscribeAsync<string>(
            "clicks", context => Task.FromResult(received[context.Value] = true),
            new() { DurableName = "analytics", OnMessagesLost = notices.Enqueue });
    }

    private RestartableNode Node(string name, string? rule, long keepBytes = 1L << 30) =>
        new(name, Folder, settings => settings with
        {
            Topics = rule is null ? [] : [rule], StoreKeepBytes = keepBytes, Capacity = 10,
            PeerTimeout = Eventually.DefaultTimeout,
        });

    /// <summary>Links the nodes, lets the group handle one order, and stops the group's only member.</summary>
    private async Task JoinAndStopGroupAsync(RestartableNode publisher, RestartableNode consumer)
    {
        publisher.Start();
        consumer.Start();
        await consumer.Flood.ConnectAsync(publisher.Address);
        await using var member = await ConsumeAsync(consumer);
        await PublishAsync(publisher, "orders", "first", DurabilityLevel.OnPeers(1));
        await Eventually.Holds(() => !_handled.IsEmpty, "the group has handled the first order");
    }

    /// <summary>Publishes while the consumer is down, restarts the publisher, and lets the consumer catch up.</summary>
    private async Task<GroupConsumer> ReturnAfterClicksAsync(RestartableNode publisher, RestartableNode consumer)
    {
        await consumer.Leave();
        await PublishAsync(publisher, "orders", "before", DurabilityLevel.OnDisk);
        await PublishClicksAsync(publisher, DurabilityLevel.OnDisk);
        await PublishAsync(publisher, "orders", "after", DurabilityLevel.OnDisk);
        await publisher.Leave();
        publisher.Start();
        consumer.Start();
        var member = await ConsumeAsync(consumer);
        await consumer.Flood.ConnectAsync(publisher.Address);
        await Eventually.Holds(() => _handled.Contains("after"), "the group has handled the last order");
        return member;
    }

    private Task<GroupConsumer> ConsumeAsync(RestartableNode node) => node.Flood.Topic<string>("orders").ConsumeAsync(
        "shipping", context => Task.Run(() => _handled.Enqueue(context.Value)), new() { OrderingKey = _ => "" });

    /// <summary>Publishes 2.4 MB in small steps, so that no single write exceeds a store's limit.</summary>
    private static async Task PublishClicksAsync(RestartableNode node, DurabilityLevel durability)
    {
        for (var click = 1; click <= Clicks; click++)
        {
            await node.Flood.Topic<string>("clicks").PublishAsync(RandomNumberGenerator.GetHexString(4000));
            // A click cannot carry the durability itself, because its topic may have store = off.
            if (click % 25 == 0) await PublishAsync(node, "steps", "", durability);
        }
    }

    private static Task<MessageId> PublishAsync(
        RestartableNode node, string topic, string text, DurabilityLevel durability) =>
        node.Flood.Topic<string>(topic).PublishAsync(
            text, new PublishOptions { Durability = durability with { Timeout = Eventually.DefaultTimeout } });
}

using Akka.Event;
using FloodActors.ScheduledMessages;

namespace FloodActors.Groups.Tests;

/// <summary>A due message leaves the schedule only when a peer has stored it, or no other store exists.</summary>
public sealed class ScheduleCopyTests : InFolder
{
    private const string OrdersOff = "orders: store = off";

    private int _seenMaxCount = new FloodSettings().SeenMaxCount;

    [Fact]
    public async Task Scheduler_publishes_a_topic_that_only_its_peer_stores()
    {
        await using var scheduler = await StartSchedulerAsync(OrdersOff);
        await using var shop = await JoinAsync("shop", scheduler, "ticks: store = off");
        for (var number = 0; number < 20; number++) await ScheduleAsync(shop, number);
        await WaitForCountAsync(shop, 0);
        Assert.Equal(Enumerable.Range(0, 20), await StoredOrdersAsync(shop));
        Assert.Null(await MessageScheduler.FindProblemAsync(scheduler.Flood));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Message_that_no_node_can_store_is_kept_and_reported_until_one_joins()
    {
        await using var scheduler = await StartSchedulerAsync(OrdersOff);
        var log = LogOf(scheduler);
        await using var replica = await JoinAsync("replica", scheduler, OrdersOff);
        await using var author = Create("author").Start();
        var append = author.Orders.PreparePublish(new Order(1, "ann"), new(), default);
        var (id, change) =
            await author.Flood.Services.Schedule.IssueAsync("orders", append, DateTimeOffset.UtcNow, null);
        await scheduler.Flood.Services.Schedule.ChangeAsync(change);
        await Eventually.Holds(() => log.Any(line => line.Contains(id)), "the message is reported");
        Assert.Contains(OrdersOff, await MessageScheduler.FindProblemAsync(scheduler.Flood));
        // The message leaves the memory of both nodes, so a new node cannot catch up on it.
        for (var tick = 0; tick < 10; tick++) await scheduler.Flood.Topic<int>("ticks").PublishAsync(tick);
        await scheduler.Flood.FlushAsync();

        await using var shop = await JoinAsync("shop", scheduler);
        await WaitForCountAsync(scheduler, 0);
        Assert.Equal(1, Assert.Single(await StoredOrdersAsync(shop)));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Published_message_is_kept_and_reported_until_a_peer_stores_it()
    {
        await using var shop = await StartSchedulerAsync();
        var log = LogOf(shop);
        await using var other = await JoinAsync("other", shop, OrdersOff);
        var id = await ScheduleAsync(shop, 1);
        await Eventually.HoldsAsync(
            async () => log.Any(line => line.Contains(id))
                || (await shop.Flood.Services.Schedule.ListAsync()).Count == 0,
            "the second attempt has ended");
        Assert.Single(await shop.Flood.Services.Schedule.ListAsync());
        Assert.Contains("no peer has stored", await MessageScheduler.FindProblemAsync(shop.Flood));

        await using var replica = await JoinAsync("replica", shop);
        await WaitForCountAsync(shop, 0);
        Assert.Equal(1, Assert.Single(await StoredOrdersAsync(shop)));
        Assert.Equal(1, Assert.Single(await StoredOrdersAsync(replica)));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Messages_without_a_copy_are_kept_up_to_a_limit_with_one_warning()
    {
        await using var shop = await StartSchedulerAsync();
        var log = LogOf(shop);
        await using var other = await JoinAsync("other", shop, OrdersOff);
        foreach (var numbers in Enumerable.Range(0, 10_100).Chunk(1000))
            await Task.WhenAll(numbers.Select(number => ScheduleAsync(shop, number)));
        await Eventually.HoldsAsync(async () => (await StoredOrdersAsync(shop)).Length == 10_100, "all are published");
        await Eventually.HoldsAsync(
            async () => (await shop.Flood.Services.Schedule.ListAsync()).Count is 9_999 or 10_000,
            "the excess is removed");
        await Eventually.Holds(() => log.Any(line => line.Contains("now removes")), "the removals are reported");
        Assert.Single(log, line => line.Contains("now removes"));
    }

    [Theory, InlineData(3000, 0), InlineData(300, 300), Trait("Tier", "Integration")]
    public async Task Kept_message_is_removed_before_its_id_can_be_forgotten(int beforeRetry, int afterRetry)
    {
        _seenMaxCount = 1000;
        await using var shop = await StartSchedulerAsync();
        var log = LogOf(shop);
        await using var other = await JoinAsync("other", shop, OrdersOff);
        var id = await ScheduleAsync(shop, 1);
        await Eventually.HoldsAsync(async () => (await StoredOrdersAsync(shop)).Length == 1, "it is published");
        for (var tick = 0; tick < beforeRetry; tick++) await shop.Flood.Topic<int>("ticks").PublishAsync(tick);
        if (afterRetry > 0) await Eventually.Holds(() => log.Any(line => line.Contains(id)), "a retry has kept it");
        for (var tick = 0; tick < afterRetry; tick++) await shop.Flood.Topic<int>("ticks").PublishAsync(tick);
        await WaitForCountAsync(shop, 0);
        Assert.Single(await StoredOrdersAsync(shop));
        await Eventually.Holds(() => log.Any(line => line.Contains("now removes")), "the removal is reported");
    }

    [Fact]
    public async Task Only_the_library_s_own_wait_ends_when_every_store_has_refused()
    {
        await using var shop = Create("shop").Start();
        await using var other = await JoinAsync("other", shop, OrdersOff);
        var until = DurabilityLevel.OnPeers(1) with { Timeout = 2 * Eventually.DefaultTimeout };
        var users = shop.Orders.PublishAsync(new Order(1, "ann"), new() { Durability = until });
        var row = shop.Flood.Services.Deferred.Defer(
            "orders", shop.Orders.PreparePublish(new Order(2, "bob"), new(), default));
        var results =
            await shop.Flood.Services.Deferred.AppendAsync([(row.Kind, row.Header!, row.Body.ToArray())], until)
            .WaitAsync(Eventually.DefaultTimeout);
        Assert.True(results is [Appended { IsOnDisk: true, PeerDisks: 0 }]);
        Assert.False(users.IsCompleted);

        await using var replica = await JoinAsync("replica", shop);
        await users;
    }

    private static IEnumerable<string> LogOf(DurableNode node) =>
        AkkaLogCollector.Of(node.System, typeof(LogEvent)).Messages;

    private static Task<string> ScheduleAsync(DurableNode node, int number) =>
        node.Orders.ScheduleAsync(new Order(number, "ann"), DateTimeOffset.UtcNow);

    private static Task WaitForCountAsync(DurableNode node, int count) => Eventually.HoldsAsync(
        async () => (await node.Flood.Services.Schedule.ListAsync()).Count == count, $"{count} messages are scheduled");

    private static async Task<int[]> StoredOrdersAsync(DurableNode node) =>
        await node.Orders.ReadAsync().Select(order => order.Value.Number).ToArrayAsync();

    /// <summary>Starts the node that runs the scheduler. The task stays there when other nodes join.</summary>
    private async Task<DurableNode> StartSchedulerAsync(params string[] rules)
    {
        var node = Create("scheduler", rules).Start();
        await node.Flood.Topic<int>("start").ScheduleAsync(1, DateTimeOffset.UtcNow);
        await WaitForCountAsync(node, 0);
        return node;
    }

    private async Task<DurableNode> JoinAsync(string name, DurableNode first, params string[] rules)
    {
        var node = Create(name, rules, first.Address).Start();
        await node.Flood.WhenCaughtUpAsync();
        return node;
    }

    private DurableNode Create(string name, string[]? rules = null, params string[] peers) => new(name, Folder, peers)
    {
        IdMode = MessageIdMode.Content, Topics = rules ?? [], LogLevel = "WARNING",
        Configure = settings => settings with
        {
            Capacity = 1, CatchUpWindow = TimeSpan.Zero, SeenMaxCount = _seenMaxCount,
        },
    };
}

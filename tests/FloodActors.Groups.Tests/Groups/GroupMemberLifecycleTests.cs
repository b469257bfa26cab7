using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Members join, leave, die and restart, on real nodes.</summary>
public sealed class GroupMemberLifecycleTests : InFolder
{
    private readonly ConcurrentQueue<(string Node, int Order, long Number)> _handled = new();

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Each_message_is_handled_by_one_member_and_the_others_take_over_when_it_dies()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        await using var third = new DurableNode("third", Folder, first).Start();
        foreach (var node in new[] { first, second, third }) await JoinAsync(node);
        await GroupRebalanceWaiter.UntilAllOwnPartitionsAsync(first, second, third);

        await AppendAsync(first, 0, 300);
        await AllAreHandled(300);
        Assert.Equal(300, _handled.Count);
        Assert.Equal(3, _handled.Select(one => one.Node).Distinct().Count());

        // A member reports its last completions with a short delay.
        foreach (var node in new[] { first, second })
        {
            await Eventually.HoldsAsync(
                async () =>
                    Assert.Single(
                        await node.Flood.Store.ListSubscriptionsAsync()).Behind == 0, "every completion is reported");
        }
        await third.Abort();
        await AppendAsync(second, 300, 300);
        await AllAreHandled(600);
        Assert.Equal(600, _handled.Count);
    }

    [Fact]
    public async Task A_restarted_member_resumes_from_its_checkpoint()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var member = await JoinAsync(node);
        await AppendAsync(node, 0, 100);
        await AllAreHandled(100);
        await member.DisposeAsync();
        // These orders wait until the member is back.
        await AppendAsync(node, 100, 50);
        await node.Flood.LeaveAsync();
        await node.Abort();
        node.Start();
        await JoinAsync(node);
        await AllAreHandled(150);
        await AppendAsync(node, 150, 10);
        await AllAreHandled(160);
        Assert.Equal(160, _handled.Count);
        var numbers = _handled.Select(one => one.Number).Distinct().ToList();
        Assert.Equal(numbers.Order(), numbers);
        Assert.Equal(2, numbers.Count);
    }

    [Fact]
    public async Task A_leaving_member_drains_its_calls_and_nothing_is_repeated()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        var one = await JoinAsync(first);
        await JoinAsync(second);
        var appending = AppendAsync(second, 0, 500);
        await Eventually.Holds(() => _handled.Count > 50, "the members work");
        await one.DisposeAsync();
        await appending;
        await AllAreHandled(500);
        Assert.Equal(500, _handled.Count);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Messages_that_expire_unhandled_are_counted_and_block_nothing()
    {
        const int Orders = 20_050; // more than the window holds
        await using var node = new DurableNode("one", Folder)
        {
            KeepFor = TimeSpan.FromMinutes(1), KeepUnhandled = TimeSpan.Zero,
        }.Start();
        var (read, last) = (0, -1);
        var release = new TaskCompletionSource();
        await node.Orders.ConsumeAsync(
            "deleted",
            async order =>
            {
                await release.Task;
                last = order.Value.Number;
            },
            new()
            {
                OrderingKey = _ =>
                {
                    Interlocked.Increment(ref read);
                    return "one key";
                },
            });
        foreach (var some in Enumerable.Range(0, Orders).Chunk(500))
            await Task.WhenAll(some.Select(number => node.Orders.AppendAsync(new Order(number, "")).OrThrow()));
        await Eventually.Holds(() => read >= 20_000, "the prefetch buffer is full");

        var others = node.Flood.Topic<byte[]>("others");
        for (var i = 0; i < 2_000; i++) await others.PublishAsync([]);
        await node.WhenRetentionHasDeletedOrdersAsync();
        await node.Orders.AppendAsync(new Order(Orders, ""));
        release.SetResult();
        await Eventually.Holds(() => last == Orders, "the last order is handled");
        Assert.InRange(LostMessagesOf("deleted"), 1, Orders);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task A_disposed_member_is_garbage_collected()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var member = await JoinAndLeaveAsync(node);
        await Eventually.Holds(
            () =>
            {
                GC.Collect();
                return !member.IsAlive;
            },
            "the member is collected");
    }

    [Fact]
    public async Task Joining_without_a_store_throws_an_error_that_names_the_setting()
    {
        using var system = Akka.Actor.ActorSystem.Create("plain", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var orders = Flood.Get(system).Topic("orders", OrderJson.Default.Order);
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(
            () => orders.ConsumeAsync("billing", _ => Task.CompletedTask));
        Assert.Contains("flood.store.path", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_that_is_not_stored_is_rejected()
    {
        using var system = Akka.Actor.ActorSystem.Create("plain", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var flood = Flood.Start(system, configure: settings => settings with
        {
            MessageId = MessageIdMode.Sequence, StorePath = Path.Combine(Folder, "flood.db"),
            Topics = ["orders.kept: store = on", "ord*: may-repeat, store = off"],
        });
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(
            () => flood.Topic("orders", OrderJson.Default.Order).ConsumeAsync("billing", _ => Task.CompletedTask));
        Assert.Contains("store = off", refused.Message, StringComparison.Ordinal);
        foreach (var stored in new[] { "others", "orders.kept" })
            await (await flood.Topic(stored, OrderJson.Default.Order).ConsumeAsync("billing", _ => Task.CompletedTask))
                .DisposeAsync();
        await flood.LeaveAsync();
    }

    private static long LostMessagesOf(string group) => ConsumerGroupTests.MetricsOf(group)["flood.subscriber.lost"];

    private async Task<WeakReference> JoinAndLeaveAsync(DurableNode node)
    {
        var member = await JoinAsync(node);
        await member.DisposeAsync();
        return new WeakReference(member.Runner);
    }

    private static async Task AppendAsync(DurableNode node, int from, int count)
    {
        for (var number = from; number < from + count; number++)
            Assert.IsType<Appended>(await node.Orders.AppendAsync(new Order(number, $"customer {number % 20}")));
    }

    private Task<GroupConsumer> JoinAsync(DurableNode node) => node.Orders.ConsumeAsync(
        "billing",
        async order =>
        {
            await Task.Delay(1, order.Cancellation);
            _handled.Enqueue((node.Flood.Settings.NodeName, order.Value.Number, order.FencingToken));
        },
        new() { OrderingKey = order => order.Customer });

    private Task AllAreHandled(int count) => Eventually.Holds(
        () => _handled.Select(one => one.Order).Distinct().Count() == count, $"{count} orders are handled");
}

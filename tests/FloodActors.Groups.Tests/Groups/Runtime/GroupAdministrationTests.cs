using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests the administrative calls of a consumer group while its member runs, after the member has stopped, and after
/// the member's node has gone. The group has handled order 1 and dead-lettered order -1.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class GroupAdministrationTests : InFolder, IAsyncLifetime
{
    private readonly ConcurrentQueue<int> _attempts = new();
    private DurableNode _producer = null!;
    private DurableNode _worker = null!;
    private GroupConsumer _consumer = null!;
    private volatile bool _isFixed;

    private IDeadLetterQueue DeadLetters => _producer.Flood.GroupDeadLetters("orders", "billing");

    public async Task InitializeAsync()
    {
        _producer = new DurableNode("producer", Folder).Start();
        await _producer.Flood.NodesAsync();
        _worker = new DurableNode("worker", Folder, _producer).Start();
        _consumer = await JoinAsync(_worker);
        await _producer.Orders.PublishAsync(new Order(1, "Ann"));
        await _producer.Orders.PublishAsync(new Order(-1, "Bob"));
        await Eventually.HoldsAsync(
            async () => _attempts.Count == 2 && await DeadLetters.CountAsync() == 1, "the dead letter is replicated");
    }

    public async Task DisposeAsync()
    {
        await _worker.DisposeAsync();
        await _producer.DisposeAsync();
    }

    [Theory]
    [InlineData("file", "running")]
    [InlineData("file", "stopped")]
    [InlineData("file", "offline")]
    [InlineData("store", "running")]
    [InlineData("store", "stopped")]
    [InlineData("group", "running")]
    [InlineData("group", "offline")]
    [InlineData("forget", "stopped")]
    public async Task Discarded_dead_letter_is_never_listed_or_retried_again(string call, string member)
    {
        var path = _worker.Flood.Settings.StorePath;
        if (member != "running") await StopMemberAsync();
        if (member == "offline") await _worker.Abort();

        if (call == "file")
            await Eventually.HoldsAsync(async () => await DiscardAsync(path) == 1, "the row is stored and discarded");
        if (call == "store") Assert.Equal(1, await _worker.Flood.Store.DeadLetters("billing", "orders").DiscardAsync());
        if (call == "group") Assert.Equal(1, await DeadLetters.DiscardAsync());
        if (call == "forget") Assert.True(await _worker.Flood.Store.DeleteSubscriptionAsync("billing", "orders"));

        if (member == "offline") _worker.Start();
        if (member != "running") _consumer = await JoinAsync(_worker);
        // A running member learns of a discard from outside after a delay. A starting member must know at once.
        else await Eventually.Holds(() => _consumer.Status.DeadLetters == 0, "the member has seen the discard");
        Assert.Equal(0, await _consumer.DeadLetters.RetryAsync());
        await AssertNothingIsRepeatedAsync();
    }

    [Fact]
    public async Task Discard_in_the_file_of_a_former_member_reaches_the_members_that_replace_it()
    {
        var path = _worker.Flood.Settings.StorePath;
        await StopMemberAsync();
        await _worker.Abort();
        Assert.Equal(1, await DiscardAsync(path));
        using (var file = FloodSetAsideFile.Open(path)) Assert.Empty(await file.SubscribersAsync());

        _worker.Start();
        await Eventually.HoldsAsync(async () => await DeadLetters.CountAsync() == 0, "the discard is replicated");
        await _worker.Abort();

        await using var successor = new DurableNode("successor", Folder, _producer).Start();
        _consumer = await JoinAsync(successor);
        await AssertNothingIsRepeatedAsync();
    }

    [Fact]
    public async Task Retry_in_the_store_of_a_former_member_is_carried_out_by_a_running_member()
    {
        await StopMemberAsync();
        await using var successor = await JoinAsync(_producer);
        _isFixed = true;

        Assert.Equal(1, await _worker.Flood.Store.DeadLetters("billing", "orders").RetryAsync());

        await Eventually.HoldsAsync(
            async () => (await _worker.Flood.ReadDeadLettersAsync("billing", "orders")).Count == 0,
            "the retry has succeeded and the former member's copy is removed");
        Assert.Equal([-1, -1, 1], _attempts.Order());
    }

    [Fact]
    public async Task Group_cannot_be_deleted_while_a_member_runs()
    {
        await Eventually.HoldsAsync(
            async () => await _producer.Flood.GetGroupsAsync() is [{ Members.Count: 1 }], "the member is reachable");

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => DeleteAsync(_producer));
        Assert.Contains("worker", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() => DeleteAsync(_worker));
        Assert.False(await _producer.Flood.Store.DeleteSubscriptionAsync("$group:billing", "orders"));
        Assert.False(await _worker.Flood.Store.DeleteSubscriptionAsync("billing", "orders"));

        Assert.Equal((1, 1), (await DeadLetters.CountAsync(), await _consumer.DeadLetters.CountAsync()));
    }

    [Fact]
    public async Task Forgetting_the_group_name_releases_retention_on_every_node()
    {
        await StopMemberAsync();
        await Eventually.HoldsAsync(
            async () => await _producer.Flood.Store.ListSubscriptionsAsync() is [{ Name: "$group:billing" }],
            "the producer keeps the group's messages");

        Assert.True(await _producer.Flood.Store.DeleteSubscriptionAsync("$group:billing", "orders"));

        await AssertIsDeletedAsync(_producer, _worker);
        Assert.Empty(await _worker.Flood.ReadDeadLettersAsync("billing", "orders"));
    }

    [Fact]
    public async Task Forgetting_the_offset_of_a_former_member_keeps_the_group_and_its_unhandled_messages()
    {
        await StopMemberAsync();
        await _producer.Orders.PublishAsync(new Order(2, "Bob"));

        Assert.True(await _worker.Flood.Store.DeleteSubscriptionAsync("billing", "orders"));

        await Eventually.HoldsAsync(
            async () => await _worker.Flood.GetGroupsAsync() is [{ Lag: 1 }]
                && await _worker.Flood.Store.ListSubscriptionsAsync() is [{ Name: "$group:billing", Behind: > 0 }],
            "the node keeps the unhandled order for the group");
    }

    [Fact]
    public async Task Group_whose_member_died_is_deleted_and_stays_deleted_when_the_old_store_returns()
    {
        await _worker.Abort();
        await Eventually.HoldsAsync(
            async () => await _producer.Flood.GetGroupsAsync() is [{ State: GroupState.NoMembers }],
            "the member is unreachable");

        Assert.True(await DeleteAsync(_producer));
        Assert.False(await DeleteAsync(_producer));
        await AssertIsDeletedAsync(_producer, _worker.Start());

        _consumer = await JoinAsync(_worker);
        await _producer.Orders.PublishAsync(new Order(2, "Bob"));
        await Eventually.Holds(() => _attempts.Contains(2), "the group works again");
        Assert.Equal((0, 1), (await _consumer.DeadLetters.CountAsync(), _attempts.Count(number => number == -1)));
    }

    [Fact]
    public async Task Deleting_a_group_keeps_a_durable_subscription_that_has_taken_over_its_name()
    {
        await StopMemberAsync();
        var handled = new TaskCompletionSource();
        await using (await _worker.Orders.SubscribeAsync(
            order => Task.FromResult(order.Value.Number == 2 && handled.TrySetResult()),
            new SubscriptionOptions { DurableName = "billing" }))
        {
            await _producer.Orders.PublishAsync(new Order(2, "Bob"));
            await handled.Task.WaitAsync(Eventually.DefaultTimeout);
        }

        Assert.True(await DeleteAsync(_worker));

        Assert.Equal("billing", Assert.Single(await _worker.Flood.Store.ListSubscriptionsAsync()).Name);
    }

    [Fact]
    public async Task Dead_letter_has_the_exception_type_and_stack_trace_on_every_node()
    {
        foreach (var queue in new[] { DeadLetters, _consumer.DeadLetters })
        {
            var dead = Assert.Single(await queue.ListAsync());
            Assert.Equal("The order is invalid.", dead.Reason);
            Assert.StartsWith("System.FormatException: The order is invalid.", dead.ExceptionDetails);
            Assert.Contains(nameof(Bill), dead.ExceptionDetails);
        }
    }

    private static async Task<int> DiscardAsync(string path)
    {
        using var file = FloodSetAsideFile.Open(path);
        return await file.QueueOf("billing", "orders", Assert.Fail).DiscardAsync();
    }

    private static Task<bool> DeleteAsync(DurableNode node) => node.Flood.DeleteGroupAsync("orders", "billing");

    private static async Task AssertIsDeletedAsync(params DurableNode[] nodes)
    {
        foreach (var node in nodes)
        {
            await Eventually.HoldsAsync(
                async () => await node.Flood.GetGroupsAsync() is []
                    && await node.Flood.Store.ListSubscriptionsAsync() is [],
                "the node lists neither the group nor its offsets");
        }
    }

    private Task<GroupConsumer> JoinAsync(DurableNode node) => node.Orders.ConsumeAsync(
        "billing", Bill, new() { MaxAttempts = 1, OrderingKey = order => order.Customer });

    private async Task StopMemberAsync()
    {
        await _consumer.DisposeAsync();
        await Eventually.HoldsAsync(
            async () => await _producer.Flood.GetGroupsAsync() is [{ State: GroupState.NoMembers, Lag: 0 }],
            "the member has left");
    }

    private async Task AssertNothingIsRepeatedAsync()
    {
        await Eventually.HoldsAsync(async () => await DeadLetters.CountAsync() == 0, "the discard is replicated");
        await _producer.Orders.PublishAsync(new Order(2, "Bob"));
        await Eventually.Holds(() => _attempts.Contains(2), "a later order is handled");
        Assert.Empty(await _consumer.DeadLetters.ListAsync());
        Assert.Equal([-1, 1, 2], _attempts.Order());
    }

    private Task Bill(MessageContext<Order> order)
    {
        _attempts.Enqueue(order.Value.Number);
        return order.Value.Number < 0 && !_isFixed
            ? throw new FormatException("The order is invalid.") : Task.CompletedTask;
    }
}

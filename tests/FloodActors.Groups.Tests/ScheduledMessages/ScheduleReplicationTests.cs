using System.Collections.Concurrent;
using FloodActors.Keys;
using FloodActors.ScheduledMessages;

namespace FloodActors.Groups.Tests;

/// <summary>Scheduled messages on nodes without a host, across restarts and replacements.</summary>
public sealed class ScheduleReplicationTests : InFolder
{
    private static readonly DateTimeOffset Never = DateTimeOffset.MaxValue;

    [Fact]
    public async Task Message_survives_a_restart_and_the_replacement_of_its_only_store()
    {
        await using var first = Start("first");
        await PauseSchedulerAsync(first);
        await first.Orders.ScheduleAsync(new Order(1, "ann"), DateTimeOffset.UtcNow);
        await first.Abort();
        await using var second = Start("second", first.Start().Address);
        await second.Flood.WhenCaughtUpAsync();
        await Eventually.Holds(() => second.Flood.GetLocalGroups() is [{ Members.Count: 2 }], "both nodes have joined");
        await first.DisposeAsync();
        await second.Flood.ResumeGroupAsync(MessageScheduler.Name);
        await WaitForCountAsync(second, 0);
        Assert.Single(await second.Flood.DataAsync(), entry => entry.Value.Topic == "orders");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Message_and_pause_outlast_the_retention()
    {
        await using var node = new DurableNode("node", Folder)
        {
            KeepFor = TimeSpan.FromMinutes(1), IdMode = MessageIdMode.Content,
            Configure = settings => settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero },
        }.Start();
        await PauseSchedulerAsync(node);
        await node.Orders.ScheduleAsync(new Order(1, "ann"), DateTimeOffset.UtcNow);
        // A small message would share its row with later ones, and expire only with them.
        await node.Orders.PublishAsync(new Order(2, new string('x', 100_000)));
        await node.WhenRetentionHasDeletedOrdersAsync();
        await node.DisposeAsync();

        Assert.Single(await node.Start().Flood.Services.Schedule.ListAsync());
        await node.Flood.ResumeGroupAsync(MessageScheduler.Name);
        await WaitForCountAsync(node, 0);
        Assert.Equal(1, Assert.Single(await node.Orders.ReadAsync().ToListAsync()).Value.Number);
    }

    [Fact]
    public async Task Handler_on_another_node_can_schedule_its_own_id_again()
    {
        await using var first = Start("first");
        await using var second = Start("second", first.Address);
        var handled = new ConcurrentQueue<int>();
        await second.Flood.WhenCaughtUpAsync();
        await using var subscription = await second.Orders.SubscribeAsync(async context =>
        {
            handled.Enqueue(context.Value.Number);
            if (context.Value.Number < 20) await ScheduleAsync(second, context.Value.Number + 1);
        });
        await ScheduleAsync(first, 1);
        await Eventually.Holds(() => handled.Contains(20), "the chain ends");
        Assert.Equal(Enumerable.Range(1, 20), handled);

        static Task ScheduleAsync(DurableNode node, int number) =>
            node.Orders.ScheduleAsync(new Order(number, "ann"), DateTimeOffset.UtcNow, new() { Id = "chain" });
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Peer_that_misses_more_removals_than_there_are_tombstones_keeps_no_message(bool isStopped)
    {
        await using var first = Start("first");
        await using var second = Start("second", first.Address);
        await second.Flood.WhenCaughtUpAsync();
        var ids = await Task.WhenAll(
            Enumerable.Range(0, 100).Select(number => first.Orders.ScheduleAsync(new Order(number, "ann"), Never)));
        await WaitForCountAsync(second, ids.Length);
        if (isStopped) await second.DisposeAsync();
        var removals = await Task.WhenAll(ids.Skip(1)
            .Concat(Enumerable.Range(0, ScheduleIndex.MaxTombstones).Select(number => $"{number}"))
            .Select(id => first.Flood.Services.Schedule.IssueCancellationAsync("orders", id)));
        // One call applies all removals, so the oldest tombstones are evicted before any is sent.
        Assert.True(await first.Flood.Invoke(
            node => removals.All(removal => node.State.Apply(removal.Change, node.At) is null)));
        if (isStopped) second.Start();
        await WaitForCountAsync(second, 1);
        Assert.Equal(ids[0], Assert.Single(await first.Flood.Services.Schedule.ListAsync()).Id);
    }

    [Fact]
    public async Task Node_without_a_store_cannot_schedule_but_can_cancel()
    {
        await using var first = Start("first");
        await using var client = new DurableNode("client", Folder, first)
        {
            IdMode = MessageIdMode.Content, Configure = settings => settings with { StorePath = "" },
        }.Start();
        var error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => client.Orders.ScheduleAsync(new Order(1, "ann"), Never));
        Assert.Contains("needs a store", error.Message);
        var id = await first.Orders.ScheduleAsync(new Order(1, "ann"), Never);
        await WaitForCountAsync(client, 1);
        Assert.True(await client.Flood.CancelScheduledAsync("orders", id));
        Assert.False(await client.Flood.CancelScheduledAsync("orders", id));
        await WaitForCountAsync(first, 0);
    }

    [Fact]
    public async Task Refused_calls_store_nothing_and_start_no_scheduler()
    {
        await using var node = Start("content");
        await using var sequenced = new DurableNode("sequence", Folder).Start();
        var order = new Order(1, "ann");
        await Assert.ThrowsAsync<InvalidOperationException>(() => sequenced.Orders.ScheduleAsync(order, Never));
        await Assert.ThrowsAsync<InvalidOperationException>(() => node.Flood.Topic<int>("a.*").ScheduleAsync(1, Never));
        foreach (var id in new[] { "", "a\n", new string('x', 129) })
            await Assert.ThrowsAsync<ArgumentException>(
                () => node.Orders.ScheduleAsync(order, Never, new() { Id = id }));
        // The value alone fits, but not together with its header and id.
        var large = new byte[node.Flood.Settings.MaxMessageSize - 20];
        var error = await Assert.ThrowsAsync<FloodRejectedException>(
            () => node.Flood.Topic<byte[]>("files").ScheduleAsync(large, Never));
        Assert.Equal(RejectReason.TooLarge, error.Rejection.Reason);
        Assert.Empty(await node.Flood.Services.Schedule.ListAsync());
        Assert.Empty(await node.Flood.GetGroupsAsync());
    }

    private static async Task PauseSchedulerAsync(DurableNode node)
    {
        await node.Flood.Topic<int>("start").ScheduleAsync(1, DateTimeOffset.UtcNow);
        await WaitForCountAsync(node, 0);
        await node.Flood.PauseGroupAsync(MessageScheduler.Name);
    }

    private static Task WaitForCountAsync(DurableNode node, int count) => Eventually.HoldsAsync(
        async () => (await node.Flood.Services.Schedule.ListAsync()).Count == count, $"{count} messages are scheduled");

    private DurableNode Start(string name, params string[] peers) => new DurableNode(name, Folder, peers)
    {
        IdMode = MessageIdMode.Content,
        Configure = settings => settings with { KeysMaxCount = 10 },
    }.Start();
}

using Akka.Actor;
using Akka.Event;

namespace FloodActors.Groups.Tests;

/// <summary>Tests how a consumer group member reports that its node may have missed messages.</summary>
public sealed class GroupLossNoticeTests : InFolder
{
    [Fact]
    public async Task Member_reports_messages_that_its_node_missed_in_its_status_log_and_metrics()
    {
        await using var node = new DurableNode("member", Folder).Start();
        var warnings = Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(LogLevel.WarningLevel);
        node.System.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
        var group = $"group-{Guid.NewGuid():N}";
        await using var consumer = await node.Orders.ConsumeAsync(group, _ => Task.CompletedTask);
        await using var producer = new DurableNode("producer", Folder)
        {
            Configure = settings => settings with
            {
                StorePath = "", Capacity = 10, PeerGrace = TimeSpan.Zero, CatchUpWindow = TimeSpan.Zero,
            },
        }.Start();
        // Messages that were dropped before a new node's first initial sync are history, and not a loss.
        await node.Flood.ConnectAsync(producer.Address);
        await Eventually.HoldsAsync(
            async () => await node.Flood.PeersAsync() is [{ IsCaughtUp: true }], "the initial sync is complete");
        await node.Flood.DisconnectAsync(producer.Address);
        await Eventually.HoldsAsync(
            async () => (await producer.Flood.PeersAsync()).Count == 0, "the producer has forgotten its peer");
        for (var number = 0; number < 50; number++) await producer.Orders.PublishAsync(new Order(number, ""));

        await node.Flood.ConnectAsync(producer.Address);

        await Eventually.Holds(() => !consumer.Status.IsHealthy, "the member reports a problem");
        var problem = Assert.Single(consumer.Status.Problems);
        Assert.Contains("may have missed 40 messages", problem, StringComparison.Ordinal);
        Assert.Equal(1, ConsumerGroupTests.MetricsOf(group)["flood.group.problems"]);
        Warning warning;
        do warning = (Warning)await warnings.ReceiveAsync(Eventually.DefaultTimeout);
        while (!warning.LogSource.Contains(group, StringComparison.Ordinal));
        Assert.Equal(problem, $"{warning.Message}");
    }

    [Fact]
    public void Loss_notices_add_up_and_remain_a_problem_for_five_minutes_while_the_member_keeps_working()
    {
        var node = new GroupMemberTestHarness().Run(5_000);
        node.Member.OnMessagesMissed(3);
        node.Run(60_000).Member.OnMessagesMissed(4);
        node.Publish();

        Assert.Single(node.Run(2_000).Calls);
        node.End(node.Calls[0], HandlerCallOutcome.Succeeded);
        Assert.Contains("missed 7 ", Assert.Single(node.Run(297_000).Member.Status.Problems), StringComparison.Ordinal);
        Assert.Empty(node.Run(3_000).Member.Status.Problems);

        node.Member.OnMessagesMissed(2);
        Assert.Contains("missed 2 ", Assert.Single(node.Member.Status.Problems), StringComparison.Ordinal);
    }
}

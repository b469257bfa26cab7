using Akka.Actor;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that a node has at most one member of a group when joins overlap, fail or are cancelled.</summary>
public sealed class ConcurrentJoinTests : InFolder
{
    [Fact]
    public async Task One_of_several_concurrent_joins_succeeds_and_stopping_it_twice_spares_its_successor()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var joins = Enumerable.Range(0, 4).Select(_ => JoinAsync(node)).ToList();

        await Assert.ThrowsAsync<InvalidOperationException>(
            () => Task.WhenAll(joins).WaitAsync(Eventually.DefaultTimeout));
        var first = await Assert.Single(joins, join => join.IsCompletedSuccessfully);
        await first.DisposeAsync();
        await using var successor = await JoinAsync(node);
        await first.DisposeAsync();
        Assert.Single(node.Flood.GetLocalGroups());
    }

    [Fact]
    public async Task Join_that_waits_for_a_failing_join_makes_its_own_attempt()
    {
        await using var node = new DurableNode("one", Folder).Start();
        // A durable subscription with the group's name makes the creation of a member fail.
        var subscription = await node.Orders.SubscribeAsync(_ => Task.CompletedTask, new() { DurableName = "billing" });

        foreach (var join in Enumerable.Range(0, 4).Select(_ => JoinAsync(node)).ToList())
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(
                () => join.WaitAsync(Eventually.DefaultTimeout));
            Assert.DoesNotContain("already has a member", error.Message, StringComparison.Ordinal);
        }
        Assert.Empty(node.Flood.GetLocalGroups());
        await subscription.DisposeAsync();
        await using var member = await JoinAsync(node);
    }

    [Fact]
    public async Task Join_that_is_cancelled_at_once_leaves_the_group_free()
    {
        await using var node = new DurableNode("one", Folder).Start();
        node.Flood.ExpectPeers(true);
        await Eventually.HoldsAsync(
            async () => !(await node.Flood.StatsAsync()).IsCaughtUp, "the node waits for peers");
        using var cancellation = new CancellationTokenSource();
        var joining = JoinAsync(node, cancellation.Token);
        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
        node.Flood.ExpectPeers(false);
        await using var member = await JoinAsync(node);
    }

    private static Task<GroupConsumer> JoinAsync(DurableNode node, CancellationToken cancellation = default) =>
        node.Orders.ConsumeAsync("billing", node.System.ActorOf(Props.Create<IdleActor>()), cancellation: cancellation);

    private sealed class IdleActor : ReceiveActor;
}

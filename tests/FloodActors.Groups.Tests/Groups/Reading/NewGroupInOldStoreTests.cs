using Akka.Actor.Dsl;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests a group that starts on a node whose store already has a long history.</summary>
public sealed class NewGroupInOldStoreTests : InFolder
{
    [Fact]
    public async Task New_group_misses_nothing_that_retention_deleted_before_it_existed()
    {
        await using var node = new DurableNode("one", Folder)
        {
            KeepBytes = 1 << 20, Configure = settings => settings with { Capacity = 1 },
        }.Start();
        var missed = 0L;
        await node.Flood.SubscribeAsync(node.System.ActorOf(
            actor => actor.Receive<SubscriberMissed>((_, _) => Interlocked.Increment(ref missed))));
        for (var i = 0; i < 300; i++) await node.Flood.Topic<string>("other").PublishAsync(new string('x', 10_000));
        await node.Flood.AppendAsync("stored", DurabilityLevel.OnDisk);
        await Eventually.HoldsAsync(
            () => node.Flood.Invoke(one => one.State.StoredLog.State is { First: > 0, HasMoreToDelete: false }),
            "retention has finished");

        await using var consumer = await node.Orders.ConsumeAsync("billing", _ => Task.CompletedTask);
        await node.Flood.AppendAsync("last", DurabilityLevel.OnDisk);

        Assert.Equal(0, Interlocked.Read(ref missed));
    }

    [Fact]
    public void Resuming_members_and_singleton_tasks_do_not_share_the_pass_of_new_groups()
    {
        var passes = SharedLogReader.SplitIntoPasses(
        [
            Request("jobs", "new", from: 0), Request("jobs", "resumed", from: 9_990),
            Request(null, "task", from: 0), Request("jobs", "behind", from: 5_000),
        ]);

        Assert.Equal(
            ["new behind", "task", "resumed"],
            passes.Select(pass => string.Join(' ', pass.Select(request => request.Group.Name))));
    }

    private static SharedLogReader.Request Request(string? topic, string name, long from) =>
        new(new GroupDefinition(topic, name, "", []), from, Before: 10_000, _ => { }, CancellationToken.None);
}

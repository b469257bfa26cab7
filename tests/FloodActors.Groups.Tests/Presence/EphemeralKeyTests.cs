using System.Collections.Concurrent;
using FloodActors.Presence;

namespace FloodActors.Groups.Tests;

public sealed class EphemeralKeyTests : InFolder
{
    [Fact]
    public async Task Key_is_removed_when_its_last_writer_is_unreachable_and_restored_after_reconnection()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        await using var third = new DurableNode("third", Folder, second).Start();
        // A key whose writer has not been seen as reachable yet would get a much longer grace period.
        var services = await Task.WhenAll(
            new[] { first, second, third }.Select(node => node.Flood.Services.PresenceAsync()));
        await Eventually.Holds(
            () => services.All(presence => presence.EphemeralKeys.ReachableNodes == 3), "all nodes see each other");
        await WriteEphemeral(second, "ann");
        await WriteEphemeral(second, "bob");
        await WriteEphemeral(second, "eve");
        await WriteEphemeral(third, "cid");
        await Users(second).AppendAsync("stays", "dan");
        await UntilKeysAre(first, "ann bob cid dan eve");
        await UntilKeysAre(third, "ann bob cid dan eve");

        await WriteEphemeral(first, "bob"); // bob moves to another node
        await Users(third).AppendAsync("permanent", "eve");
        await Eventually.HoldsAsync(
            async () => (await Users(second).KeyedMessageAsync("bob"))!.Origin == "first"
                && (await Users(second).KeyedMessageAsync("eve"))!.Origin == "third",
            "the second node knows that it no longer owns the keys");
        await Eventually.HoldsAsync(
            async () => (await Users(first).KeyedMessageAsync("eve"))?.Origin == "third"
                && (await Users(third).KeyedMessageAsync("bob"))?.Origin == "first",
            "the second node has forwarded both writes");
        await second.Abort();

        // The first and the third node were connected only through the second.
        await UntilKeysAre(first, "bob dan eve");
        await UntilKeysAre(third, "cid dan eve");
        await Users(third).AppendAsync("permanent", "fay");
        await WriteEphemeral(first, "fay"); // the later write wins
        await Users(third).AppendAsync("permanent", "bob"); // expired on this side only
        await third.Flood.ConnectAsync(first.Address);
        await UntilKeysAre(first, "bob cid dan eve fay");
        await UntilKeysAre(third, "bob cid dan eve fay");
        await Eventually.HoldsAsync(
            async () => (await Users(first).KeyedMessageAsync("bob"))!.Origin == "third"
                && (await Users(third).KeyedMessageAsync("fay"))!.Origin == "first",
            "the latest writes win");
    }

    [Fact]
    public async Task Restarted_node_removes_the_ephemeral_keys_that_it_wrote_before_the_restart()
    {
        await using var other = new DurableNode("other", Folder).Start();
        await other.Flood.NodesAsync();
        await using var node = new DurableNode("node", Folder, other).Start();
        await WriteEphemeral(node, "ann");
        await UntilKeysAre(other, "ann");
        await node.Abort();
        node.Start();
        await node.Flood.NodesAsync();
        await UntilKeysAre(node, "");
        await UntilKeysAre(other, "");
        await WriteEphemeral(node, "ann");
        await UntilKeysAre(other, "ann"); // a removal is certain to supersede only a value that it has seen
        await Users(other).RemoveKeyAsync("ann"); // another node logs the user out
        await UntilKeysAre(node, "");
        await WriteEphemeral(node, "bob");
        await UntilKeysAre(other, "bob");
    }

    [Fact]
    public async Task Isolated_node_that_reconnects_does_not_remove_the_keys_of_the_majority()
    {
        await using var owner = new DurableNode("owner", Folder).Start();
        await using var observer = new DurableNode("observer", Folder, owner).Start();
        await using var isolated = new DurableNode("isolated", Folder).Start();
        await isolated.Flood.ConnectAsync(observer.Address);
        var updates = new ConcurrentQueue<FloodMessage>();
        await Users(observer).OnEachAsync(update => updates.Enqueue(update.Message), new() { IncludeRemovals = true });
        await observer.Flood.NodesAsync();
        await WriteEphemeral(owner, "ann");
        var written = (await Users(owner).KeyedMessageAsync("ann"))!.Id;
        await WriteEphemeral(isolated, "bob");
        await UntilKeysAre(isolated, "ann bob");
        await UntilKeysAre(owner, "ann bob");
        var presence = await owner.Flood.Services.PresenceAsync();
        await Eventually.Holds(() => presence.EphemeralKeys.ReachableNodes == 3, "the owner has seen all nodes");

        await isolated.Flood.DisconnectAsync(observer.Address);
        await UntilKeysAre(isolated, "bob");
        await UntilKeysAre(owner, "ann");
        await Eventually.HoldsAsync(
            async () => await Users(observer).KeyedMessageAsync("ann") is { } ann && ann.Id != written,
            "the observer has the owner's renewal");
        await isolated.Flood.ConnectAsync(observer.Address);
        await UntilKeysAre(isolated, "ann bob");
        await Users(isolated).AppendAsync("marker", "end");
        await Eventually.Holds(() => updates.Any(update => update.Key == "end"), "the observer has all updates");

        Assert.DoesNotContain(updates, update => update is { Key: "ann", IsRemoval: true });
    }

    [Fact]
    public async Task Renewal_does_not_resurrect_a_removed_key()
    {
        await using var node = new DurableNode("node", Folder).Start();
        var first = Assert.IsType<Appended>(await Users(node).AppendAsync("here", "ann")).Id;
        var second = Assert.NotNull(await Users(node).RenewAsync("ann", first));
        Assert.Equal("here", (await Users(node).KeyedMessageAsync("ann"))!.AsText());
        Assert.Null(await Users(node).RenewAsync("ann", first));
        await Users(node).RemoveKeyAsync("ann");
        Assert.Null(await Users(node).RenewAsync("ann", second));
        Assert.Null(await Users(node).KeyedMessageAsync("ann"));
    }

    [Theory]
    [InlineData("a b c", "a b", "a b", true)]
    [InlineData("a b c", "a b", "a", false)] // An isolated node loses its links one at a time.
    [InlineData("a b", "a", "a", false)]
    [InlineData("a b c", "a b", "a b c", false)]
    public void Ephemeral_keys_are_renewed_after_a_node_loss_only_if_a_strict_majority_remains(
        string before, string during, string after, bool renews)
    {
        var tracker = new PartitionMajorityTracker();
        Assert.False(tracker.HasKeptMajority([.. before.Split(' ')], 0));
        Assert.False(tracker.HasKeptMajority([.. during.Split(' ')], 100));
        Assert.Equal(renews, tracker.HasKeptMajority([.. after.Split(' ')], 100 + PartitionMajorityTracker.SettleMs));
        Assert.False(tracker.HasKeptMajority([.. after.Split(' ')], 5_000));
    }

    [Theory, InlineData(20), InlineData(200)]
    public async Task Topics_whose_ephemeral_keys_are_gone_keep_no_subscription(int topics)
    {
        await using var node = new DurableNode("node", Folder).Start();
        await WriteEphemeral(node, "ann");
        var before = await CountSubscriptions();

        await Task.WhenAll(Enumerable.Range(0, topics).Select(async number =>
        {
            var room = node.Flood.Topic($"room.{number}", FloodCodec.Text);
            await Task.WhenAll(room.SetEphemeralAsync("ann", "here"), room.SetEphemeralAsync("bob", "here"));
            await room.SetEphemeralAsync("ann", "away");
            await Assert.ThrowsAnyAsync<ArgumentException>(() => room.SetEphemeralAsync(new('x', 200), "here"));
            await room.RemoveKeyAsync("ann");
            await room.AppendAsync("permanent", "bob");
        }));

        await Eventually.HoldsAsync(async () => await CountSubscriptions() == before, "the observers have ended");

        Task<int> CountSubscriptions() => node.Flood.Invoke(owner => owner.State.Subscribers.Count);
    }

    [Fact]
    public async Task Expired_key_is_restored_after_the_other_keys_of_its_topic_were_removed()
    {
        await using var node = new DurableNode("node", Folder).Start();
        await WriteEphemeral(node, "ann");
        await Users(node).RemoveKeyAsync("ann");
        await WriteEphemeral(node, "bob");
        await WriteEphemeral(node, "eve");
        await Users(node).RemoveKeyAsync("eve");

        await Users(node).ExpireAsync("bob", (await Users(node).KeyedMessageAsync("bob"))!.Id);

        await UntilKeysAre(node, "bob");
    }

    private static FloodTopic<string> Users(DurableNode node) => node.Flood.Topic("users", FloodCodec.Text);

    private static async Task WriteEphemeral(DurableNode node, string key) =>
        await Users(node).SetEphemeralAsync(key, "here");

    private static Task UntilKeysAre(DurableNode node, string keys) => Eventually.HoldsAsync(
        async () => string.Join(' ', (await Users(node).KeyedMessagesAsync()).Select(user => user.Key).Order()) == keys,
        $"the keys are: {keys}");
}

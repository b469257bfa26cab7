namespace FloodActors.Groups.Tests;

/// <summary>Healthy messages among many bad ones, with the default options and under virtual time.</summary>
public sealed class BadBatchTests
{
    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly HandlerCallResult Failure = new(HandlerCallOutcome.Failed);
    private static readonly DeliveryPolicy Defaults = new ConsumerOptions<Order>().ToPolicy();

    [Theory, Trait("Tier", "Integration")]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Fifty_healthy_messages_among_800_bad_ones_finish_within_30_seconds(int members) =>
        Assert.All(Enumerable.Range(0, 20), seed =>
        {
            var random = new Random(seed);
            var group = new GroupTestCluster(Defaults).Add(members).Run(3_000);
            var all = Enumerable.Range(0, 850).Select(_ => group.Publish()).ToArray();
            var healthy = all.Skip(random.Next(801)).Take(50).ToHashSet();
            foreach (var node in group.Nodes) node.Handler = call => healthy.Remove(call.Item.Id) ? Success : Failure;

            for (var second = 0; second < 30 && healthy.Count > 0; second++) group.Run(1_000);

            Assert.True(healthy.Count == 0, $"Seed {seed}: {healthy.Count} healthy messages still wait.");
        });

    [Fact]
    public void One_successful_probe_releases_the_healthy_messages_that_are_scattered_among_bad_ones() =>
        Assert.All(Enumerable.Range(0, 20), seed =>
        {
            var node = new GroupMemberTestHarness(Defaults);
            var all = Enumerable.Range(0, 850).Select(_ => node.Publish()).ToArray();
            new Random(seed).Shuffle(all);
            var healthy = all[..50].ToHashSet();
            node.Handler = call => healthy.Remove(call.Item.Id) ? Success : Failure;
            node.Run(5_000);
            for (var left = healthy.Count; left > 0 && healthy.Count == left && node.Now < 850_000;) node.Run(1_000);

            node.Run(2_000);

            Assert.True(healthy.Count == 0, $"Seed {seed}: {healthy.Count} healthy messages still wait.");
        });

    /// <summary>Until a first call succeeds, no member can tell the bad messages from an outage.</summary>
    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Scattered_healthy_messages_finish_within_30_seconds_if_any_call_succeeds(int members) =>
        Assert.All(Enumerable.Range(0, 20), seed =>
        {
            var group = new GroupTestCluster(Defaults).Add(members).Run(3_000);
            var all = Enumerable.Range(0, 850).Select(_ => group.Publish()).ToArray();
            new Random(seed).Shuffle(all);
            var healthy = all[..50].ToHashSet();
            foreach (var node in group.Nodes) node.Handler = call => healthy.Remove(call.Item.Id) ? Success : Failure;

            for (var second = 0; second < 30 && healthy.Count > 0; second++) group.Run(1_000);

            Assert.True(
                healthy.Count == 0 || (healthy.Count == 50 && members == 1),
                $"Seed {seed}: {healthy.Count} healthy messages still wait.");
        });

    [Theory]
    [InlineData(1), InlineData(3)]
    public void Outage_after_a_poison_message_leaves_most_of_a_backlog_untried(int members)
    {
        var group = new GroupTestCluster(Defaults).Add(members).Run(3_000);
        var all = Enumerable.Range(0, 2_000).Select(_ => group.Publish()).ToArray();
        var healthy = all[1..200].ToHashSet();
        foreach (var node in group.Nodes) node.Handler = call => healthy.Remove(call.Item.Id) ? Success : Failure;

        var calls = group.Run(20_000).Nodes.Sum(node => node.Calls.Count);

        Assert.InRange(calls, 200, 200 + (members * 200));
    }

    [Fact]
    public void Outage_that_returns_after_a_short_recovery_pauses_the_member_again()
    {
        var node = new GroupMemberTestHarness(Defaults) { Handler = _ => Failure };
        for (var i = 0; i < 850; i++) node.Publish();
        var recoveredAt = node.Run(10_000).Calls.Count;
        node.Handler = _ => node.Calls.Count <= recoveredAt + 20 ? Success : Failure;

        Assert.InRange(node.Run(30_000).Calls.Count - recoveredAt, 20, 100);
        Assert.Equal(GroupState.Paused, node.Member.Status.State);
    }
}

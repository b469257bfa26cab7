using FloodActors.Storage;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// A topic that is configured not to be stored leaves gaps in the stored log. They must not count as message loss.
/// </summary>
public sealed class UnstoredTopicTests
{
    private const string Topic = RandomSchedule.TransientTopic;

    [Fact]
    public void Store_that_counts_gaps_of_an_unstored_topic_as_losses_is_detected()
    {
        for (var seed = 1UL; seed <= 5000; seed++)
        {
            var options = RandomSchedule.Create(seed, Weather.Rough);
            if (options.Disks.Count == 0
                || !options.Appends.Any(append => append.Topic == RandomSchedule.TransientTopic))
                continue;
            if (Simulator.Run(options, new CountsGapsAsLosses()).Broken is not { } broken) continue;
            Assert.Equal(Guarantee.Everywhere, broken.Guarantee);
            Assert.Null(Simulator.Run(options).Broken);
            return;
        }
        Assert.Fail("No random simulation detected the injected bug.");
    }

    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public void Peer_that_does_not_store_the_topic_is_no_copy(MessageIdMode ids)
    {
        var world = StoreScenarios.Run(WithDifferingRules(ids));
        Assert.Equal([1, 1, 0], world.Nodes.Select(node => node!.Warnings.Count));
    }

    [Fact, Trait("Tier", "Integration")]
    public void Random_schedules_that_wait_for_peers_with_differing_rules_keep_every_guarantee()
    {
        var schedules = Enumerable.Range(1, 20_000).Select(seed => RandomSchedule.Create((ulong)seed, Weather.Rough))
            .Where(options => options.Appends.Any(one => one is { Topic: Topic, Until.Peers: > 0 })
                && options.Disks.Any(node => options.NodeSettings[node].WhyNotStored(Topic) is not null))
            .Take(40).ToList();
        Assert.NotEmpty(schedules);
        Assert.All(schedules, options => Simulator.Run(options).Verify());
    }

    /// <summary>Node 0 waits for both of its peers, of which node 1 does not store the topic.</summary>
    private static SimulationOptions WithDifferingRules(MessageIdMode ids)
    {
        var options = StoreScenarios.WithStores(Topology.Star(3), 50, 0, 1, 2);
        var settings = options.Settings with { MessageId = ids };
        var until = DurabilityLevel.OnPeers(2) with { Timeout = StoreScenarios.Second };
        return options with
        {
            Settings = settings,
            NodeSettings =
                new Dictionary<int, FloodSettings> { [1] = settings with { Topics = [$"{Topic}: store = off"] } },
            Appends = [.. options.Appends.Select(append => append with { Topic = Topic, Until = until })],
        };
    }

    private sealed class CountsGapsAsLosses : Mutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { Unstored = 0 };
    }
}

using FloodActors.Overlays;
using Xunit.Abstractions;

namespace FloodActors.Discovery.Tests;

/// <summary>Tests how nodes choose links among discovered addresses, under churn and in virtual time.</summary>
public sealed class DiscoveredPeerSelectorTests(ITestOutputHelper output)
{
    private static readonly DiscoverySettings Settings = new() { ServiceName = "flood" };

    /// <summary>Time for the overlay to converge: two lookups, plus the timeout for missing links.</summary>
    private const int SettleSeconds = 40;

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5)]
    [Trait("Tier", "Integration")]
    public void Overlay_stays_connected_with_bounded_degree_under_churn(int seed)
    {
        output.WriteLine($"seed {seed}");
        var random = new Random(seed);
        var world = new DiscoverySimulation(seed, Settings);
        world.Join(random.Next(1, 60));
        var steps = 0;
        while (steps < 2000)
        {
            switch (random.Next(4))
            {
                case 0 when world.Alive.Count < 120: world.Join(random.Next(1, 10)); break;
                case 1 when world.Alive.Count > 12: world.Kill(
                    world.PickRandom(random.Next(1, 10)), deregister: true); break;
                case 2 when world.Alive.Count > 12: world.Kill(
                    world.PickRandom(random.Next(1, 10)), deregister: false); break;
                default: world.DeregisterDeadNodes(); break;
            }
            world.Step(SettleSeconds);
            steps += SettleSeconds;
            Assert.True(world.IsConnected(),
                $"seed {seed}, step {steps}: the network of {world.Alive.Count} nodes is partitioned");
            Assert.True(world.LargestDegree() <= MaxDegree,
                $"seed {seed}, step {steps}: a node has {world.LargestDegree()} links");
        }
    }

    [Theory]
    [InlineData(0.3), InlineData(0.6), InlineData(0.9)]
    [Trait("Tier", "Integration")]
    public void Stale_addresses_of_dead_nodes_do_not_partition_the_overlay(double share)
    {
        var world = new DiscoverySimulation(7, Settings with { Grace = TimeSpan.FromDays(1) });
        world.Join(100);
        world.Step(SettleSeconds);
        world.Kill(world.PickRandom((int)(100 * share)), deregister: false);
        // Nodes connect to their neighbours on hash rings. The live node on each side of a run of dead nodes gives up
        // on one dead address in every two Patience timeouts.
        world.Step(40 * (int)(2 * Settings.Patience.TotalSeconds));
        Assert.True(world.IsConnected());
        Assert.True(world.LargestDegree() <= MaxDegree, $"a node has {world.LargestDegree()} links");
    }

    [Fact]
    public void Links_are_stable_when_membership_does_not_change()
    {
        var world = new DiscoverySimulation(3, Settings);
        world.Join(50);
        world.Step(SettleSeconds);
        var links = world.Links();
        world.Step(600);
        Assert.True(links.SetEquals(world.Links()));
    }

    [Fact]
    public void Failed_lookups_do_not_change_links()
    {
        var world = new DiscoverySimulation(4, Settings);
        world.Join(30);
        world.Step(SettleSeconds);
        var links = world.Links();
        world.Fails = _ => true;
        world.Step(10 * (int)Settings.Grace.TotalSeconds);
        Assert.True(links.SetEquals(world.Links()));
    }

    [Fact]
    public void Missing_address_is_kept_within_the_grace_period_and_dropped_after_it()
    {
        var world = new DiscoverySimulation(5, Settings);
        world.Join(30);
        world.Step(SettleSeconds);
        var (links, gone) = (world.Links(), world.PickRandom(1).Single());
        var other = world.Alive.First(name => name != gone);
        world.Omits = name => name == gone;
        world.Step((int)Settings.Grace.TotalSeconds / 2);
        world.Omits = _ => false;
        world.Step(SettleSeconds);
        Assert.True(links.SetEquals(world.Links()));

        world.Kill([gone], deregister: true);
        world.Step((int)(Settings.Grace + 3 * Settings.Interval).TotalSeconds);
        Assert.DoesNotContain(gone, world[other].Others);
        Assert.DoesNotContain(world.Links(), link => link.Item1 == gone || link.Item2 == gone);
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Partial_lookup_results_close_no_link(int seed)
    {
        var world = new DiscoverySimulation(seed, Settings) { MaxLookupResults = 3 };
        world.Join(10);
        world.Step(1000);
        var links = world.Pairs();
        Assert.Equal(10 * 9 / 2, links.Count);
        for (var lookup = 0; lookup < 60; lookup++)
        {
            world.Step((int)Settings.Interval.TotalSeconds);
            Assert.True(links.SetEquals(world.Pairs()), $"seed {seed}, lookup {lookup}");
        }
    }

    [Fact]
    public void Node_missing_from_the_lookup_result_dials_immediately()
    {
        var peers = Settings.CreateSelector("z:1");
        peers.OnFound(new HashSet<string> { "a:1", "b:1" }, 0);
        Assert.Equal(["a:1", "b:1"], peers.Reconcile(new HashSet<string>(), 0).Dial.Order());
        // A node that finds its own address in the lookup result waits for nodes with lower addresses to dial it first.
        var named = Settings.CreateSelector("z:1");
        named.OnFound(new HashSet<string> { "a:1", "z:1" }, 0);
        Assert.Empty(named.Reconcile(new HashSet<string>(), 0).Dial);
        Assert.Equal(["a:1"], named.Reconcile(new HashSet<string>(), 3000).Dial);
    }

    private static int MaxDegree => Math.Max(Settings.CompleteUpTo - 1, 2 * Settings.Cycles);
}

using FloodActors.Peers;

namespace FloodActors.Simulation.Tests;

/// <summary>Tests the cross-region traffic and latency of a network whose nodes are in distant regions.</summary>
public sealed class RegionsTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Apart = Second / 25;

    [Theory, Trait("Tier", "Integration")]
    [InlineData(1.0)]
    [InlineData(0.05)]
    public void Message_enters_each_region_once_with_minimal_latency(double interval)
    {
        const int messages = 400;
        var report = Simulator.Run(ThreeRegionsOfFour().WithAppends(messages, 200, 2 * Second, interval * Second))
            .Verify();
        Assert.InRange(report.SecondHalf!.Crossings / (messages / 2.0), 2, 2.5);
        Assert.InRange(report.SecondHalf.MedianDelay, TimeSpan.Zero, Apart + (Second / 1000));
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(1.0, 100)]
    [InlineData(0.05, 5)]
    [InlineData(0.05, 400)]
    public void Keyed_value_enters_each_region_once(double interval, int keys)
    {
        const int values = 400;
        var options = ThreeRegionsOfFour() with
        {
            Keys =
            [
                .. Enumerable.Range(0, values).Select(
                    i => new SimulatedKeyWrite((2 + (i * interval)) * Second, i % 3 * 4, i % keys, 200)),
            ],
        };
        Assert.InRange(Simulator.Run(options).Verify().ValueCrossings / (values / 2.0), 2, 2.5);
    }

    [Fact]
    public void Nearby_peer_that_stalls_during_an_RTT_probe_stays_nearby()
    {
        // Probes are sent about 2.5 and 4.5 s after the start, and the next one 4 s later.
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(3),
            Network = new() { Latency = TimeSpan.FromMicroseconds(100) },
            Appends = [.. Enumerable.Range(0, 140).Select(i => new SimulatedAppend(i * Second / 20, i % 3, 200, i))],
            Faults = [new FreezeFault(4 * Second, 1.5 * Second, 1)],
        });
        List<long> roundTrips = [];
        world.Later(SimWorld.Micros(6.5 * Second), () => roundTrips.AddRange(
            world.Alive.SelectMany(node => node.Node.State.Peers).Select(peer => peer.Rtt.RoundTripMs)));

        world.Run().Verify();

        Assert.Equal(6, roundTrips.Count);
        Assert.All(roundTrips, ms => Assert.InRange(ms, 1, RttEstimator.NearMs - 1));
    }

    [Fact, Trait("Tier", "Integration")]
    public void Messages_are_rerouted_when_any_node_between_regions_crashes()
    {
        var gateways = 0;
        for (var node = 1; node < 12; node++)
        {
            var options = ThreeRegionsOfFour() with
            {
                Appends =
                [
                    .. Enumerable.Range(0, 100).Select(i => new SimulatedAppend((1 + (i * 0.1)) * Second, 0, 200, i)),
                ],
                Faults = [new CrashFault(8 * Second, Second, node, Restarts: false)],
            };
            var report = Simulator.RunBesideFlood(options).Verify();
            Assert.InRange(report.RepairTime!.Value, TimeSpan.Zero, Second / 2);
            if (report.RepairTime > Apart) gateways++;
        }
        // Exactly two crashes delay messages: in each of the two remote regions, one node was the gateway for all of
        // them.
        Assert.Equal(2, gateways);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public void Random_multi_region_schedules_meet_all_deadlines()
    {
        for (var seed = 1UL; seed <= 50; seed++) Simulator.Run(RandomSchedule.BetweenRegions(seed)).Verify();
    }

    [Fact]
    public void Distant_relay_is_pruned_although_its_copies_often_arrive_before_those_of_the_nearby_parent()
    {
        var options = RandomSchedule.Create(84000091699, Weather.Good);
        Assert.Equal((6, 3), (options.Topology.Nodes, options.Regions));
        Assert.Equal(2 * 50, Simulator.Run(options).Verify().SecondHalf!.Crossings);
    }

    [Fact, Trait("Tier", "Integration")]
    public void Key_updates_from_distant_nodes_cause_no_extra_cross_region_messages()
    {
        var options = RandomSchedule.BetweenRegions(4900073507);
        Assert.Equal((16, 4, 118), (options.Topology.Nodes, options.Regions, options.Keys.Count));
        Assert.Equal(3 * 59, Simulator.Run(options).Verify().SecondHalf!.Crossings);
    }

    [Fact]
    public void Redundant_cross_region_sends_stop_even_if_a_key_update_precedes_the_first_latency_measurement()
    {
        var options = RandomSchedule.BetweenRegions(5010740, isSmall: true);
        Assert.Equal((6, 2, 100), (options.Topology.Nodes, options.Regions, options.Keys.Count));
        Assert.Equal(50, Simulator.Run(options).Verify().SecondHalf!.Crossings);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public void At_least_one_in_fifteen_random_fault_free_scenarios_exercises_the_cross_region_traffic_check()
    {
        var count = Enumerable.Range(1, 600).Select(seed => RandomSchedule.Create((ulong)seed, Weather.Good))
            .Where(options => options.Regions > 1).Select(options => new SimWorld(options))
            .Count(world => world.Run().Broken is null && world.Oracle.Efficiency.HasCheckedRegionCrossings);
        Assert.InRange(count, 40, 600);
    }

    private static SimulationOptions ThreeRegionsOfFour() => new()
    {
        Topology = Topology.Complete(12),
        Regions = 3,
        Settings = new FloodSettings { Capacity = 1000 },
        Network = new NetworkConditions { Latency = Second / 5000, Jitter = Second / 5000, BetweenRegions = Apart },
    };
}

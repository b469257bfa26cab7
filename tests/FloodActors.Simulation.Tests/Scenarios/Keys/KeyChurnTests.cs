namespace FloodActors.Simulation.Tests;

/// <summary>
/// Tests TTL expiry and explicit early expiry of keys between distant nodes with small key quotas. The simulator's
/// invariant checkers make most assertions.
/// </summary>
public sealed class KeyChurnTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly SimulationOptions DistantPair = new()
    {
        Topology = Topology.Line(2),
        Regions = 2,
        Network = new NetworkConditions { Jitter = Second / 200, BetweenRegions = Second / 25 },
        BothEndsDial = true,
    };

    [Fact]
    public void High_latency_late_joiner_accepts_every_key_of_a_topic_that_is_at_its_key_limit() =>
        Simulator.Run(DistantPair with
    {
        Settings = new FloodSettings { Topics = ["t0: keys = 20"] },
        HasRoomForAllKeys = true,
        // Each key is written a millisecond after the expiry that makes room for it.
        Keys =
        [
            .. Enumerable.Range(0, 100).Select(i =>
                new SimulatedKeyWrite(
                    (1 + (i * 0.1)) * Second, Node: 0, Key: 2 * i, Size: 1) { Lifetime = 1.999 * Second }),
        ],
        Faults = [new LeaveFault(Second / 2, 2 * Second, Node: 1, Restarts: true)],
    }).Verify();

    [Fact]
    public void Value_that_expires_by_a_wrong_clock_during_a_partition_is_reissued_on_all_nodes()
    {
        var world = new SimWorld(DistantPair with
        {
            Disks = new HashSet<int> { 1 },
            Subscribers = [new DurableSubscriptionSpec(1, "s", "t0")],
            Keys = [new SimulatedKeyWrite(Second, Node: 0, Key: 0, Size: 1) { Lifetime = TimeSpan.FromHours(1) }],
            // The restart corrects the clock, so the node estimates that the value has about a second left.
            Faults =
            [
                new ClockFault(Second / 2, Node: 1, By: (3 * Second) - TimeSpan.FromHours(1)),
                new CrashFault(2 * Second, Second, Node: 1, Restarts: true),
                new PartitionFault(2 * Second, 4 * Second, 1),
            ],
        });

        world.Run().Verify();

        var history = world.Alive.Single(node => node.Index == 1).Record.KeyValues;
        Assert.Equal([true, false], history.TakeLast(2).Select(update => update.IsRemoval));
        Assert.All(world.Alive, node => Assert.Equal(history[^1].Id, Assert.Single(node.Node.State.Keys.Latest()).Id));
    }

    [Fact]
    public void Expiry_that_a_write_replaces_within_the_same_step_counts_as_a_conflated_update() =>
        Simulator.Run(RandomSchedule.Create(82000096950, Weather.Rough)).Verify();

    [Theory]
    [InlineData(12), InlineData(40)]
    public void Early_key_expiries_reach_a_high_latency_peer_while_key_churn_evicts_tombstones(int maxKeys)
    {
        var sessions = Enumerable.Range(0, 8).Select(
            i => new SimulatedKeyWrite(
                2 * Second, Node: 0, i, Size: 1) { Lifetime = TimeSpan.FromHours(1) }).ToList();
        var world = new SimWorld(DistantPair with
        {
            Settings = new FloodSettings { KeysMaxCount = maxKeys },
            Keys =
            [
                .. sessions,
                .. sessions.Select(key => key with { At = (5 + (key.Key * 0.11)) * Second, Revokes = true }),
                .. Enumerable.Range(0, 500).Select(i => new SimulatedKeyWrite(
                    (2 + (i * 0.01)) * Second, Node: 0, Key: 100 + i, Size: 1) { Lifetime = Second / 200 }),
            ],
        });
        world.Run().Verify();
        Assert.All(world.Alive, node => Assert.Empty(node.Node.State.Keys.Latest()));
    }
}

using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Simulates floods whose stores hold several times their deduplication window. The stores are then replaced or stay
/// away for long, and each must end up with the same messages as if it had been running all the time.
/// </summary>
public sealed class AgedFloodTests
{
    private const int Window = 1000;
    private const int History = 3 * Window;

    public static TheoryData<int> Seeds =>
    [
        .. Enumerable.Range(
            1, int.TryParse(Environment.GetEnvironmentVariable("FLOOD_AGED_SCHEDULES"), out var count) ? count : 12),
    ];

    [Theory, MemberData(nameof(Seeds))]
    [Trait("Tier", "Integration")]
    public void Every_store_has_every_message_once_after_a_rollout(int seed)
    {
        var options = Draw((ulong)seed);
        AssertStoresAreComplete(Run(options));
    }

    [Fact]
    public void Message_keeps_its_age_through_several_copies()
    {
        var world = Run(Aged(Topology.Line(2), 0, 1) with
        {
            Faults = [.. Enumerable.Range(1, 4).SelectMany(turn => Replace(turn % 2, 50 * turn * Second))],
        });

        // The first message was published after 1 s, and its last copy was made after about 202 s.
        Assert.InRange(Stored(world, 0)[0].AgeOnArrival.Seconds, 190, 202);
    }

    [Fact]
    public void Wrong_clock_at_a_restart_makes_no_message_older_on_another_node()
    {
        var world = Run(Aged(Topology.Line(2), 0, 1) with
        {
            Faults =
            [
                new ClockFault(Second / 2, Node: 0, TimeSpan.FromDays(-20)),
                new LeaveFault(20 * Second, Second, Node: 0, Restarts: true),
                .. Replace(1, 60 * Second),
            ],
        });

        Assert.InRange(Stored(world, 1)[0].AgeOnArrival.Seconds, 50, 62);
    }

    [Theory, InlineData(0, 0), InlineData(0, -20), InlineData(1, -20), InlineData(1, 20)]
    public void Copy_from_a_returned_node_includes_no_more_than_its_downtime(int skewedNode, int skewDays)
    {
        // The clock of node 0 is wrong before its absence, and that of node 1 from the middle of it.
        var world = Run(Aged(Topology.Line(2), 0, 1) with
        {
            Faults =
            [
                new ClockFault((0.5 + (50 * skewedNode)) * Second, skewedNode, TimeSpan.FromDays(skewDays)),
                new LeaveFault(20 * Second, 200 * Second, Node: 0, Restarts: true),
                .. Replace(1, 240 * Second),
            ],
        });

        // A peer whose clock is behind does not confirm the downtime.
        var expected = (skewedNode, skewDays) is (1, < 0) ? 40 : 240;
        Assert.InRange(Stored(world, 1)[0].AgeOnArrival.Seconds, expected - 10, expected + 2);
    }

    [Fact]
    public void Copies_do_not_count_towards_the_hop_limit()
    {
        var options = WithStores(Topology.Line(2), appends: 50, 0, 1);
        AssertStoresAreComplete(Run(options with
        {
            Settings = options.Settings with { MaxHops = 2 },
            Faults = [.. Enumerable.Range(1, 4).SelectMany(turn => Replace(turn % 2, 90 * turn * Second))],
        }));
    }

    [Fact]
    public void Values_that_two_nodes_appended_at_once_are_not_stored_again_after_a_rollout()
    {
        var options = Aged(Topology.Complete(3), 0, 1, 2);
        AssertStoresAreComplete(Run(options with
        {
            Appends =
            [
                .. options.Appends.Select(append => append with { Node = append.Content < 100 ? 0 : append.Node }),
                .. options.Appends.Take(100).Select(append => append with { Node = 1 }),
            ],
            Faults = [.. Replace(2, 20 * Second), .. Replace(0, 40 * Second), .. Replace(1, 60 * Second)],
        }));
    }

    private static SimulationOptions Draw(ulong seed)
    {
        var random = new SeededRandom(seed);
        var stores = 2 + random.Next(3);
        var nodes = stores + random.Next(2);
        var topology = random.Chance(0.7) ? Topology.Complete(nodes) : Topology.Line(nodes);
        var options = Aged(topology, [.. Enumerable.Range(0, stores)]);
        List<SimulatedFault> faults = [];
        // One node misses nearly the whole history, and returns with its store.
        if (random.Chance(0.4)) faults.Add(new LeaveFault(1.2 * Second, 10 * Second, Node: 0, Restarts: true));
        for (var node = 0; node < stores; node++)
        {
            var at = 30 * (node + 1) * Second;
            faults.AddRange(Replace(node, at).Take(random.Chance(0.8) ? 2 : 1));
            // Some node crashes while the new store is copying.
            var crashAt = at + TimeSpan.FromMilliseconds(random.Between(2000, 2400));
            if (random.Chance(0.4)) faults.Add(new CrashFault(crashAt, Second, random.Next(stores), Restarts: true));
        }
        var duringRollout = Enumerable.Range(0, 60 * stores)
            .Select(i => new SimulatedAppend((25 * Second) + (i * Second / 2), random.Next(nodes), 20, History + i));
        return options with
        {
            Seed = seed,
            Settings = options.Settings with
            {
                MessageId = random.Chance(0.85) ? MessageIdMode.Content : MessageIdMode.Sequence,
            },
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(random.Pick<int>([1, 5, 20])) },
            BothEndsDial = true,
            Appends = [.. options.Appends, .. duringRollout],
            Faults = faults,
        };
    }

    /// <summary>All nodes take turns to append the history, in the first seven seconds.</summary>
    private static SimulationOptions Aged(Topology topology, params int[] stores) => new()
    {
        Topology = topology,
        Settings = new FloodSettings { Capacity = 10, SeenMaxCount = Window },
        Disks = stores.ToHashSet(),
        Appends =
        [
            .. Enumerable.Range(0, History)
                .Select(i => new SimulatedAppend(Second + (i * Second / 500), i % topology.Nodes, 20, i)),
        ],
    };

    private static SimulatedFault[] Replace(int node, TimeSpan at) =>
        [new LeaveFault(at, 2 * Second, node, Restarts: true), new LostDiskFault(at, node)];

    private static List<FloodMessage> Stored(SimWorld world, int node) =>
        [.. world.Nodes[node]!.Store!.Content.AllWritten.OfType<FloodMessage>()];

    private static void AssertStoresAreComplete(SimWorld world)
    {
        // A later message may have been lost with its publisher in a crash.
        var history = world.Oracle.Model.Messages.Where(message => message.AppendedAt < SimWorld.Micros(10 * Second))
            .Select(message => message.Id).ToList();
        Assert.NotEmpty(history);
        foreach (var node in world.Options.Disks)
            Assert.Empty(history.Except(Stored(world, node).Select(message => message.Id)));
        foreach (var node in world.Nodes) Assert.Distinct(node!.Record.History);
    }
}

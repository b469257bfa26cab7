using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>The cost and the delay of keyed values among nearby nodes with default settings.</summary>
public sealed class KeyReplicationCostTests
{
    private const int Size = 200;
    private const int Removal = 0;

    [Theory, Trait("Tier", "Integration")]
    [InlineData(12, 11), InlineData(24, 6)]
    public void Each_node_receives_at_most_two_copies_of_a_value_in_steady_state(int nodes, int degree)
    {
        var warmUp = Writes(4 * nodes, from: 2, writer: i => i % nodes);
        var steady = Writes(100, from: 5, writer: i => i % nodes);
        var traffic = new KeyTraffic(countFrom: Seconds(5));
        var topology = degree == nodes - 1 ? Topology.Complete(nodes) : Topology.RandomRegular(nodes, degree, 1);

        Simulator.Run(new SimulationOptions { Topology = topology, Keys = [.. warmUp, .. steady] }, traffic).Verify();

        Assert.InRange(traffic.Values, 100 * (nodes - 1), 2 * 100 * (nodes - 1));
    }

    [Theory]
    [InlineData("a link of the writer is cut"), InlineData("a relay freezes"), InlineData("a relay crashes")]
    public void Single_fault_does_not_delay_values(string what)
    {
        var topology = Topology.RandomRegular(12, 4, 1);
        foreach (var node in topology.NeighboursOf(0).ToArray())
        {
            SimulatedFault fault = what switch
            {
                "a relay freezes" => new FreezeFault(Seconds(3), Seconds(3), node),
                "a relay crashes" => new CrashFault(Seconds(3), Seconds(3), node, Restarts: true),
                _ => new CutFault(Seconds(3), Seconds(3), 0, node, BothWays: true),
            };
            var world = new SimWorld(new SimulationOptions
            {
                Topology = topology,
                Keys = [.. Writes(3, from: 2, writer: _ => 0), new SimulatedKeyWrite(Seconds(3.5), 0, 100, Size)],
                Faults = [fault],
            });
            List<string> lacking = [];
            world.Later(3_520_000, () => lacking.AddRange(world.Alive
                .Where(one => one.Node.State.Keys.Count < 4 && (fault is CutFault || one.Index != node))
                .Select(one => one.Name)));

            world.Run().Verify();

            Assert.True(lacking.Count == 0, $"After {fault}, {string.Join(", ", lacking)} lacked the value for 20 ms.");
        }
    }

    [Fact]
    public void Restarted_node_receives_the_table_once_and_does_not_forward_it()
    {
        var traffic = new KeyTraffic(countFrom: Seconds(8));

        Simulator.Run(
            new SimulationOptions
            {
                Topology = Topology.Complete(6), Keys = Writes(400, from: 1, writer: _ => 0, intervalMs: 2),
                Faults = [new CrashFault(Seconds(4), Seconds(6), 3, Restarts: true)],
            },
            traffic).Verify();

        Assert.InRange(traffic.Values, 400, 500);
    }

    [Theory]
    [InlineData(0), InlineData(3)]
    public void First_link_between_similar_tables_costs_in_proportion_to_their_difference(int differences)
    {
        var traffic = new KeyTraffic(countFrom: Seconds(6));

        // The store keeps node 1's table, but the restarted node is a new peer of which node 0 knows nothing.
        Simulator.Run(
            new SimulationOptions
            {
                Topology = Topology.Complete(2), Disks = new HashSet<int> { 1 },
                Keys = [.. Writes(400, 1, _ => 0, intervalMs: 2), .. Writes(differences, from: 5, writer: _ => 0)],
                Faults = [new LeaveFault(Seconds(4), Seconds(3), 1, Restarts: true)],
            },
            traffic).Verify();

        Assert.InRange(traffic.Values, differences, 30 * differences);
    }

    [Fact]
    public void Tables_that_overflowed_after_a_partition_converge_once_there_is_room()
    {
        // Each side writes 60 keys, of which the other can take 40. Then each side removes 40 of its own.
        var writes = Writes(120, from: 2, writer: i => i % 2, intervalMs: 5);
        var removals = Writes(80, from: 20, writer: i => i % 2, intervalMs: 5)
            .Select(write => write with { Size = Removal });
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(2), Settings = new FloodSettings { KeysMaxCount = 100 },
            Keys = [.. writes, .. removals], Faults = [new PartitionFault(Seconds(1), Seconds(8), 0)],
        });

        world.Run().Verify();

        Assert.All(world.Alive, node =>
        {
            Assert.True(node.Node.State.Counters.KeysFull > 0);
            Assert.Equal(40, node.Node.State.Keys.Latest().Length);
        });
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static List<SimulatedKeyWrite> Writes(int count, int from, Func<int, int> writer, int intervalMs = 20) =>
    [
        .. Enumerable.Range(0, count).Select(
            i => new SimulatedKeyWrite(Seconds(from) + TimeSpan.FromMilliseconds(i * intervalMs), writer(i), i, Size)),
    ];

    /// <summary>Counts the keyed values that all nodes send after a given time.</summary>
    private sealed class KeyTraffic(TimeSpan countFrom) : Mutation
    {
        private SimWorld? _world;

        public int Values { get; private set; }

        public override void Ticking(SimNode node) => _world = node.World;

        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            if (_world?.Time >= SimWorld.Micros(countFrom)) Values += records.Count(one => one.Message?.HasKey == true);
        }
    }
}

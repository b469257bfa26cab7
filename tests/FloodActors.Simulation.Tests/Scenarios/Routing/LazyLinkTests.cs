using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>Bursts above the floor of the pacing, in networks whose readers and links all keep up.</summary>
public sealed class LazyLinkTests
{
    private static readonly TimeSpan s_start = TimeSpan.FromSeconds(3);

    /// <summary>Seeded draws of a topology, its publishers, and a message size between 1 and 256 kB.</summary>
    public static IEnumerable<object[]> DrawnBursts() => Enumerable.Range(0, 12).Select(seed =>
    {
        var random = new Random(seed);
        var shape = random.GetItems(["complete", "line", "random", "ring", "star"], length: 1)[0];
        return new object[] { shape, random.Next(5, 13), random.Next(1, 4), 1000 << random.Next(9) };
    });

    [Theory, Trait("Tier", "Integration")]
    [MemberData(nameof(DrawnBursts))]
    [InlineData("complete", 4, 1, 2_000), InlineData("complete", 4, 1, 16_000), InlineData("complete", 4, 1, 200_000)]
    [InlineData("complete", 12, 3, 30_000), InlineData("ring", 5, 2, 30_000), InlineData("star", 4, 2, 60_000)]
    [InlineData("random", 12, 3, 60_000), InlineData("random", 6, 1, 200_000)]
    public void Without_a_slow_reader_no_node_paces_or_holds_a_backlog(string shape, int nodes, int senders, int size)
    {
        // The first messages form the broadcast trees.
        var first = Enumerable.Range(0, senders).Select(node => new SimulatedAppend(s_start / 2, node, 100, node));
        var burst = Enumerable.Range(senders, Math.Min(1000, (16 << 20) / size)).Select(
            i => new SimulatedAppend(s_start, i % senders, size, i) { Publisher = PublisherKind.LinkBound });
        var world = new SimWorld(new SimulationOptions
        {
            Topology = shape == "random"
                ? Topology.RandomConnected(nodes, nodes, seed: 1) : Topology.Parse(shape, nodes, seed: 1),
            // A publisher sends one message each millisecond, so small messages need a lower max-lag to matter.
            Settings = new() { Capacity = 4, MaxMessageSize = 256 << 10, MaxLag = Math.Min(32 << 20, 1000 * size) },
            Network = new() { Latency = TimeSpan.FromMicroseconds(100) },
            Appends = [.. first, .. burst],
            Uses = [new FlushUse(2 * s_start, TimeSpan.Zero, 0)],
            GoodFrom = TimeSpan.Zero,
        });
        var (hasPaced, backlogBytes) = (false, 0L);
        for (var ms = 0; ms < 1500; ms++)
        {
            world.Later(SimWorld.Micros(s_start) + (1000 * ms), () =>
            {
                hasPaced |= world.Alive.Any(one => one.Node.Flow.Requests.MustPace || one.Publisher.PausedMs > 0);
                backlogBytes = Math.Max(backlogBytes, world.Alive.Max(one => one.Node.State.Retention.LagBytes));
            });
        }

        world.Run().Verify();

        Assert.False(hasPaced);
        Assert.InRange(backlogBytes, 0, 4 << 20);
        Assert.All(world.Alive, one => Assert.Equal(world.Options.Appends.Count, one.Node.State.Log.Next));
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(3, 100), InlineData(4, 100), InlineData(3, 100_000), InlineData(4, 100_000)]
    public void Message_behind_a_frozen_relay_is_requested_before_a_burst_evicts_it(int frozen, int size)
    {
        // Node 0 sends a burst to node 1, and node 2 reaches node 1 through the relays 3 and 4.
        var burst = Enumerable.Range(3, 1000).Select(
            i => new SimulatedAppend(s_start, 0, 60_000, i) { Publisher = PublisherKind.Paced });
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Custom(5, (0, 1), (1, 3), (1, 4), (2, 3), (2, 4)),
            Settings = new() { Capacity = 4 },
            Network = new() { Latency = TimeSpan.FromMicroseconds(100) },
            Appends = [new(s_start / 2, 2, 100, 1), .. burst, new(s_start * 1.01, 2, size, 2)],
            Faults = [new FreezeFault(s_start, TimeSpan.FromSeconds(4), frozen)],
        });

        world.Run().Verify();

        Assert.Equal(world.Options.Appends.Count, world.Nodes[1]!.Node.State.Log.Next);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(1), InlineData(2)]
    public void Node_whose_requests_find_only_evicted_messages_recovers_while_the_traffic_continues(int frozen)
    {
        // Node 3 falls more than max-lag behind, and one of its two relays stays frozen. At this RTT, messages are
        // evicted faster than the node can request them, so it needs the other relay to push them.
        var second = TimeSpan.FromSeconds(1);
        var first = Enumerable.Range(0, 20).Select(i => new SimulatedAppend((1 + (i / 10.0)) * second, 0, 100, i));
        var load = Enumerable.Range(20, 6000).Select(
            i => new SimulatedAppend((4 + (i / 400.0)) * second, 0, 10_000, i));
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Custom(4, (0, 1), (0, 2), (1, 3), (2, 3)),
            Settings = new() { Capacity = 4, MaxLag = 8 << 20, PeerTimeout = 30 * second },
            Network = new() { Latency = second / 10 },
            Appends = [.. first, .. load],
            Faults = [new FreezeFault(7 * second, 14 * second, frozen), new FreezeFault(7 * second, 3 * second, 3)],
        });
        List<long> received = [];
        foreach (var at in new[] { 12 * second, 19 * second })
            world.Later(SimWorld.Micros(at), () => received.Add(world.Nodes[3]!.Node.State.Log.Next));

        world.Run().Verify();

        Assert.InRange(received[1] - received[0], 1000, 6000);
    }
}

using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>Bursts of three times <c>max-lag</c> from publishers that obey their node's pauses.</summary>
public sealed class FlowControlTests
{
    private const int BurstBytes = 24 << 20;
    private const long StartMicros = 2_000_000;

    private static readonly FloodSettings s_settings = new() { MaxLag = 8 << 20, Capacity = 4, ListenerBatch = 4 };

    [Theory]
    [InlineData("line", 1), InlineData("line", 2), InlineData("line", 4), InlineData("ring", 5)]
    public void Subscriber_above_the_floor_loses_nothing_beside_a_stuck_one(string shape, int nodes)
    {
        var node = shape == "ring" ? 2 : nodes - 1;
        var topology = shape == "ring" ? Topology.Ring(nodes) : Topology.Line(nodes);
        var world = WorldOf(new() { Topology = topology }, PublisherKind.Paced);
        var (slow, stuck) = (Subscribe(world, node, maxDelayMs: 26), Subscribe(world, node, maxDelayMs: 8000));

        world.Run().Verify();
        Assert.Equal(0, slow.Value.LagReported);
        Assert.NotEqual(0, stuck.Value.LagReported);
        Assert.All(world.Alive, one => Assert.Equal(world.Options.Appends.Count, one.Node.State.Log.Next));
        Assert.All(world.Alive, one => Assert.True(one.Node.Flow.Requests.IsIdle));
        Assert.InRange(world.Nodes[0]!.Publisher.PausedMs, 1, BurstBytes / 13_107);
    }

    [Fact]
    public void Adapter_waits_for_a_frozen_peer_that_would_lose_messages()
    {
        var freeze = new FreezeFault(TimeSpan.FromMicroseconds(StartMicros), TimeSpan.FromSeconds(4), 1);
        var world = WorldOf(new() { Topology = Topology.Star(3), Faults = [freeze] }, PublisherKind.LinkBound);

        world.Run().Verify();
        Assert.InRange(world.Nodes[0]!.Publisher.PausedMs, 3000, 5000);
        Assert.All(world.Alive, one => Assert.Equal(world.Options.Appends.Count, one.Node.State.Log.Next));
    }

    [Theory]
    [InlineData(64 << 10), InlineData(2 << 20)]
    public void Burst_of_an_adapter_arrives_whole_over_a_link_of_5_Mbit(int size)
    {
        var network = new NetworkConditions { BytesPerSecond = 625_000 };
        var world = WorldOf(new() { Topology = Topology.Line(2), Network = network }, PublisherKind.LinkBound, size);

        world.Run().Verify();
        Assert.Equal(world.Options.Appends.Count, world.Nodes[1]!.Node.State.Log.Next);
    }

    private static SimWorld WorldOf(SimulationOptions options, PublisherKind kind, int size = 64 << 10)
    {
        var append = new SimulatedAppend(TimeSpan.FromMicroseconds(StartMicros), 0, size, 0) { Publisher = kind };
        return new(options with
        {
            Settings = s_settings,
            Appends = [.. Enumerable.Range(0, BurstBytes / size).Select(i => append with { Content = i })],
            // The flush keeps the simulation running until the burst has ended.
            Uses = [new FlushUse(TimeSpan.FromSeconds(60), TimeSpan.Zero, 0)],
        });
    }

    /// <summary>Adds a subscriber that takes a random time for each batch. A limit of 26 ms gives 19 MiB/s.</summary>
    private static Lazy<SimSubscriber> Subscribe(SimWorld world, int node, long maxDelayMs)
    {
        var subscriber = new Lazy<SimSubscriber>(() => new(world.Nodes[node]!, false, false, maxDelayMs * 1000));
        world.Later(StartMicros / 2, () => world.Nodes[node]!.Subscribe(subscriber.Value));
        return subscriber;
    }
}

using FloodActors.Nodes;


namespace FloodActors.Simulation.Tests;

/// <summary>Nodes leave and rejoin a fault-free network under continuous load, without warnings or delays.</summary>
public sealed class RejoinUnderLoadTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory, Trait("Tier", "Integration")]
    [InlineData("complete", 500, 10_000, true), InlineData("complete", 1000, 100, false)]
    [InlineData("line", 2000, 100, false), InlineData("line", 50, 1000, true)]
    [InlineData("star", 2000, 10_000, false), InlineData("star", 500, 100, true)]
    public void Nodes_leave_and_rejoin_under_continuous_load_promptly_and_without_warnings(
        string shape, int rate, int capacity, bool withKeys)
    {
        var (left, alarms) = (0L, new List<string>());
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Parse(shape, 6, 1),
            Settings = new FloodSettings { Capacity = capacity },
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(0.5) },
            // Nodes 4 and 5 leave at the same time. Except in the star topology, they are also neighbours.
            Faults =
            [
                new LeaveFault(1.5 * Second, Second / 2, Node: 2, Restarts: true),
                new LeaveFault(2.5 * Second, Second / 2, Node: 4, Restarts: true),
                new LeaveFault(2.5 * Second, Second / 2, Node: 5, Restarts: true),
            ],
            Appends = [.. Enumerable.Range(0, rate * 2).Select(i =>
                new SimulatedAppend(Second + (Second * i / rate), i % 2, 100, i))],
            Keys = withKeys ? [.. Enumerable.Range(0, rate * 2).Select(i =>
                new SimulatedKeyWrite(Second + (Second * i / rate), i % 2, i % 10, 100))] : [],
        });
        world.Oracle.Watch = (node, e) =>
        {
            if (e is PeerDisconnected { Cause: LinkEnd.Leaving }) left = Math.Max(left, world.Time % 500_000);
            if (e is PeerLagged or PeerForgotten or MessageNotSent or MessageRefused or SubscriberLagged)
                alarms.Add($"{node.Name}: {e}");
        };
        Assert.Null(world.Run().Broken);
        Assert.Empty(alarms);
        Assert.InRange(left, 1, 100_000);
    }
}

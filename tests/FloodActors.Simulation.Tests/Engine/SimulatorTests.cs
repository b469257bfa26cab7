using FloodActors.Simulation;

namespace FloodActors.Simulation.Tests;

public sealed class SimulatorTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static SimulationOptions Quiet(Topology topology, ulong seed = 1) =>
        new SimulationOptions { Topology = topology, Seed = seed }
        .WithAppends(20, 100, 2 * Second, Second);

    [Fact]
    public void Plain_flooding_sends_each_message_twice_per_link_minus_once_per_receiving_node()
    {
        var topology = Topology.RandomRegular(20, 4, 7);
        var quiet = Quiet(topology);
        var plain = quiet with { Settings = quiet.Settings with { Redundancy = FloodSettings.EveryRoute } };
        var report = Simulator.Run(plain).Verify();
        Assert.Equal(20 * topology.TransmissionsPerMessage, report.Transmissions);
        Assert.Equal(20 * 19, report.Deliveries);
        Assert.Equal(20, report.NodesWithAll);
    }

    [Fact]
    public void Trace_hash_is_equal_for_the_same_seed_and_differs_for_another()
    {
        var options = RandomSchedule.Create(42);
        var first = Simulator.Run(options);
        Assert.Equal(first.TraceHash, Simulator.Run(RandomSchedule.Create(42)).TraceHash);
        Assert.NotEqual(first.TraceHash, Simulator.Run(options with { Seed = 43 }).TraceHash);
    }
}

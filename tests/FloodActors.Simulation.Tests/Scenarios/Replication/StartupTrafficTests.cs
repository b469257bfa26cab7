namespace FloodActors.Simulation.Tests;

/// <summary>Tests traffic and latency just after startup, before the nodes have formed their broadcast trees.</summary>
public sealed class StartupTrafficTests
{
    [Theory, InlineData(200), InlineData(2000)]
    [Trait("Tier", "Integration")]
    public void Initial_burst_in_a_full_mesh_costs_at_most_two_transmissions_per_delivery(int at)
    {
        var options = new SimulationOptions
        {
            Topology = Topology.Parse("complete", 8, 1),
            Settings = new FloodSettings { Capacity = 10_000 },
            Network = new NetworkConditions
            {
                Latency = TimeSpan.FromMilliseconds(1), Jitter = TimeSpan.FromMilliseconds(3),
                BytesPerSecond = 50_000_000,
            },
        }.WithAppends(10_000, 200, TimeSpan.FromMilliseconds(at), TimeSpan.Zero);
        var report = Simulator.Run(options).Verify();
        Assert.Equal(70_000, report.Deliveries);
        Assert.InRange((double)report.Transmissions / report.Deliveries, 1, 2);
    }

    /// <summary>
    /// Depending on the seed, up to about 6% of the deliveries take a second hop before the direct route wins. The 99th
    /// percentile of the latency can therefore be that of two hops.
    /// </summary>
    [Theory, InlineData(1), InlineData(23), InlineData(69)]
    [Trait("Tier", "Integration")]
    public void Few_messages_take_a_detour_at_startup_despite_high_jitter(ulong seed)
    {
        var busy = TimeSpan.FromMilliseconds(100);
        var options = new SimulationOptions
        {
            Seed = seed,
            Topology = Topology.Parse("complete", 12, 1),
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(1), Jitter = busy },
            NotesTimes = true,
        }.WithAppends(1200, 200, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(1.0 / 60));
        var traffic = Simulator.Run(options).Verify().Whole!;
        Assert.InRange(traffic.MeanExtraHops, 0, 0.1);
        Assert.InRange(traffic.Delay99, TimeSpan.Zero, 2 * busy);
    }
}

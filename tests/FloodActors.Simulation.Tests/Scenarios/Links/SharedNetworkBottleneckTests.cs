namespace FloodActors.Simulation.Tests;

/// <summary>Links that share one slow network path, which also carries a cluster's heartbeats.</summary>
public sealed class SharedNetworkBottleneckTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>
    /// All links get a minute's worth of data at once, either as they connect or later. The queueing delay must stay
    /// low, because Akka.Cluster marks a member as unreachable when its heartbeats are three seconds late.
    /// </summary>
    [Theory, Trait("Tier", "Integration")]
    [InlineData(2, 0.1, 60_000), InlineData(20, 0.1, 60_000), InlineData(100, 0.1, 60_000)]
    [InlineData(2, 3, 60_000), InlineData(20, 3, 60_000), InlineData(100, 3, 60_000)]
    [InlineData(20, 0.1, 1000), InlineData(20, 3, 1000)]
    public void Dozen_links_starting_together_delay_heartbeats_less_than_the_cluster_timeout(
        int apartMs, double after, int size)
    {
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Complete(7),
            Regions = 2, // of four nodes and of three: a dozen links
            Network = new NetworkConditions
            {
                BetweenRegions = TimeSpan.FromMilliseconds(apartMs), SharedBytesPerSecond = 125_000,
            },
            Appends =
            [
                .. Enumerable.Range(0, 2_400_000 / size)
                    .Select(i => new SimulatedAppend(after * Second, i % 4, size, i)),
            ],
            Limit = TimeSpan.FromMinutes(10),
        }).Verify();
        Assert.Equal(7, report.NodesWithAll);
        Assert.Empty(report.LinkEnds);
        Assert.InRange(report.MaxQueueDelay, Second / 4, 2 * Second);
    }

    /// <summary>
    /// Only one node in the remote region sees the large message arriving. The other nodes there, and the peers that
    /// announce the message's id to them, have never measured the path's bandwidth, and must still not fetch a second
    /// copy.
    /// </summary>
    [Theory, InlineData(2_000_000), InlineData(4_000_000)]
    public void First_large_message_crosses_a_10_Mbit_path_once(int size)
    {
        const int rate = 1_250_000;
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Complete(8),
            Regions = 2,
            Network = new NetworkConditions { BetweenRegions = Second / 50, SharedBytesPerSecond = rate },
            Appends =
            [
                .. Enumerable.Range(1, 30).Select(i => new SimulatedAppend(i * Second, 0, i == 15 ? size : 100, i)),
            ],
        }).Verify();
        Assert.Equal(8, report.NodesWithAll);
        Assert.InRange(report.SharedBytes, size, size * 3 / 2);
    }

    /// <summary>
    /// The load is a third of the path's capacity. The path is saturated either at the start, when each message crosses
    /// it four times until broadcast trees form, or later by a burst. If nodes requested the delayed messages again,
    /// the extra copies would keep the path saturated.
    /// </summary>
    [Theory, Trait("Tier", "Integration")]
    [InlineData(40_000, 1, 0), InlineData(10_000, 4, 0), InlineData(1000, 4, 0)]
    [InlineData(40_000, 4, 2_000_000), InlineData(10_000, 1, 2_000_000)]
    public void Saturated_path_recovers_when_the_load_is_below_its_capacity(int size, int authors, int burst)
    {
        const int rate = 40_000, seconds = 180;
        var count = seconds * rate / size;
        var steady = Enumerable.Range(0, count)
            .Select(i => new SimulatedAppend((10 + ((double)seconds * i / count)) * Second, i % authors, size, i));
        var atOnce = Enumerable.Range(count, burst / size)
            .Select(i => new SimulatedAppend(40 * Second, i % authors, size, i));
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Complete(8),
            Regions = 2,
            Network = new NetworkConditions { BetweenRegions = Second / 50, SharedBytesPerSecond = 125_000 },
            Appends = [.. steady.Concat(atOnce).OrderBy(append => append.At)],
        }).Verify();
        Assert.Equal(8, report.NodesWithAll);
        Assert.InRange(report.SecondHalf!.MedianDelay, TimeSpan.Zero, Second);
        Assert.InRange(report.Whole!.Crossings, count, 2 * (count + (burst / size)));
    }
}

namespace FloodActors.Simulation.Tests;

/// <summary>A link that needs a long time to send one flow-control window must not be treated as broken.</summary>
public sealed class SlowLinkTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>
    /// At 20 kB/s, the default flow-control window takes 26 s to send, which is five times the peer timeout.
    /// </summary>
    [Theory]
    [InlineData(20_000, 512 << 10)]
    [InlineData(20_000, 4 << 20)]
    [InlineData(50_000, 512 << 10)]
    [InlineData(200_000, 512 << 10)]
    public void Path_too_slow_to_send_one_window_within_PeerTimeout_stays_up_without_retransmissions(
        long bytesPerSecond, int window)
    {
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Settings = new FloodSettings { Capacity = 500, Window = window },
            Network = new NetworkConditions { BytesPerSecond = bytesPerSecond },
            Appends = [.. Enumerable.Range(0, 200).Select(i => new SimulatedAppend(2 * Second, 0, 10_000, i))],
            Limit = TimeSpan.FromMinutes(10),
        }).Verify();
        Assert.Equal(3, report.NodesWithAll);
        Assert.Empty(report.LinkEnds);
        Assert.Equal(0, report.FramesResent);
    }
}

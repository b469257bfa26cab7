using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>After an outage, publishers wait for a peer only if it loses ground and runs out of room.</summary>
public sealed class ReturningPeerTests
{
    private const int MessageBytes = 64_000;

    /// <summary>Each of two publishers offers about twice what its link carries.</summary>
    private const int Rate = 40;

    [Theory, InlineData(2, 24), InlineData(16, 0)]
    public void Peer_that_loses_ground_slows_publishers_before_its_room_is_full(int maxLagMiB, int keepMiB)
    {
        var (lost, pausedMs) = Run(maxLagMiB, keepMiB);

        Assert.Equal(0, lost);
        Assert.NotEqual(0, pausedMs);
    }

    [Fact]
    public void Peer_that_loses_ground_holds_nobody_while_the_store_has_room() =>
        Assert.Equal((0, 0), Run(maxLagMiB: 2, keepMiB: 1024));

    [Fact]
    public void Peer_that_gains_ground_between_acknowledgements_holds_nobody()
    {
        // Each node publishes a third of what its link carries, during an outage of 50 s and for 20 s after it.
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Parse("complete", 2, seed: 1),
            Settings = new() { Capacity = 100, MaxLag = 16 << 20, StoreKeepBytes = 64 << 20 },
            Disks = new HashSet<int> { 0, 1 },
            DiskKeeps = 4000,
            Network = new() { BytesPerSecond = 1_200_000 },
            Faults = [new PartitionFault(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(50), 1)],
            Appends =
            [
                .. Enumerable.Range(0, 3600).Select(i =>
                    new SimulatedAppend(TimeSpan.FromSeconds(3 + (i / 50.0)), i % 2, Size: 16_000, i)),
            ],
        });
        var longestMs = 0L;
        for (var second = 55; second < 75; second++) world.Later(second * 1_000_000L, Sample);

        world.Run().Verify();

        Assert.InRange(longestMs, 0, FlowController.BriefPauseMs);

        void Sample() =>
            longestMs = Math.Max(longestMs, world.Alive.Max(node => node.Publisher.PauseOf(PublisherKind.Bulk)));
    }

    /// <summary>Returns the lost deliveries, and the waits after the outage. 0 MiB to keep means no stores.</summary>
    private static (long Lost, long PausedMs) Run(int maxLagMiB, int keepMiB)
    {
        var scenario = new OverloadScenario("complete", Nodes: 2, Publishers: 2)
        {
            Cores = _ => 1, Scale = 3, MessageBytes = MessageBytes, OfferedPerSecond = Rate,
            Adjust = options => options with
            {
                Settings = options.Settings with
                {
                    MaxLag = maxLagMiB << 20, MaxMessageSize = 100_000,
                    StoreKeepBytes = keepMiB > 0 ? keepMiB << 20 : options.Settings.StoreKeepBytes,
                },
                Disks = keepMiB > 0 ? new HashSet<int> { 0, 1 } : [],
                DiskKeeps = (keepMiB << 20) / MessageBytes,
                Network = options.Network with { BytesPerSecond = 600_000 },
                Faults = [new LinkFailureFault(OverloadScenario.Start, Node: 1, Neighbour: 0)],
            },
        };
        SimWorld? observed = null;
        var pausedInOutage = 0L;
        var result = scenario.Run(world => (observed = world).Later(8_000_000, () => pausedInOutage = PausedMs()));
        return (result.Lost, PausedMs() - pausedInOutage);

        long PausedMs() => observed!.Alive.Sum(node => node.Publisher.PausedMs);
    }
}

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

    [Fact]
    public void Peer_that_catches_up_from_a_large_store_is_no_evidence_of_an_overload()
    {
        // Two publishers offer slightly more than their links carry for 40 s, while the third node restarts.
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Parse("complete", 3, seed: 1),
            Settings = new() { Capacity = 4, MaxLag = 2 << 20, MaxMessageSize = 100_000, Window = 128 << 10 },
            Disks = new HashSet<int> { 0, 1, 2 },
            Network = new() { Latency = TimeSpan.FromMicroseconds(100), BytesPerSecond = 400_000 },
            Keys = [new(TimeSpan.FromSeconds(1), 0, 0, 100) { Topic = ConsumerGroupKeyFormat.Topic }],
            Faults = [new LeaveFault(TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(15), 2, true)],
            Appends =
            [
                .. Enumerable.Range(0, 2400).Select(i =>
                    new SimulatedAppend(TimeSpan.FromSeconds(3 + (i / 60.0)), i % 2, Size: 16_000, i)
                    {
                        Publisher = PublisherKind.Paced,
                    }),
            ],
            Uses = [new FlushUse(TimeSpan.FromSeconds(110), TimeSpan.Zero, 0)],
        });
        var published = 0L;
        world.Later(48_000_000, () => published = world.Alive.Sum(node => node.Node.State.Counters.Appended));

        world.Run().Verify();

        Assert.InRange(published, 2400, long.MaxValue);
    }

    [Theory, InlineData(6, false), InlineData(14, true)]
    public void Messages_of_an_outage_are_no_backlog_but_can_leave_a_peer_far_behind(int missedMiB, bool isFarBehind)
    {
        var settings = new FloodSettings { Capacity = 4, MaxLag = 16 << 20 };
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Parse("complete", 2, seed: 1),
            Settings = settings,
            Network = new() { BytesPerSecond = 300_000 },
            Faults = [new PartitionFault(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(13), 1)],
            Appends =
            [
                .. Enumerable.Range(0, (missedMiB << 20) / MessageBytes).Select(i =>
                    new SimulatedAppend(TimeSpan.FromSeconds(10), Node: 0, MessageBytes, i)),
            ],
        });
        ReaderSample? sample = null;
        world.Later(19_000_000, () =>
        {
            var state = world.Nodes[0]!.Node.State;
            var (peer, limits) = (state.Peers.Single(), new FlowThresholds(settings.MaxLag));
            var lag = state.Log.BytesBetween(peer.Cursor.Acked, state.Log.Next);
            var progress = new ReaderProgress(lag) { MayLoseMessages = true, SlowsPublishers = true };
            progress.Update(lag, handled: default, frames: 0, skipped: 0, sources: 1, limits, state.Shared.Now);
            sample = new BacklogSampler(settings, state, new PublisherRates()).Sample(peer, progress, weight: 1);
        });

        world.Run().Verify();

        Assert.Equal((0, isFarBehind), (sample?.Backlog, sample?.IsFarBehindWithoutStore));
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

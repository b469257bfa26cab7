using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>Small simulations of peers that catch up from a store, or learn what the store has deleted.</summary>
public sealed class StoreCatchUpTests
{
    [Fact]
    public void Node_that_was_down_for_long_receives_all_missed_messages_from_a_peers_store()
    {
        var world = Run(WithStores(Topology.Line(2), 1000, 0, 1) with
        {
            Faults = [new LeaveFault(2 * Second, 30 * Second, Node: 1, Restarts: true)],
        });
        Assert.Equal(1000, world.Nodes[1]!.Record.Delivered.Count);
        Assert.InRange(world.Nodes[1]!.Record.Restored, 50, 110);
        Assert.Equal(0, world.Nodes[0]!.Node.State.Counters.Skipped);
    }

    [Fact]
    public void Returning_node_is_told_how_many_missed_messages_the_peers_store_deleted()
    {
        var world = Run(WithStores(Topology.Line(2), 1000, 0, 1) with
        {
            DiskKeeps = 100,
            Faults = [new LeaveFault(Second / 2, 30 * Second, Node: 1, Restarts: true)],
        });
        var (missed, had) =
            (world.Nodes[1]!.Record.ObligationsByPeerId["n0"].DroppedReported, world.Nodes[1]!.Record.Delivered.Count);
        Assert.InRange(had, 100, 300);
        Assert.Equal(1000, missed + had);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Returning_node_receives_messages_deleted_from_the_store_but_still_in_memory(bool hasCheckpoint)
    {
        var options = WithStores(Topology.Star(3), 50, 0, 1, 2);
        var world = Run(options with
        {
            Settings = options.Settings with { Capacity = 1 },
            DiskKeeps = 1,
            Faults =
            [
                new LeaveFault(1.1 * Second, Second, Node: 1, Restarts: true),
                .. hasCheckpoint ? (SimulatedFault[])[] : [new LostDiskFault(1.2 * Second, Node: 1)],
                new FreezeFault(0.9 * Second, 2 * Second, Node: 2),
            ],
        });
        Assert.Equal(50, world.Nodes[1]!.Record.Delivered.Count);
        Assert.Equal(0, world.Nodes[1]!.Record.ObligationsByPeerId["n0"].DroppedReported);
        Assert.Equal(0, world.Nodes[0]!.Node.State.Counters.Skipped);
    }

    [Fact]
    public void Flush_reports_messages_that_retention_deletes_before_a_new_peer_receives_them()
    {
        // The peer reconnects after an explicit disconnect, so it counts as new and must catch up on the existing log,
        // which it does slowly.
        var options = WithStores(Topology.Line(2), 0, 0, 1);
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(options with
            {
                Seed = seed,
                Settings = options.Settings with { Capacity = 1 },
                DiskKeeps = 9,
                Network = new NetworkConditions { Latency = Second / 8 },
                Appends =
                [
                    .. Enumerable.Range(0, 11)
                        .Select(i => new SimulatedAppend((2.1 + (i * 0.003)) * Second, 0, 400, i)),
                ],
                Faults =
                [
                    new UnlinkFault(1.6 * Second, Second / 7, Node: 1, Neighbour: 0),
                    new SlowFault(2 * Second, 2 * Second, Node: 1, EachMessage: Second / 6),
                ],
                Uses = [new FlushUse(2.1 * Second, 9 * Second, Node: 0)],
            });
        }
    }

    [Fact]
    public void Peer_receives_messages_that_reuse_log_positions_after_a_backup_is_restored()
    {
        // The tenth message is the same before and after the restore, but the preceding messages differ.
        int[] before = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9], after = [10, 11, 12, 13, 9];
        var world = Run(WithStores(Topology.Line(2), 0, 0, 1) with
        {
            Appends =
            [
                .. before.Select(i => new SimulatedAppend((i < 5 ? 1 : 3) * Second, 0, 100, i)),
                .. after.Select(i => new SimulatedAppend(30 * Second, 0, 100, i)),
            ],
            Faults =
            [
                new BackupRestoreFault(2 * Second, 20 * Second, Node: 0),
                new LeaveFault(20 * Second, 30 * Second, Node: 1, Restarts: true),
                new LeaveFault(23 * Second, Second, Node: 0, Restarts: true),
            ],
        });
        Assert.Equal(14, world.Nodes[1]!.Record.Delivered.Count);
    }
}

using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>Small simulations of what a store keeps across restarts, power cuts and slow writes.</summary>
public sealed class StoreDurabilityTests
{
    /// <summary>
    /// The restarted node recovers a message that was written without an fsync while the node was failing, so a power
    /// cut could still undo the write.
    /// </summary>
    [Fact]
    public void Messages_recovered_at_restart_count_as_durable_only_after_an_fsync()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(WithStores(Topology.Line(2), 0, 0, 1) with
            {
                Seed = seed,
                BothEndsDial = true,
                // The store is still writing the first message when the second arrives.
                Appends =
                [
                    new SimulatedAppend(Second / 4, 1, 100, 0),
                    new SimulatedAppend(Second / 3, 1, 100, 1) { Until = DurabilityLevel.OnPeers(1) },
                ],
                Faults =
                [
                    new SlowDiskFault(Second / 5, 3 * Second, Node: 0, Longer: 3 * Second),
                    new FailFault(2 * Second, Second / 2, Node: 0, Restarts: true),
                ],
            });
        }
    }

    [Fact]
    public void Durable_append_survives_a_power_cut_while_a_reader_holds_an_older_snapshot()
    {
        // The message is written but not fsynced when a duplicate append requests durability. The store must then fsync
        // although that append adds no data.
        var append = new SimulatedAppend(1.3 * Second, 0, 100, 1);
        var options = WithStores(Topology.Line(2), 0, 0, 1) with
        {
            Appends =
            [
                new SimulatedAppend(Second, 0, 100, 0), append,
                append with { At = 1.6 * Second, Until = DurabilityLevel.OnPeers(1) },
            ],
            Faults =
            [
                new LongRunningStoreReaderFault(Second / 2, 9 * Second, Node: 0),
                new LongRunningStoreReaderFault(Second / 2, 9 * Second, Node: 1),
                new PowerCutFault(1.7 * Second, Second, Node: 0, Restarts: true),
                new PowerCutFault(1.7 * Second, Second, Node: 1, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var world = Run(options with { Seed = seed });
            Assert.All(world.Stores, store => Assert.Equal(2, store.Content.Next));
        }
        var report = Simulator.Run(options, new Mutations.SkipsSyncDuringReads());
        Assert.Equal(Guarantee.Everywhere, report.Broken?.Guarantee);
    }

    [Fact]
    public void Keys_that_fit_the_quota_before_a_restart_still_fit_afterwards()
    {
        // Each key takes 100 bytes plus overhead. Try many quotas, so that one fits all keys exactly.
        for (var bytes = 2000; bytes < 4000; bytes += 5)
        {
            var options = WithStores(Topology.Line(2), 0, 0);
            Run(options with
            {
                Settings = options.Settings with { KeysMaxBytes = bytes },
                Keys =
                [
                    .. Enumerable.Range(0, 9).Select(
                        i => new SimulatedKeyWrite(Second + (i * Second / 9), i % 2, i, 100)),
                ],
                Faults = [new CrashFault(4 * Second, Second, Node: 0, Restarts: true)],
            });
        }
    }

    [Fact]
    public void Slow_store_applies_backpressure_to_a_stream_of_values()
    {
        var options = WithStores(Topology.Line(2), 500, 0);
        Run(options with
        {
            Settings = options.Settings with { Window = 4096, MaxFrame = 4096 },
            DiskMicros = 5_000_000,
            Uses = [new StreamUse(Second / 2, 30 * Second, Node: 0, "s1")],
            Appends = [.. options.Appends.Select(append => append with { Size = 1000, Stream = "s1" })],
        });
    }

    [Fact]
    public void Messages_and_keys_survive_a_restart_of_all_nodes()
    {
        var world = Run(WithStores(Topology.Ring(3), 100, 0, 1, 2) with
        {
            Keys = [new SimulatedKeyWrite(Second, 1, Key: 1, Size: 10)],
            Faults =
            [
                new CrashFault(4 * Second, Second, Node: 0, Restarts: true),
                new LeaveFault(4 * Second, Second, Node: 1, Restarts: true),
                new PowerCutFault(4 * Second, Second, Node: 2, Restarts: true),
            ],
        });
        Assert.All(world.Alive, node => Assert.Equal(100, node.Record.Delivered.Count));
        Assert.All(world.Alive, node => Assert.NotNull(node.Node.State.Keys.LatestOf("t1", "k0")));
    }

    [Fact]
    public void Retention_deletes_no_message_early_after_a_restart_and_a_power_cut()
    {
        // Each process's monotonic clock starts from a different value, so stored ages must not depend on it.
        var options = WithStores(Topology.Line(2), 100, 0) with
        {
            DiskKeepsFor = 20 * Second,
            Faults =
            [
                new LeaveFault(1.8 * Second, Second / 4, Node: 0, Restarts: true),
                new PowerCutFault(2.4 * Second, Second / 4, Node: 0, Restarts: true),
            ],
        };
        options = options with
        {
            Settings = options.Settings with { Capacity = 2 },
            Appends = [.. options.Appends.Select((append, i) => append with { At = Second + (i * Second / 20) })],
        };
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }
}

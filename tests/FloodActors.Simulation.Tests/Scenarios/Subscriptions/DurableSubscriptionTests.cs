using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>Small simulations of durable subscriptions under crashes, retention and full disks.</summary>
public sealed class DurableSubscriptionTests
{
    [Fact]
    public void Restoring_a_backup_after_a_power_cut_does_not_redeliver_to_a_durable_subscription()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(WithStores(Topology.Line(2), 0, 0) with
            {
                Seed = seed,
                Absent = [1],
                Keys = [new SimulatedKeyWrite(0.4 * Second, 0, 0, 100)],
                Subscribers = [new DurableSubscriptionSpec(0, "mirror", null)],
                Faults =
                [
                    new BackupRestoreFault(0.9 * Second, 2 * Second, Node: 0),
                    new PowerCutFault(Second, Second / 10, Node: 0, Restarts: true),
                    new CrashFault(3 * Second, Second, Node: 0, Restarts: true),
                ],
            });
        }
    }

    [Fact]
    public void Power_cut_does_not_undo_offsets_committed_long_after_the_last_message()
    {
        var options = WithStores(Topology.Line(2), 20, 0) with
        {
            Subscribers = [new DurableSubscriptionSpec(0, "slow", null) { Delay = Second }],
            Faults = [new PowerCutFault(20 * Second, Second, Node: 0, Restarts: true)],
        };
        // The seed determines how many unsynced writes the power cut undoes.
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void Power_cut_does_not_undo_writes_that_a_killed_process_made_long_before()
    {
        var options = WithStores(Topology.Line(2), 0, 0) with
        {
            Subscribers = [new DurableSubscriptionSpec(0, "idle", null)],
            Faults =
            [
                new CrashFault(Second / 2, Second, Node: 0, Restarts: true),
                new PowerCutFault(20 * Second, Second, Node: 0, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void Durable_subscriber_converges_on_the_key_value_of_its_node_after_a_crash_loses_a_newer_value()
    {
        var options = WithStores(Topology.Line(2), 1, 0) with
        {
            DiskMicros = 300_000,
            Subscribers = [new DurableSubscriptionSpec(0, "mirror", null)],
            Keys =
            [
                new SimulatedKeyWrite(2 * Second, 0, Key: 1, Size: 10),
                new SimulatedKeyWrite(5 * Second, 0, Key: 1, Size: 20),
            ],
            // The partition ensures that no other node has the second value when the crash loses it.
            Faults =
            [
                new CutFault(4 * Second, 4 * Second, 0, 1, BothWays: true),
                new CrashFault(5.001 * Second, Second, Node: 0, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void Resumed_subscription_is_told_of_deleted_messages_before_it_receives_later_ones() =>
        Run(WithStores(Topology.Line(2), 300, 0) with
        {
            DiskKeeps = 20,
            Subscribers =
            [
                new DurableSubscriptionSpec(0, "away", null) { PauseAt = 1.5 * Second, PauseFor = 4 * Second },
            ],
        });

    [Fact]
    public void New_subscription_is_told_of_deleted_messages_even_if_the_node_crashes_soon_after_it_starts()
    {
        var options = WithStores(Topology.Line(2), 100, 0);
        // The subscription starts during a write that deletes the first messages that it would replay.
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(options with
            {
                Seed = seed,
                Settings = options.Settings with { Capacity = 2 },
                DiskKeeps = 4,
                DiskMicros = 100_000,
                Appends = [.. options.Appends.Select(append => append with { Topic = "t0" })],
                Subscribers =
                [
                    new DurableSubscriptionSpec(0, "new", "t0")
                    {
                        From = (1.3 + (0.01 * seed)) * Second, Replay = true, Delay = Second,
                    },
                ],
                Faults = [new CrashFault(2 * Second, Second, Node: 0, Restarts: true)],
            });
        }
    }

    [Fact]
    public void Message_that_a_full_store_saved_only_as_a_dead_letter_is_resent_by_a_peer()
    {
        var options = WithStores(Topology.Line(2), 20, 0);
        var world = Run(options with
        {
            NodeSettings = new Dictionary<int, FloodSettings> { [0] = options.Settings with { Capacity = 1 } },
            Settings = options.Settings with { Capacity = 100 },
            Appends = [.. options.Appends.Select(append => append with { Node = 1 })],
            Subscribers =
            [
                new DurableSubscriptionSpec(0, "old", null) { IsNewOneIn = 1, UpgradeAt = 3 * Second },
                new DurableSubscriptionSpec(0, "away", null) { PauseAt = Second / 2, PauseFor = 5 * Second },
            ],
            Faults =
            [
                new FullDiskFault(0.9 * Second, 1.6 * Second, Node: 0),
                new LeaveFault(2.6 * Second, Second, Node: 0, Restarts: true),
            ],
        });
        Assert.InRange(world.Nodes[0]!.Record.History.Count, 30, 40);
    }

    [Fact]
    public void Slow_topic_subscription_is_told_of_messages_lost_while_the_disk_was_full()
    {
        var options = WithStores(Topology.Line(2), 300, 0);
        Run(options with
        {
            Appends = [.. options.Appends.Select(append => append with { Topic = "t0" })],
            Subscribers = [new DurableSubscriptionSpec(0, "slow", "t0") { Replay = true, Delay = Second / 20 }],
            Faults =
            [
                new FullDiskFault(2 * Second, 3 * Second, Node: 0),
                // The unreachable peer keeps messages in memory until the lag limit is reached.
                new CutFault(2 * Second, 3 * Second, 0, 1, BothWays: true),
            ],
        });
    }

    [Fact]
    public void Subscription_that_stops_in_the_batch_with_a_lag_notice_receives_the_notice_again_when_it_resumes()
    {
        // Retention deletes a message while the node restarts. The subscription pauses before its offset has passed
        // the gap, and resumes while the node is still running.
        var options = RandomSchedule.Create(81000017080, Weather.Rough);
        Assert.Contains(options.Subscribers, spec => spec is { Node: 2, Topic: "t1", Replay: true });
        Simulator.Run(options).Verify();
    }

    [Fact]
    public void Subscription_receives_a_tombstone_even_if_its_node_crashed_just_after_the_value()
    {
        var options = WithStores(Topology.Line(2), 0, 0) with
        {
            Subscribers =
            [
                new DurableSubscriptionSpec(
                    0, "mirror", null) { From = 5 * Second, Replay = true, Delay = 40 * Second },
            ],
            // The subscription has handled the first value, but not the second, when the node is killed.
            Keys =
            [
                new SimulatedKeyWrite(2 * Second, 1, Key: 1, Size: 10),
                new SimulatedKeyWrite(2 * Second, 1, Key: 3, Size: 10),
                new SimulatedKeyWrite(20 * Second, 1, Key: 1, Size: 0),
                new SimulatedKeyWrite(20 * Second, 1, Key: 3, Size: 0),
            ],
            Faults = [new CrashFault(30 * Second, Second, Node: 0, Restarts: true)],
        };
        // The handling time of each value depends on the seed.
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }
}

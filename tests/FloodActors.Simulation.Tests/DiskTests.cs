namespace FloodActors.Simulation.Tests;

/// <summary>Nodes with disks: the smallest simulations of what random schedules do with them.</summary>
public sealed class DiskTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static SimulationOptions Flood(Topology topology, int appends, params int[] disks) => new()
    {
        Topology = topology,
        Settings = new FloodSettings { Capacity = 10, MaxMessageSize = 1024, MaxLag = 16 << 10 },
        Disks = disks.ToHashSet(),
        Appends =
        [
            .. Enumerable.Range(0, appends).Select(i => new SimulatedAppend(Second + (i * Second / 100), 0, 100, i)),
        ],
    };

    private static SimWorld Run(SimulationOptions options)
    {
        var world = new SimWorld(options);
        world.Run().Verify();
        return world;
    }

    [Fact]
    public void A_node_that_was_away_for_long_is_given_from_a_disk_all_that_it_missed()
    {
        var world = Run(Flood(Topology.Line(2), 1000, 0, 1) with
        {
            Faults = [new LeaveFault(2 * Second, 30 * Second, Node: 1, Restarts: true)],
        });
        Assert.Equal(1000, world.Nodes[1]!.Record.Delivered.Count);
        Assert.InRange(world.Nodes[1]!.Record.Restored, 50, 110);
        Assert.Equal(0, world.Nodes[0]!.Node.State.Counters.Skipped);
    }

    /// <summary>It was written as the node failed, and a power cut would undo that.</summary>
    [Fact]
    public void What_a_node_finds_on_its_disk_counts_as_safe_only_when_that_was_synced()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(Flood(Topology.Line(2), 0, 0, 1) with
            {
                Seed = seed,
                BothEndsDial = true,
                // The disk is busy with the first one when the second comes.
                Appends =
                [
                    new SimulatedAppend(Second / 4, 1, 100, 0),
                    new SimulatedAppend(Second / 3, 1, 100, 1) { Until = Saved.OnPeers(1) },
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
    public void A_node_hears_how_many_messages_it_missed_that_a_peers_disk_has_deleted()
    {
        var world = Run(Flood(Topology.Line(2), 1000, 0, 1) with
        {
            DiskKeeps = 100,
            Faults = [new LeaveFault(Second / 2, 30 * Second, Node: 1, Restarts: true)],
        });
        var (missed, had) = (world.Nodes[1]!.Record.Current["n0"].HistoryTold, world.Nodes[1]!.Record.Delivered.Count);
        Assert.InRange(had, 100, 300);
        Assert.Equal(1000, missed + had);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Who_comes_back_is_given_what_memory_keeps_for_another_one_and_the_disk_has_deleted(bool knowsItsPlace)
    {
        var options = Flood(Topology.Star(3), 50, 0, 1, 2);
        var world = Run(options with
        {
            Settings = options.Settings with { Capacity = 1 },
            DiskKeeps = 1,
            Faults =
            [
                new LeaveFault(1.1 * Second, Second, Node: 1, Restarts: true),
                .. knowsItsPlace ? (SimulatedFault[])[] : [new LostDiskFault(1.2 * Second, Node: 1)],
                new FreezeFault(0.9 * Second, 2 * Second, Node: 2),
            ],
        });
        Assert.Equal(50, world.Nodes[1]!.Record.Delivered.Count);
        Assert.Equal(0, world.Nodes[1]!.Record.Current["n0"].HistoryTold);
        Assert.Equal(0, world.Nodes[0]!.Node.State.Counters.Skipped);
    }

    [Fact]
    public void A_subscriber_is_not_told_again_when_a_copy_of_the_disk_knows_it_that_a_power_cut_had_made_new()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Run(Flood(Topology.Line(2), 0, 0) with
            {
                Seed = seed,
                Absent = [1],
                Keys = [new SimulatedKey(0.4 * Second, 0, 0, 100)],
                Subscribers = [new SimulatedSubscriber(0, "mirror", null)],
                Faults =
                [
                    new RestoredDiskFault(0.9 * Second, 2 * Second, Node: 0),
                    new PowerCutFault(Second, Second / 10, Node: 0, Restarts: true),
                    new CrashFault(3 * Second, Second, Node: 0, Restarts: true),
                ],
            });
        }
    }

    [Fact]
    public void What_was_said_to_be_on_disks_outlasts_a_power_cut_while_somebody_reads_an_earlier_state()
    {
        // It is written, and not synced, when somebody wants it to outlast a power cut: that write brings nothing new.
        var append = new SimulatedAppend(1.3 * Second, 0, 100, 1);
        var options = Flood(Topology.Line(2), 0, 0, 1) with
        {
            Appends =
            [
                new SimulatedAppend(Second, 0, 100, 0), append,
                append with { At = 1.6 * Second, Until = Saved.OnPeers(1) },
            ],
            Faults =
            [
                new ReadDiskFault(Second / 2, 9 * Second, Node: 0), new ReadDiskFault(Second / 2, 9 * Second, Node: 1),
                new PowerCutFault(1.7 * Second, Second, Node: 0, Restarts: true),
                new PowerCutFault(1.7 * Second, Second, Node: 1, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var world = Run(options with { Seed = seed });
            Assert.All(world.Disks, disk => Assert.Equal(2, disk.Content.Next));
        }
        var report = Simulator.Run(options, new PlantedBugs.SyncsNothingWhileItIsRead());
        Assert.Equal(Guarantee.Everywhere, report.Broken?.Guarantee);
    }

    [Fact]
    public void A_flush_says_so_when_a_newcomer_loses_what_the_disk_deletes_meanwhile()
    {
        // To a peer that was disconnected and links again, what is there is history. It is slow to take it.
        var options = Flood(Topology.Line(2), 0, 0, 1);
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
    public void Keys_that_had_room_before_a_restart_have_it_again()
    {
        // Each takes 100 bytes and what goes with it. Many sizes, so that one of them is just enough for all.
        for (var bytes = 2000; bytes < 4000; bytes += 5)
        {
            var options = Flood(Topology.Line(2), 0, 0);
            Run(options with
            {
                Settings = options.Settings with { KeysMaxBytes = bytes },
                Keys =
                [
                    .. Enumerable.Range(0, 9).Select(i => new SimulatedKey(Second + (i * Second / 9), i % 2, i, 100)),
                ],
                Faults = [new CrashFault(4 * Second, Second, Node: 0, Restarts: true)],
            });
        }
    }

    [Fact]
    public void A_stream_of_values_waits_for_a_slow_disk_as_peers_do()
    {
        var options = Flood(Topology.Line(2), 500, 0);
        Run(options with
        {
            Settings = options.Settings with { Window = 4096, MaxFrame = 4096 },
            DiskMicros = 5_000_000,
            Uses = [new StreamUse(Second / 2, 30 * Second, Node: 0, "s1")],
            Appends = [.. options.Appends.Select(append => append with { Size = 1000, Stream = "s1" })],
        });
    }

    [Fact]
    public void When_all_nodes_have_stopped_everything_is_there_again()
    {
        var world = Run(Flood(Topology.Ring(3), 100, 0, 1, 2) with
        {
            Keys = [new SimulatedKey(Second, 1, Key: 1, Size: 10)],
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
    public void A_power_cut_does_not_undo_what_a_subscriber_handled_long_after_the_last_message()
    {
        var options = Flood(Topology.Line(2), 20, 0) with
        {
            Subscribers = [new SimulatedSubscriber(0, "slow", null) { Delay = Second }],
            Faults = [new PowerCutFault(20 * Second, Second, Node: 0, Restarts: true)],
        };
        // How much of what is not safe a power cut undoes depends on the seed.
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void A_power_cut_does_not_undo_what_a_killed_process_had_written_long_before()
    {
        var options = Flood(Topology.Line(2), 0, 0) with
        {
            Subscribers = [new SimulatedSubscriber(0, "idle", null)],
            Faults =
            [
                new CrashFault(Second / 2, Second, Node: 0, Restarts: true),
                new PowerCutFault(20 * Second, Second, Node: 0, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void After_a_power_cut_messages_are_as_old_as_the_processes_that_wrote_them_say()
    {
        // The clock of each process begins somewhere else.
        var options = Flood(Topology.Line(2), 100, 0) with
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

    [Fact]
    public void A_killed_node_knows_the_value_of_a_key_that_a_subscriber_has_or_tells_it_the_one_that_it_does_know()
    {
        var options = Flood(Topology.Line(2), 1, 0) with
        {
            DiskMicros = 300_000,
            Subscribers = [new SimulatedSubscriber(0, "mirror", null)],
            Keys =
            [
                new SimulatedKey(2 * Second, 0, Key: 1, Size: 10), new SimulatedKey(5 * Second, 0, Key: 1, Size: 20),
            ],
            // Nobody else has the second value.
            Faults =
            [
                new CutFault(4 * Second, 4 * Second, 0, 1, BothWays: true),
                new CrashFault(5.001 * Second, Second, Node: 0, Restarts: true),
            ],
        };
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }

    [Fact]
    public void A_subscriber_hears_that_it_missed_messages_before_it_gets_those_that_follow() =>
        Run(Flood(Topology.Line(2), 300, 0) with
        {
            DiskKeeps = 20,
            Subscribers =
            [
                new SimulatedSubscriber(0, "away", null) { PauseAt = 1.5 * Second, PauseFor = 4 * Second },
            ],
        });

    [Fact]
    public void A_new_subscriber_to_a_topic_hears_after_a_crash_what_was_deleted_before_the_disk_knew_its_name()
    {
        var options = Flood(Topology.Line(2), 100, 0);
        // It comes while a write is under way, with which the disk deletes what it is to begin with.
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
                    new SimulatedSubscriber(0, "new", "t0")
                    {
                        From = (1.3 + (0.01 * seed)) * Second, Replay = true, Delay = Second,
                    },
                ],
                Faults = [new CrashFault(2 * Second, Second, Node: 0, Restarts: true)],
            });
        }
    }

    [Fact]
    public void A_message_that_a_full_disk_got_only_as_set_aside_comes_again_from_a_peer()
    {
        var options = Flood(Topology.Line(2), 20, 0);
        var world = Run(options with
        {
            NodeSettings = new Dictionary<int, FloodSettings> { [0] = options.Settings with { Capacity = 1 } },
            Settings = options.Settings with { Capacity = 100 },
            Appends = [.. options.Appends.Select(append => append with { Node = 1 })],
            Subscribers =
            [
                new SimulatedSubscriber(0, "old", null) { IsNewOneIn = 1, UpgradeAt = 3 * Second },
                new SimulatedSubscriber(0, "away", null) { PauseAt = Second / 2, PauseFor = 5 * Second },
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
    public void A_subscriber_to_a_topic_that_reads_from_a_full_disk_hears_what_that_lacks()
    {
        var options = Flood(Topology.Line(2), 300, 0);
        Run(options with
        {
            Appends = [.. options.Appends.Select(append => append with { Topic = "t0" })],
            Subscribers = [new SimulatedSubscriber(0, "slow", "t0") { Replay = true, Delay = Second / 20 }],
            Faults =
            [
                new FullDiskFault(2 * Second, 3 * Second, Node: 0),
                // It needs messages in memory until there are too many.
                new CutFault(2 * Second, 3 * Second, 0, 1, BothWays: true),
            ],
        });
    }

    [Fact]
    public void After_an_older_copy_was_restored_a_peer_is_given_what_has_taken_the_place_of_lost_messages()
    {
        // The tenth message is the same before and after, and those before it are not.
        int[] before = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9], after = [10, 11, 12, 13, 9];
        var world = Run(Flood(Topology.Line(2), 0, 0, 1) with
        {
            Appends =
            [
                .. before.Select(i => new SimulatedAppend((i < 5 ? 1 : 3) * Second, 0, 100, i)),
                .. after.Select(i => new SimulatedAppend(30 * Second, 0, 100, i)),
            ],
            Faults =
            [
                new RestoredDiskFault(2 * Second, 20 * Second, Node: 0),
                new LeaveFault(20 * Second, 30 * Second, Node: 1, Restarts: true),
                new LeaveFault(23 * Second, Second, Node: 0, Restarts: true),
            ],
        });
        Assert.Equal(14, world.Nodes[1]!.Record.Delivered.Count);
    }

    [Fact]
    public void A_subscriber_hears_that_a_key_was_removed_also_if_it_was_killed_right_after_it_got_the_value()
    {
        var options = Flood(Topology.Line(2), 0, 0) with
        {
            Subscribers =
            [
                new SimulatedSubscriber(0, "mirror", null) { From = 5 * Second, Replay = true, Delay = 40 * Second },
            ],
            // It has handled the first value, and not yet the second, when its node is killed.
            Keys =
            [
                new SimulatedKey(2 * Second, 1, Key: 1, Size: 10), new SimulatedKey(2 * Second, 1, Key: 3, Size: 10),
                new SimulatedKey(20 * Second, 1, Key: 1, Size: 0), new SimulatedKey(20 * Second, 1, Key: 3, Size: 0),
            ],
            Faults = [new CrashFault(30 * Second, Second, Node: 0, Restarts: true)],
        };
        // How long it needs for a value depends on the seed.
        for (var seed = 1UL; seed <= 10; seed++) Run(options with { Seed = seed });
    }
}

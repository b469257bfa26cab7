using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>Small simulations of the limits and the cost of catch-up. Node 0 publishes.</summary>
public sealed class CatchUpTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory, InlineData(10, false), InlineData(20, true)]
    public void Cut_is_repaired_within_the_window_and_reported_beyond_it(int minutes, bool isLoss)
    {
        // Node 2 keeps acknowledging the messages, so only the window retains them.
        var (world, missed) = RunAndCountMissed(Pair(1000, Second * 2, minutes * Minute / 1000) with
        {
            Topology = Topology.Star(3),
            Faults = [new BlackholeFault(Second, (minutes * Minute) + Second, Node: 1)],
        });
        Assert.Equal(isLoss, missed > 0);
        Assert.Equal(1000, world.Nodes[1]!.Record.Delivered.Count + missed);
    }

    [Fact]
    public void New_node_gets_a_loss_notice_and_new_messages_if_the_store_with_the_window_cannot_be_read()
    {
        var options = WithStores(Topology.Star(3), appends: 1500, stores: 0) with
        {
            Settings = new FloodSettings(),
            Faults =
            [
                new BlackholeFault(TimeSpan.Zero, 4 * Second, Node: 1),
                new UnreadableDiskFault(TimeSpan.Zero, 60 * Second, Node: 0),
            ],
        };
        var world = new SimWorld(options);
        var noticeAt = long.MaxValue;
        world.Oracle.Watch += (_, happened) =>
        {
            if (happened is MessagesMissed) noticeAt = Math.Min(noticeAt, world.Time);
        };

        world.Run().Verify();

        Assert.InRange(noticeAt, 0, SimWorld.Micros(30 * Second));
        Assert.InRange(world.Nodes[1]!.Record.Delivered.Count, 1000, 1400);
    }

    [Theory, InlineData(9_206_609), InlineData(9_206_814), InlineData(9_207_036), InlineData(9_207_526)]
    public void Message_that_the_validator_refuses_does_not_delay_the_history_after_it(ulong seed) =>
        Run(RandomSchedule.Create(seed, Weather.Good));

    [Fact]
    public void New_node_gets_only_Capacity_messages_from_before_its_start()
    {
        var options = Pair(500, Second, Second / 1000) with
        {
            Topology = Topology.Complete(3),
            BothEndsDial = true,
            Faults = [new CrashFault(TimeSpan.Zero, 3 * Second, Node: 2, Restarts: true)],
        };
        var (world, missed) = RunAndCountMissed(options);
        Assert.Equal(Enumerable.Range(400, 100), world.Nodes[2]!.Record.History);
        Assert.Equal(0, missed);
    }

    [Fact]
    public void Messages_that_wait_for_a_first_link_outlast_the_window()
    {
        var world = Run(Pair(500, Second, TimeSpan.Zero) with
        {
            Faults = [new CrashFault(TimeSpan.Zero, 20 * Minute, Node: 1, Restarts: true)],
        });
        Assert.Equal(500, world.Nodes[1]!.Record.Delivered.Count);
    }

    [Fact]
    public void Starting_node_is_notified_if_its_first_link_comes_too_late_for_MaxLag()
    {
        var (world, missed) = RunAndCountMissed(Pair(500, Second / 10, Second / 1000) with
        {
            Settings = new FloodSettings { MaxMessageSize = 1024, MaxLag = 16 << 10 },
            Faults = [new BlackholeFault(TimeSpan.Zero, Second, Node: 1)],
        });
        Assert.InRange(missed, 1, 400);
        Assert.Equal(500, world.Nodes[1]!.Record.Delivered.Count + missed);
    }

    [Theory, InlineData(20, 0.5, false), InlineData(80, 2, true), InlineData(80, 20, false)]
    public void Window_is_released_only_under_sustained_saturation(int mebibytes, double seconds, bool isReleased)
    {
        const int size = 64 << 10;
        var count = (mebibytes << 20) / size;
        var state = Run(Pair(count, Second, seconds * Second / count, size)).Nodes[1]!.Node.State;
        Assert.Equal(isReleased, state.Log.First == state.Log.DataStart);
        Assert.Equal(0, state.Retention.LagBytes);
    }

    [Fact]
    public void Relay_passes_on_the_whole_window_that_it_has_just_caught_up_on()
    {
        var world = Run(Pair(1280, Second, Second / 100, size: 16 << 10) with
        {
            Topology = Topology.Line(3),
            Faults =
            [
                new BlackholeFault(TimeSpan.Zero, 15 * Second, Node: 0),
                new BlackholeFault(TimeSpan.Zero, 40 * Second, Node: 2),
            ],
        });
        Assert.Equal(1280, world.Nodes[2]!.Record.Delivered.Count);
    }

    [Theory, InlineData(new[] { 0 }), InlineData(new[] { 0, 1, 2 })]
    public void Stored_messages_predate_the_nodes_that_started_while_their_store_was_down(int[] stores)
    {
        var world = Run(Pair(300, Second, Second / 1000) with
        {
            Topology = Topology.Line(3),
            Disks = stores.ToHashSet(),
            NodeSettings = new Dictionary<int, FloodSettings> { [2] = new() { Capacity = 1000 } },
            Faults =
            [
                new CrashFault(5 * Second, Minute, Node: 0, Restarts: true),
                new CrashFault(TimeSpan.Zero, 10 * Second, Node: 2, Restarts: true),
                new CrashFault(TimeSpan.Zero, 20 * Second, Node: 1, Restarts: true),
                new BlackholeFault(TimeSpan.Zero, 80 * Second, Node: 2),
            ],
        });
        var received = world.Nodes[2]!.Node.State.Log.Data.ToList();
        Assert.NotEmpty(received);
        Assert.DoesNotContain(received, message => !message.PublishedBeforeStart);
    }

    [Theory, InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public void First_link_between_restarted_stores_announces_only_their_difference(MessageIdMode mode)
    {
        // Nodes 1 and 2 get their messages from node 0. Node 2 stops 50 messages early, and links to node 1 for the
        // first time after both have restarted.
        var options = WithStores(Topology.Complete(3), 1000, 0, 1, 2);
        var world = Run(options with
        {
            Settings = new FloodSettings { MessageId = mode },
            Faults =
            [
                new UnlinkFault(Second / 2, 20 * Second, 1, 2),
                new LeaveFault(10.495 * Second, 5 * Second, Node: 2, Restarts: true),
                new LeaveFault(12 * Second, Second, Node: 1, Restarts: true),
                new LeaveFault(12 * Second, Second, Node: 0, Restarts: false),
            ],
        });
        Assert.Equal(1000, world.Nodes[2]!.Record.Delivered.Count);
        Assert.InRange(world.Alive.Sum(node => node.Node.State.Counters.IdsTold), 40, 60);
    }

    private static SimulationOptions Pair(int count, TimeSpan from, TimeSpan interval, int size = 16) => new()
    {
        Topology = Topology.Line(2),
        Appends = [.. Enumerable.Range(0, count).Select(i => new SimulatedAppend(from + (i * interval), 0, size, i))],
    };

    private static (SimWorld World, long Missed) RunAndCountMissed(SimulationOptions options)
    {
        var (world, missed) = (new SimWorld(options), 0L);
        world.Oracle.Watch = (_, happened) => missed += (happened as MessagesMissed)?.Count ?? 0;
        world.Run().Verify();
        return (world, missed);
    }
}

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Minimal reproductions of missing and unnecessary loss notices that randomized simulations found. The simulator's
/// invariant checkers verify each run.
/// </summary>
public sealed class LossNoticeRegressionTests
{
    private static readonly FloodSettings WithoutWindow = new() { CatchUpWindow = TimeSpan.Zero };

    [Fact]
    public void Stored_message_from_before_the_start_of_a_node_is_not_reported_as_missed_after_it_arrived()
    {
        // Nodes 1 and 2 finish starting up with each other. Node 0 then sends the first message from the store,
        // without a sequence number, and the second message from memory.
        var notified = Run(new SimulationOptions
        {
            Topology = Topology.Complete(3),
            Settings = WithoutWindow with { Capacity = 1 },
            Network = new NetworkConditions { Latency = S(0.007) },
            Disks = new HashSet<int> { 0, 1, 2 },
            Appends = [new SimulatedAppend(S(1.5), 0, 9, 1), new SimulatedAppend(S(3), 0, 9, 2)],
            Faults =
            [
                new CrashFault(S(1.2), S(0.4), 1, Restarts: true), new LostDiskFault(S(0.7), 1),
                new PowerCutFault(S(1.3), S(1.3), 2, Restarts: true), new BlackholeFault(S(1.2), S(7), 0),
            ],
        });
        Assert.Empty(notified);
    }

    [Theory, InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public void Node_that_restarts_with_a_lower_capacity_counts_the_stored_messages_that_it_does_not_load(
        MessageIdMode mode)
    {
        // Node 1 has dropped most messages, and therefore announces gaps when node 0 returns.
        var settings = WithoutWindow with { MessageId = mode, Capacity = 50 };
        var notified = Run(new SimulationOptions
        {
            Topology = Topology.Line(2),
            Settings = settings,
            NodeSettings = new Dictionary<int, FloodSettings> { [1] = settings with { Capacity = 5 } },
            Disks = new HashSet<int> { 0 },
            Appends = [.. Enumerable.Range(0, 20).Select(i => new SimulatedAppend(S(2 + (i * 0.05)), 0, 9, i))],
            Subscribers = [new DurableSubscriptionSpec(0, "audit", null)],
            Faults = [new CrashFault(S(5), S(1), 0, Restarts: true) { Then = settings with { Capacity = 3 } }],
        });
        Assert.Empty(notified);
    }

    [Fact]
    public void Message_that_retention_deletes_just_after_a_restart_with_a_lower_capacity_is_reported_as_missed()
    {
        // Node 0 appends three messages while disconnected, and loads only two after the restart. The first store write
        // then deletes the oldest message. The seeds vary the order of that write and the store's reads.
        var settings = WithoutWindow with { Capacity = 3, PeerGrace = S(1) };
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var notified = Run(new SimulationOptions
            {
                Seed = seed,
                Topology = Topology.Line(2),
                Settings = settings,
                Disks = new HashSet<int> { 0 },
                DiskKeeps = 0,
                Appends = [.. Enumerable.Range(0, 3).Select(i => new SimulatedAppend(S(3), 0, 9, i))],
                Faults =
                [
                    new UnlinkFault(S(2), S(6), 0, 1),
                    new CrashFault(S(5), S(1), 0, Restarts: true) { Then = settings with { Capacity = 2 } },
                ],
            });
            Assert.Contains(1, notified);
        }
    }

    [Fact]
    public void Later_message_without_a_number_does_not_hide_the_loss_of_an_earlier_one()
    {
        // Node 2 drops the first message of node 1 while node 3 is disconnected. Just after node 3 has found the hole,
        // node 2 forwards the second message of node 1, which came from a store.
        var notified = Run(new SimulationOptions
        {
            Topology = Topology.Line(4),
            Settings = WithoutWindow with { Capacity = 1, PeerGrace = S(1) },
            Network = new NetworkConditions { Latency = S(0.1) },
            Disks = new HashSet<int> { 1, 2 },
            Appends =
            [
                new SimulatedAppend(S(3), 1, 9, 1), new SimulatedAppend(S(5), 2, 9, 2),
                new SimulatedAppend(S(6), 1, 9, 3), new SimulatedAppend(S(7), 0, 9, 4),
            ],
            Faults = [new UnlinkFault(S(2), S(8), 2, 3), new UnlinkFault(S(4), S(6.2), 1, 2)],
        });
        Assert.Contains(3, notified);
    }

    [Fact]
    public void Messages_dropped_before_the_first_link_of_their_publisher_are_reported_on_and_behind_its_peer()
    {
        var notified = Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Settings = WithoutWindow with { Capacity = 10 },
            Network = new NetworkConditions { Latency = S(0.03) },
            Appends = [.. Enumerable.Range(0, 11).Select(i => new SimulatedAppend(S(0.003), 0, 9, i))],
            CalmFrom = TimeSpan.Zero,
            GoodFrom = TimeSpan.Zero,
        });
        Assert.Equal([1, 2], notified.Order());
    }

    [Theory]
    [InlineData(3968)] // a link without gaps supplies the payload that a link with gaps has ordered
    [InlineData(4283)] // likewise, after restarts
    [InlineData(77400000578)] // time in a link's send queue must count towards a message's age
    [InlineData(77400026670)] // an unnumbered message from before the start follows a message with too low an age
    [InlineData(77500001546)] // an equal value on another link overtakes an announced gap
    [InlineData(77400005856)] // an unnumbered message that looks new precedes a message from before the start
    [InlineData(77400010942)] // a node restarts before learning the sequence numbers of stored messages
    [InlineData(77700026882)] // numbered duplicates of only the first few unnumbered messages arrive
    [InlineData(77900074390)] // a restarted relay sends a stored message before an earlier, recovered message
    [InlineData(83000037810)] // the message after a loss is unnumbered on the relays, and numbered further on
    [InlineData(87000013844)] // retention deletes a message just after a restart with a lower capacity
    [InlineData(84000041812)] // a message that was reported as missed arrives unnumbered while another hole is open
    public void Random_schedule_that_depends_on_exact_timing_keeps_the_guarantees(ulong seed) =>
        Run(RandomSchedule.Create(seed));

    [Fact]
    public void Version_vector_that_covers_only_unnumbered_history_does_not_make_later_messages_look_missed()
    {
        // Node 2 starts with an empty store, and receives old and new messages without sequence numbers from node 1.
        // The first version vector of node 1 covers only the old messages.
        var options = RandomSchedule.Create(80000004860, Weather.Rough);
        Assert.Contains(options.Faults, fault => fault is LostDiskFault { Node: 2 });
        Run(options);
    }

    [Theory]
    [InlineData(MessageIdMode.Content, 60, true), InlineData(MessageIdMode.Sequence, 60, true)]
    [InlineData(MessageIdMode.Content, 20, false), InlineData(MessageIdMode.Sequence, 20, false)]
    public void Slow_leave_causes_notices_on_all_other_nodes_only_if_it_times_out(
        MessageIdMode mode, int count, bool timesOut)
    {
        // The link carries ten messages a second, and leave-timeout is four seconds.
        var notified = Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Settings = new FloodSettings { MessageId = mode },
            Network = new NetworkConditions { BytesPerSecond = 1_000_000 },
            Appends = [.. Enumerable.Range(0, count).Select(i => new SimulatedAppend(S(3), 0, 100_000, i))],
            Faults = [new LeaveFault(S(3.1), S(10), 0, Restarts: false)],
        });
        Assert.Equal(timesOut ? [1, 2] : [], notified);
    }

    private static TimeSpan S(double seconds) => TimeSpan.FromSeconds(seconds);

    /// <summary>Returns the nodes on which a subscriber received a loss notice.</summary>
    private static SortedSet<int> Run(SimulationOptions options)
    {
        var recorder = new NoticeRecorder();
        (recorder.World = new SimWorld(options, recorder)).Run().Verify();
        return recorder.Nodes;
    }

    private sealed class NoticeRecorder : Mutation
    {
        public SimWorld World { get; set; } = null!;

        public SortedSet<int> Nodes { get; } = [];

        public override void Notifying(SimSubscriber subscriber, List<Subscriptions.SubscriberDeliveryItem> notices)
        {
            if (notices.Exists(notice => notice.Event is MessagesMissed))
                Nodes.Add(World.Alive.Single(node => node.Record.Subscribers.Contains(subscriber)).Index);
        }
    }
}

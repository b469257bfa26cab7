using FloodActors.Subscriptions;
using static FloodActors.MessageIdMode;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Tests which nodes and subscribers get <see cref="MessagesMissed"/>, and which messages are flagged as published
/// before the receiving node started. The simulator's invariant checkers also verify every run.
/// </summary>
public sealed class LossNoticeTests
{
    public static TheoryData<MessageIdMode> Modes { get; } = [Content, Sequence];

    [Theory, MemberData(nameof(Modes))]
    public void Partition_longer_than_PeerGrace_reports_missed_messages_on_all_downstream_nodes(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Uses = [new SubscribeUse(S(1), S(30), 3, false, false, TimeSpan.Zero) { Topic = "quiet" }],
        });
        Assert.Equal([0, 90, 90, 90], run.Missed);
        Assert.Contains(run.Notified, one => one is { Node: 3, Subscriber.Topic: "quiet" });
    }

    [Theory, MemberData(nameof(Modes))]
    public void Partition_shorter_than_PeerGrace_reports_no_missed_messages(MessageIdMode mode) =>
        Assert.Equal(
            [0, 0, 0, 0], Run(LongCut(mode) with { Settings = Small(mode) with { PeerGrace = S(60) } }).Missed);

    [Theory, MemberData(nameof(Modes))]
    public void Node_that_received_the_messages_by_another_path_reports_no_loss(MessageIdMode mode) =>
        Assert.Equal([0, 0, 0, 0], Run(LongCut(mode) with { Topology = Topology.Ring(4) }).Missed);

    [Theory, MemberData(nameof(Modes))]
    public void Loss_of_the_last_messages_from_a_publisher_is_detected_even_if_no_later_message_follows(
        MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Faults = [new CutFault(S(2), S(20), 1, 2, BothWays: true)],
            Appends = [.. Burst(0, S(12), 1), .. Burst(1, S(13), 10, firstValue: 1)],
        });
        Assert.Equal([0, 0, 1, 1], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Messages_missed_while_a_relay_restarts_are_reported_downstream_but_not_on_the_relay(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with { Faults = [new CrashFault(S(2), S(20), 1, Restarts: true)] });
        Assert.Equal([0, 0, 90, 90], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Node_that_joins_a_busy_flood_reports_no_missed_messages(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Settings = new FloodSettings { MessageId = mode, Capacity = 10, PeerGrace = S(2) },
            Network = new NetworkConditions { Latency = S(0.02) },
            Faults = [new CrashFault(TimeSpan.Zero, S(13), 3, Restarts: true)],
            Appends = Burst(0, S(12), 2000),
        });
        Assert.Equal([0, 0, 0, 0], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Node_that_was_isolated_since_its_start_reports_missed_messages(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with { Faults = [new BlackholeFault(TimeSpan.Zero, S(20), 3)] });
        Assert.Equal([0, 0, 0, 90], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Messages_skipped_beyond_MaxLag_are_reported_on_the_slow_node_and_downstream_of_it(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Settings = Small(mode) with { MaxMessageSize = 1024, MaxLag = 8192, MaxFrame = 2048, Window = 8192 },
            Faults = [new FreezeFault(S(11.9), S(2), 2)],
            Appends = Burst(0, S(12), 1000),
        });
        Assert.Equal([0, 0, run.Lacking[2], run.Lacking[3]], run.Missed);
        Assert.True(run.Lacking[3] > 0);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Message_that_is_too_large_for_a_relay_is_reported_as_missed_on_downstream_nodes(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            NodeSettings = new Dictionary<int, FloodSettings> { [2] = Small(mode) with { MaxMessageSize = 1024 } },
            Faults = [],
            Appends = [new SimulatedAppend(S(3), 0, 2000, 1)],
        });
        Assert.Equal([0, 0, 1, 1], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Messages_deleted_by_retention_during_a_partition_are_reported_on_all_downstream_nodes(
        MessageIdMode mode)
    {
        var options = LongCut(mode) with { Disks = new HashSet<int> { 0, 1, 2, 3 } };
        Assert.Equal([0, 0, 0, 0], Run(options).Missed);
        var run = Run(options with { DiskKeeps = 20 });
        Assert.Equal([0, 70, 70, 70], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void All_subscribers_are_notified_of_messages_missed_during_a_restart(MessageIdMode mode)
    {
        var options = LongCut(mode) with
        {
            Disks = new HashSet<int> { 3 },
            Subscribers = [new DurableSubscriptionSpec(3, "audit", null)],
            Faults = [new CrashFault(S(5), S(20), 3, Restarts: true)],
        };
        Assert.Equal([null, "audit"], Run(options).Notified.Select(one => one.Subscriber.Subscriber.Name).Order());
        // If the messages are appended before the crash, the node has them all and no subscriber is notified.
        Assert.Empty(Run(options with { Appends = Burst(0, S(2), 105) }).Notified);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Durable_subscription_that_was_offline_is_notified_after_a_restart(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Disks = new HashSet<int> { 3 },
            Subscribers = [new DurableSubscriptionSpec(3, "audit", "quiet") { PauseAt = S(3), PauseFor = S(60) }],
            Faults = [.. LongCut(mode).Faults, new CrashFault(S(50), S(2), 3, Restarts: true)],
        });
        Assert.Single(run.Notified, one => one.Subscriber.IsDurable);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Peers_detect_missed_messages_even_if_the_publisher_has_restarted_from_its_store(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with
        {
            Disks = new HashSet<int> { 0 },
            Faults = [.. LongCut(mode).Faults, new CrashFault(S(15), S(1), 0, Restarts: true)],
        });
        Assert.Equal([0, 90, 90, 90], run.Missed);
    }

    [Fact]
    public void Loss_is_detected_for_a_message_that_was_read_from_a_store_without_its_sequence_number()
    {
        // Node 1 gets the first messages from the store of node 0, and cannot forward the large one.
        var run = Run(LongCut(Content) with
        {
            Settings = Small(Content) with { PeerGrace = S(60) },
            Disks = new HashSet<int> { 0, 1 },
            NodeSettings = new Dictionary<int, FloodSettings> { [2] = Small(Content) with { MaxMessageSize = 1024 } },
            Appends = [new SimulatedAppend(S(11), 0, 2000, 5000), .. Burst(0, S(12), 4000)],
        });
        Assert.Equal([0, 0, 1, 1], run.Missed);
    }

    [Fact]
    public void Equal_values_deduplicated_across_publishers_are_not_reported_as_missed()
    {
        var run = Run(LongCut(Content) with
        {
            Faults = [], Appends = [.. Burst(0, S(3), 50), .. Burst(3, S(3), 50), .. Burst(3, S(5), 1, firstValue: 50)],
        });
        Assert.Equal([0, 0, 0, 0], run.Missed);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Messages_rejected_by_the_validator_of_a_relay_are_not_reported_as_missed_downstream(MessageIdMode mode)
    {
        var run = Run(LongCut(mode) with { Faults = [], RefusesOneIn = new Dictionary<int, int> { [1] = 5 } });
        Assert.Equal([0, 0, 0, 0], run.Missed);
        Assert.True(run.Lacking[3] > 0);
    }

    [Theory, InlineData(Content, false), InlineData(Sequence, false), InlineData(Content, true),
        InlineData(Sequence, true)]
    public void Messages_published_before_a_node_started_are_flagged_as_such_despite_relays_and_clock_skew(
        MessageIdMode mode, bool hasStores)
    {
        // Node 3 starts at 10 s, but a partition delays all messages until 22 s. The publisher's wall clock is wrong
        // throughout.
        var run = Run(LongCut(mode) with
        {
            Settings = Small(mode) with { Capacity = hasStores ? 1 : 10 },
            Disks = hasStores ? new HashSet<int> { 0, 1, 2, 3 } : [],
            Faults =
            [
                .. LongCut(mode).Faults, new CrashFault(S(1), S(9), 3, Restarts: true),
                new ClockFault(S(1), 0, TimeSpan.FromHours(1)), new ClockFault(S(10), 0, TimeSpan.FromHours(-2)),
            ],
            Appends = [.. Burst(0, S(9.5), 5), .. Burst(0, S(10.01), 5, firstValue: 5)],
        });
        Assert.Equal([true, true, true, true, true, false, false, false, false, false], run.BeforeStart(3));
        Assert.DoesNotContain(true, run.BeforeStart(2));
    }

    /// <summary>
    /// In a line of four nodes, node 0 appends 100 messages while it is partitioned from the others, and retains only
    /// the last ten.
    /// </summary>
    private static SimulationOptions LongCut(MessageIdMode mode) => new()
    {
        Topology = Topology.Line(4),
        Settings = Small(mode),
        Faults = [new CutFault(S(2), S(20), 0, 1, BothWays: true)],
        Appends = Burst(0, S(12), 100),
    };

    private static FloodSettings Small(MessageIdMode mode) =>
        new() { MessageId = mode, Capacity = 10, PeerGrace = S(2), CatchUpWindow = TimeSpan.Zero };

    private static TimeSpan S(double seconds) => TimeSpan.FromSeconds(seconds);

    private static SimulatedAppend[] Burst(int node, TimeSpan at, int count, int firstValue = 0) =>
        [.. Enumerable.Range(0, count).Select(i => new SimulatedAppend(at + S(i * 0.001), node, 16, firstValue + i))];

    private static SubscriberNoticeRecorder Run(SimulationOptions options)
    {
        var recorder = new SubscriberNoticeRecorder(options.Topology.Nodes);
        var world = recorder.World = new SimWorld(options, recorder);
        world.Oracle.Watch = (node, happened) =>
            recorder.Missed[node.Index] += (happened as MessagesMissed)?.Count ?? 0;
        Assert.Null(world.Run().Broken);
        return recorder;
    }

    /// <summary>
    /// Records the messages and loss events that all subscribers receive. It uses the bug-injection hooks, but changes
    /// nothing.
    /// </summary>
    private sealed class SubscriberNoticeRecorder(int nodes) : Mutation
    {
        private readonly List<(int Node, bool IsOld)> _messages = [];

        public SimWorld World { get; set; } = null!;

        public long[] Missed { get; } = new long[nodes];

        public long[] Lacking =>
            [.. World.Alive.Select(node => World.Options.Appends.Count - node.Record.Delivered.Count)];

        public List<(int Node, SimSubscriber Subscriber)> Notified { get; } = [];

        public IEnumerable<bool> BeforeStart(int node) =>
            _messages.Where(one => one.Node == node).Select(one => one.IsOld);

        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
        {
            var node = World.Alive.Single(node => node.Record.Subscribers.Contains(subscriber)).Index;
            foreach (var notice in notices)
            {
                if (notice.Event is MessagesMissed) Notified.Add((node, subscriber));
                if (notice is { IsDrop: false, Message: { } message })
                    _messages.Add((node, message.PublishedBeforeStart));
            }
        }
    }
}

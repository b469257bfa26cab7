using FloodActors.Nodes;
using FloodActors.Peers;


namespace FloodActors.Simulation.Tests;

/// <summary>Checks user-facing guarantees that involve the whole node.</summary>
public sealed class NodeGuaranteeTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static SimWorld Run(SimulationOptions options, Action<SimNode, FloodEvent>? watch = null)
    {
        var world = new SimWorld(options);
        world.Oracle.Watch = watch;
        world.Run().Verify();
        return world;
    }

    [Fact]
    public void Blocked_appends_resume_as_soon_as_backpressure_ends()
    {
        // With an instant subscriber and a peer 1 ms away, forty appends must complete without waiting for a timer
        // tick.
        var settings = new FloodSettings { Capacity = 1, MaxMessageSize = 8192, CapacityBytes = 8192, MaxLag = 8192,
            OnLag = LagPolicy.Wait };
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Line(2),
            Settings = settings,
            Appends = [.. Enumerable.Range(0, 40).Select(i => new SimulatedAppend(2 * Second, 0, 8000, i))],
        });
        var report = world.Run().Verify();
        Assert.Equal(2, report.NodesWithAll);
        Assert.InRange(report.TimeToLast.TotalMilliseconds, 1, 10);
        Assert.True(world.Users.Calls.Count == 0
            && world.Nodes[1]!.Record.LeftAt[^1] - world.Nodes[1]!.Record.LeftAt[0] < 240);
    }

    [Fact]
    public void Full_append_queue_rejects_appends_and_reports_them_in_coalesced_events()
    {
        var rejections = new List<MessageRejected>();
        var world = Run(
            new SimulationOptions
            {
                Topology = Topology.Line(2),
                Settings = new FloodSettings { AppendQueue = 10 },
                Faults = [new SlowFault(Second, Second, Node: 0, EachMessage: 300 * (Second / 1000))],
                Appends = [.. Enumerable.Range(0, 200).Select(i => new SimulatedAppend(1.5 * Second, 0, 100, i))],
            },
            (_, e) =>
            {
                if (e is MessageRejected rejected) rejections.Add(rejected);
            });
        var node = world.Nodes[0]!;
        Assert.True(node.Record.Refused > 100);
        Assert.Equal(node.Record.Refused, rejections.Sum(rejected => rejected.Count));
        Assert.InRange(rejections.Count, 1, 3);
        Assert.Equal(node.Record.Refused, node.Node.Stats().Rejected[RejectReason.Busy]);
    }

    [Fact]
    public void Out_of_order_delivery_is_allowed_when_the_peer_has_reported_dropping_the_earlier_message()
    {
        // Node 0 has evicted the first message from its log and holds the second. Node 1 receives the second message
        // over a new link before the first arrives over a slow link.
        var history = new List<PeerConnected>();
        Run(
            new SimulationOptions
            {
                Topology = Topology.Complete(3),
                Settings = new FloodSettings { Capacity = 1 },
                Faults =
                [
                    new CutFault(TimeSpan.Zero, 8 * Second, 0, 1, BothWays: true),
                    new CutFault(2 * Second, 12 * Second, 2, 1, BothWays: true),
                ],
                Appends = [new SimulatedAppend(3 * Second, 2, 100, 1), new SimulatedAppend(5 * Second, 0, 100, 2)],
            },
            (node, e) =>
            {
                if (node.Index == 1 && e is PeerConnected connected) history.Add(connected);
            });
        Assert.Contains(history, connected => connected is { Peer: "n0", HistoryDropped: > 0 });
    }

    [Fact]
    public void Late_peer_is_told_how_many_messages_the_relay_has_dropped()
    {
        // n1 retains one message. n2 joins late, and never receives the older messages that n0 still holds.
        var connected = new List<PeerConnected>();
        var world = Run(
            new SimulationOptions
            {
                Topology = Topology.Line(3),
                NodeSettings = new Dictionary<int, FloodSettings> { [1] = new FloodSettings { Capacity = 1 } },
                Faults = [new CrashFault(TimeSpan.Zero, 10 * Second, Node: 2, Restarts: true)],
                Appends = [.. Enumerable.Range(0, 5).Select(i => new SimulatedAppend(3 * Second, 0, 100, i))],
            },
            (node, e) =>
            {
                if (node.Index == 2 && e is PeerConnected up) connected.Add(up);
            });
        Assert.Equal(1, world.Nodes[2]!.Node.State.Counters.Delivered);
        Assert.Equal(4, Assert.Single(connected, up => up.HistoryDropped > 0).HistoryDropped);
    }

    [Fact]
    public void Flush_result_distinguishes_skipped_lost_and_acknowledged_peers()
    {
        var settings = new FloodSettings
        {
            Capacity = 1, MaxMessageSize = 8192, CapacityBytes = 8192, MaxLag = 8192, Window = 8192, MaxFrame = 8192,
        };
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Star(4),
            Settings = settings,
            Faults =
            [
                new SlowFault(2 * Second, 6 * Second, Node: 1, EachMessage: Second),
                new CrashFault(3 * Second, Second, Node: 2, Restarts: false),
            ],
            Appends = [.. Enumerable.Range(0, 30)
                .Select(i => new SimulatedAppend((3 * Second) + (i * Second / 100), 0, 4000, i))],
            Uses = [new FlushUse(3.5 * Second, 60 * Second, Node: 0)],
        });
        var result = (FlushResult)world.Users.Calls.Single().Outcome!;
        Assert.Equal(FlushOutcome.Skipped, result.Peers.Single(peer => peer.Peer == "n1").Outcome);
        Assert.Equal(FlushOutcome.LinkLost, result.Peers.Single(peer => peer.Peer == "n2").Outcome);
        Assert.Equal(FlushOutcome.Taken, result.Peers.Single(peer => peer.Peer == "n3").Outcome);
    }

    [Theory]
    [InlineData(20), InlineData(50), InlineData(100), InlineData(200)]
    public void Nodes_that_leave_together_report_that_their_peers_have_everything(int after)
    {
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Complete(3),
            Appends = [new SimulatedAppend(3 * Second, 0, 100, 0)],
            Faults = [.. Enumerable.Range(0, 3).Select(node => new LeaveFault(
                (3 * Second) + TimeSpan.FromMilliseconds(after + node), Second, node, Restarts: false))],
        });
        var left = world.Users.Calls.Select(answer => answer.Outcome).OfType<FlushResult>().ToList();
        Assert.Equal(3, left.Count);
        Assert.All(left.SelectMany(result => result.Peers), peer => Assert.Equal(FlushOutcome.Taken, peer.Outcome));
    }

    [Fact]
    public void Peer_limit_also_applies_to_outbound_connections()
    {
        // The invariant checkers also verify the limit each time that a link comes up.
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Complete(4),
            NodeSettings = new Dictionary<int, FloodSettings> { [0] = new FloodSettings { MaxPeers = 1 } },
            Appends = [new SimulatedAppend(2 * Second, 0, 100, 1)],
            Uses = [new ConnectUse(Second, 4 * Second, Node: 0)],
        });
        Assert.Equal(1, world.Nodes[0]!.Node.Links.Count(link => link.IsUp));
    }

    [Fact]
    public void Node_stops_tracking_connect_and_wait_for_peers_calls_once_they_are_cancelled()
    {
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Line(2),
            Faults = [new CutFault(TimeSpan.Zero, 20 * Second, 0, 1, BothWays: true)],
            Appends = [new SimulatedAppend(2 * Second, 0, 100, 1)],
            Uses =
            [
                .. Enumerable.Range(0, 100)
                    .Select(i => new AwaitPeersUse(Second, (i + 1) * Second / 10, Node: 0, Count: 1)),
                .. Enumerable.Range(0, 100).Select(i => new ConnectUse(Second, (i + 1) * Second / 10, Node: 0)),
            ],
        });
        Assert.Equal(200, world.Users.Calls.Count);
        Assert.All(world.Users.Calls, answer => Assert.Null(answer.Outcome));
        Assert.Equal(0, world.Nodes[0]!.Node.PendingCallCount);
    }

    [Fact]
    public void Graceful_leave_is_reported_to_peers_and_loses_no_messages()
    {
        var ends = new List<LinkEnd>();
        var world = Run(
            new SimulationOptions
            {
                Topology = Topology.Star(5),
                Faults = [new LeaveFault(3 * Second, Second, Node: 0, Restarts: false)],
                Appends = [.. Enumerable.Range(0, 50).Select(i => new SimulatedAppend(3 * Second, 0, 1000, i))],
            },
            (node, e) =>
            {
                if (e is PeerDisconnected { Peer: "n0" } gone) ends.Add(gone.Cause);
            });
        Assert.Equal(Enumerable.Repeat(LinkEnd.Leaving, 4), ends);
        Assert.All(world.Alive, node => Assert.Equal(50, node.Node.State.Counters.Delivered));
    }

    [Fact, Trait("Tier", "Integration")]
    public void Low_traffic_network_delivers_all_messages_over_three_simulated_months()
    {
        // Append one message every half hour for 90 days, with a log capacity of ten. Every deduplication lookup must
        // terminate, and all messages must arrive.
        var appends = Enumerable.Range(0, 90 * 48)
            .Select(i => new SimulatedAppend(TimeSpan.FromMinutes(30 * (i + 1)), i % 3, 100, i)).ToList();
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Settings = new FloodSettings { Capacity = 10, PeerTimeout = TimeSpan.FromMinutes(10),
                PingInterval = TimeSpan.FromMinutes(5) },
            TickInterval = TimeSpan.FromMinutes(1),
            Limit = TimeSpan.FromHours(1),
            Appends = appends,
        }).Verify();
        Assert.Equal(3, report.NodesWithAll);
        Assert.True(report.VirtualTime > TimeSpan.FromDays(89));
        Assert.Empty(report.LinkEnds);
    }
}

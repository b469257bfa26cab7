using FloodActors.Ingest;
using FloodActors.Links;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Minimal reproductions of false warnings and needless delays that randomized simulations without faults found. The
/// simulator's invariant checkers make the assertions.
/// </summary>
public sealed class FaultFreeDelayRegressionTests
{
    [Fact]
    public void Node_that_restarts_during_a_handshake_links_without_waiting_for_the_redial_backoff()
    {
        // A repeated hello of node 0 reaches the next incarnation of node 2, after node 0 has given that dial up.
        var options = RandomSchedule.Create(86000097735, Weather.Good);
        Assert.Contains(options.Faults, fault => fault is LeaveFault { Node: 2, Restarts: true });
        Simulator.Run(options).Verify();
    }

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Pending_connect_call_completes_as_soon_as_the_restarted_peer_connects_inbound()
    {
        // Node 0 has failed to reach the stopped peer, and its next attempt is a second or two away when the peer
        // restarts.
        Run(new SimulationOptions
        {
            Topology = Topology.Line(2),
            Faults = [new LeaveFault(Second, 1.4 * Second, Node: 1, Restarts: true)],
            Uses = [new ConnectUse(1.1 * Second, 9 * Second, Node: 0)],
        });
    }

    [Fact]
    public void Overwriting_a_key_raises_no_conflict_warning_after_another_nodes_clock_has_jumped_ahead()
    {
        // Node 1's hybrid logical clock advances to the far-future versions of node 0, so node 1's value wins over the
        // value from node 2.
        Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Faults = [new ClockFault(Second, Node: 0, By: TimeSpan.FromDays(156))],
            Keys =
            [
                new SimulatedKeyWrite(3 * Second, Node: 2, Key: 1, Size: 1),
                new SimulatedKeyWrite(3.1 * Second, Node: 0, Key: 2, Size: 1),
                new SimulatedKeyWrite(3.5 * Second, Node: 1, Key: 1, Size: 1),
            ],
        });
    }

    [Fact]
    public void Late_message_from_a_peer_told_to_stop_pushing_does_not_make_the_node_stop_its_other_source()
    {
        // A peer that was asked to stop pushing messages (pruned) may still deliver one that was in flight. If that
        // made the node prune the sender of the second copy too, no peer would push the next message.
        var asked = new Peer("a", incarnation: 1, slot: 0);
        var other = new Peer("b", incarnation: 2, slot: 1);
        foreach (var peer in new[] { asked, other }) peer.Connect(new Link { Session = 1 }, hasReturned: false);
        var peers = new PeerList();
        peers.Add(asked);
        peers.Add(other);
        var shared = new SharedNodeContext(eventBuffer: 16) { Now = 5000 };
        var routes = new BroadcastTrees(
            new FloodSettings(), new Origin(1, "", ""), salt: 1, peers, new FloodLog(), shared);
        var author = new Origin(3, "c", "");
        asked.Routes.Pruned.Add(routes.Of(author.Incarnation));
        byte copies = 0;
        routes.OnDuplicate(from: other, author, carrier: asked, ref copies);
        Assert.False(other.Routes.Pruned.Contains(routes.Of(author.Incarnation)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Incoming_frames_do_not_restart_the_retransmission_backoff_after_an_outage(int frames)
    {
        // If frames from the peer restarted the backoff, a frame lost in the outage would be retransmitted only after
        // 12 s, although the link works.
        var sent = new List<Frame>();
        var window = new SendWindow(_ => { }) { Limit = 512 << 10 };
        var recovery = new LossRecovery(window, new FloodSettings(), sent.Add);
        window.Add(new Frame(1, 1, default, false, 0, 100), fullFrame: 60_000, now: 0);
        foreach (var now in new[] { 1000, 3000 }) Assert.Null(recovery.Tick(now));
        Assert.Equal(2, sent.Count);
        for (var i = 0; i < frames; i++) recovery.OnPeerFullFrame(bytes: 60_000, isRepeated: false, now: 4900);
        Assert.Null(recovery.Tick(6999));
        Assert.Equal(2, sent.Count);
        Assert.Null(recovery.Tick(7000));
        Assert.Equal(3, sent.Count);
    }

    [Fact]
    public void Messages_crossing_in_a_ring_delay_each_other_only_when_nodes_have_validators()
    {
        // While a node is down, broadcast trees go around the ring the other way, and some stay reversed. When two
        // messages cross, causal ordering makes each wait behind the announcement of the other's id. Nodes without a
        // validator avoid this by forwarding messages while they still buffer them.
        var options = new SimulationOptions
        {
            Topology = Topology.Ring(10),
            Seed = 13000003498,
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(4.839) },
            Faults = [new LeaveFault(0.806 * Second, 0.388 * Second, Node: 1, Restarts: true)],
            Appends =
            [
                new SimulatedAppend(0.783 * Second, Node: 9, Size: 100, Content: 1),
                new SimulatedAppend(1.039 * Second, Node: 9, Size: 100, Content: 2),
                new SimulatedAppend(1.138 * Second, Node: 7, Size: 100, Content: 3),
                new SimulatedAppend(3.147 * Second, Node: 8, Size: 100, Content: 4),
                new SimulatedAppend(3.664 * Second, Node: 9, Size: 100, Content: 5),
                new SimulatedAppend(3.664 * Second, Node: 8, Size: 100, Content: 6),
            ],
            MostInASecond = 8,
        };
        var asked = TimeSpan.FromMilliseconds(PendingMessageTracker.MinRequestDelayMs);
        Assert.InRange(Run(options).SecondHalf!.LongestDelay, asked, 3 * asked);
        Assert.InRange(Run(options with { MostInASecond = 0 }).SecondHalf!.LongestDelay, TimeSpan.Zero, asked);
    }

    private static SimulationReport Run(SimulationOptions options) => Simulator.Run(options with
    {
        BothEndsDial = true, CalmFrom = TimeSpan.Zero, GoodFrom = TimeSpan.Zero,
    }).Verify();
}

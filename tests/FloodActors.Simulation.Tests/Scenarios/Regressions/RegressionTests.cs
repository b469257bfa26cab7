using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Minimal reproductions of bugs that randomized simulations found. Each test sets up the triggering conditions, and
/// the simulator's invariant checkers verify the guarantees.
/// </summary>
public sealed class RegressionTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static SimulationOptions Two(FloodSettings settings) =>
        new() { Topology = Topology.Line(2), Settings = settings };

    private static IReadOnlyList<SimulatedAppend> Burst(TimeSpan at, int node, int count, int size, int first = 0) =>
        [.. Enumerable.Range(first, count).Select(i => new SimulatedAppend(at, node, size, i))];

    private static SimWorld Run(SimulationOptions options)
    {
        var world = new SimWorld(options);
        world.Run().Verify();
        return world;
    }

    [Fact]
    public void Handshake_carries_the_current_count_of_dropped_messages_when_the_peer_answers_late()
    {
        // The peer starts long after node 0 first tried to connect, by which time node 0 has evicted most messages from
        // its log.
        var world = Run(Two(new FloodSettings { Capacity = 1, CatchUpWindow = TimeSpan.Zero }) with
        {
            Faults = [new CrashFault(TimeSpan.Zero, 10 * Second, Node: 1, Restarts: true)],
            Appends = [.. Burst(2 * Second, 0, 5, 100), new SimulatedAppend(20 * Second, 0, 100, 9)],
        });
        Assert.Equal(4, world.Nodes[1]!.Record.ObligationsByPeerId["n0"].DroppedReported);
    }

    [Fact]
    public void Messages_dropped_during_the_handshake_are_reported_but_not_as_lag()
    {
        var world = Run(Two(new FloodSettings { Capacity = 1, CatchUpWindow = TimeSpan.Zero }) with
        {
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(500) },
            Appends = Burst(TimeSpan.FromMilliseconds(700), 0, 5, 100),
        });
        Assert.Equal(0, world.Nodes[1]!.Record.ObligationsByPeerId["n0"].DroppedReported);
        Assert.Equal(4, world.Nodes[0]!.Node.State.Peers[0].SkipCounts.DroppedDuringHandshake);
        Assert.Equal(0, world.Nodes[0]!.Record.SkippedReported);
    }

    [Fact]
    public void Flush_waits_for_messages_that_left_the_log_while_in_flight()
    {
        var settings = new FloodSettings { Capacity = 1, MaxMessageSize = 8192, CapacityBytes = 8192, MaxLag = 8192 };
        Run(Two(settings) with
        {
            Faults = [new CrashFault(3 * Second, Second, Node: 1, Restarts: false)],
            Appends = [.. Burst(TimeSpan.FromSeconds(3.1), 0, 2, 4000),
                .. Burst(TimeSpan.FromSeconds(3.2), 0, 4, 4000, first: 5)],
            Uses = [new FlushUse(TimeSpan.FromSeconds(3.15), 9 * Second, Node: 0)],
        });
    }

    [Fact]
    public void Unawaited_appends_that_a_leaving_node_discards_are_counted()
    {
        var settings = new FloodSettings
        {
            Capacity = 1, MaxMessageSize = 8192, CapacityBytes = 8192, MaxLag = 8192, OnLag = LagPolicy.Wait,
                LeaveTimeout = TimeSpan.FromMilliseconds(100),
        };
        var options = Two(settings) with
        {
            Faults =
            [
                new FreezeFault(3 * Second, 3 * Second, Node: 1),
                new LeaveFault(4 * Second, Second, Node: 0, Restarts: true),
            ],
            Appends = Burst(TimeSpan.FromSeconds(3.5), 0, 20, 4000),
        };
        // The invariant checkers assert that the node's rejection counter includes the queued appends that it
        // discarded.
        Run(options);
    }

    [Fact]
    public void Message_evicted_from_the_log_while_in_flight_stops_counting_as_possibly_lost_once_acknowledged()
    {
        // The sent message is followed in the log by messages from the peer, so the link's acknowledgements end before
        // the log does.
        var settings = new FloodSettings { Capacity = 1, MaxMessageSize = 1024, CapacityBytes = 8192, MaxLag = 1024 };
        var state = new FloodState(settings, new Origin(1, "n0", ""), SeenSet.Create(settings, 1, salt: 1));
        var peer = state.Connect("n1", 2);
        state.Append(PayloadKind.Bytes, new byte[1000], new MessageId(1, 1), new MonotonicAndWallTime(0, 0), out _);
        peer.DemandBytes = 4096;
        Assert.True(state.Pull(peer, []));
        var theirs = Enumerable.Range(2, 4)
            .Select(i => new ReceivedRecord(RecordType.Message, new MessageId(1, (ulong)i), PayloadKind.Bytes, 1,
                new byte[1000])
        {
            OwnsBody = true,
            Author = new Origin(2, "n1", ""),
        });
        var batch = new ReceivedBatch();
        foreach (var entry in theirs) batch.Add(entry);
        state.Receive(peer, batch, new MonotonicAndWallTime(0, 0));
        peer.DemandBytes = 4096;
        Assert.False(state.Pull(peer, []));
        state.Trim();
        Assert.Equal(1, peer.Cursor.AtRisk);
        state.Acked(peer, peer.LastBatch);
        Assert.Equal(0, peer.Cursor.AtRisk);
    }

    [Fact]
    public void Append_is_not_blocked_by_a_caught_up_subscriber_that_requests_eviction_notices()
    {
        // The next large append would evict more than max-lag bytes at once. The subscriber cannot read those eviction
        // notices before the append happens, so waiting for it would deadlock.
        var settings = new FloodSettings
        {
            MaxMessageSize = 8192, CapacityBytes = 17_500, MaxLag = 8192, OnLag = LagPolicy.Wait,
        };
        var state = new FloodState(settings, new Origin(1, "n0", ""), SeenSet.Create(settings, 1, salt: 1));
        var subscriber = state.Subscribers.Add(wantsDrops: true, replay: true);
        foreach (var (size, id) in new[] { (900, 1UL), (8000, 2UL), (8000, 3UL) })
            state.Append(
                PayloadKind.Bytes, new byte[size], new MessageId(1, id), new MonotonicAndWallTime(0, 0), out _);
        Assert.True(state.Retention.MustAppendWait(8128));
        subscriber.RequestedCount = 10;
        Assert.True(state.Subscribers.Pull(subscriber, []));
        Assert.False(state.Retention.MustAppendWait(8128));
    }

    [Fact]
    public void Refused_handshake_request_creates_no_link_when_it_is_retransmitted()
    {
        // The connecting peer repeated its handshake request (Hello) before it saw the refusal. When the repeat arrives
        // there is capacity, but the peer no longer waits for a reply.
        var node = Run(Two(new FloodSettings { MaxPendingLinks = 1 })).Nodes[0]!;
        var (first, second) = (new HelloOnlyPeer(1), new HelloOnlyPeer(2));
        node.Node.OnHello(first.Hello, new SimHandshakeInitiator(node, first), node.Time);
        node.Node.OnHello(second.Hello, new SimHandshakeInitiator(node, second), node.Time);
        var pending = Assert.Single(node.Node.Links, link => link.IsPending);
        node.Node.OnGone(pending, node.Time);
        node.Node.OnHello(second.Hello, new SimHandshakeInitiator(node, second), node.Time);
        Assert.DoesNotContain(node.Node.Links, link => link.IsPending);
    }

    [Fact]
    public void Retransmitted_handshake_request_creates_no_second_link_after_the_first_has_closed()
    {
        // The handshake reply was lost and the link timed out, so the connecting peer starts a new attempt. It had
        // already repeated the old request (Hello), and a link for that request would stay pending until it timed out
        // too.
        var node = Run(Two(new FloodSettings())).Nodes[0]!;
        var dialler = new HelloOnlyPeer(1);
        node.Node.OnHello(dialler.Hello, new SimHandshakeInitiator(node, dialler), node.Time);
        var pending = node.Node.Links.Single(link => link.IsPending);
        node.Node.OnEnded(pending, LinkEnd.Timeout, "made up", node.Time);
        node.Node.OnGone(pending, node.Time);
        node.Node.OnHello(dialler.Hello, new SimHandshakeInitiator(node, dialler), node.Time);
        Assert.DoesNotContain(node.Node.Links, link => link.IsPending);
    }

    [Fact]
    public void Node_at_its_peer_limit_accepts_a_new_peer_while_the_old_link_is_still_closing()
    {
        var node = Run(Two(new FloodSettings { MaxPeers = 1 })).Nodes[0]!;
        var linked = node.Node.Links.Single(link => link.IsUp);
        // The remote side closes the link, but the local actor for that link has not stopped yet.
        node.Node.OnEnded(linked, LinkEnd.Failure, "made up", node.Time);
        var next = new HelloOnlyPeer(1);
        node.Node.OnHello(next.Hello, new SimHandshakeInitiator(node, next), node.Time);
        var pending = node.Node.Links.Single(link => link.IsPending);
        node.Node.OnReady(pending, next.Hello.Node, node.Time);
        Assert.True(pending.IsUp);
        Assert.Equal("x1", Assert.Single(node.Node.State.Peers).Id);
    }

    [Fact]
    public void Delayed_handshake_from_before_a_peers_restart_does_not_replace_the_current_link()
    {
        // The handshake from before the peer's restart completes last, as when it was deferred or its final message was
        // delayed.
        var node = Run(Two(new FloodSettings())).Nodes[0]!;
        var at = node.Time;
        var links = new List<Link>();
        foreach (var start in new[] { new HelloOnlyPeer(1, start: 1), new HelloOnlyPeer(1, start: 2) })
        {
            at = at with { Now = at.Now + 1000 };
            node.Node.OnHello(start.Hello, new SimHandshakeInitiator(node, start), at);
            links.Add(node.Node.Links.Single(link => link.IsPending && !links.Contains(link)));
        }
        foreach (var link in links.AsEnumerable().Reverse()) node.Node.OnReady(link, link.Node!, at);
        Assert.Equal([LinkPhase.Ending, LinkPhase.Up], links.Select(link => link.Phase));
    }

    [Fact]
    public void Smallest_allowed_reassembly_buffer_fits_the_largest_batch_of_announced_message_ids()
    {
        // The largest announcement has 3072 message ids, and is split into frames of 1 KiB here. With less reassembly
        // memory, it would be retried forever.
        var minimal = new FloodSettings { Capacity = 4000, MaxMessageSize = 1024, MaxFrame = 1024, Window = 1024,
            ReassemblyBytes = 48 << 10 };
        Assert.Throws<FloodConfigurationException>(
            () => (minimal with { ReassemblyBytes = (48 << 10) - 1 }).Validate());
        var report = Simulator.Run(Two(minimal) with
        {
            Faults = [new CrashFault(TimeSpan.Zero, 5 * Second, Node: 1, Restarts: true)],
            Appends = Burst(2 * Second, 0, 3500, 8),
        }).Verify();
        Assert.Equal(2, report.NodesWithAll);
    }

    [Fact]
    public void Deduplication_window_starts_when_a_message_leaves_the_log_even_after_an_idle_period()
    {
        // The subscriber keeps the first message in the log until 11 s, so its id must be remembered for 10 s after
        // that.
        var settings = new FloodSettings { Capacity = 1, SeenMaxAge = 10 * Second };
        var world = Run(Two(settings) with
        {
            Faults = [new FreezeFault(TimeSpan.FromSeconds(2.5), 9 * Second, Node: 0)],
            Appends =
            [
                new SimulatedAppend(2 * Second, 0, 100, 1), new SimulatedAppend(TimeSpan.FromSeconds(2.4), 0, 100, 2),
                new SimulatedAppend(14 * Second, 0, 100, 1) { IsAwaited = true },
            ],
            SubscriberDelay = 3 * Second,
        });
        Assert.True(world.Nodes[0]!.Node.State.Counters.Appended >= 2);
    }

    [Fact]
    public void Undeliverable_frame_closes_the_link_even_if_new_frames_keep_following_it()
    {
        // If each later small message postponed the retransmission of the large frame, the link would stall for as long
        // as the traffic lasted. The invariant checkers limit the duration of a stall.
        var report = Simulator.Run(new SimulationOptions
        {
            Topology = Topology.Line(2),
            Settings = new FloodSettings
            {
                PeerTimeout = Second,
                PingInterval = Second / 4,
                ResendTimeout = Second / 2,
                MaxMessageSize = 32_768,
            },
            Network = new NetworkConditions { LargestFrame = 3000 }, // less than the smallest full frame
            Appends =
            [
                new SimulatedAppend(2 * Second, 0, 3500, 0),
                .. Enumerable.Range(1, 100)
                    .Select(i => new SimulatedAppend((2 * Second) + (i * Second / 4), 0, 100, i)),
            ],
        }).Verify();
        Assert.True(report.LinkEnds[LinkEnd.FrameLost] > 0);
    }

    [Fact]
    public void Link_that_closes_immediately_is_redialled_with_backoff()
    {
        // The peer's validator rejects each message and closes the link. Reconnecting immediately would exceed the
        // peer's limit on how often a node may reconnect.
        var report = Simulator.Run(Two(new FloodSettings { MaxRejected = 0 }) with
        {
            RejectsOneIn = new Dictionary<int, int> { [1] = 1 },
            Appends = [.. Enumerable.Range(0, 400).Select(i => new SimulatedAppend(i * Second / 10, 0, 100, i))],
        }).Verify();
        Assert.InRange(report.LinkEnds[LinkEnd.Rejected], 20, 60);
    }

    [Fact]
    public void Link_stays_up_when_the_ack_of_a_retransmission_is_queued_behind_a_full_window()
    {
        // The first copy of n0's frame is lost. n1 always has more than 20 s of data queued, which delays the
        // acknowledgement of the second copy.
        var settings = new FloodSettings
        {
            MaxFrame = 5600, PeerTimeout = 2 * Second, PingInterval = Second / 2, ResendTimeout = Second,
        };
        var report = Simulator.Run(Two(settings) with
        {
            Network = new NetworkConditions { BytesPerSecond = 16_000 },
            Appends = [.. Burst(2 * Second, 1, 200, 5000), new SimulatedAppend(3 * Second, 0, 5000, 200)],
            Faults = [new CutFault(TimeSpan.FromSeconds(2.9), Second / 2, 0, 1, BothWays: false)],
            Limit = TimeSpan.FromMinutes(5),
        }).Verify();
        Assert.Empty(report.LinkEnds);
    }

    [Fact]
    public void Late_packets_from_a_dead_peer_delay_the_link_timeout()
    {
        // The link fails at node 1, but node 0 keeps receiving delayed packets for two more seconds.
        Run(Two(new FloodSettings()) with
        {
            Faults =
            [
                new SlowLinkFault(2 * Second, Second, Node: 0, Neighbour: 1, Longer: 2 * Second),
                new LinkFailureFault(3 * Second, Node: 1, Neighbour: 0),
            ],
        });
    }

    /// <summary>A fake peer that sends a handshake request (<c>Hello</c>) and ignores all replies.</summary>
    private sealed class HelloOnlyPeer(ulong number, ulong start = 0) : ISimNetworkEndpoint
    {
        public int Index => 1;

        public string Path => $"akka.sim://flood@n1:1/flood/x{number}";

        public bool IsGone => false;

        public Hello Hello { get; } = new(number + (start << 32), LinkMessage.Version,
            new NodeHandshakeInfo(
                $"x{number}", $"akka.sim://flood@n1:1/flood/x{number}", number + (start << 32), IdMode: 1)
        {
            Window = 60_000, MaxFrame = 60_000, MaxMessageSize = 1 << 20, PeerTimeoutMs = 5000,
            Capabilities = ProtocolCapabilities.Own,
        });

        public bool Arrive(LinkMessage message, ISimNetworkEndpoint from) => true;
    }
}

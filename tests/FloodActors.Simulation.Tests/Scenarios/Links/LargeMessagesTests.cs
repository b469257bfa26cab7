using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Large messages over slow, fault-free links: no node requests a message that is in flight, and no link carries a
/// second copy.
/// </summary>
/// <remarks>
/// In a ring of four, both neighbours of the node opposite the author receive a message at the same time. One neighbour
/// forwards the message, and the other announces its id.
/// </remarks>
public sealed class LargeMessagesTests
{
    /// <summary>
    /// The number of duplicates allowed in a run. The first message crosses two links redundantly, because the
    /// broadcast tree does not exist yet.
    /// </summary>
    private const int CopiesOfTheFirst = 2;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(125_000, 40_000, 1)]
    [InlineData(125_000, 500_000, 10)]
    [InlineData(1_250_000, 2_000_000, 5)]
    public void Each_node_receives_a_large_message_once_regardless_of_bandwidth(
        long bytesPerSecond, int size, int everySeconds)
    {
        var options = Create(bytesPerSecond, size, everySeconds);
        var counts = new MessageRequestCounter();
        var report = Simulator.Run(options, counts).Verify();
        Assert.Equal(options.Topology.Nodes, report.NodesWithAll);
        Assert.Equal(0, counts.Requests);
        Assert.InRange(report.Duplicates, 0, CopiesOfTheFirst);
    }

    [Fact]
    public void Injected_bug_that_requests_messages_already_in_flight_shows_up_as_duplicates()
    {
        var report = Simulator.Run(Create(125_000, 40_000, 1), new RequestsInFlightMessages()).Verify();
        Assert.InRange(report.Duplicates, CopiesOfTheFirst + 1, int.MaxValue);
    }

    /// <summary>
    /// Even the smallest frame takes nearly as long as <c>peer-timeout</c> on this link and is retransmitted meanwhile,
    /// so the next frame queues behind the copies. The randomized simulations have no link that slow relative to its
    /// timeout.
    /// </summary>
    [Fact]
    public void Injected_bug_that_closes_a_slow_but_working_link_is_reported_as_a_liveness_violation()
    {
        var options = new SimulationOptions
        {
            Topology = Topology.Line(2),
            Network = new NetworkConditions { BytesPerSecond = 1000, Latency = TimeSpan.FromMilliseconds(20) },
            Appends = [.. Enumerable.Range(0, 3).Select(i => new SimulatedAppend(5 * Second, 0, 30_000, i))],
            Limit = TimeSpan.FromHours(1),
        };
        Assert.Empty(Simulator.Run(options).Verify().LinkEnds);
        var report = Simulator.Run(options, new TreatsSlowLinkAsBroken());
        Assert.Equal(Guarantee.Alive, report.Broken?.Guarantee);
        Assert.Contains(LinkEnd.FrameLost, report.LinkEnds.Keys);
    }

    private static SimulationOptions Create(long bytesPerSecond, int size, int everySeconds) => new()
    {
        Topology = Topology.Ring(4),
        Settings = new FloodSettings { MaxMessageSize = 4 << 20, Window = 4 << 20 },
        Network = new NetworkConditions
        {
            BytesPerSecond = bytesPerSecond, Latency = TimeSpan.FromMilliseconds(20),
        },
        Appends =
        [
            .. Enumerable.Range(0, 12).Select(
                i => new SimulatedAppend((5 + (i * everySeconds)) * Second, 0, size, i)),
        ],
        Limit = TimeSpan.FromMinutes(10),
    };

    private sealed class MessageRequestCounter : Mutation
    {
        public int Requests { get; private set; }

        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            Requests += records.Count(record => record.Type == RecordType.Want);
    }

    /// <summary>
    /// An injected bug that announces new message ids as if they were part of an initial sync, so that peers request
    /// the messages immediately.
    /// </summary>
    private sealed class RequestsInFlightMessages : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++)
                if (records[i].Type == RecordType.Ids) records[i] = records[i] with { Type = RecordType.Offer };
        }

        public override void Ticking(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
            {
                // Treat the peer as still in its initial sync, so that a message in flight counts as missing there.
                peer.Outbox.MustAnnounce = true;
                peer.InitialSync.IsDone = false;
            }
        }
    }

    /// <summary>
    /// An injected bug that acknowledges a duplicate frame without indicating that the frame arrived.
    /// </summary>
    private sealed class TreatsSlowLinkAsBroken : Mutation
    {
        public override LinkMessage Rewrite(SimLink link, LinkMessage message) =>
            message is Ack { Reason: AckReason.Repeated } ack
                ? new Ack(ack.Session, ack.Acks, AckReason.Due)
                : message;
    }
}

using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>Reassembly of multi-frame messages when many peers leave them incomplete.</summary>
[Collection(HeapMeasuringTestCollection.Name)]
public sealed class MessageReassemblyLimitTests
{
    private const int Large = 4 << 20;
    private const int Budget = 8 << 20;
    private const int StalledLinkCount = 40;

    [Fact, Trait("Tier", "Integration")]
    public async Task Partly_received_messages_stay_within_a_memory_limit_and_stalled_senders_are_disconnected()
    {
        await using var node = TestNode.Start("node", configure: s => s with
        {
            // The reassembly timeout grows by one peer timeout for each flow-control window that the message spans.
            ReassemblyBytes = Budget, Window = Large, PeerTimeout = TimeSpan.FromSeconds(2),
            PingInterval = TimeSpan.FromMilliseconds(250), ResendTimeout = TimeSpan.FromMilliseconds(250),
        });
        await using var honest = TestNode.Start("honest", configure: s => s with
        {
            PeerTimeout = Eventually.DefaultTimeout, ResendTimeout = TimeSpan.FromMilliseconds(250),
        });
        await using var hostile = HostilePeer.Start();
        using var heartbeat = new BackgroundPingSender();
        await node.Flood.ConnectAsync(honest.Address);
        await honest.Flood.WhenConnectedAsync().Soon();
        node.Clock.Pause();
        var before = GC.GetTotalMemory(forceFullCollection: true);

        List<HostilePeerConnection> stalledLinks = [];
        for (var i = 0; i < StalledLinkCount; i++)
            stalledLinks.Add(await StartIncompleteMessage(hostile, node, heartbeat, i));
        var peakBytes = 0L;
        await Eventually.HoldsAsync(
            async () =>
            {
                peakBytes = Math.Max(peakBytes, await node.Flood.Inspect(n => n.Reassembly.Reserved));
                return peakBytes >= Budget && stalledLinks.Count(hog =>
                    hog.Received.OfType<Ack>().Any(ack => ack.Reason == AckReason.NoRoom)) >= StalledLinkCount - (
                    Budget / Large);
            },
            "the budget is used up, and every link without a reassembly buffer has received a NoRoom ack");
        Assert.Equal(Budget, peakBytes);
        // Without the reassembly limit, the 40 partial messages would take 160 MiB. The 64 MiB margin covers the peers,
        // which run in this process.
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, Budget + (64 << 20));

        // The honest peer's large message waits until a stalled link is closed and frees its buffer, and then arrives
        // intact.
        var bytes = new byte[Large];
        new Random(1).NextBytes(bytes);
        Assert.IsType<Appended>(await honest.Flood.AppendAsync(bytes));
        // The sender must keep its link through more refusals and more time than it allows for an undeliverable frame.
        for (var round = 0; round <= LossRecovery.MaxSends; round++)
        {
            var refusals = await node.Flood.Inspect(n => n.Reassembly.Refusals);
            honest.Clock.Advance(honest.Flood.Settings.PeerTimeout);
            await Eventually.HoldsAsync(
                () => node.Flood.Inspect(n => n.Reassembly.Refusals > refusals), "the honest message is refused again");
        }
        Assert.DoesNotContain(node.Events.Concat(honest.Events), e => e is PeerDisconnected);
        node.Clock.Advance((LinkReceiver.UnfinishedTimeouts + 1) * node.Flood.Settings.PeerTimeout);
        await Eventually.HoldsAsync(
            async () =>
            {
                peakBytes = Math.Max(peakBytes, await node.Flood.Inspect(n => n.Reassembly.Reserved));
                return node.Events.OfType<MessageReceived>().Any(e => e.Message.Body.Span.SequenceEqual(bytes));
            },
            "the honest message arrives");
        Assert.InRange(peakBytes, 1, Budget);
        await Eventually.Holds(
            () => node.Events.OfType<PeerDisconnected>().Any(e => e.Cause == LinkEnd.Unfinished),
            "the end of a stalled link is reported");
        var ended = node.Events.OfType<PeerDisconnected>().Where(e => e.Cause == LinkEnd.Unfinished).ToList();
        Assert.Contains(ended, e => e.Reason.Contains("flood.reassembly-bytes", StringComparison.Ordinal));
        Assert.DoesNotContain(node.Events, e => e is PeerDisconnected { Peer: "honest" });

        await hostile.DisposeAsync();
        node.Clock.Resume();
        await Eventually.HoldsAsync(
            () => node.Flood.Inspect(n => n.Links.Count == 1 && n.Reassembly.Reserved == 0),
            "the closed links have released their reassembly buffers");
    }

    /// <summary>Opens a link that sends only the first frame of a large message.</summary>
    private static async Task<HostilePeerConnection> StartIncompleteMessage(
        HostilePeer hostile, TestNode node, BackgroundPingSender heartbeat, int number)
    {
        var link = hostile.Open(node, $"hog-{number}");
        await link.WaitForWelcome();
        link.Send(new Ping(link.Session, default));
        heartbeat.Add(link);
        var body = new byte[Large];
        body[0] = (byte)number;
        var first = new RecordWriter(sequenceIds: false).Frames([new LinkRecord(LinkSamples.Message(body))]).First();
        link.Frame(1, first.Records().ToArray(), first.Opens);
        return link;
    }
}

using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests.Replication;

/// <summary>Tests the replication of memory-only topics (<c>store = off</c>) on a node that has a store.</summary>
public sealed class UnstoredTopicReplicationTests
{
    [Fact]
    public void Slow_peer_that_misses_messages_of_a_memory_only_topic_is_reported_as_lagging()
    {
        var node = new NodeStateHarness(
            s => s with { Capacity = 2, MaxLag = 2000, Topics = ["prices: store = off"] },
            stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0));
        var slow = node.Connect("slow");
        Assert.Empty(node.Pull(slow));
        for (var i = 0; i < 100; i++) Append(node, i % 10 == 0 ? "orders" : "prices", $"{i}");
        // Memory-only messages that were evicted before a peer connected do not count as skipped for that peer.
        node.Connect("new");
        node.Advance(TimeSpan.FromSeconds(1));
        var lagged = Assert.Single(Lagged(node));
        Assert.Equal(("slow", 0), (lagged.Peer, lagged.History));
        var gone = Enumerable.Range(0, (int)node.State.Log.First).Count(i => i % 10 != 0);
        Assert.InRange(gone, 50, 90);
        Assert.Equal(gone, lagged.Skipped);

        static IEnumerable<PeerLagged> Lagged(NodeStateHarness node) =>
            Enumerable.Range(0, (int)node.State.Events.Next).Select(i => node.State.Events[i]).OfType<PeerLagged>();
    }

    [Theory]
    [InlineData("prices", 1, 2, true), InlineData("prices", 2, 2, false), InlineData("orders", 1, 3, false)]
    public void Restarted_peer_is_warned_of_memory_only_messages_after_its_checkpoint(
        string topic, long resumeAt, int offeredCount, bool expectsWarning)
    {
        var node = new NodeStateHarness(
            s => s with { Capacity = 2, Topics = ["prices: store = off"] },
            stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0));
        node.Connect("slow"); // keeps every message in memory
        string[] topics = ["orders", topic, "orders", "orders"];
        foreach (var (i, name) in topics.Index()) Append(node, name, $"{i}");
        node.State.StoredLog.Durable = node.State.Log.Next;
        node.Advance(TimeSpan.FromSeconds(5));

        var peer = node.Connect("restarted", incarnation: 20);
        peer.Capabilities = ProtocolCapabilities.Own;
        node.Durability.Begin(peer, 10, reportedDeleted: 0);
        node.ReceiveControl(
            peer, new LinkRecord(RecordType.CatchUpRequest, null, new CatchUpRequest(UptimeMs: 1, []).ToBytes()));
        var checkpoint = new WireReplicationCheckpoint(resumeAt, node.State.StoredLog.EpochAt(resumeAt), long.MaxValue);
        node.ReceiveControl(
            peer, new LinkRecord(RecordType.Place, null, checkpoint.ToBytes(WireReplicationCheckpoint.Size)));
        var records = node.Pull(peer);

        // Without the warning, the peer would pass the gap on to nodes that needed the message, and none would notice.
        var offeredBytes = records.Where(record => record.Type == RecordType.Offer).Sum(offer => offer.Control.Length);
        var isWarned = records.Exists(record => record.Type == RecordType.Progress
            && VersionVectorProgressRecord.Read(record.Control.Span)!.Flags.HasFlag(ProgressRecordFlags.GapsFollow));
        Assert.Equal((offeredCount, expectsWarning), (offeredBytes / LinkRecord.AnnouncementSize, isWarned));
    }

    private static void Append(NodeStateHarness node, string topic, string text)
    {
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text"));
        var body = System.Text.Encoding.UTF8.GetBytes(text);
        node.State.Append(PayloadKind.Text, body, NodeStateHarness.IdOf(text), node.Time, out _, header);
        node.State.StoredLog.Stored = node.State.Log.Next; // simulates an immediate write
        node.State.Trim();
    }
}

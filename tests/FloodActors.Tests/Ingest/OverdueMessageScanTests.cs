using FloodActors.Ingest;
using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Ingest;

/// <summary>Tests how a node scans its peers' hold-back queues for messages to request.</summary>
public sealed class OverdueMessageScanTests
{
    private static readonly TimeSpan RequestDelay = TimeSpan.FromMilliseconds(PendingMessageTracker.MinRequestDelayMs);
    private readonly NodeStateHarness _node = new(s => s with { Capacity = 1000 });

    [Theory, InlineData(1), InlineData(80)]
    public void Node_that_is_behind_many_peers_examines_each_announcement_about_once(int rttMs)
    {
        var peers = Connect(count: 10, rttMs);
        string[] texts = [.. Enumerable.Range(0, 2_500).Select(i => $"message {i}")];
        var textsById = texts.ToDictionary(NodeStateHarness.IdOf);
        foreach (var peer in peers) _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, texts));

        var responses = 0;
        for (var round = 0; round < 100 && _node.State.Log.Next < texts.Length; round++)
        {
            _node.Advance(RequestDelay);
            foreach (var peer in peers)
            {
                var ids = RequestsTo(peer);
                foreach (var batch in ids.Select(id => textsById[id]).Chunk(50))
                    _node.Receive(RecordType.Answer, peer, batch);
                responses += ids.Count;
            }
        }

        Assert.Equal((texts.Length, texts.Length), (_node.State.Log.Next, responses));
        Assert.InRange(_node.State.Pending.ScannedIdCount, texts.Length, 2 * texts.Length * peers.Count);
    }

    [Fact]
    public void Message_is_requested_when_its_buffered_copy_is_lost_after_a_scan_has_passed_it()
    {
        var (announcer, carrier) = (_node.Connect("announcer", 10), _node.Connect("carrier", 11));
        _node.Receive(RecordType.Early, carrier, "buffered");
        _node.ReceiveControl(announcer, NodeStateHarness.Ids(RecordType.Ids, "first", "buffered", "last"));
        _node.Advance(RequestDelay);
        Assert.Equal([NodeStateHarness.IdOf("first"), NodeStateHarness.IdOf("last")], RequestsTo(announcer));

        _node.State.Disconnect(carrier, keep: true, _node.Time.Now);
        _node.Advance(TimeSpan.Zero);

        Assert.Equal([NodeStateHarness.IdOf("buffered")], RequestsTo(announcer));
    }

    [Fact]
    public void Distant_peers_share_one_budget_for_the_first_requests()
    {
        var peers = Connect(count: 6, rttMs: 80);
        var announcements = NodeStateHarness.Ids(RecordType.Ids, "a", "b", "c", "d", "e", "f").Control.ToArray();
        // The byte after an id is the binary logarithm of the message's size.
        for (var at = MessageId.Size; at < announcements.Length; at += LinkRecord.AnnouncementSize)
            announcements[at] = 14;
        foreach (var peer in peers) _node.ReceiveControl(peer, new LinkRecord(RecordType.Ids, null, announcements));

        _node.Advance(RequestDelay);

        Assert.Equal([NodeStateHarness.IdOf("a")], peers.SelectMany(RequestsTo));
    }

    [Theory, InlineData(1, true), InlineData(80, false), InlineData(500, false)]
    public void Peer_is_asked_despite_suppression_if_a_new_probe_shows_it_to_be_nearby(int rttMs, bool isAsked)
    {
        var (peer, relay) = (Connect(count: 1, rttMs: 80)[0], _node.Connect("relay", 20));
        // The interval between regular probes grows to minutes.
        for (var i = 0; i < 10; i++) _node.MeasureRtt(peer, milliseconds: 80);
        // A message that is two seconds late suppresses requests for eight.
        _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, "late"));
        _node.Advance(TimeSpan.FromSeconds(2));
        _node.Receive(relay, "late");
        _node.Pull(peer);
        _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, "lost"));

        for (var ms = 0; ms < 3000; ms += rttMs)
        {
            var probes = peer.Link!.Probes;
            var isProbing = probes.IsDue;
            if (isProbing) probes.OnSent(batch: 0);
            _node.Advance(TimeSpan.FromMilliseconds(rttMs));
            if (isProbing && probes.OnAcked(batch: 0)) peer.Rtt.OnAck(probes, _node.Time.Now);
        }

        Assert.Equal((isAsked, Math.Min(rttMs, 80)), (RequestsTo(peer).Count > 0, peer.Rtt.RoundTripMs));
    }

    [Theory, InlineData(1, true), InlineData(80, false)]
    public void Only_a_nearby_peer_is_asked_for_a_large_message_before_its_transit_time(int rttMs, bool isRequested)
    {
        var peer = Connect(count: 1, rttMs)[0];
        peer.OnDemand(demandBytes: 0, (default, new BandwidthLatencyEstimate(40_000, 0)));
        var announcement = NodeStateHarness.Ids(RecordType.Ids, "large").Control.ToArray();
        announcement[MessageId.Size] = 18;

        _node.ReceiveControl(peer, new LinkRecord(RecordType.Ids, null, announcement));
        for (var i = 0; i < 18; i++) _node.Advance(RequestDelay);
        Assert.Empty(RequestsTo(peer));
        for (var i = 0; i < 22; i++) _node.Advance(RequestDelay);

        Assert.Equal(isRequested, RequestsTo(peer).Count > 0);
    }

    private List<Peer> Connect(int count, int rttMs)
    {
        var peers = Enumerable.Range(0, count).Select(i => _node.Connect($"peer {i}", (ulong)(10 + i))).ToList();
        foreach (var peer in peers)
        {
            for (var i = 0; i < 5; i++) _node.MeasureRtt(peer, rttMs);
            peer.InitialSync.IsDone = true;
        }
        return peers;
    }

    private List<MessageId> RequestsTo(Peer peer) =>
    [
        .. _node.Pull(peer).Where(record => record.Type == RecordType.Want)
            .SelectMany(want => want.Control.ToArray().Chunk(MessageId.Size)).Select(id => MessageId.Read(id)),
    ];
}

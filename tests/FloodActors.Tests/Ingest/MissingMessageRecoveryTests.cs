using System.Buffers.Binary;
using FloodActors.Ingest;
using FloodActors.Peers;
using FloodActors.Tests.Wire;
using FloodActors.Wire;
using Xunit;

namespace FloodActors.Tests.Ingest;

/// <summary>
/// Tests how a node holds messages back until their predecessors arrive, requests missing messages, and eventually
/// stops waiting for them.
/// </summary>
public sealed class MissingMessageRecoveryTests
{
    private static readonly TimeSpan BatchingDelay = TimeSpan.FromMilliseconds(PeerControlOutbox.BatchDelayMs);
    private static readonly TimeSpan RequestDelay = TimeSpan.FromMilliseconds(PendingMessageTracker.MinRequestDelayMs);
    private readonly NodeStateHarness _node = new(s => s with { Capacity = 1000 });

    [Fact]
    public void Message_is_held_until_an_earlier_announced_message_arrives()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "question"));
        _node.Receive(p, "answer");
        Assert.Empty(_node.Data);
        Assert.Equal(1, _node.State.Counters.HeldBack);
        _node.Receive(q, "question");
        Assert.Equal(["question", "answer"], _node.Data);
        Assert.Equal(2, _node.State.Orderer.CompletedBatches.Count);
    }

    [Fact]
    public void Pending_message_state_follows_announcements_requests_and_arrivals()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "x", "y"));
        Assert.Equal([PendingMessageState.Announced, PendingMessageState.Announced], States("x", "y"));
        _node.Advance(RequestDelay);
        Assert.Equal([PendingMessageState.Requested, PendingMessageState.Requested], States("x", "y"));
        _node.Receive(RecordType.Answer, p, "y");
        _node.Receive(p, "z");
        _node.Receive(RecordType.Early, q, "early");
        Assert.Equal(
            [PendingMessageState.Requested, PendingMessageState.OutOfOrder, PendingMessageState.InStream,
                PendingMessageState.Early],
            States("x", "y", "z", "early"));
        _node.Receive(RecordType.Answer, p, "x");
        Assert.Equal(["x", "y", "z"], _node.Data);
        Assert.Equal([null, null, null, PendingMessageState.Early], States("x", "y", "z", "early"));

        PendingMessageState?[] States(params string[] texts) =>
            [.. texts.Select(text => _node.State.Pending.TryFind(NodeStateHarness.IdOf(text), out var message)
                ? message.State : default(PendingMessageState?))];
    }

    [Fact]
    public void Message_blocked_by_a_gap_on_one_link_is_appended_when_another_link_announces_it_in_order()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "missing"));
        _node.Receive(p, "x");
        _node.ReceiveControl(q, NodeStateHarness.Ids(RecordType.Ids, "x")); // has no predecessor in q's order
        Assert.Equal(["x"], _node.Data);
        Assert.Equal("p", _node.State.Log[0].From);
    }

    [Fact]
    public void Overdue_message_is_requested_and_the_responder_then_pushes_later_payloads()
    {
        var p = _node.Connect("p", 10);
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "x"));
        Assert.Empty(_node.Pull(p));
        Assert.Equal(_node.Time.Now + PendingMessageTracker.MinRequestDelayMs, _node.State.Deadlines.WakeAt);
        _node.Advance(RequestDelay);
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(p)).Type);

        // Now test the node that receives such a request: it switches from announcing ids to pushing payloads.
        var other = new NodeStateHarness();
        var (source, asker) = (other.Connect("source", 20), other.Connect("asker", 21));
        other.Receive(source, "x");
        other.Send(asker);
        other.Prune(asker, LinkSamples.Author.Incarnation);
        other.Receive(source, "y");
        Assert.Empty(other.Pull(asker));
        other.Advance(BatchingDelay);
        other.Want(asker, Assert.Single(other.Pull(asker)));
        Assert.Equal(1, other.State.Counters.Grafts);
        other.Receive(source, "z");
        Assert.Equal(["y", "z"], other.Send(asker));
    }

    [Fact]
    public void Missing_message_is_requested_from_the_next_peer_when_the_first_does_not_respond()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        foreach (var peer in new[] { p, q }) _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, "x"));
        _node.Advance(RequestDelay);
        Assert.Single(_node.Pull(p));
        Assert.Empty(_node.Pull(q));
        _node.Advance(TimeSpan.FromMilliseconds(2 * PendingMessageTracker.RequestRetryMs));
        Assert.Empty(_node.Pull(p)); // never requested twice over one link
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(q)).Type);
    }

    [Fact]
    public void Message_is_requested_again_when_a_disconnect_discards_its_only_buffered_copy()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        p.Cursor.InFlight.Limit = 1_000_000;
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "question", "answer"));
        _node.Advance(RequestDelay);
        Assert.Equal(2, Assert.Single(_node.Pull(p)).Control.Length / MessageId.Size);
        _node.Receive(RecordType.Early, q, "answer");
        _node.Receive(RecordType.Answer, p, "answer"); // a second copy, which is not kept
        _node.State.Disconnect(q, keep: true, _node.Time.Now);
        _node.Receive(RecordType.Answer, p, "question");
        Assert.Equal(["question"], _node.Data);
        _node.Advance(TimeSpan.FromMilliseconds(2 * PendingMessageTracker.RequestRetryMs));
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(p)).Type);
        _node.Receive(RecordType.Answer, p, "answer");
        Assert.Equal(["question", "answer"], _node.Data);
    }

    [Fact]
    public void Missing_message_is_requested_from_another_peer_at_once_when_the_asked_peer_disconnects()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        foreach (var peer in new[] { p, q }) _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, "x"));
        _node.Advance(RequestDelay);
        Assert.Single(_node.Pull(p));
        _node.State.Disconnect(p, keep: true, _node.Time.Now);
        _node.Advance(TimeSpan.Zero);
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(q)).Type);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Failed_request_goes_to_the_next_peer_at_once_even_during_a_large_transfer(bool isLinkLost)
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        var large = NodeStateHarness.Ids(RecordType.Ids, "x").Control.ToArray();
        large[MessageId.Size] = 30; // a gibibyte
        foreach (var peer in new[] { p, q }) _node.ReceiveControl(peer, new LinkRecord(RecordType.Ids, null, large));
        _node.Advance(TimeSpan.FromSeconds(2));
        var want = Assert.Single(_node.Pull(p));
        _node.State.Pending.IsLargeMessageArriving = () => true;
        if (isLinkLost) _node.State.Disconnect(p, keep: true, _node.Time.Now);
        else _node.ReceiveControl(p, new LinkRecord(RecordType.Gone, null, want.Control));
        _node.Advance(TimeSpan.Zero);
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(q)).Type);
    }

    [Fact]
    public void Message_announced_as_large_is_requested_within_a_minute()
    {
        var p = _node.Connect("p", 10);
        p.InitialSync.IsDone = true;
        var large = NodeStateHarness.Ids(RecordType.Ids, "x").Control.ToArray();
        large[MessageId.Size] = 30;
        _node.State.Pending.IsLargeMessageArriving = () => true;
        _node.ReceiveControl(p, new LinkRecord(RecordType.Ids, null, large));
        for (var i = 0; i < 59; i++) _node.Advance(TimeSpan.FromSeconds(1));
        Assert.Empty(_node.Pull(p));
        for (var i = 0; i < 2; i++) _node.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(RecordType.Want, Assert.Single(_node.Pull(p)).Type);
    }

    [Fact]
    public void Another_peer_is_asked_to_push_payloads_when_the_broadcast_tree_parent_disconnects()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        _node.Receive(p, "x");
        _node.Receive(q, "x");
        _node.Advance(BatchingDelay);
        Assert.Equal(RecordType.Prune, Assert.Single(_node.Pull(q)).Type);
        _node.State.Disconnect(p, keep: true, _node.Time.Now);
        var graft = Assert.Single(_node.Pull(q));
        Assert.Equal(RecordType.Graft, graft.Type);
        Assert.Equal(LinkSamples.Author.Incarnation, BinaryPrimitives.ReadUInt64BigEndian(graft.Control.Span));
    }

    [Fact]
    public void Missing_message_is_skipped_when_every_peer_that_announced_it_has_evicted_it()
    {
        var p = _node.Connect("p", 10);
        _node.ReceiveControl(p, NodeStateHarness.Ids(RecordType.Ids, "gone"));
        _node.Receive(p, "x");
        _node.Advance(RequestDelay);
        var want = Assert.Single(_node.Pull(p));
        _node.ReceiveControl(p, new LinkRecord(RecordType.Gone, null, want.Control));
        Assert.Equal(["x"], _node.Data);
    }

    [Fact]
    public void Long_run_of_messages_that_a_distant_peer_has_evicted_is_skipped_in_a_few_round_trips()
    {
        var far = _node.Connect("far", 10);
        for (var i = 0; i < 5; i++) _node.MeasureRtt(far, milliseconds: 80);
        far.InitialSync.IsDone = true;
        _node.ReceiveControl(
            far, NodeStateHarness.Ids(RecordType.Ids, [.. Enumerable.Range(0, 2_000).Select(i => $"gone {i}")]));
        _node.Receive(far, "x");

        var roundTrips = 0;
        for (; _node.Data.Count == 0 && roundTrips < 1_000; roundTrips++)
        {
            var wants = _node.Pull(far).FindAll(record => record.Type == RecordType.Want);
            _node.Advance(TimeSpan.FromMilliseconds(80));
            foreach (var want in wants) _node.ReceiveControl(far, new LinkRecord(RecordType.Gone, null, want.Control));
        }

        Assert.InRange(roundTrips, 1, 15);
    }

    [Theory]
    [InlineData(10, false), InlineData(2_000, true)]
    public void Suppression_ends_early_only_if_a_burst_is_announced_and_nothing_arrives(int count, bool isRequested)
    {
        var (far, relay) = (_node.Connect("far", 10), _node.Connect("relay", 11));
        for (var i = 0; i < 5; i++) _node.MeasureRtt(far, milliseconds: 80);
        far.InitialSync.IsDone = true;
        // A message that is two seconds late suppresses requests for eight.
        _node.ReceiveControl(far, NodeStateHarness.Ids(RecordType.Ids, "late"));
        _node.Advance(TimeSpan.FromSeconds(2));
        _node.Receive(relay, "late");
        _node.Pull(far);

        _node.ReceiveControl(
            far, NodeStateHarness.Ids(RecordType.Ids, [.. Enumerable.Range(0, count).Select(i => $"lost {i}")]));
        _node.Advance(TimeSpan.FromMilliseconds(CongestionDetector.BrokenRouteMs - 1));
        Assert.DoesNotContain(_node.Pull(far), record => record.Type == RecordType.Want);
        _node.Advance(RequestDelay);

        Assert.Equal(isRequested, _node.Pull(far).Exists(record => record.Type == RecordType.Want));
    }

    [Fact]
    public void New_peer_is_not_assumed_to_have_messages_that_a_removed_peer_announced()
    {
        var (p, q) = (_node.Connect("p", 10), _node.Connect("q", 11));
        foreach (var peer in new[] { p, q }) _node.ReceiveControl(peer, NodeStateHarness.Ids(RecordType.Ids, "x"));
        _node.Advance(RequestDelay);
        var want = Assert.Single(_node.Pull(p));
        _node.ReceiveControl(p, new LinkRecord(RecordType.Gone, null, want.Control));
        _node.Advance(TimeSpan.FromMilliseconds(PendingMessageTracker.GoneAfterMs));
        Assert.Equal((0, 1), (p.Inbox.Length, q.Inbox.Length));
        _node.State.Disconnect(p, keep: false, _node.Time.Now);

        var next = _node.Connect("next", 12);
        Assert.Equal(p.Slot, next.Slot);
        _node.Receive(q, "x");
        Assert.Equal(["x"], _node.Send(next));
    }

    [Fact]
    public void Request_for_an_evicted_message_is_answered_with_Gone_and_counts_as_skipped()
    {
        var node = new NodeStateHarness(s => s with { Capacity = 1, MaxLag = 1024 });
        var (p, q) = (node.Connect("p", 10), node.Connect("q", 11));
        node.Receive(p, "x");
        node.Send(q);
        node.Prune(q, LinkSamples.Author.Incarnation);
        node.Receive(p, "y");
        Assert.Empty(node.Pull(q));
        node.Advance(BatchingDelay);
        var told = Assert.Single(node.Pull(q));
        for (var i = 0; i < 20; i++) node.Receive(p, $"more {i} {new string('.', 200)}");
        node.Want(q, told);
        Assert.Contains(node.Pull(q), record => record.Type == RecordType.Gone);
        Assert.True(node.State.Counters.Skipped >= 1);
    }
}

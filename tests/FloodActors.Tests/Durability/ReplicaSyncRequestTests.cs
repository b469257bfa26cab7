using FloodActors.Durability;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;
using static FloodActors.Tests.NodeStateHarness;

namespace FloodActors.Tests.Durability;

/// <summary>
/// An append that waits for peerCopies sends each peer a <c>Sync</c> request. The peer answers <c>Synced</c> once the
/// messages are on its disk, and lists those that it lacks.
/// </summary>
public sealed class ReplicaSyncRequestTests
{
    private readonly NodeStateHarness _node = new(
        s => s with { Capacity = 10, Validator = new NoPrefixIgnoringValidator() },
        stored: new RecoveredState(7, default, Next: 0));

    [Fact]
    public void Replica_reports_a_rejected_message_as_missing_even_after_many_other_rejections()
    {
        var peer = Connect();
        _node.Receive(peer, "no");
        for (var i = 0; i < 5000; i++) _node.Receive(peer, $"no {i}");
        _node.Receive(peer, "yes");
        Assert.Equal([IdOf("no"), IdOf("never sent")], MissingOf(peer, "yes", "no", "never sent"));
    }

    [Fact]
    public void Restarted_replica_doubts_only_the_sequence_numbers_of_its_previous_run()
    {
        var stored = new RecoveredState(7, default, Next: 0) { Origins = [new(5, [new(1, 3, 3)])] };
        var node = new NodeStateHarness(
            s => s with { Capacity = 10, MessageId = MessageIdMode.Sequence }, stored: stored);
        var peer = node.Connect("peer");
        for (var number = 4UL; number <= 30; number++)
        {
            var id = new MessageId(5, number);
            var message = new ReceivedRecord(RecordType.Message, id, PayloadKind.Text, 1, default);
            node.State.Receive(peer, Batch(message), node.Time);
        }
        node.State.StoredLog.Stored = node.State.Log.Next;
        node.Send(peer);
        node.Durability.Local.OnDurable(node.State.Log.Next, 0);

        Assert.True(node.State.Log.First > 0);
        Assert.True(node.Durability.Local.Has(new MessageId(5, 4)));
        Assert.False(node.Durability.Local.Has(new MessageId(5, 3)));
    }

    [Fact]
    public void Replica_answers_a_sync_request_only_after_earlier_messages_are_durable()
    {
        var peer = Connect();
        _node.Receive(peer, "one");
        SendRequest(peer, "one");
        Assert.DoesNotContain(_node.Pull(peer), record => record.Type == RecordType.Synced);
        _node.Durability.Local.OnDurable(1, 0);
        Assert.Contains(_node.Pull(peer), record => record.Type == RecordType.Synced);
    }

    [Fact]
    public void Replica_reports_a_message_lost_to_a_full_disk_as_missing_but_not_later_messages()
    {
        var peer = Connect();
        _node.Receive(peer, "lost", "saved");
        _node.Durability.Local.OnLost(1);
        Assert.Equal([IdOf("lost")], MissingOf(peer, "lost", "saved"));
    }

    [Fact]
    public void Replica_count_of_an_append_includes_each_peer_once_even_after_a_reconnect()
    {
        var (a, b, c) = (Connect("a", 1), Connect("b", 2), Connect("c", 3));
        var message = Await("value");
        Respond(a);
        Respond(b, "value");
        Assert.Equal(1, message.CopyCount);
        Respond(c);
        Assert.Equal(2, message.CopyCount);
        // A peer that reconnects still has the same store, so it must not count as a further replica.
        _node.State.Disconnect(a, keep: true, 0);
        Respond(Connect("a", 1));
        Assert.Equal(2, message.CopyCount);
    }

    [Fact]
    public void Sync_request_without_a_count_is_a_protocol_error()
    {
        var reader = new RecordReader(1024, null) { Capabilities = ProtocolCapabilities.Own };
        byte[] record = [(byte)RecordType.Sync, sizeof(ulong), .. new byte[sizeof(ulong)]];
        Assert.Equal(LinkEnd.ProtocolError, reader.Read(record, new ReceivedBatch())?.Cause);
    }

    [Fact]
    public void Peer_whose_checkpoint_claims_a_negative_deduplication_window_receives_only_new_messages()
    {
        var peer = Connect();
        _node.Append("before");
        _node.Durability.Begin(peer, peerLog: 9, reportedDeleted: 0);
        var place = new WireReplicationCheckpoint(0, 0, DeduplicationDepth: -5).ToBytes(WireReplicationCheckpoint.Size);
        _node.ReceiveControl(peer, new LinkRecord(RecordType.Place, null, place));
        Assert.Equal(_node.State.Log.Next, peer.Cursor.Acked);
        _node.Append("next");
        Assert.Equal(["next"], _node.Send(peer));
    }

    private Peer Connect(string id = "peer", ulong log = 9)
    {
        var peer = _node.Connect(id);
        peer.Capabilities = ProtocolCapabilities.Own;
        _node.Durability.Begin(peer, log, reportedDeleted: 0);
        peer.OnCheckpoint(long.MaxValue);
        return peer;
    }

    private PendingPeerCopies Await(string text)
    {
        _node.Append(text);
        var message = new PendingPeerCopies(IdOf(text), _node.State.Log.Next, 0)
        {
            Size = text.Length, IsKeyed = false, IsDuplicate = false, RequiredCopies = 3,
            OverdueAt = long.MaxValue,
        };
        _node.Durability.PeerCopies.Await(message);
        return message;
    }

    /// <summary>Answers the pending request on behalf of a peer that lacks the given messages.</summary>
    private void Respond(Peer peer, params string[] missing)
    {
        foreach (var asked in _node.Pull(peer).Where(record => record.Type == RecordType.Sync))
            _node.ReceiveControl(peer, new LinkRecord(
                RecordType.Synced, null,
                DurabilityRequestCodec.EncodeResponse(
                    DurabilityRequestCodec.NumberOf(asked.Control.Span), [.. missing.Select(IdOf)])));
    }

    private void SendRequest(Peer peer, params string[] texts) => _node.ReceiveControl(
        peer,
        new LinkRecord(RecordType.Sync, null, DurabilityRequestCodec.EncodeRequest(1, [.. texts.Select(IdOf)], [])));

    /// <summary>Sends a request and returns the ids that the node reports as missing.</summary>
    private HashSet<MessageId> MissingOf(Peer peer, params string[] texts)
    {
        SendRequest(peer, texts);
        _node.Durability.Local.OnDurable(_node.State.Log.Next, 0);
        return DurabilityRequestCodec.IdsIn(
            Assert.Single(_node.Pull(peer), r => r.Type == RecordType.Synced).Control.Span);
    }

    private sealed class NoPrefixIgnoringValidator : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate) =>
            candidate.Body.Span.StartsWith("no"u8) ? FloodVerdict.Ignore("it says no") : FloodVerdict.Accept;
    }
}

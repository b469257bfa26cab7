using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>
/// Handles one link's durability records: checkpoints, which say where replication resumes after a reconnect, and
/// <c>Sync</c> requests, which ask a node to confirm that it has stored messages on disk.
/// </summary>
internal sealed class LinkDurabilityRecordHandler(
    Peer peer, ReplicationCheckpoints checkpoints, LocalDurabilityTracker local, PeerCopyTracker peerCopies,
    StoreRuleComparer rules) : IDurabilityExchange
{
    public Peer Peer => peer;

    /// <summary>True once the link has closed.</summary>
    public bool IsClosed => peer.Outbox.Durability != this;

    /// <summary>
    /// The unanswered <c>Sync</c> request, which asks the peer to confirm that it has stored these messages. Null if
    /// there is none.
    /// </summary>
    public (ulong Number, IReadOnlyList<PendingPeerCopies> Messages)? PendingRequest { get; set; }

    /// <summary>
    /// The <see cref="PendingPeerCopies.Number"/> of the last message that the peer was asked to confirm as stored.
    /// </summary>
    public long RequestedUpTo { get; set; }

    /// <summary>The peer's <c>store</c> rules; null until they are known.</summary>
    public TopicRules? PeerRules { get; set; }

    /// <summary>Whether the peer stores the topic in this header; null if its rules are unknown.</summary>
    public bool? Stores(ReadOnlySpan<byte> header) => !PeerRules?.IsUnstored(header);

    public void Handle(in ReceivedRecord word)
    {
        var bytes = word.Body.Span;
        switch (word.Type)
        {
            case RecordType.StoreRules: rules.OnRules(this, bytes); break;
            case RecordType.Place:
                rules.OnRules(this, []); // a peer that has sent no rules by now stores every topic
                checkpoints.OnResumeRequest(peer, bytes);
                break;
            case RecordType.Mark: checkpoints.OnCheckpoint(peer, bytes); break;
            case RecordType.Sync: local.OnSyncRequest(this, bytes); break;
            case RecordType.Synced: peerCopies.OnSyncResponse(this, bytes); break;
        }
    }

    public void AddRequests(List<LinkRecord> into) => peerCopies.AddSyncRequest(this, into);

    /// <summary>
    /// Sends the response to the peer's <c>Sync</c> request. See <see cref="DurabilityRequestCodec"/>.
    /// </summary>
    public void SendResponse(byte[] answer)
    {
        if (!IsClosed) peer.Outbox.EnqueueControl(new LinkRecord(RecordType.Synced, null, answer));
    }
}

using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Retention;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Wire;
using Id = FloodActors.MessageId;

namespace FloodActors.Replication;

/// <summary>
/// Answers a peer's requests for specific messages (IWANT) from memory or the store, or tells the peer that the
/// messages are gone.
/// </summary>
internal sealed class MessageRequestResponder(
    SeenSet seen, FloodLog log, StoredLog storedLog, BroadcastTrees routes, LogRetention retention,
    KeyReplicator keys, SharedNodeContext shared)
{
    /// <summary>
    /// Queues a peer's requests for specific messages. A request also switches the link to eager push for the message's
    /// publishing node (Plumtree GRAFT), so the peer gets that node's full payloads from now on.
    /// </summary>
    public void OnWant(Peer peer, ReadOnlySpan<byte> ids)
    {
        var outbox = peer.Outbox;
        for (; ids.Length >= Id.Size; ids = ids[Id.Size..])
        {
            // Bound the queue: ignore further requests once the peer has more outstanding than this node can have
            // announced ids to it.
            if (outbox.PendingResponses.Count + outbox.Gone.Count + (outbox.Lookup?.Count ?? 0)
                >= (peer.Cursor.InFlight.Limit / InFlightBatches.EntryOverhead) + LinkRecord.MaxIds)
                return;
            var id = Id.Read(ids);
            seen.Contains(id, shared.Now, out var position);
            outbox.PendingResponses.Enqueue((id, position));
            if (log.Holds(position) && position >= peer.Cursor.OfferEnd) routes.OnWant(peer, position);
        }
    }

    /// <summary>Adds this node's requests and its responses to the peer's batch.</summary>
    public void Send(OutboundBatchBuilder builder)
    {
        var outbox = builder.Peer.Outbox;
        shared.Counters.Wants += outbox.Wants.Count;
        SendIds(outbox.Wants, RecordType.Want, builder);
        RespondFromMemory(builder);
        if (outbox.Lookup is { } lookup) RespondFromStore(lookup, builder);
        if (outbox.Gone.Count > 0) builder.Peer.Gaps.OnGoneSent(outbox.Gone.Count);
        SendIds(outbox.Gone, RecordType.Gone, builder);
    }

    private void RespondFromMemory(OutboundBatchBuilder builder)
    {
        var (peer, outbox) = (builder.Peer, builder.Peer.Outbox);
        while (builder.HasCapacity && outbox.PendingResponses.TryPeek(out var wanted))
        {
            var message = log.Find(wanted.Position) ?? outbox.Offered?.GetValueOrDefault(wanted.Id);
            if (message is not null && !keys.TrySendValuesBefore(builder, message)) return;
            outbox.PendingResponses.Dequeue();
            if (message is not null && peer.Accepts(message))
            {
                builder.AddMessage(message, RecordType.Answer);
                shared.Counters.Answered++;
            }
            else if (storedLog.Serves(peer.Cursor.Acked))
            {
                (outbox.Lookup ??= new StoredMessageLookup(storedLog, shared)).Want(wanted.Id, wanted.Position);
            }
            else
            {
                outbox.Gone.Add(wanted.Id);
                if (peer.Cursor.RecordLost(1) > 0) retention.Skip(peer, 1);
            }
        }
    }

    private void RespondFromStore(StoredMessageLookup lookup, OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        while (builder.HasCapacity && lookup.TryDequeue(out var found))
        {
            if (builder.CheckSendable(found)) builder.AddMessage(found, RecordType.Answer);
            else peer.Outbox.Gone.Add(found.Id);
        }
        if (lookup.Missing > 0) CountMissing(peer, lookup);
        lookup.Search(peer.Cursor.Acked, peer.Cursor.Sent, peer.Outbox.Gone);
    }

    /// <summary>Counts requested messages that were neither in memory nor in the store as skipped.</summary>
    private void CountMissing(Peer peer, StoredMessageLookup lookup)
    {
        var lost = Math.Max(peer.Cursor.RecordLost(lookup.Missing), lookup.Deleted);
        if (lost > 0) retention.Skip(peer, lost, storedLog.First);
        (lookup.Missing, lookup.Deleted) = (0, 0);
    }

    private static void SendIds(List<Id> ids, RecordType type, OutboundBatchBuilder builder)
    {
        for (var from = 0; from < ids.Count; from += LinkRecord.MaxIds)
        {
            var count = Math.Min(LinkRecord.MaxIds, ids.Count - from);
            var bytes = new byte[count * Id.Size];
            for (var i = 0; i < count; i++) ids[from + i].WriteTo(bytes.AsSpan(i * Id.Size));
            builder.Add(new LinkRecord(type, null, bytes));
        }
        ids.Clear();
    }
}

using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>Builds each peer's next batch from control records, responses, keyed values and log entries.</summary>
internal sealed class PeerSendScheduler(
    FloodLog log, StoredLog storedLog, SharedNodeContext shared, BroadcastTrees routes, PendingMessageTracker pending,
    HeldBackMessageForwarder early,
    MessageRequestResponder wantResponder,
    KeyReplicator keys, LogSender logSender, MessageGapAnnouncer gaps)
{
    private readonly OutboundBatchBuilder _builder = new(log, storedLog, shared);

    /// <summary>
    /// Builds the peer's next batch, which uses up the link's request for one. The batch has at most
    /// <see cref="Peer.DemandBytes"/> bytes, but at least one message if any is available. Returns false if there is
    /// nothing to send.
    /// </summary>
    public bool Pull(Peer peer, List<LinkRecord> into)
    {
        if (peer.DemandBytes <= 0 || !peer.Connected || IsUpToDate(peer)) return false;
        var (builder, outbox) = (_builder, peer.Outbox);
        builder.Begin(peer, into);
        if (!peer.IsStream)
        {
            if (peer.Routes.GraftsDue.Count > 0) routes.SendGrafts(builder);
            if (outbox.HasRequests) wantResponder.Send(builder);
            if (MayGetEarly(peer)) SendEarly(builder);
        }
        keys.SendControlRecords(builder);
        // Addressed messages go before new log entries, or a saturated log would never leave room for them, and again
        // after the entries that they were waiting for.
        AddressedMessageRelay.Send(builder, keys, shared, reservedBytes: peer.DemandBytes / 2);
        SendLogAndKeys(builder);
        AddressedMessageRelay.Send(builder, keys, shared, reservedBytes: 0);
        gaps.Send(builder);
        if (peer.Routes.PrunesDue.Count > 0 && (outbox.MustAnnounce || !builder.IsEmpty)) routes.SendPrunes(builder);
        outbox.MustAnnounce &= peer.Cursor.PendingAnnouncements.Count > 0;
        if (peer.DeferredKeys is not null) keys.Router.AddHaveRecords(builder);
        SendControlRecords(builder);
        if (HasSyncRequests) outbox.Durability?.AddRequests(into);
        if (!builder.End())
        {
            peer.Cursor.EndWithoutBatch();
            return false;
        }
        peer.Cursor.EndWithBatch(peer.Cursor.InFlight.HasNewKeys ? peer.KeysSentUpTo(keys.Changes) : null);
        peer.DemandBytes = 0;
        return true;
    }

    private bool HasSyncRequests => shared.PendingWork.HasFlag(PendingWork.RequestReplicaAcks);

    /// <summary>
    /// The fast path: true if the peer needs no records and no cursor update. Links are checked on every call into the
    /// node, and this is the usual case.
    /// </summary>
    private bool IsUpToDate(Peer peer)
    {
        var cursor = peer.Cursor;
        if (cursor.Scanned != log.Next || cursor.Sent != log.Next || (peer.LogId != 0 && HasSyncRequests)
            || (cursor.Acked != log.Next && cursor.Acked >= cursor.LastBatchEnd)) return false;
        return !keys.HasValuesFor(peer) && !keys.HasControlRecordsFor(peer) && !peer.Outbox.HasAny && !MayGetEarly(peer)
            && peer.Routes.GraftsDue.Count == 0 && !gaps.HasRecordsFor(peer) && peer.History.OfferAgainFrom is null;
    }

    /// <summary>
    /// True if this node is holding back messages for causal order that it might already forward to the peer.
    /// </summary>
    private bool MayGetEarly(Peer peer) =>
        shared.PendingWork.HasFlag(PendingWork.MatchPending) && peer.Outbox.EarlyNext < pending.NextHeld;

    private void SendEarly(OutboundBatchBuilder builder)
    {
        while (builder.HasCapacity && early.TryNext(builder, out var next)) builder.AddMessage(next, RecordType.Early);
    }

    /// <summary>
    /// Fills the batch with equal shares of keyed values and log messages. Responses count towards the log's share.
    /// Either side may use the space that the other leaves, as the log does while a message waits for its publisher's
    /// values. If a large value exceeds the keys' share, later batches compensate.
    /// </summary>
    private void SendLogAndKeys(OutboundBatchBuilder builder)
    {
        var (peer, outbox) = (builder.Peer, builder.Peer.Outbox);
        if (!keys.HasValuesFor(peer) && outbox.KeysAhead == 0)
        {
            logSender.Send(builder);
            return;
        }
        var ahead = outbox.KeysAhead;
        var isShared = builder.RemainingBytes < peer.DemandBytes || peer.Cursor.Scanned < log.Next;
        var before = builder.RemainingBytes;
        keys.Send(builder, isShared ? (peer.DemandBytes / 2) - ahead : builder.RemainingBytes);
        var keyBytes = before - builder.RemainingBytes;
        logSender.Send(builder);
        if (!builder.HasCapacity)
        {
            outbox.KeysAhead = Math.Max(0, ahead + keyBytes - (peer.DemandBytes - builder.RemainingBytes - keyBytes));
            return;
        }
        // No more log messages can be sent, because none are left or flow control stops them, so keyed values may fill
        // the rest of the batch.
        outbox.KeysAhead = 0;
        keys.Send(builder, builder.RemainingBytes);
    }

    /// <summary>
    /// Adds each queued control record once the log entries and keyed values that must precede it have been sent.
    /// </summary>
    private void SendControlRecords(OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        if (!peer.Outbox.HasControlRecords || peer.Outbox.HasDataToOffer) return;
        var keysSent = peer.KeysSentUpTo(keys.Changes);
        while (peer.Outbox.TryDequeueControl(
            peer.Cursor.Sent, keysSent, builder.IsEmpty ? shared.Now : long.MaxValue, out var record))
        {
            if (!peer.Capabilities.Supports(record.Type)) continue;
            if (record.Type.IsOrdered())
                builder.AddOrdered(record, InFlightBatches.EntryOverhead + record.Control.Length);
            else builder.Add(record);
        }
    }
}

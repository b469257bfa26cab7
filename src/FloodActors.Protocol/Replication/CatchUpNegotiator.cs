using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Exchanges catch-up requests on a new link. A new peer's cursor begins at the messages within <c>capacity</c>. Its
/// request moves the cursor back to the peer's start, and excludes the messages that the peer already has.
/// </summary>
internal sealed class CatchUpNegotiator(
    FloodLog log, StoredLog storedLog, TopicRules topics, CatchUpWindow window, GapDetector gaps,
    SharedNodeContext call)
{
    /// <summary>Sends this node's request, once the capabilities of a new link are known.</summary>
    public void Begin(Peer peer)
    {
        var isSupported = !peer.IsStream && peer.Capabilities.Has(LinkFeatures.CatchUpRequests);
        // A log that is complete from its first message is sent without waiting, because no request could add to it.
        peer.AwaitsCatchUpRequest = isSupported && !peer.HasReturned && peer.Gaps.HasUncoveredGap(gaps.GapCount);
        if (!isSupported) return;
        peer.Outbox.EnqueueControl(
            new LinkRecord(RecordType.CatchUpRequest, null, gaps.CreateCatchUpRequest().ToBytes()));
    }

    public void OnRequest(Peer peer, ReadOnlySpan<byte> bytes)
    {
        if (peer.Gaps.PeerStartMs is not null || CatchUpRequest.Read(bytes) is not { } request) return;
        // The peer measured its uptime after this node had first heard from it, so this estimate is never too late.
        var startedAt = peer.Link!.HeardAt - request.UptimeMs;
        peer.Gaps.PeerStartMs = startedAt - call.StartedAt;
        if (!peer.AwaitsStart) return;
        var from = Math.Max(Math.Min(window.PositionSince(startedAt), peer.WindowStart), window.First);
        if (from > window.RestoredEnd)
            peer.Gaps.UnsentUpToMs = Math.Max(peer.Gaps.UnsentUpToMs, call.UptimeMs - log.AgeBefore(from, call.Now));
        if (peer.AwaitsCatchUpRequest) Rewind(peer, from);
        if (request.Received.Count > 0 && (peer.AwaitsCheckpoint || storedLog.Serves(peer.Cursor.Acked)))
            peer.Outbox.StoreFilter = request;
        for (var position = Math.Max(peer.Cursor.Acked, log.First); position < log.Next; position++)
        {
            // A peer with a store is offered the whole stored log, but no more history of unstored topics than others.
            var message = log[position];
            if (request.Has(message) || (position < from && topics.IsUnstored(message.Header)
                && log.TopicBuffers?.Has(message) != true)) log.MarkKnown(position, peer.Slot);
        }
    }

    /// <summary>
    /// With topic buffers and no store, a new cursor begins at the oldest buffered message. Marks the unbuffered
    /// messages before <see cref="Peer.WindowStart"/> as known, so that they are not sent as well.
    /// </summary>
    public void ExcludeUnbuffered(Peer peer)
    {
        if (log.TopicBuffers is not { } buffers || storedLog.HasStore) return;
        for (var position = Math.Max(peer.Cursor.Acked, log.First); position < peer.WindowStart; position++)
            if (!buffers.Has(log[position])) log.MarkKnown(position, peer.Slot);
    }

    private void Rewind(Peer peer, long from)
    {
        peer.AwaitsCatchUpRequest = false;
        if (log.TopicBuffers is not null)
            for (var position = from; position < peer.WindowStart; position++) log.ClearKnown(position, peer.Slot);
        if (from >= peer.Cursor.Acked) return;
        peer.Cursor.Rewind(from);
        if (peer.Outbox.HasDataToOffer) peer.Outbox.DataToOffer = (peer.Outbox.DataToOffer.Next, from);
        call.PendingWork |= PendingWork.RecomputeRetention;
    }
}

using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Decides where a new peer begins in the log. The cursor is placed when the link comes up. The peer's catch-up request
/// then moves it back to the peer's start, and excludes the messages that the peer already has.
/// </summary>
/// <remarks>Between two nodes with stores, the peer's replication checkpoint replaces that position.</remarks>
internal sealed class CatchUpNegotiator(
    FloodSettings settings, FloodLog log, StoredLog storedLog, TopicRules topics, CatchUpWindow window,
    GapDetector gaps, SharedNodeContext shared)
{
    /// <summary>
    /// Returns a new peer's first position, and the position from which it gets every message. Between the two, it gets
    /// only the history that the handshake has promised or that topic buffers hold.
    /// </summary>
    /// <param name="owedFrom">The oldest position that the peer is known to need.</param>
    /// <param name="droppedAnnounced">The start of the history, as announced in the handshake.</param>
    public (long Cursor, long WindowStart) FirstPosition(long owedFrom, long droppedAnnounced = long.MaxValue)
    {
        var windowStart = Math.Max(Math.Min(owedFrom, log.DataStart), window.Oldest);
        var history = log.TopicBuffers is null ? Math.Max(droppedAnnounced, window.First)
            : storedLog.HasStore ? Math.Max(Math.Min(storedLog.First, log.First), log.Next - settings.Capacity)
            : log.DataFirst;
        return (Math.Min(history, windowStart), windowStart);
    }

    /// <summary>Counts the messages that a restarted peer's previous run has missed, and that it cannot get.</summary>
    public void Resume(Peer peer, PeerPosition previous)
    {
        var from = previous.Position;
        var end = storedLog.HasStore ? peer.Cursor.Acked : peer.WindowStart;
        var expired = Math.Max(0, end - from);
        for (var kept = log.TopicBuffers?.NextFrom(from); kept?.Position < end;
            kept = log.TopicBuffers!.NextFrom(kept.Position + 1)) expired--;
        // Only the store has the positions before the in-memory log, and topic rules may have left out any of them.
        var unstored = Math.Min(storedLog.CountBetween(Math.Max(from, end), log.Next), storedLog.State.Unstored);
        peer.Gaps.IsResumed = true;
        peer.Gaps.PreviousPositions = previous.SubscriberPositions;
        peer.SkipCounts.AddLost(previous.Missed + expired + (settings.Topics.Count == 0 ? 0 : unstored), log.Next);
    }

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
        peer.Gaps.PeerStartMs = startedAt - shared.StartedAt;
        if (storedLog.Summary is not null) peer.History.Request = request;
        peer.History.LacksOldMessages =
            peer.Link.Node?.Deleted > 0 || request.Received.Values.Any(run => run.Count < run.Last);
        if (!peer.AwaitsStart) return;
        var (_, from) = FirstPosition(Math.Min(window.PositionSince(startedAt - request.DowntimeMs), peer.WindowStart));
        if (from > window.RestoredEnd)
            peer.Gaps.UnsentUpToMs =
                Math.Max(peer.Gaps.UnsentUpToMs, shared.UptimeMs - log.AgeBefore(from, shared.Now));
        if (peer.AwaitsCatchUpRequest) Rewind(peer, from);
        if (request.Received.Values.Any(run => run.Count > 0)
            && (peer.AwaitsCheckpoint || storedLog.Serves(peer.Cursor.Acked)))
            peer.Outbox.StoreFilter = request;
        for (var position = Math.Max(peer.Cursor.Acked, log.First); position < log.Next; position++)
        {
            // A peer with a store is offered the whole stored log, but no more history of unstored topics than others.
            var message = log[position];
            var isKnown = request.Has(message);
            var isWithheld = !isKnown && position < from && topics.IsUnstored(message.Header)
                && log.TopicBuffers?.Has(message) != true;
            if (isWithheld) peer.Gaps.OnHistoryWithheld(position);
            if (isKnown || isWithheld) log.MarkKnown(position, peer.Slot);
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
            for (var position = Math.Max(from, log.First); position < peer.WindowStart; position++)
                log.ClearKnown(position, peer.Slot);
        if (from >= peer.Cursor.Acked) return;
        peer.Cursor.Rewind(from);
        if (peer.Outbox.HasDataToOffer) peer.Outbox.DataToOffer = (peer.Outbox.DataToOffer.Next, from);
        shared.PendingWork |= PendingWork.RecomputeRetention;
    }
}

using FloodActors.Deduplication;
using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;
using Id = FloodActors.MessageId;

namespace FloodActors.Replication;

/// <summary>
/// Ingests messages from peers in causal order, using a hold-back queue for each link.
/// <para>
/// A link's stream is the peer's log in order, with each entry sent as a payload or as an id. An unseen id blocks that
/// stream until its message arrives; other links continue. A message held behind such an id is ingested as soon as
/// another link's stream reaches it, because that peer's order is equally valid. Two links therefore cannot deadlock.
/// </para>
/// </summary>
/// <remarks>
/// Held batches are in each peer's <see cref="PeerHoldBackQueue"/>, and their messages are indexed in
/// <see cref="PendingMessageTracker"/>.
/// </remarks>
internal sealed class CausalOrderer(
    FloodSettings settings, SeenSet seen, FloodLog log, SharedNodeContext shared, LogIngest ingest,
    PendingMessageTracker pending, GapDetector gaps, ControlRecordHandler controlRecords)
{
    private readonly List<Peer> _blockedPeers = []; // peers with a non-empty inbox

    /// <summary>
    /// The batches that were held back for causal order and have now been processed. The caller clears the list.
    /// </summary>
    public List<(Peer Peer, ReceivedBatch Batch)> CompletedBatches { get; } = [];

    /// <summary>
    /// True while new messages from peers are held back for a graceful leave. In a busy flood, the node would otherwise
    /// always have messages that its peers have not acknowledged.
    /// </summary>
    public bool IsPausedForLeave { get; set; }

    /// <summary>
    /// True while messages from peers are held back because store writes are behind. This applies backpressure to
    /// peers. It cannot deadlock, because the node waits only for its own store.
    /// </summary>
    public bool IsPausedForStore { get; set; }

    /// <summary>
    /// True while new messages from peers are held back, because the node is shutting down or store writes are behind.
    /// </summary>
    public bool IsPaused => IsPausedForLeave || IsPausedForStore;

    /// <summary>True if batches from any peer are being held back.</summary>
    public bool HasBlockedPeers => _blockedPeers.Count > 0;

    /// <summary>
    /// Processes a batch from a peer. Returns false if the batch is held back; it appears in
    /// <see cref="CompletedBatches"/> once it has been processed.
    /// </summary>
    public bool Process(Peer from, ReceivedBatch batch, MonotonicAndWallTime at)
    {
        // Never pause an external stream, whose values must always be added to the log immediately.
        var mustWait = IsBlocked(from) || (IsPaused && !from.IsStream && batch.HasOrderedRecords);
        var before = log.TotalBytes;
        var isProcessed = !mustWait && ProcessEntries(from, batch, at);
        ingest.Commit(at);
        if (!from.IsStream) pending.OnPushed(log.TotalBytes - before, log.TotalBytes, shared.MaxLag, at.Now);
        if (!isProcessed) Hold(from, batch);
        Continue(at);
        return isProcessed;
    }

    /// <summary>
    /// Handles a message that a peer sent because this node requested it. The message is added to the log as soon as
    /// its causal predecessors are there.
    /// </summary>
    public void OnResponse(Peer from, ReceivedRecord[] entries, int index, MonotonicAndWallTime at)
    {
        ref var entry = ref entries[index];
        var wasAsked = pending.OnResponse(entry.Id, from, at.Now);
        var mustWait = IsPaused || IsBlocked(from);
        if (!mustWait || seen.Contains(entry.Id, at.Now, out _))
            ingest.Ingest(new IngestItem(entries, index, from, from), at.Now);
        else if (wasAsked) HoldOutOfOrder(entry, from, at.Now);
    }

    /// <summary>
    /// Buffers a message that arrived ahead of its place in the peer's log order, separately from the peer's hold-back
    /// queue.
    /// </summary>
    public void HoldOutOfOrder(in ReceivedRecord entry, Peer from, long now)
    {
        var held = entry;
        held.FixPublishTime(shared.UptimeMs);
        pending.HoldOutOfOrder(held, from, now);
        shared.PendingWork |= PendingWork.DispatchUnordered | PendingWork.MatchPending;
    }

    /// <summary>Processes the held-back batches that were waiting for messages which have now arrived.</summary>
    public void Continue(MonotonicAndWallTime at)
    {
        if (_blockedPeers.Count > 0 && !IsPaused) DrainInboxes(at);
        shared.Counters.GivenUp = seen.ClosedGapIds;
    }

    /// <summary>
    /// Requests the announced messages that have not arrived in time, and processes the held-back batches that no
    /// longer have to wait.
    /// </summary>
    public void Tick(MonotonicAndWallTime at)
    {
        pending.RequestOverdue(_blockedPeers, at.Now);
        Continue(at);
    }

    /// <summary>
    /// Discards the batches and messages that were held back for causal order from a peer whose link was lost.
    /// </summary>
    public void OnLinkLost(Peer peer)
    {
        pending.OnLinkLost(peer);
        peer.Inbox.Clear();
        _blockedPeers.Remove(peer);
    }

    /// <summary>True if the peer has exceeded its flow-control window. See <see cref="InFlightBatches"/>.</summary>
    public bool HasOverrun(Peer peer)
    {
        var limit = InFlightBatches.LimitOf(Math.Max(settings.Window, peer.Inbox.Window));
        // Allow some slack. A sender may exceed either limit by one batch or message, and messages forwarded ahead of
        // order are buffered in addition to responses.
        return Math.Max(peer.Inbox.OrderedBytes, peer.Inbox.OutOfOrderBytes)
            > (2L * limit) + settings.MaxMessageSize + (2 * LinkRecord.MaxIds * InFlightBatches.EntryOverhead);
    }

    /// <summary>
    /// Processes a batch's remaining records. Returns false if it has to stop at the id of a message that has not
    /// arrived, or at a message that waits for history from another link.
    /// </summary>
    private bool ProcessEntries(Peer from, ReceivedBatch batch, MonotonicAndWallTime at)
    {
        var entries = batch.Entries;
        for (; batch.Next < batch.Count; batch.Next++)
        {
            ref var entry = ref entries[batch.Next];
            if (entry.Type == RecordType.Message)
            {
                if (WaitsForHistory(entry, from)) return false;
                ingest.Ingest(new IngestItem(entries, batch.Next, from, from), at.Now);
            }
            else if (entry.IsAnnouncement)
            {
                if (!ProcessIds(from, batch, entry, at)) return false;
            }
            else if (entry.IsOrdered) controlRecords.Handle(from, entry, at.Now);
        }
        return true;
    }

    private bool ProcessIds(Peer from, ReceivedBatch batch, in ReceivedRecord entry, MonotonicAndWallTime at)
    {
        for (; batch.NextId < entry.IdCount; batch.NextId++)
        {
            var id = entry.IdAt(batch.NextId, out _);
            if (IsNextInLog(id, from, out var known) || seen.Contains(id, at.Now, out known))
            {
                if (known >= log.Next) ingest.Commit(at);
                from.Inbox.LastAnnouncedPosition = known;
                if (log.Holds(known)) log.MarkKnown(known, from.Slot);
                // The id counts as seen but is not in the log, because it was refused or given up as lost. Stop waiting
                // for it.
                else if (from.Inbox.Length > 0) pending.Skip(id, from);
            }
            else if (pending.TryFind(id, out var message) && message.Copy.HasArrived)
            {
                var (carrier, batchOf, index) = (message.Copy.Carrier, message.Copy.Entries, message.Copy.Index);
                if (WaitsForHistory(batchOf[index], from)) return false;
                var isDone = ingest.Ingest(new IngestItem(batchOf, index, carrier, from), at.Now);
                // Move past the id if the message itself was refused. If only one sender's copy was refused, keep
                // waiting for a copy from another peer.
                if (!pending.TrySkip(id, from, at.Now) && !isDone) return false;
            }
            else if (!pending.TrySkip(id, from, at.Now))
            {
                if (from.Inbox.Length > 0 && pending.EnsureAnnounced(id, from, at.Now))
                    AwaitForgotten(from, entry, batch.NextId + 1);
                shared.PendingWork |= PendingWork.MatchPending;
                return false;
            }
            from.Inbox.Wants.Remove(id);
        }
        batch.NextId = 0;
        return true;
    }

    /// <summary>
    /// Awaits the further ids of a record whose messages have arrived over another link, and have already left the
    /// deduplication cache. Finding them one at a time would cost a request delay for each.
    /// </summary>
    private void AwaitForgotten(Peer from, in ReceivedRecord entry, int first)
    {
        for (var n = first; n < entry.IdCount; n++)
        {
            var id = entry.IdAt(n, out _);
            if (!seen.Contains(id, shared.Now, out _)) pending.EnsureAnnounced(id, from, shared.Now);
        }
    }

    /// <summary>
    /// True if the id is the next entry in the local log after the one that the peer last announced. This is a fast
    /// path: both logs have nearly the same order, so it usually saves a lookup and a cache miss.
    /// </summary>
    private bool IsNextInLog(in Id id, Peer from, out long position)
    {
        position = from.Inbox.LastAnnouncedPosition + 1;
        return log.Holds(position) && log.MetadataOf(position).Id == id;
    }

    private bool WaitsForHistory(in ReceivedRecord entry, Peer from) =>
        gaps.MustWaitForHistory(entry, from) && !seen.Contains(entry.Id, shared.Now, out _);

    private bool IsBlocked(Peer peer) => _blockedPeers.Count > 0 && peer.Inbox.Length > 0;

    /// <summary>
    /// Puts the unprocessed records of a batch into the peer's hold-back queue, where they wait for earlier messages.
    /// </summary>
    private void Hold(Peer from, ReceivedBatch batch)
    {
        if (!batch.HasOrderedRecords)
        {
            from.Inbox.Absorb(batch);
            return;
        }
        if (from.Inbox.Length == 0) _blockedPeers.Add(from);
        shared.PendingWork |= PendingWork.MatchPending;
        batch.Compact();
        from.Inbox.Add(batch);
        for (var i = batch.Next; i < batch.Count; i++)
        {
            ref var entry = ref batch.Entries[i];
            if (entry.Type == RecordType.Message)
            {
                if (seen.Contains(entry.Id, shared.Now, out _)) continue;
                entry.FixPublishTime(shared.UptimeMs);
                pending.Hold(entry.Id, from, batch.Entries, i, shared.Now);
                shared.PendingWork |= PendingWork.DispatchUnordered; // the message may be forwarded early
                shared.Counters.HeldBack++;
                continue;
            }
            for (var n = i == batch.Next ? batch.NextId : 0; entry.IsAnnouncement && n < entry.IdCount; n++)
            {
                var id = entry.IdAt(n, out var size);
                if (seen.Contains(id, shared.Now, out _)) continue;
                // Pass a size of 0 during the initial sync, so that no transfer time is allowed for: old messages are
                // not on their way over another link.
                pending.OnAnnounced(
                    id, from, shared.Now, entry.Type == RecordType.Offer, from.InitialSync.IsDone ? size : 0);
                if (entry.Type == RecordType.Offer) from.InitialSync.HistoryAt = shared.Now;
            }
        }
    }

    private void DrainInboxes(MonotonicAndWallTime at)
    {
        // Each round consumes a record from some peer's hold-back queue, so the loop terminates.
        for (var moved = true; moved;)
        {
            moved = false;
            for (var i = _blockedPeers.Count - 1; i >= 0; i--) moved |= DrainInbox(_blockedPeers[i], at);
            // After progress, a hold-back queue may be waiting for a different message, and there may be buffer space
            // for more requested messages, so resume requesting.
            if (moved) pending.Resume();
            _blockedPeers.RemoveAll(static peer => peer.Inbox.Length == 0);
        }
        pending.RequestOverdue(_blockedPeers, at.Now);
    }

    private bool DrainInbox(Peer peer, MonotonicAndWallTime at)
    {
        var moved = false;
        while (peer.Inbox.TryPeek(out var batch))
        {
            var (next, id) = (batch.Next, batch.NextId);
            var isThrough = ProcessEntries(peer, batch, at);
            ingest.Commit(at);
            if (!isThrough) return moved | next != batch.Next | id != batch.NextId;
            peer.Inbox.RemoveFirst();
            CompletedBatches.Add((peer, batch));
            shared.PendingWork |= PendingWork.AckHeldBatches;
            moved = true;
        }
        return moved;
    }
}

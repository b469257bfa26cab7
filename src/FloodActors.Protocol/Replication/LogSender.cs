using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Retention;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Sends the log to each peer in order from its <see cref="PeerCursor"/>. <see cref="BroadcastTrees"/> decides whether
/// an entry goes as a payload or as an id. Pending ids are always sent before a later payload on the same link.
/// </summary>
internal sealed class LogSender(
    FloodRule rule, FloodLog log, StoredLog storedLog, MessageIdAnnouncer announcer,
    LogRetention retention, KeyReplicator keys, SharedNodeContext shared)
{
    /// <summary>
    /// After this many failed reads, a peer without a store skips the stored messages from before its link. It would
    /// otherwise get no new messages either.
    /// </summary>
    private const int MaxCatchUpReadFailures = 3;

    /// <summary>
    /// Adds log entries to the peer's batch as far as flow control allows, skipping messages that the peer does not
    /// need.
    /// </summary>
    public void Send(OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        if (peer.AwaitsStart || !OfferData(builder)) return;
        if (peer.History.OfferAgainFrom is { } from && !TryRewind(peer, from)) return;
        var cursor = peer.Cursor;
        if (cursor.Scanned < log.First && !(OfferStored(builder) && OfferBuffered(builder))) return;
        var position = Math.Max(cursor.Scanned, log.First);
        for (; position < log.Next && builder.HasCapacity && cursor.InFlight.HasCapacity; position++)
        {
            var message = log[position];
            if (!rule.ShouldSend(message, peer, log.IsKnown(position, peer.Slot))) continue;
            if (storedLog.Summary is not null && Withholds(message, peer)) continue;
            // For most messages only the id is sent. Get the size from the log's contiguous metadata, so that this
            // common path does not touch the message object.
            var size = announcer.SizeOf(position);
            if (!peer.AcceptsAll(size) && !builder.CheckSendable(message)) continue;
            if (IsSentAsId(position, peer))
            {
                peer.Outbox.MustAnnounce |= HasEarly(position, peer);
                announcer.Add(builder, position, size);
                continue;
            }
            if (!keys.TrySendValuesBefore(builder, message)) break;
            // Send the queued message ids before this payload, so that the peer sees all entries in log order.
            if (cursor.PendingAnnouncements.Count > 0 && !announcer.Announce(builder)) break;
            builder.AddMessage(message);
            cursor.InFlight.Add(InFlightBatches.WeightOf(message));
        }
        cursor.ScanTo(position);
        if (cursor.PendingAnnouncements.Count > 0) announcer.AnnounceIfDue(builder);
    }

    /// <summary>
    /// Sends the peer the ids of messages that are only in the store, so that it can request those it lacks. Returns
    /// true once the peer's cursor has reached the in-memory log.
    /// </summary>
    private bool OfferStored(OutboundBatchBuilder builder)
    {
        var (peer, cursor, outbox) = (builder.Peer, builder.Peer.Cursor, builder.Peer.Outbox);
        if (!storedLog.Serves(cursor.Scanned)) return true;
        // Per-topic rules may keep messages out of the store. Those messages are not counted as missed by the peer, but
        // the peer must still be warned of the gaps.
        if (retention.HasUnstoredTopics || storedLog.State.Unstored > 0) peer.Gaps.OnSkipped();
        var isFiltered = outbox.StoreFilter is not null || cursor.Scanned < storedLog.Summary?.ColdEnd;
        if (outbox.StoreReader is null || (isFiltered && outbox.StoreReader.IdsOnly))
            outbox.StoreReader = new(storedLog, shared) { IdsOnly = !isFiltered, LossesFrom = outbox.LossesFrom };
        while (cursor.Scanned < log.First)
        {
            if (!HasCapacity(builder)) return false;
            var unstored = NextUnstored(peer);
            if (unstored == cursor.Scanned)
            {
                cursor.ScanTo(Offer(builder, log.TopicBuffers!, unstored, unstored + 1));
                continue;
            }
            if (outbox.StoreReader.Failures >= MaxCatchUpReadFailures && peer.LogId == 0
                && cursor.Scanned < cursor.OfferEnd)
            {
                Skip(peer, Math.Min(Math.Min(log.First, cursor.OfferEnd), unstored));
                continue;
            }
            if (outbox.StoreReader.At(cursor.Scanned, log.First) is not { } page) return false;
            if (page.From > cursor.Scanned)
            {
                Skip(peer, Math.Min(page.From, unstored));
                continue;
            }
            var next = Math.Min(Math.Min(log.First, unstored), page.Next);
            if (!outbox.StoreReader.IdsOnly) OfferLacking(builder, page.Messages, next);
            else Offer(builder, page.AnnouncementsFrom(cursor.Scanned, next, LinkRecord.MaxIds, out next));
            cursor.ScanTo(next);
        }
        (outbox.StoreReader, outbox.StoreFilter) = (null, null);
        return true;
    }

    /// <summary>
    /// Returns true for history that this node has copied but must not pass on: the peer either has had the message, or
    /// could not recognize it as a duplicate. In the second case, the peer is warned of a gap.
    /// </summary>
    private bool Withholds(FloodMessage message, Peer peer)
    {
        var isHistory = message.PublishedBeforeStart || message.AgeOnArrival != default;
        if (isHistory && peer.History.Request?.Has(message) == true) return true;
        if (!message.AgeOnArrival.IsCold || peer.CopiesWholeLog || peer.IsStream) return false;
        if (peer.History.HasShortLog && message.Position >= storedLog.Summary?.RecentFrom) return false;
        peer.History.Withheld = (peer.History.Withheld?.First ?? message.Position, message.Position + 1);
        peer.Gaps.OnHistoryWithheld(message.Position);
        peer.Gaps.UnsentUpToMs = Math.Max(peer.Gaps.UnsentUpToMs, message.PublishedAtMs);
        return true;
    }

    /// <summary>
    /// Moves the cursor back to withheld history. Returns false while batches are in flight, because requests for their
    /// messages are looked up relative to the cursor.
    /// </summary>
    private static bool TryRewind(Peer peer, long from)
    {
        if (peer.Cursor.Acked < peer.Cursor.LastBatchEnd) return false;
        from = Math.Min(from, peer.Cursor.Sent);
        peer.Cursor.OfferAgain(from);
        (peer.History.OfferAgainFrom, peer.Outbox.StoreReader) = (null, null);
        peer.Outbox.CheckpointPosition = Math.Min(peer.Outbox.CheckpointPosition, from);
        return true;
    }

    private void Skip(Peer peer, long to)
    {
        retention.Skip(peer, to - peer.Cursor.Scanned, to);
        peer.Cursor.ScanTo(to);
    }

    /// <summary>Offers the stored messages from the peer's cursor up to <c>end</c> that the peer lacks.</summary>
    private void OfferLacking(OutboundBatchBuilder builder, IReadOnlyList<FloodMessage> page, long end)
    {
        var (peer, from) = (builder.Peer, builder.Peer.Cursor.Scanned);
        foreach (var chunk in page.Where(one => one.Position >= from && one.Position < end)
            .Where(one => peer.Outbox.StoreFilter?.Has(one) != true && !Withholds(one, peer))
            .Chunk(LinkRecord.MaxIds))
        {
            var ids = new byte[chunk.Length * LinkRecord.AnnouncementSize];
            for (var i = 0; i < chunk.Length; i++)
                LinkRecord.WriteAnnouncement(chunk[i], ids.AsSpan(i * LinkRecord.AnnouncementSize));
            Offer(builder, ids);
        }
    }

    /// <summary>
    /// The log position of the next message for the peer that is neither stored nor in the in-memory log, but is still
    /// in its topic's buffer. Returns <see cref="long.MaxValue"/> if there is none. Messages appended after the link
    /// came up are excluded, because they count as skipped when they leave the in-memory log.
    /// </summary>
    private long NextUnstored(Peer peer)
    {
        var (outbox, from) = (peer.Outbox, peer.Cursor.Scanned);
        if (outbox.NextUnstored < from)
            outbox.NextUnstored = log.TopicBuffers?.NextUnstored(from)?.Position ?? long.MaxValue;
        return outbox.NextUnstored < Math.Min(log.First, peer.Cursor.OfferEnd) ? outbox.NextUnstored : long.MaxValue;
    }

    /// <summary>
    /// Sends the peer the ids of the messages in the log range <see cref="PeerControlOutbox.DataToOffer"/>. Returns
    /// true when the whole range has been sent.
    /// </summary>
    private bool OfferData(OutboundBatchBuilder builder)
    {
        var outbox = builder.Peer.Outbox;
        while (outbox.HasDataToOffer)
        {
            if (!HasCapacity(builder)) return false;
            var offered = outbox.Offered ??= [];
            outbox.DataToOffer = (Offer(builder, log.TopicBuffers!, outbox.DataToOffer.Next, outbox.DataToOffer.End,
                offered), outbox.DataToOffer.End);
        }
        return true;
    }

    /// <summary>
    /// Offers the peer messages that busier topics have pushed out of the shared in-memory log, but that are still in
    /// their own topic's buffer. Returns true once the peer's cursor has reached the shared log.
    /// </summary>
    private bool OfferBuffered(OutboundBatchBuilder builder)
    {
        var cursor = builder.Peer.Cursor;
        if (log.TopicBuffers is not { } buffers) return true;
        while (cursor.Scanned < log.First)
        {
            if (!HasCapacity(builder)) return false;
            cursor.ScanTo(Offer(builder, buffers, cursor.Scanned, log.First));
        }
        return true;
    }

    private static bool HasCapacity(OutboundBatchBuilder builder) =>
        builder.HasCapacity && builder.Peer.Cursor.InFlight.HasCapacity;

    /// <summary>
    /// Offers the peer as many messages from the topic buffers as fit in one record, and adds them to <c>offered</c>.
    /// Returns the log position at which to continue.
    /// </summary>
    private long Offer(
        OutboundBatchBuilder builder, TopicBuffers buffers, long next, long end,
        Dictionary<MessageId, FloodMessage>? offered = null)
    {
        var (peer, length) = (builder.Peer, 0);
        var ids = peer.IsStream ? [0] : new byte[Math.Min(LinkRecord.MaxIds, end - next) * LinkRecord.AnnouncementSize];
        while (length < ids.Length && next < end)
        {
            var message = buffers.NextFrom(next);
            next = Math.Min(message?.Position ?? end, end);
            if (next == end) break;
            next++;
            // Assume that the peer lacks the message, because the record of which peers have it was discarded when the
            // message left the shared in-memory log.
            if (!rule.ShouldSend(message!, peer, peerHasIt: false) || !builder.CheckSendable(message!)) continue;
            if (peer.IsStream)
            {
                builder.AddMessage(message!);
                peer.Cursor.InFlight.Add(InFlightBatches.WeightOf(message!));
                break;
            }
            LinkRecord.WriteAnnouncement(message!, ids.AsSpan(length));
            length += LinkRecord.AnnouncementSize;
            offered?.TryAdd(message!.Id, message);
        }
        Offer(builder, length == ids.Length ? ids : ids[..length]);
        return next;
    }

    private void Offer(OutboundBatchBuilder builder, ReadOnlyMemory<byte> ids)
    {
        if (ids.IsEmpty) return;
        var count = ids.Length / LinkRecord.AnnouncementSize;
        builder.AddOrdered(new LinkRecord(RecordType.Offer, null, ids), (long)count * InFlightBatches.EntryOverhead);
        shared.Counters.IdsTold += count;
    }

    private bool IsSentAsId(long position, Peer peer) =>
        !peer.IsStream && (position < peer.Cursor.OfferEnd || HasEarly(position, peer)
            || peer.Routes.Lazy.Contains(log.MetadataOf(position).Route));

    /// <summary>
    /// True if the peer already got the payload ahead of causal order, and may be waiting only for the id that fixes
    /// the message's place in the order.
    /// </summary>
    private bool HasEarly(long position, Peer peer) => log.HasEarly(position, peer.Slot);
}

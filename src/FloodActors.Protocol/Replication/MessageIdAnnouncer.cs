using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Announces the ids of messages that peers receive over another link (lazy push, IHAVE). Announcements are batched,
/// and are dropped if the peer shows meanwhile that it has the message.
/// </summary>
internal sealed class MessageIdAnnouncer(
    Origin self, PeerList peers, FloodLog log, BroadcastTrees routes, SharedNodeContext shared)
{
    /// <summary>
    /// A message id that has been queued this long is sent in an <c>Offer</c> record, which makes the peer request the
    /// message immediately. If the peer has not received the message by then, the publisher's broadcast tree is broken.
    /// </summary>
    internal const long OfferAfterMs = 100;

    /// <summary>
    /// An extra delay before message ids are announced, used by the end of each link that has the higher random process
    /// id (incarnation). Without the delay, both ends would announce the same ids at the same time.
    /// </summary>
    internal const long YieldDelayMs = 30;

    /// <summary>
    /// Under load, this many of the newest ids are not announced yet. An immediate announcement often overtakes its
    /// message, and the peer then has to hold back everything after it.
    /// </summary>
    internal const int PendingIdsKept = LinkRecord.MaxIds;

    /// <summary>
    /// Replaces <see cref="PendingIdsKept"/> at the end of a link that has the higher random process id (incarnation).
    /// That node keeps more ids queued so that its peer announces first, which usually makes its own announcements
    /// unnecessary.
    /// </summary>
    internal const int PendingIdsKeptWhenYielding = 3 * LinkRecord.MaxIds;

    /// <summary>
    /// Deadlines of different peers within this interval are coalesced, because waking a thread is expensive.
    /// </summary>
    internal const long CoalesceMs = 50;

    /// <summary>
    /// The upper bound on the bytes beyond <c>capacity</c> that a peer's pending ids may keep in the log. The limit is
    /// a sixteenth of <c>max-lag</c>, and the node that lets its peer announce first doubles it. With a lower limit,
    /// ids overtake their messages in a busy mesh. With a much higher one, payloads outlive garbage collections.
    /// </summary>
    private const long MaxRetainedBytes = 2 << 20;

    /// <summary>The lower bound that goes with <see cref="MaxRetainedBytes"/>.</summary>
    internal const long MinRetainedBytes = 1 << 20;

    private long _urgentBefore; // ids before this position are announced without delay

    /// <summary>
    /// Stops delaying the id announcements of all messages now in the log, because a caller is waiting for peers to
    /// acknowledge those messages.
    /// </summary>
    public void AnnounceAll()
    {
        _urgentBefore = log.Next;
        foreach (var peer in peers.All) peer.Outbox.MustAnnounce |= peer.Routes.PrunesDue.Count > 0;
    }

    /// <summary>
    /// Makes all deferred keyed values due immediately, because a caller waits for peers to have them.
    /// </summary>
    public void ExpediteKeys()
    {
        foreach (var peer in peers.All) peer.DeferredKeys?.Expedite();
    }

    /// <summary>
    /// Flags each peer whose queued message ids are due or nearly due to be sent, and sets the timer for the remaining
    /// peers.
    /// </summary>
    public void Tick()
    {
        var now = shared.Now;
        if (now < routes.SendDeadline.At) return;
        routes.SendDeadline.At = DeadlineRegistry.Never;
        foreach (var peer in peers.All)
        {
            if (peer.Cursor.PendingAnnouncements.Count > 0) DropAllKnown(peer);
            var due = DueFor(peer);
            if (due <= now || (due <= now + CoalesceMs && !Yields(peer))) peer.Outbox.MustAnnounce = true;
            else routes.SendDeadline.NoLaterThan(Math.Max(due, now + CoalesceMs));
            if (peer.DeferredKeysDueAt > now) routes.SendDeadline.NoLaterThan(peer.DeferredKeysDueAt);
        }
    }

    /// <summary>
    /// Queues a message's id for announcement to a peer, and sends the oldest queued ids if there are many.
    /// </summary>
    /// <param name="builder">The peer's batch.</param>
    /// <param name="position">The message's log position.</param>
    /// <param name="size">The message's size in bytes.</param>
    public void Add(OutboundBatchBuilder builder, long position, int size)
    {
        // Start the announcement delay only after the message's estimated transfer time, because a large message may
        // still be on its way to the peer over another link.
        var since = shared.Now
            + TransitTimeEstimator.MsFor(size + InFlightBatches.EntryOverhead, builder.Peer.Paths.Out);
        builder.Peer.Cursor.PendingAnnouncements.Add(new PendingIdAnnouncement(position, since));
        if (HasTooManyPending(builder.Peer)) AnnounceOldest(builder, LinkRecord.MaxIds);
    }

    /// <summary>
    /// Adds as many of the peer's queued message ids to the batch as flow control allows. Returns true if none remain
    /// queued.
    /// </summary>
    public bool Announce(OutboundBatchBuilder builder)
    {
        var (pending, inFlight) = (builder.Peer.Cursor.PendingAnnouncements, builder.Peer.Cursor.InFlight);
        while (pending.Count > 0 && builder.HasCapacity && inFlight.HasCapacity)
            AnnounceOldest(builder, Math.Min(pending.Count, LinkRecord.MaxIds));
        return pending.Count == 0;
    }

    /// <summary>
    /// Sends pending announcements if they are due. They are also sent early if they keep so many messages in the log
    /// that the peer would soon be treated as a slow consumer.
    /// </summary>
    public void AnnounceIfDue(OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        DropLeadingKnown(peer);
        LimitRetainedBytes(builder);
        if (peer.Cursor.PendingAnnouncements.Count == 0) return;
        var first = peer.Cursor.PendingAnnouncements[0].Position;
        var isDue = peer.Outbox.MustAnnounce || first < Math.Max(peer.Cursor.OfferEnd, _urgentBefore)
            || log.BytesBetween(first, log.DataStart) > shared.MaxLag / 2;
        if (isDue) Announce(builder);
        else routes.SendDeadline.NoLaterThan(DueFor(peer));
    }

    /// <summary>
    /// The size of a message's payload and header, computed without touching the message to avoid a cache miss. The
    /// result is slightly too high for an origin's first message.
    /// </summary>
    public int SizeOf(long position) => (int)log.BytesBetween(position, position + 1) - FloodMessage.Overhead;

    private bool Yields(Peer peer) => self.Incarnation > peer.Incarnation;

    private long DueFor(Peer peer)
    {
        var (pending, pruned) = (peer.Cursor.PendingAnnouncements, peer.Routes);
        return Math.Min(
            pending.Count > 0
                ? pending[0].Since + PeerControlOutbox.BatchDelayMs + (Yields(peer) ? YieldDelayMs : 0) : long.MaxValue,
            pruned.PrunesDue.Count > 0 ? pruned.PrunesBy : long.MaxValue);
    }

    /// <summary>True if so many ids are pending that the oldest must be sent now.</summary>
    private bool HasTooManyPending(Peer peer)
    {
        var pending = peer.Cursor.PendingAnnouncements;
        var limit = LinkRecord.MaxIds + (Yields(peer) ? PendingIdsKeptWhenYielding : PendingIdsKept);
        if (pending.Count < limit) return false;
        DropAllKnown(peer);
        return pending.Count > limit - LinkRecord.MaxIds;
    }

    /// <summary>Announces the older half of the pending ids if they retain too many bytes of the log.</summary>
    private void LimitRetainedBytes(OutboundBatchBuilder builder)
    {
        var (pending, inFlight) = (builder.Peer.Cursor.PendingAnnouncements, builder.Peer.Cursor.InFlight);
        var limit = Math.Clamp(shared.MaxLag / 16, MinRetainedBytes, MaxRetainedBytes) * (Yields(builder.Peer) ? 2 : 1);
        if (pending.Count == 0 || log.BytesBetween(pending[0].Position, log.DataStart) <= limit) return;
        if (builder.HasCapacity && inFlight.HasCapacity)
            AnnounceOldest(builder, Math.Min((pending.Count + 1) / 2, LinkRecord.MaxIds));
    }

    /// <summary>Drops the announcements of messages that the peer is known to have.</summary>
    private void DropAllKnown(Peer peer) =>
        peer.Cursor.PendingAnnouncements.RemoveAll(id => log.IsKnown(id.Position, peer.Slot));

    /// <summary>
    /// Drops only the leading announcements that the peer does not need, so that their messages can leave the log.
    /// </summary>
    private void DropLeadingKnown(Peer peer)
    {
        var (pending, known) = (peer.Cursor.PendingAnnouncements, 0);
        while (known < pending.Count && log.IsKnown(pending[known].Position, peer.Slot)) known++;
        if (known > 0) pending.RemoveRange(0, known);
    }

    private void AnnounceOldest(OutboundBatchBuilder builder, int count)
    {
        var cursor = builder.Peer.Cursor;
        var offers = cursor.PendingAnnouncements.FindIndex(
            0, count, id => id.Position >= cursor.OfferEnd && shared.Now - id.Since < OfferAfterMs);
        Announce(builder, 0, offers < 0 ? count : offers, RecordType.Offer);
        if (offers >= 0) Announce(builder, offers, count, RecordType.Ids);
        cursor.PendingAnnouncements.RemoveRange(0, count);
    }

    private void Announce(OutboundBatchBuilder builder, int from, int to, RecordType type)
    {
        var (peer, all) = (builder.Peer, builder.Peer.Cursor.PendingAnnouncements);
        var ids = new byte[(to - from) * LinkRecord.AnnouncementSize];
        var length = 0;
        for (var i = from; i < to; i++)
        {
            // Skip messages that the peer has sent or announced in the meantime.
            var position = all[i].Position;
            if (log.IsKnown(position, peer.Slot)) continue;
            LinkRecord.WriteAnnouncement(log.MetadataOf(position).Id, SizeOf(position), ids.AsSpan(length));
            length += LinkRecord.AnnouncementSize;
        }
        if (length == 0) return;
        var count = length / LinkRecord.AnnouncementSize;
        builder.AddOrdered(
            new LinkRecord(type, null, ids.AsMemory(0, length)), (long)count * InFlightBatches.EntryOverhead);
        shared.Counters.IdsTold += count;
    }
}

using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <content>
/// Merges the history that several peers offer into one unbroken run for each origin. Each peer's stream begins at a
/// different message. The first link to supply an origin decides where its run begins: other links drop what precedes
/// the run, and wait instead of jumping ahead of it.
/// <para>A node with a store, or one that resumes, also accepts older history after newer (backfill). Its stream then
/// jumps at the end of the backfill, so its peers do not begin a run within that part.</para>
/// </content>
internal sealed partial class GapDetector
{
    /// <summary>A link waits for the history from other links only until it is this old.</summary>
    internal const long MaxHistoryWaitMs = 5000;

    // The last link that began a run during its initial sync. Links take turns at this, because two links that had both
    // begun runs could wait for each other.
    private int _leadingSlot = -1;

    /// <summary>The number of changes to <see cref="Backfills"/>.</summary>
    public long BackfillChanges { get; private set; }

    /// <summary>Returns the <see cref="OriginSequenceTracker.BackfillEnd"/> of each origin that has one.</summary>
    public List<VersionVectorEntry> Backfills() =>
    [
        .. _origins.Values.Where(static progress => progress.BackfillEnd > 0)
            .Select(static progress => new VersionVectorEntry(progress.Origin, progress.BackfillEnd, AgeMs: 0)),
    ];

    /// <summary>True if a later message of the same origin has already entered the log.</summary>
    public bool IsLate(in ReceivedRecord entry) =>
        entry.Number > 0 && entry.Number < Find(entry.Author.Incarnation)?.Received.Last;

    /// <summary>
    /// True if a message is history that this node does not want. Peers differ in how much history they offer, so
    /// the first to supply an origin's messages decides where they begin. What the node's previous run has missed is
    /// still wanted.
    /// </summary>
    public bool IsSurplusHistory(in ReceivedRecord entry) =>
        !_hasStore && entry.Number > 0 && Find(entry.Author.Incarnation) is { } progress
        && (entry.IsLate || (progress.Received.Count == 0 && entry.Number <= progress.PeerBackfillEnd))
        && (entry.Number <= progress.HistoryEnd || entry.PublishedAtMs(shared.UptimeMs) < 0)
        && (!IsResumed || entry.Number < progress.ResumedFrom);

    /// <summary>
    /// True if a new link must not deliver a message yet, because another link is still supplying what precedes it.
    /// </summary>
    public bool MustWaitForHistory(in ReceivedRecord entry, Peer orderedBy)
    {
        if (_hasStore && !orderedBy.InitialSync.IsDone
            && storeCopy.MustWait(entry, orderedBy, Find(entry.Author.Incarnation)?.RunEnd ?? 0)) return true;
        if (!MayWait(orderedBy) || entry.Number == 0) return false;
        if (Find(entry.Author.Incarnation) is not { Received.Count: > 0 } progress)
            return IsSendingPartialHistory(orderedBy) && OtherPeerAt(_leadingSlot, orderedBy) is { } leader
                && IsSendingPartialHistory(leader);
        var last = progress.RunEnd;
        if (entry.Number <= last + 1 || (!orderedBy.Gaps.GapsFollow && last >= progress.HistoryEnd)) return false;
        // This link has joined the run already, so the jump has another cause, such as a relay's validator.
        if (orderedBy.InitialSync.SuppliedOrigins.Contains(progress.Origin)) return false;
        // A leaving node closes its links one by one. The run then ends with the link that supplied it.
        return OtherPeerAt(progress.SupplierSlot, orderedBy) is not null
            || (shared.Phase == Log.ShutdownPhase.Leaving
                && progress.SupplierSlot >= 0 && progress.SupplierSlot != orderedBy.Slot);
    }

    /// <summary>Records a message that is dropped as surplus history. Peers cannot get it from this node.</summary>
    public void OnSurplusHistory(ref ReceivedRecord entry, Peer orderedBy)
    {
        OnRefused(ref entry, orderedBy, isMissed: false);
        AnnounceGap();
        if (Find(entry.Author.Incarnation) is not { UnverifiedResumePeer: not null } progress) return;
        var (count, end) = progress.UnverifiedSurplus;
        progress.UnverifiedSurplus = (count + 1, Math.Max(end, entry.Number));
    }

    /// <summary>Adds an accepted message to its origin's run.</summary>
    private void OnContinued(
        OriginSequenceTracker progress, in ReceivedRecord entry, Peer orderedBy, bool mayBeOtherAppend)
    {
        progress.AcceptedCount++;
        if (entry.IsLate)
        {
            if (entry.PublishedAtMs(shared.UptimeMs) < 0)
                OnBackfill(progress, progress.Received.Last - progress.Received.Count);
            return;
        }
        if (progress.Received.Count == 0 && IsSendingPartialHistory(orderedBy)) _leadingSlot = orderedBy.Slot;
        progress.Received = progress.Received.With(entry.Number);
        OnResumedAt(progress, entry.Number, orderedBy, isVerified: !mayBeOtherAppend);
        // A link that may be sending backfill does not take over a run, because it could not continue the run.
        if (progress.SupplierSlot == orderedBy.Slot
            || (progress.SupplierSlot >= 0 && entry.Number <= progress.PeerBackfillEnd)) return;
        progress.SupplierSlot = orderedBy.Slot;
        if (MayWait(orderedBy)) orderedBy.InitialSync.SuppliedOrigins.Add(progress.Origin);
    }

    private void OnBackfill(OriginSequenceTracker progress, long end)
    {
        // Topic buffers keep old messages on purpose, and peers must accept those despite the jumps between them.
        if (end <= progress.BackfillEnd || log.TopicBuffers is not null) return;
        progress.BackfillEnd = end;
        BackfillChanges++;
    }

    private void OnPreamble(Peer from, VersionVectorProgressRecord preamble)
    {
        from.Gaps.InboundMissed = preamble.Gone;
        foreach (var (origin, end, _) in preamble.Entries)
        {
            // An evicted origin must stay unknown, or all its messages would count as missed.
            if ((Find(origin) ?? (_evictedUpToMs == long.MinValue ? Add(origin) : null)) is { } progress)
                progress.PeerBackfillEnd = Math.Max(progress.PeerBackfillEnd, end);
        }
    }

    private bool MayWait(Peer peer) => shared.Now - peer.InitialSync.Since < MaxHistoryWaitMs;

    private static bool IsSendingPartialHistory(Peer peer) => peer.Gaps.GapsFollow && !peer.InitialSync.IsDone;

    private Peer? OtherPeerAt(int slot, Peer except) =>
        slot != except.Slot && peers.Find(slot) is { Connected: true } peer ? peer : null;
}

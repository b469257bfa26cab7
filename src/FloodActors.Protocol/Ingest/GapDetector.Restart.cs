using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <content>
/// Finds what the previous run of a node without a store has missed. Such a node remembers nothing, so it relies on the
/// peers that knew that run: each continues where the run stopped, and says how many messages it can no longer supply.
/// </content>
internal sealed partial class GapDetector
{
    // The lowest count applies, because the previous run may have used another link for longer. It must come from a
    // peer that knows every skipped number: a peer behind this node lacks the same messages, and counts none of them.
    private long? _lowestInformedCount;
    private long _highestCount;
    private long? _resumedAt;

    /// <summary>True once a peer has said that it continues from where this node's previous run had stopped.</summary>
    public bool IsResumed { get; private set; }

    /// <summary>
    /// True if the version vector covers what the previous run had. A hole is then a loss, however old its messages.
    /// </summary>
    private bool KnowsPreviousRun => _hasRunBefore || _resumedAt is not null;

    private long UnreportedRestartLoss => _lowestInformedCount ?? _highestCount;

    /// <summary>Returns the <see cref="OriginSequenceTracker.UnverifiedResumePeer"/> of a message's origin.</summary>
    public Peer? UnverifiedResumePeerOf(in ReceivedRecord entry) =>
        Find(entry.Author.Incarnation)?.UnverifiedResumePeer;

    /// <summary>Records that a peer has sent all that it has of what the previous run has missed.</summary>
    private void OnResumed(Peer from, VersionVectorProgressRecord initial)
    {
        VerifyResumePoints(from, initial.Entries);
        foreach (var entry in initial.Entries)
            if (Find(entry.Origin) is { } progress) OnResumedAt(progress, entry.Number + 1, from, isVerified: true);
        // A node's own stored vector is more exact, and a peer with a store sends another store its whole log.
        if (_hasRunBefore || from.LogId != 0 || !from.Capabilities.Has(LinkFeatures.Preambles)) return;
        var known = initial.Entries.ToLookup(entry => entry.Origin, entry => entry.Number);
        if (_origins.Values.All(progress => progress.SkippedBeforeResume <= known[progress.Origin].FirstOrDefault()))
            _lowestInformedCount = Math.Min(_lowestInformedCount ?? long.MaxValue, from.Gaps.InboundMissed);
        _highestCount = Math.Max(_highestCount, from.Gaps.InboundMissed);
        _resumedAt ??= shared.Now;
    }

    private static void OnResumedAt(OriginSequenceTracker progress, long number, Peer from, bool isVerified)
    {
        if (progress.ResumedFrom is not null || from.Gaps is not { InboundIsResumed: true, InboundMissed: 0 }) return;
        (progress.ResumedFrom, progress.UnverifiedResumePeer) = (number, isVerified ? null : from);
    }

    /// <summary>
    /// Checks the resume points that rest on a peer's announcements. The peer can vouch only for the numbers in its
    /// version vector, so the messages above them that were dropped as history count as lost.
    /// </summary>
    private void VerifyResumePoints(Peer from, IReadOnlyList<VersionVectorEntry> vector)
    {
        ILookup<ulong, long>? numbers = null;
        foreach (var progress in _origins.Values)
        {
            if (progress.UnverifiedResumePeer != from) continue;
            progress.UnverifiedResumePeer = null;
            numbers ??= vector.ToLookup(entry => entry.Origin, entry => entry.Number);
            var known = numbers[progress.Origin].FirstOrDefault();
            if (known + 1 >= progress.ResumedFrom) continue;
            progress.ResumedFrom = known + 1;
            var (count, end) = progress.UnverifiedSurplus;
            _missed += new MissedMessageCounts(SinceStart: 0, Math.Clamp(end - known, 0, count));
        }
    }

    /// <summary>Counts the previous run's loss, once other peers have had time to supply the messages.</summary>
    private void ExpireRestartLoss(bool isSyncing)
    {
        if (UnreportedRestartLoss == 0 || shared.Now - _resumedAt < (isSyncing ? MaxSettleMs : SettleMs)) return;
        // Other peers may have supplied every message, whatever one of them could not.
        if (_origins.Values.Any(other => other.Origin != self.Incarnation && other.AcceptedCount != other.Highest))
            _missed += new MissedMessageCounts(SinceStart: 0, UnreportedRestartLoss);
        _lowestInformedCount = 0;
    }
}

using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <content>
/// Finds what the previous run of a node without a store has missed. Such a node remembers nothing, so it relies on the
/// peers that knew that run: each continues where the run stopped, and says how many messages it can no longer supply.
/// </content>
internal sealed partial class GapDetector
{
    // The lowest count that any peer has given, because the previous run may have used another link for longer.
    private long _missedByPreviousRun = long.MaxValue;
    private long? _resumedAt;

    /// <summary>True once a peer has said that it continues from where this node's previous run had stopped.</summary>
    public bool IsResumed { get; private set; }

    /// <summary>
    /// True if the version vector covers what the previous run had. A hole is then a loss, however old its messages.
    /// </summary>
    private bool KnowsPreviousRun => _hasRunBefore || _resumedAt is not null;

    private bool HasUnreportedRestartLoss => _resumedAt is not null && _missedByPreviousRun > 0;

    /// <summary>Records that a peer has sent all that it has of what the previous run has missed.</summary>
    private void OnResumed(Peer from, VersionVectorProgressRecord initial)
    {
        foreach (var entry in initial.Entries)
            if (Find(entry.Origin) is { } progress) OnResumedAt(progress, entry.Number + 1, from);
        // A node's own stored vector is more exact, and a peer with a store sends another store its whole log.
        if (_hasRunBefore || from.LogId != 0 || !from.Capabilities.Has(LinkFeatures.Preambles)) return;
        _missedByPreviousRun = Math.Min(_missedByPreviousRun, from.Gaps.InboundMissed);
        _resumedAt ??= call.Now;
    }

    private static void OnResumedAt(OriginSequenceTracker progress, long number, Peer from)
    {
        if (from.Gaps is { InboundIsResumed: true, InboundMissed: 0 }) progress.ResumedFrom ??= number;
    }

    /// <summary>Counts the previous run's loss, once other peers have had time to supply the messages.</summary>
    private void ExpireRestartLoss(bool isSyncing)
    {
        if (!HasUnreportedRestartLoss || call.Now - _resumedAt < (isSyncing ? MaxSettleMs : SettleMs)) return;
        _missed += new MissedMessageCounts(SinceStart: 0, _missedByPreviousRun);
        _missedByPreviousRun = 0;
    }
}

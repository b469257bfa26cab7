using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <content>Tells a lost message from one that one link has skipped and another has yet to deliver.</content>
internal sealed partial class GapDetector
{
    /// <summary>The longest wait for missing messages that may be in the backlog of a busy link.</summary>
    internal const long MaxBacklogWaitMs = 30_000;

    /// <summary>A link without a batch for this long has no backlog, or its peer is frozen.</summary>
    private const long BusyLinkMs = 3000;

    /// <summary>
    /// Returns the origin's sequence number up to which missing messages cannot be waiting in a busy link's backlog.
    /// </summary>
    /// <remarks>
    /// This node reports a hole, which is a range of missing numbers, to every peer in its version vector. A peer
    /// answers with the messages or, if it lacks them too, with its own version vector. In an overload, either answer
    /// waits for many seconds in the link's backlog. The result is therefore the lowest number that the peers with busy
    /// links have answered for. Messages that this node refused are not awaited, because no peer sends them again.
    /// </remarks>
    private long Passed(OriginSequenceTracker progress)
    {
        var passed = long.MaxValue;
        foreach (var peer in peers.All)
        {
            if (peer is { IsStream: false, Link: { } link } && peer.Capabilities.Has(LinkFeatures.Progress)
                && (peer.Inbox.Length > 0 || shared.Now - link.LastBatchAt < BusyLinkMs))
                passed = Math.Min(passed, progress.PassedBy(peer));
        }
        return Math.Max(passed, progress.RefusedEnd);
    }
}

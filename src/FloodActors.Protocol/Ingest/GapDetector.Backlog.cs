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
    /// Returns the origin's number up to which no busy link can fill a hole. Every peer learns of a hole from this
    /// node's version vector. The peer either sends the messages, or finds the same hole and sends its own vector. Both
    /// wait behind the link's backlog, which takes many seconds in an overload.
    /// </summary>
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

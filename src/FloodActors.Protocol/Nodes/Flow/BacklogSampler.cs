using System.Runtime.CompilerServices;
using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>Measures a reader's backlog, and the room that it has, for <see cref="ReaderStarvation"/>.</summary>
internal sealed class BacklogSampler(FloodSettings settings, FloodState state)
{
    /// <summary>Converts a retention time to a size, at the rate of a line of about half a megabit a second.</summary>
    private const long SlowBytesPerMs = 64;

    // A low estimate. A backlog may consist of any topic, so the tightest rule applies.
    private readonly long _retainedBytes = TopicRules.Of(settings).Limits.Select(rule => BytesOf(rule.Unit, rule.Max))
        .Append(BytesOf(RetentionUnit.Ticks, settings.StoreKeepFor.Ticks)).Append(settings.StoreKeepBytes).Min();

    /// <summary>
    /// False for a stream, which may lead to a slow application, and for a new peer that still reads history.
    /// </summary>
    public static bool IsMeasured(Peer peer) => !peer.IsStream && peer.Cursor.Acked >= peer.JoinPosition;

    /// <summary>Returns null if the reader is exempt, so that no overload makes publishers wait for it.</summary>
    [MethodImpl(Compilation.Untiered)]
    public ReaderSample? Sample(ILogReader reader, ReaderProgress progress)
    {
        // A peer that still sends is not frozen, although it may hold this link back for messages on other links.
        var activeAt = Math.Max(progress.ActiveAt, (reader as Peer)?.Link?.LastBatchAt ?? 0);
        if (progress.SlowsPublishers && state.Shared.Now - activeAt < OverloadController.FrozenAfterMs)
        {
            if (reader is Subscriber subscriber) return Sample(subscriber, progress.Needed);
            if (IsMeasured((Peer)reader)) return Sample((Peer)reader, progress);
        }
        progress.CatchUp = null;
        return null;
    }

    private ReaderSample? Sample(Subscriber subscriber, long needed) => needed < state.Log.First
        ? null : SampleAt(needed) with { HandlerMs = subscriber.HandlerMs ?? state.Shared.Now };

    [MethodImpl(Compilation.Untiered)]
    private ReaderSample Sample(Peer peer, ReaderProgress progress)
    {
        if (peer.Cursor.Acked < Math.Max(state.Log.First, peer.Cursor.OfferEnd))
            return SampleAt(CatchUpPositionOf(peer, progress));
        progress.CatchUp = null;
        var sample = SampleAt(peer.Cursor.Acked);
        // Groups cannot use the store's room: such a backlog can take hours, and a member waits minutes for a record.
        if (state.Keys.HasSeenGroups) return sample with { ShortBytes = 0 };
        var isStored = !progress.MayLoseMessages && !state.StoredLog.HasFailed && peer.LogId != 0
            && peer.Cursor.Acked >= state.StoredLog.First;
        return sample with
        {
            // At the start of an overload, every other peer may have such a backlog before its messages arrive here.
            ShortBytes = new FlowThresholds(state.Shared.MaxLag).AtRisk / Math.Max(1, state.Peers.Count - 1),
            StorableBytes = isStored ? StorableCountOf(peer) * state.Log.MeanSize : 0,
        };
    }

    private ReaderSample SampleAt(long position)
    {
        var log = state.Log;
        position = Math.Min(position, log.Next);
        var inMemory = Math.Max(position, log.First);
        var backlog = ((inMemory - position) * log.MeanSize) + log.BytesBetween(inMemory, log.Next);
        return new ReaderSample(state.Shared.Now, position, log.TotalBytes - backlog, backlog);
    }

    /// <summary>
    /// Returns the position from which the backlog of a peer counts, if it has reconnected or the store serves it.
    /// Only the growth of that backlog counts, so that nobody waits for what an outage has left.
    /// </summary>
    private long CatchUpPositionOf(Peer peer, ReaderProgress progress)
    {
        var (log, acked, exchanged) = (state.Log, peer.Cursor.Acked, peer.Forwarded + peer.Received);
        var last = progress.CatchUp ?? (exchanged, acked, log.Next);
        // The peer acknowledges a batch of ids only once it has fetched all of its messages, which can take a minute.
        // Until then, the messages that cross the link show its progress, unless a loss is near.
        var isLossNear = progress.Starvation.State >= StarvationState.AtRisk
            || log.Next - acked >= _retainedBytes / log.MeanSize;
        var reached = Math.Max(acked, last.Reached + (isLossNear ? 0 : exchanged - last.Exchanged));
        var credited = Math.Min(log.Next, last.Credited + reached - last.Reached);
        progress.CatchUp = (exchanged, reached, credited);
        return state.StoredLog.Serves(acked) ? Math.Max(credited, acked + StorableCountOf(peer)) : credited;
    }

    /// <summary>
    /// The number of messages that may wait in the store without a risk: a quarter of those that the store retains, and
    /// that the peer remembers if it receives them over another link.
    /// </summary>
    private long StorableCountOf(Peer peer) =>
        Math.Min(_retainedBytes / state.Log.MeanSize, peer.DeduplicationDepth) / 4;

    private static long BytesOf(RetentionUnit unit, long limit) => unit switch
    {
        RetentionUnit.Ticks => limit / TimeSpan.TicksPerMillisecond * SlowBytesPerMs,
        RetentionUnit.Messages => Math.Min(limit, int.MaxValue) * FloodMessage.Overhead,
        _ => limit,
    };
}

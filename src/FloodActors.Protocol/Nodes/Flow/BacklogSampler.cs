using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>Measures a reader's backlog, and the room that it has, for <see cref="ReaderStarvation"/>.</summary>
internal sealed class BacklogSampler(FloodSettings settings, FloodState state, PublisherRates rates)
{
    /// <summary>Converts a retention time to a size, assuming a low publish rate of about 0.5 Mbit/s.</summary>
    private const long SlowBytesPerMs = 64;

    // A low estimate. A backlog may consist of any topic, so the tightest rule applies.
    private readonly long _retainedBytes = TopicRules.Of(settings).Limits.Select(rule => BytesOf(rule.Unit, rule.Max))
        .Append(BytesOf(RetentionUnit.Ticks, settings.StoreKeepFor.Ticks)).Append(settings.StoreKeepBytes).Min();

    private long RetainedCount => _retainedBytes / state.Log.MeanSize;

    /// <summary>
    /// False for a stream, which may lead to a slow application, and for a new peer that still reads history.
    /// </summary>
    public static bool IsMeasured(Peer peer) => !peer.IsStream && peer.Cursor.Acked >= peer.JoinPosition;

    /// <summary>Returns null if the reader is exempt, so that no overload makes publishers wait for it.</summary>
    public ReaderSample? Sample(ILogReader reader, ReaderProgress progress, double weight)
    {
        // A peer that still sends is not frozen, although it may hold this link back for messages on other links.
        var activeAt = Math.Max(progress.ActiveAt, (reader as Peer)?.Link?.LastBatchAt ?? 0);
        if (progress.SlowsPublishers && state.Shared.Now - activeAt < OverloadController.FrozenAfterMs)
        {
            if (reader is Subscriber subscriber) return Sample(subscriber, progress);
            if (IsMeasured((Peer)reader)) return Sample((Peer)reader, progress, weight);
        }
        progress.CatchUp = null;
        return null;
    }

    private ReaderSample? Sample(Subscriber subscriber, ReaderProgress progress) => progress.Needed < state.Log.First
        ? null : SampleAt(progress.Needed, progress) with { HandlerMs = subscriber.HandlerMs ?? state.Shared.Now };

    private ReaderSample Sample(Peer peer, ReaderProgress progress, double weight)
    {
        if (peer.Cursor.Acked < Math.Max(state.Log.First, peer.Cursor.OfferEnd))
            return SampleAt(CatchUpPositionOf(peer, progress, weight), progress);
        progress.CatchUp = null;
        var isStored = !progress.MayLoseMessages && !state.StoredLog.HasFailed && peer.LogId != 0
            && peer.Cursor.Acked >= state.StoredLog.First;
        var sample = SampleAt(peer.Cursor.Acked, progress) with
        {
            StorableBytes = isStored ? StorableCountOf(peer) * state.Log.MeanSize : 0,
        };
        // The backlog of the last remaining publisher may wait in the store, like that of a single publisher.
        // Groups depend on a short backlog, so they need stronger evidence that the other publishers have finished.
        var isLastPublisher = state.Keys.HasSeenGroups ? rates.AreOthersQuiet : !rates.IsShared;
        if (isLastPublisher && !progress.MayLoseMessages) return sample;
        // With groups, keep the backlog in memory: a stored backlog can take hours, and a member waits only minutes.
        if (state.Keys.HasSeenGroups) return sample with { ShortBytes = 0, StorableBytes = 0 };
        // At the start of an overload, each other peer may have an equal backlog before its messages arrive here.
        var otherPeers = Math.Max(1, state.Peers.Count - 1);
        return sample with { ShortBytes = new FlowThresholds(state.Shared.MaxLag).AtRisk / otherPeers };
    }

    private ReaderSample SampleAt(long position, ReaderProgress progress)
    {
        var log = state.Log;
        position = Math.Min(position, log.Next);
        var inMemory = Math.Max(position, log.First);
        var backlog = ((inMemory - position) * log.MeanSize) + log.BytesBetween(inMemory, log.Next);
        return new ReaderSample(state.Shared.Now, position, log.TotalBytes - backlog, backlog)
        {
            Lag = Math.Min(progress.Lag, backlog),
            IsFarBehindWithoutStore = progress.IsFarBehind && progress.MayLoseMessages,
        };
    }

    /// <summary>
    /// Returns the position from which a peer's backlog counts, if the peer has reconnected or reads from the store.
    /// Only the growth of that backlog counts, so that no publisher waits for the messages of an outage. Messages that
    /// can safely wait in the store do not count either. The weight divides that allowance among the publishing nodes.
    /// </summary>
    private long CatchUpPositionOf(Peer peer, ReaderProgress progress, double weight)
    {
        var (log, acked, exchanged) = (state.Log, peer.Cursor.Acked, peer.Forwarded + peer.Received);
        var last = progress.CatchUp ?? (exchanged, acked, log.Next);
        // The peer acknowledges a batch of ids only after fetching the batch's messages, which can take a minute.
        // Until then, the messages that cross the link show the peer's progress, unless a loss is near.
        var isLossNear = progress.Starvation.State >= StarvationState.AtRisk || log.Next - acked >= RetainedCount;
        var reached = Math.Max(acked, last.Reached + (isLossNear ? 0 : exchanged - last.Exchanged));
        var credited = Math.Min(log.Next, last.Credited + reached - last.Reached);
        progress.CatchUp = (exchanged, reached, credited);
        var storable = state.StoredLog.Serves(acked) ? (long)(StorableCountOf(peer) / weight) : 0;
        return Math.Max(credited, acked + storable);
    }

    /// <summary>
    /// Returns how many messages can safely wait in the store for a peer: a quarter of the retention. In a mesh, the
    /// peer's deduplication window also limits the room, because the peer receives the same ids over other links.
    /// </summary>
    private long StorableCountOf(Peer peer) =>
        (state.Peers.Count > 1 ? Math.Min(RetainedCount, peer.DeduplicationDepth) : RetainedCount) / 4;

    private static long BytesOf(RetentionUnit unit, long limit) => unit switch
    {
        RetentionUnit.Ticks => limit / TimeSpan.TicksPerMillisecond * SlowBytesPerMs,
        RetentionUnit.Messages => Math.Min(limit, int.MaxValue) * FloodMessage.Overhead,
        _ => limit,
    };
}

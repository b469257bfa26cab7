using FloodActors.Log;
using FloodActors.Peers;

namespace FloodActors.Retention;

/// <content>Eviction from per-topic buffers, and accounting for the readers that miss evicted messages.</content>
internal sealed partial class LogRetention
{
    private readonly List<FloodMessage> _evicted = [];

    /// <summary>Evicts the oldest messages from each topic buffer that is over its limit.</summary>
    private void TrimTopicBuffers(TopicBuffers buffers)
    {
        buffers.LimitSharedBuffer(_capacityBytes);
        while (buffers.EvictExcess() is { } left)
        {
            shared.Counters.Dropped++;
            subscribers.OnDropped(left, buffers.HasOwnBuffer(left), shared.MaxLag);
            // A message evicted from its topic's buffer is lost only if it has also left the shared in-memory log,
            // which may still retain it for slow readers.
            if (left.Position < log.First) _evicted.Add(left);
        }
        if (_evicted.Count == 0) return;
        seen.Advance(shared.Now);
        foreach (var message in _evicted)
        {
            unreplicated.OnEvicted(message.Position);
            seen.OnRemovedFromLog(message.Id);
            buffers.RefreshIds(seen, shared.Now);
        }
        RecordEvictions(buffers);
    }

    /// <summary>
    /// Accounts for messages that leave the shared log before all readers have received them. Messages that are still
    /// in their topic's buffer stay available.
    /// </summary>
    private void EvictFromRing(TopicBuffers buffers, long floor)
    {
        for (var position = log.First; position < floor; position++)
            if (!buffers.Has(log[position])) _evicted.Add(log[position]);
        RecordEvictions(buffers);
    }

    /// <summary>
    /// Counts the evicted messages as missed by lagging readers, unless a store can still supply them.
    /// </summary>
    private void RecordEvictions(TopicBuffers buffers)
    {
        if (!storedLog.HasStore && _evicted.Count > 0)
        {
            foreach (var message in _evicted) subscribers.RecordLost(message);
            var end = _evicted.Max(message => message.Position) + 1;
            foreach (var peer in peers.All)
                if (peer.Cursor.Acked < end) RecordEvictions(peer, end, buffers);
        }
        _evicted.Clear();
    }

    private void RecordEvictions(Peer peer, long end, TopicBuffers buffers)
    {
        var (cursor, missed, atRisk) = (peer.Cursor, 0L, 0L);
        foreach (var message in _evicted)
        {
            var position = message.Position;
            if (position < cursor.Acked || !IsOwed(message, peer)) continue;
            if (position >= cursor.Sent) peer.Gaps.OnSkipped();
            // Do not count a message from before the peer joined as lost if its topic's own limit evicted it.
            if (position < peer.JoinPosition && buffers.HasOwnBuffer(message)) continue;
            if (position < cursor.Sent) atRisk++;
            else missed++;
        }
        if (atRisk > 0) cursor.MarkAtRisk(atRisk, end);
        if (missed == 0) return;
        Skip(peer, missed, end);
        peer.MustDisconnect |= peer.Connected && settings.OnLag == LagPolicy.Disconnect;
    }
}

using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <content>Merges the keyed values that peers send, and answers those that are stale.</content>
internal sealed partial class KeyReplicator
{
    /// <summary>
    /// Limits how many already evicted tombstones may be queued for a peer. The key limit applies instead if it is
    /// higher. The number is generous because the peer may hold many more keys than this node.
    /// </summary>
    internal const int MaxQueuedEvictedTombstones = 10_000;

    private bool _hasLoggedOverruled;

    /// <summary>Merges a keyed value from a peer.</summary>
    public void Receive(Peer from, in ReceivedRecord value, MonotonicAndWallTime at)
    {
        var counters = _shared.Counters;
        var comparison = _keys.Compare(value, at, out var entry);
        switch (comparison)
        {
            case KeyComparison.Same or KeyComparison.Older:
                counters.KeysStale++;
                if (comparison == KeyComparison.Same) Router.OnDuplicate(from, entry!, value.Hops);
                OnStaleValue(from, entry!, comparison == KeyComparison.Same);
                if (_keys.ReconcileAge(entry!, value, at.Now)) Resend(entry!, from);
                return;
            case KeyComparison.Ignored:
                counters.KeysStale++;
                return;
            case KeyComparison.Newer when entry is not null && _keys.NeedsReissue(entry, value, at.Now):
                Reissue(from, entry, value, at.Now);
                return;
            case KeyComparison.Forged:
                counters.InvalidFromPeer++;
                _validation.Refuse(
                    from, KeyMap.IdOf(value), RefusalCategory.ForgedLocalOrigin,
                    "it names this node as its origin, but this node did not append it");
                return;
        }
        if (_validation.IsRefused(from, value, KeyMap.IdOf(value), at.Now))
        {
            _keys.CountLost();
            return;
        }
        var change = _keys.Merge(value, entry, from.Id, at);
        if (change.Entry is not { } stored)
        {
            RefuseForQuota(from, value);
            return;
        }
        if (!change.IsOwn) stored.MarkKnown(from.Slot);
        Propagate(stored, change.IsOwn ? null : from);
        if (!change.IsOwn)
        {
            counters.KeysTaken++;
            var state = from.InitialSync;
            if (HybridClock.IsOlder(stored.Version, at, at.Now - state.Since))
                state.HistoryAt = state.OldKeyAt = at.Now;
            if (change.DaysAhead > 0) ReportOverruled(stored.Message, change.DaysAhead);
        }
        Received?.Invoke(stored.Message);
    }

    private void ReportOverruled(FloodMessage winner, int days)
    {
        var overruled = new ValueOverruled(winner.Topic!, winner.Key!, winner.Origin, days);
        _shared.Events.Raise(overruled, _log.Next);
        if (!_hasLoggedOverruled) _shared.LogEvent(overruled);
        _hasLoggedOverruled = true;
    }

    /// <summary>
    /// Handles a received value that is not newer. If the peer has the current value, that value need not be sent. If
    /// the key was removed, the peer may have evicted the tombstone, so the tombstone is sent again.
    /// </summary>
    private void OnStaleValue(Peer peer, KeyEntry entry, bool hasLatest)
    {
        if (hasLatest)
        {
            entry.MarkKnown(peer.Slot);
            Dequeue(entry, peer, isConflated: false);
            peer.DeferredKeys?.CancelAnnouncement(entry);
            if (entry.IsRestored) Confirm(entry);
        }
        else if (entry.IsRemoved && !peer.IsStream)
        {
            entry.ClearKnown(peer.Slot);
            // Limit the queue when adding an evicted tombstone, or it would grow forever for a stalled peer. The limit
            // leaves room for the whole key table, which is queued when a link comes up. That is also when peers send
            // outdated values.
            var room = Math.Max(_keys.MaxCount, MaxQueuedEvictedTombstones)
                + (_keys.Schedule.IsUsed ? 2 * ScheduleIndex.MaxCount : 0);
            if (entry.IsEvicted && peer.DirtyKeys?.Count >= _keys.ReplicatedCount(peer.KeepsSchedule) + room) return;
            if (peer.DeferredKeys?.Contains(entry) != true) peer.EnsureDirtyKeys().TryMarkDirty(entry, _keys.Changes);
        }
    }

    private void RefuseForQuota(Peer from, in ReceivedRecord value)
    {
        var (id, reason) = (KeyMap.IdOf(value), _keys.DescribeQuota(value.Header.Span));
        if (_shared.Counters.KeysFull++ == 0)
            _shared.LogEvent(new MessageRefused(from.Id, id, reason) { Topic = RefusalCategory.KeysFull });
        _keys.CountLost();
        Reconciler.OnRefused(from);
        _validation.Refuse(from, id, RefusalCategory.KeysFull, reason);
    }

    /// <summary>Reissues a value in response to a peer's record, and distributes the result.</summary>
    private void Reissue(Peer from, KeyEntry entry, in ReceivedRecord received, long now)
    {
        if (!_keys.TryReissue(entry, received))
        {
            RefuseForQuota(from, received);
            return;
        }
        var isFromPeer = entry.Message.Id == KeyMap.IdOf(received);
        if (isFromPeer) entry.MarkKnown(from.Slot);
        _shared.Counters.KeysTaken++;
        Propagate(entry, isFromPeer ? from : null);
        Received?.Invoke(entry.Message);
        if (_keys.ReconcileAge(entry, received, now)) Resend(entry, from);
    }

    /// <summary>Queues a key's current value for a peer, even if the peer is recorded as having that value.</summary>
    private void Resend(KeyEntry entry, Peer peer)
    {
        if (peer.IsStream) return;
        entry.ClearKnown(peer.Slot);
        if (peer.DeferredKeys?.Contains(entry) == true
            || !peer.EnsureDirtyKeys().TryMarkDirty(entry, _keys.Changes)) return;
        peer.InitialSync.KeysRequeued++;
        _shared.PendingWork |= PendingWork.DispatchUnordered;
    }
}

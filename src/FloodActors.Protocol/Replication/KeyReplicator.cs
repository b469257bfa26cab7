using FloodActors.Ingest;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Replicates keyed values. <see cref="KeyMap"/> holds the latest values, and each peer and subscriber has a
/// <see cref="DirtyKeyQueue"/> of the keys that it must still be sent.
/// </summary>
internal sealed partial class KeyReplicator
{
    private readonly KeyMap _keys;
    private readonly PeerList _peers;
    private readonly Subscribers _subscribers;
    private readonly ValidationFilter _validation;
    private readonly FloodLog _log;
    private readonly SharedNodeContext _shared;
    private bool _wasCrowded;

    public KeyReplicator(
        KeyMap keys, PeerList peers, Subscribers subscribers, ValidationFilter validation, FloodLog log,
        SharedNodeContext shared, KeyRouter router, KeyReconciler reconciler)
    {
        (Router, Reconciler) = (router, reconciler);
        (_keys, _peers, _subscribers, _validation, _log, _shared) = (keys, peers, subscribers, validation, log, shared);
        keys.TombstoneEvicted = OnForgotten;
    }

    public KeyRouter Router { get; }

    public KeyReconciler Reconciler { get; }

    /// <summary>Called for each newer value from a peer, and for each value that is rewritten or reissued.</summary>
    public Action<FloodMessage>? Received { get; set; }

    /// <inheritdoc cref="KeyMap.Changes"/>
    public long Changes => _keys.Changes;

    /// <summary>Sets or removes a key. Returns the rejection, or null on success.</summary>
    public FloodRejection? Set(in AppendRequest request, MonotonicAndWallTime at, out MessageId id)
    {
        _shared.Now = at.Now;
        id = default;
        if (_keys.Set(request, at, out var refusal) is not { } entry) return refusal;
        Propagate(entry, null);
        id = entry.Message.Id;
        _shared.Counters.KeysSet++;
        return null;
    }

    /// <summary>Applies a change of the schedule. Returns the rejection, or null on success.</summary>
    public FloodRejection? Apply(ScheduleChange change, MonotonicAndWallTime at)
    {
        if (_keys.Apply(change, at, out var refusal) is { } entry)
            Propagate(entry, null, entry.IsRemoved ? KeyChangeCause.Revocation : KeyChangeCause.Write);
        return refusal;
    }

    /// <summary>Removes the keys whose TTL has expired.</summary>
    public void ExpireKeys(MonotonicAndWallTime at)
    {
        while (true)
        {
            // Distinguish a normal TTL expiry from one that a local caller requested early, because other nodes do not
            // perform the early expiry by themselves.
            var cause = _keys.NextExpiryAt > 0 ? KeyChangeCause.Deadline : KeyChangeCause.Revocation;
            if (_keys.ExpireNext(at) is not { } entry) return;
            Propagate(entry, null, cause);
        }
    }

    /// <summary>
    /// Queues keys for a newly linked peer. Keys that the peer is not known to have go first, so that it makes progress
    /// even if its links keep failing.
    /// <para>
    /// Values normally precede tombstones, so that a peer with a full table drops only tombstones. If a key quota is
    /// nearly full, tombstones come first, because they free space that the peer may need.
    /// </para>
    /// </summary>
    /// <param name="peer">The peer.</param>
    /// <param name="forgotten">
    /// The peer's <see cref="KeyMap.TombstonesDroppedUpTo"/>. Values that it may have removed before then are not sent.
    /// </param>
    public void QueueInitialSync(Peer peer, long forgotten = 0)
    {
        peer.DirtyKeys?.Clear();
        List<KeyEntry> values = [], tombstones = [], known = [];
        foreach (var entry in _keys.Replicated(peer.KeepsSchedule))
        {
            if (_keys.MayHaveBeenDeleted(entry, forgotten)) continue;
            if (!entry.IsKnownTo(peer.Slot))
            {
                (entry.IsRemoved ? tombstones : values).Add(entry);
            }
            else if (peer.KeysLost is null && !entry.IsRemoved)
            {
                known.Add(entry); // resend it, because this peer cannot report that it has lost keys
            }
        }
        var unknown = _keys.IsCrowded ? tombstones.Concat(values) : values.Concat(tombstones);
        foreach (var entry in unknown.Concat(known)) peer.EnsureDirtyKeys().TryMarkDirty(entry, _keys.Changes);
        Reconciler.RequestIfWorthwhile(peer);
    }

    /// <summary>
    /// Handles the peer's count of keyed values and tombstones that it received but did not keep. If the count has
    /// changed, the values that the peer once had are queued again. The peer may have lacked room for one of them, or
    /// have removed it and then evicted the tombstone.
    /// </summary>
    public void OnLost(Peer peer, long lost)
    {
        var hasLost = peer.KeysLost is { } before && before != lost;
        peer.KeysLost = lost;
        if (!hasLost) return;
        foreach (var entry in _keys.Replicated(peer.KeepsSchedule))
            if (!entry.IsRemoved && entry.IsKnownTo(peer.Slot)
                && peer.EnsureDirtyKeys().TryMarkDirty(entry, _keys.Changes))
                peer.InitialSync.KeysRequeued++;
        Reconciler.RequestIfWorthwhile(peer);
    }

    /// <summary>True if keyed values, or confirmations of values, are due for the peer.</summary>
    public bool HasValuesFor(Peer peer) =>
        (peer.DirtyKeys is { Count: > 0 } && !KeyReconciler.IsPaused(peer)) || peer.DeferredKeysDueAt <= _shared.Now;

    /// <summary>True if <see cref="SendControlRecords"/> has anything to send.</summary>
    public bool HasControlRecordsFor(Peer peer) =>
        peer.Routes.Values is { Changed.Count: > 0 } || Reconciler.HasRecordFor(peer);

    /// <summary>Adds the route changes and digests that are due to a peer's batch.</summary>
    public void SendControlRecords(OutboundBatchBuilder builder)
    {
        if (ValueSourceSelector.HasRecordFor(builder.Peer)) Router.Sources.Send(builder);
        if (Reconciler.HasRecordFor(builder.Peer)) Reconciler.Send(builder);
    }

    /// <summary>
    /// Adds the keyed values that the peer must be sent now to a batch, up to the given number of bytes but at least
    /// one value.
    /// </summary>
    public void Send(OutboundBatchBuilder builder, long maxBytes)
    {
        if (!HasValuesFor(builder.Peer)) return;
        var due = KeyReconciler.IsPaused(builder.Peer) ? null : builder.Peer.DirtyKeys;
        var deferred = builder.Peer.DeferredKeys;
        var left = builder.RemainingBytes - maxBytes;
        while (builder.RemainingBytes >= left
            && (deferred?.TryTake(_shared.Now, out var entry) == true || due?.TryDequeue(out entry) == true))
            Send(builder, entry);
    }

    /// <summary>Handles a <c>KeyDigest</c> record. The values that the digest covers need not be sent.</summary>
    public void OnDigest(Peer peer, KeyDigestRecord record)
    {
        foreach (var entry in Reconciler.OnRecord(peer, record))
        {
            entry.MarkKnown(peer.Slot);
            if (peer.DirtyKeys?.Remove(entry, isConflated: false) == true) peer.Outbox.Keys!.MatchedCount++;
            if (entry.IsRestored) Confirm(entry);
        }
    }

    /// <summary>
    /// Handles a <c>Have</c> record, which lists keyed values that the peer already has and therefore need not be sent.
    /// </summary>
    public void OnHave(Peer peer, ReadOnlySpan<byte> ids)
    {
        for (; ids.Length >= MessageId.Size; ids = ids[MessageId.Size..])
        {
            if (Router.OnHave(peer, MessageId.Read(ids)) is not { } entry) continue;
            entry.MarkKnown(peer.Slot);
            Dequeue(entry, peer, isConflated: true);
        }
    }

    /// <summary>Clears a removed peer's bit from all keys, so that a new peer can reuse the bit.</summary>
    public void Forget(Peer peer)
    {
        Router.Forget(peer);
        Reconciler.Forget(peer);
        if (peer.IsStream) return; // streams are never sent keys
        foreach (var entry in _keys.Replicated(withSchedule: true)) entry.ClearKnown(peer.Slot);
    }

    private void Send(OutboundBatchBuilder builder, KeyEntry entry)
    {
        if (!builder.CheckSendable(entry.Message)) return;
        builder.Add(new LinkRecord(_keys.ToSend(entry, _shared.Now)));
        builder.Peer.Cursor.InFlight.Add(entry);
        _shared.Counters.KeysForwarded++;
        _shared.Counters.ForwardedBytes += entry.Message.Encoded.Length;
    }

    /// <summary>
    /// Marks a value restored from the store as still current, because a peer has it too. The value was withheld from
    /// some peers in case it had been deleted while this node was down; it is now queued for them.
    /// </summary>
    private void Confirm(KeyEntry entry)
    {
        entry.IsRestored = false;
        foreach (var peer in _peers.All)
        {
            if (IsReplicatedTo(peer, entry) && !entry.IsKnownTo(peer.Slot)
                && peer.Link!.Node?.DroppedTombstoneVersion > 0 && peer.DeferredKeys?.Contains(entry) != true)
                peer.EnsureDirtyKeys().TryMarkDirty(entry, _keys.Changes);
        }
    }

    /// <summary>Queues a key's new value for all subscribers and all peers except its source.</summary>
    /// <param name="entry">The key.</param>
    /// <param name="source">The peer that sent the value, or null for a local value.</param>
    /// <param name="cause">Why the key has changed.</param>
    private void Propagate(KeyEntry entry, Peer? source, KeyChangeCause cause = KeyChangeCause.Write)
    {
        var valueRoute = Router.Begin(entry, source, isExpected: cause == KeyChangeCause.Deadline);
        // Two kinds of tombstone are sent to all peers immediately instead of being left to another link. The
        // first comes from an early expiry: no other link may carry it, because the duplicates caused by normal
        // expiries switch every link to lazy push for such tombstones. The second is any tombstone while a key quota is
        // nearly full: if delayed, it could be evicted before it is sent, or arrive after the key that needs the space.
        var isUrgent = entry.IsRemoved && (cause == KeyChangeCause.Revocation || _keys.IsCrowded);
        var hasBecomeCrowded = _keys.IsCrowded && !_wasCrowded;
        _wasCrowded = _keys.IsCrowded;
        foreach (var peer in _peers.All)
        {
            if (!IsReplicatedTo(peer, entry)) continue;
            if (hasBecomeCrowded) peer.DeferredKeys?.Expedite();
            if (peer.LacksKey(entry, _shared.Now)) _shared.Counters.SparedPeers++;
            if (ReferenceEquals(peer, source)) Cancel(entry, peer);
            else Enqueue(entry, peer, valueRoute, isUrgent);
        }
        _shared.MessageAdded?.Invoke(entry.Message);
        if (!entry.IsScheduled) _subscribers.OnChanged(entry);
    }

    private static bool IsReplicatedTo(Peer peer, KeyEntry entry) =>
        peer is { Connected: true, IsStream: false } && (!entry.IsScheduled || peer.KeepsSchedule);

    /// <summary>Removes a key from a peer's queues. Returns true if it was queued.</summary>
    private static bool Dequeue(KeyEntry entry, Peer peer, bool isConflated) =>
        peer.DeferredKeys?.Remove(entry, isConflated) == true || peer.DirtyKeys?.Remove(entry, isConflated) == true;

    /// <summary>
    /// Removes a key from a peer's send queues, and cancels the pending confirmation that this node has the key's
    /// value. Returns true if the key was queued.
    /// </summary>
    private static bool Cancel(KeyEntry entry, Peer peer)
    {
        peer.DeferredKeys?.CancelAnnouncement(entry);
        return Dequeue(entry, peer, isConflated: true);
    }

    /// <summary>Queues the newest value for a peer, replacing an older queued value.</summary>
    private void Enqueue(
        KeyEntry entry, Peer peer, in KeyRouter.KeyedValueRoutingInfo valueRoute, bool isUrgent)
    {
        var isDirect = Router.IsDirect(peer, valueRoute) || isUrgent;
        // No message has to wait for an expiry, or for one of the library's own values.
        var value = entry.Message;
        var writer = valueRoute.IsExpected || ReservedTopics.Has(value.Header) ? 0 : value.Author.Incarnation;
        if (writer != 0) (peer.Outbox.ValueBarriers ??= new()).OnQueued(writer, _keys.Changes, peer);
        // A key that is already waiting to be sent stays in the same queue (immediate or deferred), at the same
        // position.
        if (peer.DirtyKeys?.Contains(entry) != true && (!isDirect || peer.DeferredKeys?.Contains(entry) == true))
            peer.EnsureDeferredKeys().Add(entry, isDirect ? 0 : Router.DueAt(entry, peer, valueRoute), writer);
        else peer.EnsureDirtyKeys().Add(entry, _keys.Changes);
        if (valueRoute.Have.Contains(peer.Slot))
        {
            // The peer confirmed that it has this value before the value reached this node, so it need not be sent.
            entry.MarkKnown(peer.Slot);
            Dequeue(entry, peer, isConflated: true);
        }
        if (!isDirect) Router.ScheduleHave(entry, peer);
    }

    /// <summary>
    /// Removes an evicted tombstone from all queues. Otherwise the queues could hold more entries than there are keys.
    /// </summary>
    private void OnForgotten(KeyEntry tombstone)
    {
        _keys.CountLost();
        if (tombstone.IsScheduled)
        {
            // A peer that was not sent the tombstone would keep the scheduled message. Ask for its values, so that this
            // node can answer the stale one with a new tombstone.
            foreach (var peer in _peers.All)
                if (Cancel(tombstone, peer)) Reconciler.RequestValuesAgain(peer);
            return;
        }
        _shared.Counters.RemovalsForgotten++;
        foreach (var peer in _peers.All)
        {
            if (peer.IsStream) continue;
            var wasDue = Cancel(tombstone, peer);
            if (wasDue) _shared.Counters.SparedPeers++;
            // Count the unsent tombstone as skipped, so that a flush does not report that the peer has everything.
            if (wasDue || (!peer.Connected && !tombstone.IsKnownTo(peer.Slot))) peer.SkipCounts.CountUnsendable();
        }
        _subscribers.OnForgotten(tombstone);
    }

    private enum KeyChangeCause : byte
    {
        /// <summary>A node set or removed the key, or a peer sent a tombstone.</summary>
        Write,

        /// <summary>The value's TTL has elapsed, as it does on all nodes at about the same time.</summary>
        Deadline,

        /// <summary>A local caller expired the value early, or removed a scheduled message.</summary>
        Revocation,
    }
}

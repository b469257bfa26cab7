using System.Runtime.CompilerServices;
using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Retention;

/// <summary>
/// Decides when a message leaves the in-memory log: once it is beyond <c>capacity</c>, the catch-up window does not
/// need it in memory, and every reader has passed it. If the messages retained for a slow reader exceed <c>max-lag</c>,
/// that reader skips them, and the skip is counted and reported. On a node with a store, the reader continues from the
/// store instead.
/// </summary>
internal sealed partial class LogRetention(
    FloodSettings settings, FloodRule rule, SeenSet seen, FloodLog log, StoredLog storedLog,
    PeerList peers,
    Subscribers subscribers, UnreplicatedAppendCounter unreplicated, SharedNodeContext shared)
{
    /// <summary>The number of messages between two searches for messages to pack. A search visits every peer.</summary>
    private const int PackInterval = 32;

    private long _lastPackedAt; // the value of DataStart at the last search

    // The oldest log position that any reader (peer, subscriber or store) needed when all were last checked, and the
    // number of readers at that position.
    private long _needed;
    private int _readersAtNeeded;
    private readonly bool _hasStore = storedLog.HasStore;
    private long _passed; // every reader had passed this position
    private readonly TopicRules _topics = storedLog.HasStore ? TopicRules.Of(settings) : TopicRules.None;

    /// <summary>
    /// Drops messages that are beyond capacity and no longer needed, and more if readers lag too far. Call this after
    /// appending, after receiving, and whenever a reader advances.
    /// </summary>
    public void Trim()
    {
        UpdateLimits();
        LimitData();
        // Advance the store's position past messages of topics that are not stored, because appends may be blocked
        // until the store catches up.
        if (_hasStore) storedLog.SkipUnstored(_topics);
        var end = Math.Max(Window.Advance(), FirstWithinBudget());
        if (log.First < end) EvictBefore(end);
        log.RemoveMetadataBefore(Window.First);
        if (log.DataStart >= Math.Max(_lastPackedAt, end) + PackInterval) PackWindow();
        log.TrimSpares(Math.Min(shared.MaxLag, _windowBytes));
    }

    /// <summary>Packs the messages beyond <c>capacity</c> that every active reader has passed.</summary>
    private void PackWindow()
    {
        _lastPackedAt = log.DataStart;
        var end = Math.Min(log.DataStart, Math.Min(subscribers.Slowest, NeededByStore));
        // A scanned message is read again only if the peer requests it or reconnects.
        foreach (var peer in peers.All)
            if (peer.Connected) end = Math.Min(end, Math.Max(NeededBy(peer), peer.Cursor.Scanned));
        // Do not pack messages that are only in flight, because their acknowledgements are about to evict them.
        // They can far exceed flood.window, because a small frame of ids stands for megabytes. Pacing normally keeps
        // them below a quarter of max-lag.
        var inFlightBytes = Math.Max(2L * settings.Window, shared.MaxLag / 4);
        if (!Window.IsEmpty || log.BytesBetween(log.First, end) > inFlightBytes) log.PackBefore(end);
    }

    /// <summary>Evicts the messages before a position, as far as the readers allow.</summary>
    private void EvictBefore(long end)
    {
        var target = AllReadersPassed(end) ? end : Math.Min(end, SkipAndFindNeeded());
        if (log.First < target)
        {
            seen.Advance(shared.Now);
            if (_hasStore) EvictToStore(target);
            else if (log.TopicBuffers is not null) RescanAnnouncements(target);
            unreplicated.OnEvicted(target, sentUpTo: 0);
        }
        while (log.First < target)
        {
            var position = log.First;
            log.RemoveFirst();
            if (log.Find(position) is null) seen.OnRemovedFromLog(log.MetadataOf(position).Id);
            log.TopicBuffers?.RefreshIds(seen, shared.Now);
        }
    }

    /// <summary>
    /// True if the last scan of all readers showed that they had passed the position. The result stays valid because
    /// cursors only advance. Reusing it keeps the cost per message independent of the number of peers.
    /// </summary>
    private bool AllReadersPassed(long end) =>
        end <= _passed && !shared.PendingWork.HasFlag(PendingWork.RecomputeRetention);

    /// <summary>
    /// Makes every peer and subscriber that is more than <c>max-lag</c> behind skip ahead. Returns the oldest log
    /// position that must stay in memory.
    /// </summary>
    private long SkipAndFindNeeded()
    {
        var retentionBytes = shared.MaxLag;
        if (settings.OnLag == LagPolicy.Wait)
        {
            Backpressure.ShrinkRetention();
            retentionBytes = Backpressure.RetentionBytes;
        }
        var floor = log.RetainedBytes > retentionBytes
            ? Math.Min(log.OldestWithin(retentionBytes), NeededByStore) : log.First;
        if (floor > log.First)
        {
            var sentUpTo = 0L;
            foreach (var peer in peers.All) sentUpTo = Math.Max(sentUpTo, peer.Cursor.Sent);
            unreplicated.OnEvicted(floor, sentUpTo);
            SkipTo(floor);
        }
        return Math.Max(floor, Math.Min(log.DataStart, FindNeeded()));
    }

    /// <summary>True if the node has a store that does not keep all topics.</summary>
    public bool HasUnstoredTopics => _topics.HasUnstoredTopics;

    /// <summary>Prepares to evict messages from memory on a node with a store.</summary>
    private void EvictToStore(long end)
    {
        RescanAnnouncements(end);
        if (_topics.HasUnstoredTopics) SkipUnstored(end);
    }

    /// <summary>
    /// Counts messages as skipped when they leave memory and their topic is not stored. This applies to subscribers
    /// that have not received them. It also applies to peers that were linked at the time of the append but have not
    /// been sent them.
    /// </summary>
    private void SkipUnstored(long end)
    {
        for (var position = Math.Max(log.First, storedLog.Stored); position < end; position++)
            if (_topics.IsUnstored(log[position].Header)) storedLog.UnstoredEvicted++;
        for (var position = log.First; position < end; position++)
            if (_topics.IsUnstored(log[position].Header)) subscribers.RecordLost(log[position]);
        foreach (var peer in peers.All)
        {
            if (!peer.Connected) continue;
            var count = 0L;
            for (var position = Math.Max(log.First, Math.Max(peer.Cursor.Sent, peer.Cursor.OfferEnd)); position < end;
                position++)
            {
                if (_topics.IsUnstored(log[position].Header)) count += CountToSend(peer, position, position + 1);
            }
            if (count == 0) continue;
            Skip(peer, count, end);
            // With on-lag = disconnect, close the link of a peer that missed messages, unless the peer is being served
            // from the store: reconnecting would not help it.
            peer.MustDisconnect |= settings.OnLag == LagPolicy.Disconnect && peer.Cursor.Sent >= log.First;
        }
    }

    /// <summary>The oldest position that a peer needs in memory.</summary>
    public long NeededBy(Peer peer)
    {
        var taken = peer.Cursor.Acked;
        // A connected peer whose next unacknowledged message is still in memory is not served from the store, so memory
        // must keep that message.
        return taken >= log.First && (peer.Connected || peer.LogId == 0)
            ? taken : Math.Min(Backpressure.NeededBy(peer), NextFromMemory(peer));
    }

    /// <summary>
    /// Trims the log after a peer has acknowledged messages, but only if that peer was the last reader that needed the
    /// oldest message. Most acknowledgements therefore avoid a scan of all peers.
    /// </summary>
    /// <param name="peer">The peer.</param>
    /// <param name="before">The previous result of <see cref="NeededBy"/>.</param>
    public void TrimAfter(Peer peer, long before)
    {
        if (before > _needed || NeededBy(peer) == before) return;
        if (--_readersAtNeeded <= 0) Trim();
    }

    /// <summary>
    /// Trims the recent message history (<c>data</c>) to its capacity. Call this before sending, so that peers first
    /// get the messages that would soon be skipped.
    /// </summary>
    public void LimitData()
    {
        var before = log.DataStart;
        if (log.TopicBuffers is { } buffers) TrimTopicBuffers(buffers);
        log.LimitData(settings.Capacity, _capacityBytes);
        if (log.TopicBuffers is null) shared.Counters.Dropped += log.DataStart - before;
    }

    /// <summary>The backpressure state for <c>on-lag = wait</c>.</summary>
    public AppendBackpressure Backpressure { get; } = new(settings, log, storedLog, peers, subscribers);

    public CatchUpWindow Window { get; } = new(settings, log, storedLog, unreplicated, shared);

    /// <summary>The bytes beyond <c>capacity</c> that the slowest peer, subscriber or store still needs.</summary>
    public long LagBytes
    {
        get
        {
            var needed = Math.Min(subscribers.Slowest, NeededByStore);
            foreach (var peer in peers.All) needed = Math.Min(needed, NeededBy(peer));
            return log.BytesBetween(Math.Max(log.First, needed), log.DataStart);
        }
    }

    /// <summary>
    /// True if an append of this size must wait. It waits while the store is behind. With <c>on-lag = wait</c>, it also
    /// waits if a slow reader would otherwise skip messages. Messages from peers never wait for readers, because two
    /// full nodes would deadlock.
    /// </summary>
    public bool MustAppendWait(long weight, AppendCallerKind by = AppendCallerKind.Other) =>
        IsStoreBehind || (settings.OnLag == LagPolicy.Wait && Backpressure.MustWait(weight, by));

    /// <summary>
    /// Retains more of the log, up to a limit, so that subscribers do not skip messages after an append that bypassed
    /// backpressure.
    /// </summary>
    public void ExtendRetention()
    {
        LimitData();
        Backpressure.ExtendRetention();
    }

    /// <summary>
    /// True if the unwritten backlog is so large that no more messages are accepted. A failed store is not waited for.
    /// </summary>
    public bool IsStoreBehind => UnwrittenBytes > settings.MaxLag;

    /// <summary>The accounted size of the messages that wait for a working store.</summary>
    public long UnwrittenBytes => _hasStore ? log.BytesBetween(NeededByStore, log.Next) : 0;

    /// <summary>True if backpressure would block an append of the maximum message size.</summary>
    public bool MustAppendsWait =>
        MustAppendWait(settings.MaxMessageSize + FloodMessage.Overhead + MessageHeader.MaxLength);

    /// <summary>Counts the messages in a range that should be sent to a peer.</summary>
    public long CountToSend(Peer peer, long from, long to)
    {
        // Count every message of the range that is only in the store, because the store does not record which peers
        // already have a message.
        var stored = storedLog.CountBetween(from, to);
        // An oversized message that the sender has already passed was reported as unsendable then.
        return stored + log.Read(from + stored, to).Count(
            message => IsOwed(message, peer) && (message.Position >= peer.Cursor.Scanned || peer.Accepts(message)));
    }

    /// <summary>True if the peer takes this kind of message, and is not known to have this one.</summary>
    private bool IsOwed(FloodMessage message, Peer peer) => peer.AcceptsKind(message)
        && rule.ShouldSend(message, peer, log.Holds(message.Position) && log.IsKnown(message.Position, peer.Slot));

    /// <summary>Counts messages that a peer will not receive.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="count">The number of messages.</param>
    /// <param name="before">A position after the last of them, if known.</param>
    public void Skip(Peer peer, long count, long before = long.MaxValue)
    {
        if (count > 0) peer.Gaps.OnSkipped();
        if (!peer.SkipCounts.Skip(count, log.Next, before)) shared.Counters.Skipped += count;
    }

    /// <summary>
    /// Raises a <c>PeerLagged</c> event if the peer has missed messages that have not been reported yet.
    /// </summary>
    public void Report(Peer peer)
    {
        var skipCounts = peer.SkipCounts;
        if (skipCounts.ToReport == 0) return;
        shared.Events.Raise(
            new PeerLagged(peer.Id, skipCounts.ToReport) { History = skipCounts.HistoryToReport }, log.Next);
        skipCounts.MarkReported();
    }

    /// <summary>
    /// The first log position that must stay in memory because it has not been written to the store, or
    /// <see cref="long.MaxValue"/> without a store.
    /// </summary>
    private long NeededByStore => _hasStore ? storedLog.NeededFrom : long.MaxValue;

    /// <summary>Scans all readers for the oldest position that is needed in memory.</summary>
    private long FindNeeded()
    {
        _needed = Math.Min(Math.Min(subscribers.Slowest, ReservedFrom), NeededByStore);
        _readersAtNeeded = 1;
        foreach (var peer in peers.All)
        {
            var needed = NeededBy(peer);
            if (needed > _needed) continue;
            _readersAtNeeded = needed < _needed ? 1 : _readersAtNeeded + 1;
            _needed = needed;
        }
        // Cap the result at the end of the log, because an idle topic subscriber may need messages appended after this
        // scan.
        _passed = Math.Min(_needed, log.Next);
        // Cache the result only if no reader can later need an older message than it needs now. That can happen with a
        // store that recovers from a failure, or with a subscriber that is notified of evicted messages.
        if (!_hasStore && !subscribers.WantDrops) shared.PendingWork &= ~PendingWork.RecomputeRetention;
        return _needed;
    }

    /// <summary>
    /// The first in-memory position to retain for a peer that is finishing its catch-up from the store. If that message
    /// were evicted, the peer would have to request it and would stay behind indefinitely.
    /// </summary>
    private long NextFromMemory(Peer peer)
    {
        if (!peer.Connected || !storedLog.Serves(peer.Cursor.Acked)) return long.MaxValue;
        var sent = peer.Cursor.Sent;
        if (sent >= log.First) return sent;
        // Messages of unstored topics exist only in memory, so retain those appended since the link came up. Stop at
        // half of max-lag, so that this does not make any reader skip.
        return _topics.HasUnstoredTopics && log.RetainedBytes <= shared.MaxLag / 2
            ? Math.Max(log.First, peer.Cursor.OfferEnd) : peer.Outbox.StoreReader?.End ?? long.MaxValue;
    }

    /// <summary>
    /// Rewinds the cursor of each peer whose queued message ids refer to messages that are being evicted, so that the
    /// ids are read again from the store or the topic buffers.
    /// </summary>
    private void RescanAnnouncements(long before)
    {
        foreach (var peer in peers.All)
        {
            if (peer.Cursor is { PendingAnnouncements.Count: > 0 } cursor && cursor.Sent < before) cursor.Rescan();
        }
    }

    private void SkipTo(long floor)
    {
        if (log.TopicBuffers is { } buffers && !storedLog.HasStore)
        {
            EvictFromRing(buffers, floor);
            return;
        }
        subscribers.SkipTo(floor);
        foreach (var peer in peers.All)
        {
            var cursor = peer.Cursor;
            if (cursor.Acked >= floor || CanContinueFromStore(peer, floor)) continue;
            if (cursor.Sent < floor)
            {
                Skip(peer, CountToSend(peer, cursor.Sent, floor), floor);
                if (peer.Connected && settings.OnLag == LagPolicy.Disconnect) peer.MustDisconnect = true;
            }
            cursor.SkipTo(floor, inFlight: CountToSend(peer, cursor.Acked, Math.Min(cursor.Sent, floor)));
        }
    }

    /// <summary>
    /// True if a slow peer can be served from the store instead of skipping messages. A peer that is too far behind
    /// cannot, because it may have forgotten the ids that it received over other links and would accept duplicates.
    /// </summary>
    private bool CanContinueFromStore(Peer peer, long floor)
    {
        if (peer.IsStream || floor > storedLog.Stored) return false;
        if (log.Next - peer.Cursor.Acked > peer.CatchUpDepth) return false;
        if (peer.LogId == 0 && peer.Cursor.Acked >= log.First) peer.BehindSince = shared.Now;
        if (peer.LogId == 0 && shared.Now - peer.BehindSince > settings.SeenMaxAge.TotalMilliseconds / 2) return false;
        return true;
    }
}

using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Replication;
using FloodActors.Retention;
using FloodActors.Scheduling;
using FloodActors.Subscriptions;

namespace FloodActors.Core;

/// <content>Connecting, disconnecting and forgetting peers.</content>
internal sealed partial class FloodState
{
    public PeerPositions PeerPositions { get; }

    /// <summary>
    /// Connects a peer. A peer that reconnects within <c>peer-grace</c> without having restarted resumes from its last
    /// position in this node's log. Any other peer begins at the messages within <c>capacity</c>, or earlier if an
    /// earlier peer with its id had not got that far, or if own messages wait for a link. Its catch-up request may
    /// move it further back: see <see cref="CatchUpNegotiator"/>.
    /// </summary>
    /// <param name="id">The peer's id.</param>
    /// <param name="incarnation">The peer's incarnation, which changes when the peer restarts.</param>
    /// <param name="droppedAnnounced">
    /// The number of messages that had left the recent history, as announced in the handshake.
    /// </param>
    /// <param name="link">The link, or null in a simulation without links.</param>
    public Peer Connect(string id, ulong incarnation, long droppedAnnounced = long.MaxValue, Link? link = null)
    {
        var known = _peers.Find(id);
        var previous = known is null ? PeerPositions.Take(id) : PeerPositions.PositionOf(known);
        var owedFrom = Math.Min(previous?.Position ?? Log.Next, Retention.Window.BeginHandover(previous is not null));
        var peer = FindOrAddPeer(id, incarnation, droppedAnnounced, owedFrom, link);
        if (peer != known) CatchUpRequests.ExcludeUnbuffered(peer);
        // The same incarnation, back after a long partition, finds its losses by itself.
        if (previous is { } run && run.Incarnation != incarnation) CatchUpRequests.Resume(peer, run);
        else peer.Gaps.PreviousPositions = previous?.PreviousPositions;
        KeyReplicator.QueueInitialSync(peer, link?.Node?.DroppedTombstoneVersion ?? 0);
        CatchUp.Begin(peer);
        Gaps.OnConnected(peer);
        HistoryDeduplicator?.OnConnected(peer);
        return peer;
    }

    /// <summary>
    /// Connects a stream peer, which is a plain stream of values instead of a FloodActors node. Such a peer cannot
    /// request messages by id, so it is sent full messages: either everything in memory or only new ones. It receives
    /// no keyed values.
    /// </summary>
    public Peer ConnectStream(string id, ulong incarnation, StreamPeer stream, Link? link = null)
    {
        var owedFrom = _peers.Find(id)?.Cursor.Acked ?? Log.Next;
        var peer = FindOrAddPeer(id, incarnation, droppedAnnounced: long.MaxValue, owedFrom, link);
        peer.BecomeStream(stream.Kinds);
        var first = Log.TopicBuffers is null || StoredLog.HasStore
            ? Math.Max(peer.Cursor.Acked, Log.First) : peer.Cursor.Acked;
        peer.Restart(stream.CatchUp ? first : Log.Next);
        if (stream.CatchUp && Log.TopicBuffers is not null && StoredLog.HasStore)
            peer.Outbox.DataToOffer = (Log.DataFirst, first);
        peer.InitialSync.IsDone = true;
        Subscribers.Positions.OnStreamStarted(id, peer.Cursor.Acked);
        return peer;
    }

    /// <summary>Returns the existing peer for a new link, or creates one.</summary>
    private Peer FindOrAddPeer(string id, ulong incarnation, long droppedAnnounced, long owedFrom, Link? link)
    {
        var (peer, joined) = (_peers.Find(id), Log.Next);
        if (peer is not null && peer.Incarnation != incarnation)
        {
            // The peer restarted and lost its state. Replace its entry, and let the new entry inherit the messages that
            // the old one had not acknowledged, except for those that were skipped in the meantime.
            Retention.Report(peer);
            joined = Math.Max(peer.Cursor.Acked, peer.JoinPosition);
            Remove(peer);
            peer = null;
        }
        // A peer counts as returning only if it has already said where in this node's log to resume (its checkpoint
        // or catch-up request). If its last link ended before that, it must say so again.
        var hasReturned = peer is { AwaitsStart: false };
        if (peer is null)
        {
            if (_peers.Count >= _settings.MaxPeers && _peers.LongestDisconnected() is { } silent) Forget(silent);
            var (start, windowStart) = CatchUpRequests.FirstPosition(owedFrom, droppedAnnounced);
            peer = new Peer(id, incarnation, _peers.AllocateSlot(), start)
            {
                JoinPosition = joined,
                WindowStart = windowStart,
                BehindSince = Now,
            };
            peer.SkipCounts.BeginLink(Math.Max(0, (Log.TopicBuffers is null ? start : Log.Dropped) - droppedAnnounced));
            Log.EnsureSlot(peer.Slot);
            _peers.Add(peer);
            Shared.PendingWork |= PendingWork.RecomputeRetention;
        }
        else
        {
            peer.SkipCounts.BeginLink();
        }
        peer.Restart(StoredLog.ResumePosition(peer.Cursor.Acked), offerEnd: Log.Next);
        if (Log.TopicBuffers is not null && StoredLog.HasStore && peer.Cursor.Acked < peer.JoinPosition)
            peer.Outbox.DataToOffer = (Log.DataFirst, peer.Cursor.Acked);
        peer.Connect(link ?? new Link { Session = incarnation }, hasReturned);
        peer.Outbox.EarlyNext = Pending.NextHeld;
        Routes.InvalidateEagerPeers();
        return peer;
    }

    /// <summary>Disconnects a peer whose link has ended.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="keep">Whether to remember the peer's position in the log for <c>peer-grace</c>.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    /// <param name="hasLeft">
    /// True if the peer left gracefully, or this node left after the peer had everything. Messages in flight then do
    /// not count as lost.
    /// </param>
    public void Disconnect(Peer peer, bool keep, long now, bool hasLeft = false)
    {
        if (peer.IsStream) Subscribers.Positions.OnStreamStopped(peer.Cursor.Acked);
        peer.Disconnect(now);
        peer.DirtyKeys?.Clear();
        Orderer.OnLinkLost(peer);
        Gaps.OnDisconnected(peer);
        Routes.OnLinkLost(peer);
        KeyReplicator.Router.Sources.OnLinkLost(peer);
        Addressed.OnLinkLost(peer);
        // Messages in flight may have been lost with the link. Those that have since left the log cannot be resent.
        if (!hasLeft) Retention.Skip(peer, peer.Cursor.AtRisk);
        peer.Restart(peer.Cursor.Acked);
        Retention.Report(peer);
        Events.FlushPeer(peer.Id, Log.Next);
        if (hasLeft && !peer.IsStream && !_peers.All.Exists(other => other is { Connected: true, IsStream: false }))
            Retention.Window.OnLastPeerLeft(UnhandledMessages.Locate(peer, Log, Log.First).Position);
        if (hasLeft) Depart(peer);
        else if (!keep) Forget(peer);
    }

    /// <summary>
    /// Forgets a disconnected peer, and adds the messages that it never received to the <c>Unreachable</c> counter.
    /// Messages from before the peer joined are not counted, because the peer may not have wanted them.
    /// </summary>
    public void Forget(Peer peer)
    {
        Retention.Report(peer);
        // A peer with a persistent store resumes from its saved log position whenever it returns, so it misses nothing.
        var from = Math.Max(peer.Cursor.Acked, peer.JoinPosition);
        var missed = peer.LogId != 0 ? 0 : Retention.CountToSend(peer, from, Log.Next);
        Counters.Unreachable += missed;
        if (missed > 0) Events.Raise(new PeerForgotten(peer.Id, missed), Log.Next);
        Depart(peer);
    }

    private void Depart(Peer peer)
    {
        Retention.Window.OnRemoved(peer);
        PeerPositions.OnRemoved(peer);
        Remove(peer);
    }

    /// <summary>
    /// The earliest time at which a peer needs a tick, for example for an RTT probe or the end of <c>peer-grace</c>.
    /// </summary>
    private long PeersDueAt()
    {
        var dueAt = DeadlineRegistry.Never;
        foreach (var peer in _peers.All)
        {
            if (peer.SkipCounts.ToReport > 0 || peer.MustDisconnect) return DeadlineRegistry.EachTick;
            if (peer.Connected && !peer.InitialSync.IsDone) return DeadlineRegistry.EachTick;
            dueAt = Math.Min(
                dueAt, peer.Connected ? Math.Min(peer.Routes.DirectRouteRetry.At, peer.Rtt.NextProbeAt)
                    : peer.DisconnectedAt + _settings.PeerGraceMs);
        }
        return dueAt;
    }

    /// <summary>
    /// Removes all references to the peer, so that another peer can reuse its slot (its index in the peer table).
    /// </summary>
    private void Remove(Peer peer)
    {
        Log.Forget(peer.Slot);
        _seen.ReleaseSender(peer.Slot);
        KeyReplicator.Forget(peer);
        _peers.Remove(peer);
    }
}

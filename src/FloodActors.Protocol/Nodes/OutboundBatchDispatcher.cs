using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Replication;
using FloodActors.Scheduling;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Sends batches to the links and subscribers that have requested one. Each such request (a "demand") is answered by
/// exactly one batch.
/// </summary>
internal sealed class OutboundBatchDispatcher(NodeServices node, AppendProcessor appendProcessor)
{
    /// <summary>
    /// While at most this many links are waiting for a batch, all of them are checked whenever the node looks for
    /// records to send.
    /// </summary>
    internal const int MaxLinksForFullPass = 64;

    /// <summary>
    /// With more than <see cref="MaxLinksForFullPass"/> links, an event on one link causes a check of all links at most
    /// this often. Only route changes, requests and announcements are delayed by this interval.
    /// </summary>
    internal const long FullPassIntervalMs = 10;

    // The links that are ready for a batch. A link that has been sent one stays in the set until all links are next
    // checked.
    private readonly HashSet<Link> _linksWithDemand = [];
    // The subscribers that receive all topics. Subscribers to a single topic are not listed; each is woken when its
    // topic has a message.
    private readonly List<Subscriber> _subscribers = [];
    private readonly Deadline _nextFullPass = node.State.Deadlines.AddPrecise(); // when all links must next be checked
    private bool _isFullPassScheduled;
    private long _lastFullPassAt;
    private long _dispatchedUpTo; // messages before this position have been dispatched to their eager peers

    /// <summary>
    /// The number of links examined so far. Performance tests use it to check algorithmic complexity.
    /// </summary>
    public long Walked { get; private set; }

    /// <summary>
    /// True if a flush call, an append blocked by backpressure or a graceful shutdown is waiting for peers'
    /// acknowledgements.
    /// </summary>
    private bool AreAcksAwaited =>
        node.State.Shared.PendingWork.HasFlag(PendingWork.CompleteFlushes) || appendProcessor.AreHeld || node.IsLeaving;

    public Subscriber Subscribe(
        ISubscriberDriver driver, bool wantsDrops, bool replay, string? topic, string? name, string? pattern = null)
    {
        var subscriber = new Subscriber(driver, wantsDrops) { Name = name, Pattern = pattern };
        node.State.Subscribers.Add(subscriber, replay, topic);
        if (subscriber.Topic is null) _subscribers.Add(subscriber);
        return subscriber;
    }

    /// <summary>
    /// Delivers <see cref="ReplayCompleted"/> to a topic subscriber after its current backlog. Returns false if the
    /// subscriber has ended.
    /// </summary>
    public bool ReportWhenDrained(Subscriber subscriber)
    {
        if (subscriber.HasEnded) return false;
        node.State.Subscribers.MarkEndOfBacklog(subscriber);
        Dispatch(subscriber);
        return true;
    }

    public void Unsubscribe(Subscriber subscriber)
    {
        _subscribers.Remove(subscriber);
        node.State.Subscribers.Remove(subscriber);
    }

    /// <summary>
    /// Makes one pass over the links and subscribers, sends a batch to each that is ready for one, and then trims the
    /// log.
    /// </summary>
    /// <param name="trigger">The cause of the pass, used to keep its cost independent of the number of links.</param>
    /// <param name="by">The link that caused the pass, if any.</param>
    public void DispatchAll(OutboundDispatchCause trigger = OutboundDispatchCause.Any, Link? by = null)
    {
        var state = node.State;
        state.Retention.LimitData();
        if (appendProcessor.AreHeld || node.IsLeaving)
        {
            state.AnnounceAll();
            if (node.IsLeaving) state.ExpediteKeys();
            trigger = OutboundDispatchCause.Any;
        }
        var mayWait = !state.Shared.PendingWork.HasFlag(PendingWork.DispatchUnordered) && MaySkipOtherLinks(trigger);
        if (!mayWait) DispatchToLinks();
        else if (state.Shared.PendingWork.HasFlag(PendingWork.Dispatch)) DispatchToEagerPeers();
        if (mayWait && by is not null) Dispatch(by);
        foreach (var subscriber in _subscribers) Dispatch(subscriber);
        // Iterate backwards: a subscriber that has caught up is replaced by the last one, which has been visited. A
        // busy one is replaced by the first ready one, which has not.
        var awake = state.Subscribers.Awake;
        for (var i = awake.Count - 1; i >= state.Subscribers.BusyCount;)
        {
            if (Dispatch(awake[i])) i--;
            else state.Subscribers.MarkBusy(awake[i]);
        }
        // Trim the log, unless the pass was caused by a link event without messages, which cannot make anything
        // evictable.
        if (!mayWait || trigger != OutboundDispatchCause.Link) state.Trim();
    }

    /// <summary>Records that a link is ready for another batch.</summary>
    public void OnDemand(Link link, LinkBatchDemand demand)
    {
        link.Demand = demand;
        _linksWithDemand.Add(link);
    }

    public void Dispatch(Link link)
    {
        if (link.Demand is not { } demand || link.Peer is not { } peer) return;
        var hasRecords = node.State.Pull(peer, demand.Records);
        var mayProbe = node.State.Shared.PendingWork.HasFlag(PendingWork.ProbeLinks);
        if (!(mayProbe && TryAddProbe(link, peer, demand.Records)) && !hasRecords) return;
        demand.UpTo = peer.LastBatch;
        demand.Confirm = AreAcksAwaited || (mayProbe && link.Probes.IsOutstanding) || RetainsMuch(peer.Cursor);
        link.Demand = null;
        link.Driver.Send(demand);
    }

    /// <summary>
    /// True if an acknowledgement would release much of the log. A link cannot know that, because a small frame of ids
    /// can stand for megabytes.
    /// </summary>
    private bool RetainsMuch(PeerCursor cursor) =>
        node.State.Log.BytesBetween(Math.Max(cursor.Acked, node.State.Log.First), cursor.Sent)
            >= MessageIdAnnouncer.MinRetainedBytes;

    private void DispatchToLinks()
    {
        node.State.Shared.PendingWork &= ~(PendingWork.DispatchUnordered | PendingWork.Dispatch);
        Walked += _linksWithDemand.Count;
        foreach (var link in _linksWithDemand)
        {
            Dispatch(link);
            if (link.Demand is null) _linksWithDemand.Remove(link); // HashSet allows removal during enumeration
        }
        if (node.State.Shared.PendingWork.HasFlag(PendingWork.ProbeLinks)) UpdateProbeFlag();
        (_lastFullPassAt, _dispatchedUpTo) = (node.At.Now, node.State.Log.Next);
        if (!_isFullPassScheduled) return;
        (_isFullPassScheduled, _nextFullPass.At) = (false, DeadlineRegistry.Never);
    }

    /// <summary>
    /// Clears the node's <c>ProbeLinks</c> work flag once no link has a probe (a no-op record that tests the link) to
    /// send or to wait for.
    /// </summary>
    private void UpdateProbeFlag()
    {
        // Ignore links to external streams, which send no acknowledgements and are therefore never probed.
        if (!node.Links.All.Exists(
            static link => link.Acknowledges && (link.Probes.IsDue || link.Probes.IsOutstanding)))
            node.State.Shared.PendingWork &= ~PendingWork.ProbeLinks;
    }

    /// <summary>
    /// Sends new messages immediately to the peers that get their full payload from this node (eager push). Peers that
    /// get only message ids are served later.
    /// </summary>
    private void DispatchToEagerPeers()
    {
        var (state, before) = (node.State, -1);
        state.Shared.PendingWork &= ~PendingWork.Dispatch;
        for (var position = Math.Max(_dispatchedUpTo, state.Log.First); position < state.Log.Next; position++)
        {
            // Skip a message with the same publishing node as the previous message, which is the usual case, because it
            // goes to the same peers.
            if (state.Log.MetadataOf(position).Route is var route && route == before) continue;
            var eagerPeers = state.Routes.EagerPeersOf(before = route);
            Walked += eagerPeers.Count;
            foreach (var peer in eagerPeers) Dispatch(peer.Link!);
        }
        _dispatchedUpTo = state.Log.Next;
    }

    /// <summary>
    /// True if this pass need not check every link for records to send. If the only reason is that all links were
    /// checked recently, a later check is scheduled.
    /// </summary>
    private bool MaySkipOtherLinks(OutboundDispatchCause trigger)
    {
        if (trigger == OutboundDispatchCause.Subscriber)
            return !node.State.Shared.PendingWork.HasFlag(PendingWork.Dispatch);
        var next = _lastFullPassAt + FullPassIntervalMs;
        if (trigger != OutboundDispatchCause.Link || _linksWithDemand.Count <= MaxLinksForFullPass
            || node.At.Now >= next)
            return false;
        (_isFullPassScheduled, _nextFullPass.At) = (true, next);
        return true;
    }

    /// <summary>A version number that increases whenever there may be something new for the subscriber.</summary>
    private long VersionFor(Subscriber subscriber)
    {
        if (subscriber.Topic is not null) return subscriber.Version;
        var state = node.State;
        var drops = subscriber.WantsDrops ? state.Counters.Dropped : 0;
        return state.Log.Next + state.Events.Next + state.Subscribers.KeyChangeCount + drops
            + state.Subscribers.MissedReports;
    }

    /// <summary>Sends a subscriber its next batch, if there is one. Returns false if the subscriber is busy.</summary>
    private bool Dispatch(Subscriber subscriber)
    {
        var (version, subscribers) = (VersionFor(subscriber), node.State.Subscribers);
        if (subscribers.PollDemand(subscriber, version) is not { } demand) return false;
        if (!subscribers.Pull(subscriber, demand.Notices)) return true;
        // If the batch does not cover everything, such as messages still in the store, the subscriber must ask again.
        demand.Version = demand.Notices.Count >= node.Settings.ListenerBatch || subscribers.HasMoreFor(subscriber)
            ? SubscriberBatchDemand.HasMore : version;
        subscribers.Deliver(subscriber, demand);
        return true;
    }

    /// <summary>
    /// Adds a probe (a no-op record that the peer must acknowledge) to the batch if one is due. Returns true if a probe
    /// was added.
    /// </summary>
    private bool TryAddProbe(Link link, Peer peer, List<LinkRecord> into)
    {
        if (!link.Probes.IsDue || !link.Acknowledges) return false;
        into.Add(new LinkRecord(RecordType.Graft, null, default)); // an empty graft is a no-op
        link.Probes.OnSent(peer.CloseControlBatch(node.State.Keys.Changes));
        return true;
    }
}

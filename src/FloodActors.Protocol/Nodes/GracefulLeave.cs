using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Leaves the flood gracefully: stops accepting appends, drains each peer's backlog within <c>leave-timeout</c>, and
/// sends each peer <c>Bye</c>.
/// </summary>
/// <remarks>
/// While no peer has acknowledged the node's own messages, the node keeps dialling. It accepts no new links, because
/// two leaving nodes could otherwise hand their messages to each other.
/// </remarks>
internal sealed class GracefulLeave(
    NodeServices node, AppendProcessor appendProcessor, StoreWriteScheduler writeScheduler, Dialer dialer,
    PendingApiCalls pendingCalls)
{
    /// <summary>
    /// The initial interval at which <see cref="TogglePauseIfDue"/> switches between accepting and pausing messages
    /// from peers. The interval doubles after each switch.
    /// </summary>
    private const long FirstPhaseMs = 20;

    private readonly Deadline _nextPhase = node.State.Deadlines.AddPrecise();
    private readonly Dictionary<Link, (long? Version, byte[]? Positions, long Probe)> _unhandledReports = [];
    private long _phaseMs = FirstPhaseMs;
    private long _keysAtPause; // the key change that peers must reach while ingest is paused
    private long _evictedBeforeLeave; // tombstones
    private long _leaveBy;
    private long _sendByeBy;
    private long _slowFrom;
    private long _phaseEndsAt = long.MaxValue;
    private bool _hasOtherNodes;
    private bool _isLogReplicated; // another node has acknowledged the whole log
    private bool _isDialling;
    private byte[]? _subscriberPositions;
    private PendingFlush? _flush;

    /// <summary>
    /// Starts the graceful shutdown. If it has already started, the caller shares its result and this method returns
    /// false.
    /// </summary>
    public bool Begin(ICompletion<FlushResult> answer)
    {
        if (_flush is not null)
        {
            _flush.Completions.Add(answer);
            return false;
        }
        appendProcessor.Close();
        _flush = pendingCalls.CreateFlush(answer, PendingFlush.UntilBye, PendingFlush.UntilBye);
        _hasOtherNodes = node.State.HasHadPeers || dialer.Expected.ExpectsLink;
        _isDialling = true;
        _evictedBeforeLeave = node.State.Counters.RemovalsForgotten;
        StopSubscribers();
        DeferPendingLoss();
        foreach (var link in node.Links.All) ReportUnhandled(link);
        // Reserve part of the timeout for sending Bye.
        var (now, timeout) = (node.At.Now, node.Settings.LeaveTimeoutMs);
        (_nextPhase.At, _leaveBy) = (_phaseEndsAt = now + _phaseMs, now + timeout);
        _sendByeBy = _leaveBy - Math.Min(500, timeout / 4);
        _slowFrom = now + (timeout / 8);
        return true;
    }

    /// <summary>
    /// Closes each link whose peer has acknowledged all messages, and closes all links when the timeout expires.
    /// Returns true when the shutdown is complete.
    /// </summary>
    public bool Continue()
    {
        if (_flush is null) return false;
        var (now, state) = (node.At.Now, node.State);
        var isLate = now >= _sendByeBy;
        DeferPendingLoss();
        // Reject the appends that backpressure still blocks. The links are about to close, so no peer would receive
        // those messages.
        if (isLate && appendProcessor.AreHeld) appendProcessor.Refuse(AppendQueue.Left);
        if (_isDialling && (isLate || !dialer.Expected.ExpectsLink || !state.Unacknowledged.Any()))
        {
            if (dialer.Expected.ExpectsLink) _flush.Unacknowledged = state.Unacknowledged.Count();
            _isDialling = false;
            dialer.Stop();
        }
        foreach (var link in node.Links.All)
        {
            if (now >= _slowFrom && !_isLogReplicated) AnnounceLastNumber(link);
            if (!isLate && !ReportUnhandled(link)) continue;
            var hasAll = link is { IsUp: true, Demand: not null } && HasAll(link.Peer!);
            if (hasAll) _flush.RecordAcked(link.Peer!);
            _isLogReplicated |= hasAll && !link.Peer!.IsStream;
            if (hasAll || isLate || (!link.IsUp && !_isDialling))
                LinkTable.End(link, LinkEnd.Leaving, $"{node.Name} left the flood");
        }
        if ((_isDialling || node.Links.All.Count > 0) && now < _leaveBy) return false;
        // Wait until the last messages and subscriber offsets are in the store, so that the node finds them when it
        // restarts.
        if ((state.Subscribers.Durable.AreBusy || !writeScheduler.IsDone) && now < _leaveBy) return false;
        _flush.Complete(_hasOtherNodes ? node.State.CountUnreplicated() : 0);
        return true;
    }

    /// <summary>
    /// Alternately pauses and resumes the intake of messages, so that peers can catch up before this node leaves.
    /// Without pauses, a busy flood always has some message in flight. The pauses are intermittent and vary by node,
    /// because two neighbours that leave together would otherwise wait for each other.
    /// </summary>
    public void TogglePauseIfDue()
    {
        var now = node.At.Now;
        if (_flush is null || now < _phaseEndsAt) return;
        var state = node.State;
        state.Orderer.IsPausedForLeave = !state.Orderer.IsPausedForLeave;
        _keysAtPause = state.Keys.Changes;
        _phaseMs *= 2;
        _nextPhase.At = _phaseEndsAt = now + _phaseMs + ((long)(node.Self.Incarnation % 8) * _phaseMs / 8);
    }

    /// <summary>Includes a peer in the result whose link has come up during the leave.</summary>
    public void OnConnected(Peer peer)
    {
        _flush?.Add(peer, node.State.Counters.RemovalsForgotten - _evictedBeforeLeave);
        // The whole key table has just been queued for the peer, under the current change number.
        _keysAtPause = node.State.Keys.Changes;
    }

    /// <summary>
    /// Records the flush outcome of a peer that disconnected or shut down before this node's shutdown was complete.
    /// </summary>
    public void OnDisconnected(Peer peer, bool hasLeft)
    {
        if (_flush is null) return;
        if (HasAll(peer)) _flush.RecordAcked(peer);
        else _flush.LinkEnded(peer, hasLeft);
    }

    /// <summary>
    /// True if the peer had acknowledged all messages when this node sent it <c>Bye</c>. Other nodes are responsible
    /// for sending it later messages.
    /// </summary>
    public bool HasAckedAll(Peer peer) => _flush?.HasAckedAll(peer) == true;

    /// <summary>Removes a caller that has stopped waiting.</summary>
    public void RemoveCaller(object answer) => _flush?.Completions.RemoveAll(a => ReferenceEquals(a, answer));

    /// <summary>Records the positions of streams and subscribers, which begins the last shutdown phase.</summary>
    private void StopSubscribers()
    {
        var subscribers = node.State.Subscribers;
        subscribers.AdvanceNodePhase(ShutdownPhase.Stopping);
        // A stream stops at the end of the log, because the leave sends it the rest.
        foreach (var link in node.Links.All)
            if (link is { IsUp: true, Peer.IsStream: true }) subscribers.Positions.OnStreamStopped(node.State.Log.Next);
        // An unfinished sync with a peer that knew the previous run counts as a gap, because that peer may still owe
        // messages that are older than those from other peers.
        var hasGaps = node.State.Gaps.IsPending
            || node.Links.All.Any(link => link.Peer is { Gaps.InboundIsResumed: true, InitialSync.IsDone: false });
        _subscriberPositions = subscribers.HandOver(node.At.WallTicks, hasGaps, node.State.Gaps.VectorSince(change: 0));
    }

    /// <summary>
    /// Tells a peer where the node's subscribers have stopped, and which messages they have not handled. Returns false
    /// until the peer has acknowledged the probe that follows the latest report.
    /// </summary>
    private bool ReportUnhandled(Link link)
    {
        if (link is not { IsUp: true, Peer: { IsStream: false } peer }) return true;
        var restart = node.State.Subscribers.Positions;
        var unhandled = peer.Capabilities.Has(LinkFeatures.Unhandled) ? restart.Unhandled : null;
        var positions = peer.Capabilities.Has(LinkFeatures.SubscriberPositions)
            ? restart.UnusedPositions ?? _subscriberPositions : null;
        if (unhandled is null && positions is null) return true;
        var isUpdate = _unhandledReports.TryGetValue(link, out var report);
        if (isUpdate && report.Version == unhandled?.Version && report.Positions == positions)
            return link.Probes.AckedCount >= report.Probe;
        if (positions != report.Positions)
            peer.Outbox.EnqueueControl(new LinkRecord(RecordType.SubscriberPositions, null, positions));
        if (unhandled is not null) peer.Outbox.EnqueueControl(unhandled.ToRecord());
        _unhandledReports[link] = (unhandled?.Version, positions, link.Probes.Request());
        node.State.Shared.PendingWork |= PendingWork.ProbeLinks;
        return false;
    }

    /// <summary>
    /// Tells a peer the number of the last message of a node without a store. If the leave times out, no later message
    /// or version vector would reveal the loss.
    /// </summary>
    /// <remarks>
    /// Only a slow leave does this, because a peer would also miss a last number that was skipped as a duplicate.
    /// </remarks>
    private void AnnounceLastNumber(Link link)
    {
        var state = node.State;
        if (link is not { IsUp: true, Peer: { IsStream: false } peer } || state.StoredLog.HasStore
            || !peer.Capabilities.Has(LinkFeatures.LastNumber)) return;
        if (state.Gaps.OwnEntry is not { } last || last.Number == peer.Gaps.SentLastNumber) return;
        peer.Gaps.SentLastNumber = last.Number;
        var body = new VersionVectorProgressRecord(ProgressRecordFlags.None, 0, [last]).ToBytes();
        peer.Outbox.EnqueueControl(new LinkRecord(RecordType.LastNumber, null, body));
        state.Shared.PendingWork |= PendingWork.DispatchUnordered;
    }

    /// <summary>Makes the next run report an open gap as a loss, because a leaving node cannot wait for it.</summary>
    private void DeferPendingLoss()
    {
        if (node.State.Gaps.IsPending) node.State.Subscribers.Positions.DeferLossNotice();
    }

    private bool HasAll(Peer peer) => !appendProcessor.AreHeld && peer.IsDoneWith(
        node.State.Log.Next, node.State.Orderer.IsPausedForLeave ? _keysAtPause : node.State.Keys.Changes);

    /// <summary>
    /// Fails the remaining callers because the node has stopped. After a successful leave there are none.
    /// </summary>
    public void FailAll(string why)
    {
        foreach (var answer in _flush?.Completions ?? []) answer.Abort(why);
    }
}

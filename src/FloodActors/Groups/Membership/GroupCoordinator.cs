using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Decides in which partitions this member may start handling messages. It follows the group's current view, which
/// lists the members and the owner of each partition.
/// </summary>
/// <remarks><para>Every node has every message, so no message has to be routed. The owner of a message's partition
/// handles it, and reports the completion in the log.</para>
/// <para>
/// <b>The handover rule.</b> A member reports all its completions before it acknowledges a view. A new owner acquires a
/// partition only when every possible previous owner is gone, or has acknowledged the current view. The log is causally
/// ordered, so the new owner then knows which messages are finished. An acknowledgement names the ordering keys that
/// its author is still running, and only those keys wait for a further acknowledgement.
/// </para>
/// <para>Two concurrent views normally share a member. Both need that member's acknowledgement, and it acknowledges
/// only ever higher views. If they share no member, the network was partitioned, and without a quorum both sides work.
/// Each side stops as soon as it reads a record from the other, until both follow one view.</para></remarks>
internal sealed class GroupCoordinator
{
    private const int ProbeResponders = 3;

    private readonly GroupContext _context;
    private readonly GroupFailureDetector _detector;
    private readonly HandoverBarrier _barrier;
    private readonly RebalanceProposer _proposer;
    private readonly long[] _fencingTokens = new long[PartitionSet.Capacity];
    private readonly HashSet<WorkItem> _draining = []; // still running, although this member has lost their partitions
    private readonly HashSet<ulong> _blockedKeys = [];
    private readonly HashSet<ulong> _alsoFrozen = []; // members that sent a probe while this one awaited a reply
    private PartitionSet _superseded; // partitions in which a view has given another member a higher fencing token
    private long _viewAt;
    private long _joinedAt;
    private long _hadWorkAt = long.MinValue / 2;
    private bool _wantsPartitions;
    private long? _awaitsSyncSince;
    private long? _probeSentAt;
    private bool _expectsProbeReply;
    private bool _hasInconclusiveReply;
    private bool _mayHaveLostLinks;
    private bool _isViewUnconfirmed; // the probe after a freeze has timed out, and no view has followed
    private long _highestGeneration;
    private long _highestGenerationAt;
    private bool _isExcusedFromView; // left out of views on purpose, because it is on standby

    public GroupCoordinator(GroupContext context, GroupFailureDetector detector)
    {
        (_context, _detector) = (context, detector);
        _barrier = new HandoverBarrier(context.Self.Id, context.Timeouts);
        if (context.Definition.Voters.Count > 0)
            Quorum = new QuorumLease(context.Self, context.Definition.Voters, context.Now);
        _proposer = new RebalanceProposer(context, detector, _barrier, Quorum);
    }

    public QuorumLease? Quorum { get; }

    public bool LacksMajority =>
        HasJoined && Quorum?.HasMajority(_detector.Reachable.Values.Select(one => one.Member.Node)) == false;

    public View? View { get; private set; }

    /// <summary>The partitions that the current assignment gives this member.</summary>
    public PartitionSet Owned { get; private set; }

    public bool HasJoined { get; private set; }

    /// <summary>Whether this member has been included in a partition assignment since it joined.</summary>
    public bool IsActive { get; private set; }

    public bool HasLeft { get; private set; }

    /// <summary>
    /// Whether the process was frozen, and no other member has confirmed since then that the partition assignment is
    /// still current.
    /// </summary>
    public bool IsResynchronizing => _probeSentAt is not null;

    public bool IsWaitingForLastMembers => _proposer.IsWaitingForLastMembers;

    /// <summary>Whether the coordinator is waiting for a short timeout, and therefore needs frequent ticks.</summary>
    public bool IsWaiting => _proposer.IsWaitingToPropose
        || (_wantsPartitions && (Quorum is null || _hadWorkAt == _context.Now));

    /// <summary>The members whose acknowledgement this member needs before it can start in all its partitions.
    /// </summary>
    public IEnumerable<Member> Blocking =>
        View is null ? [] : _barrier.Blocking(Owned - Queues.Startable, View, _viewAt, _context.Now);

    /// <summary>The members that would have to acknowledge a new view.</summary>
    public IEnumerable<Member> OtherMembers => _barrier.Working(_viewAt, _context.Now);

    /// <summary>Whether the members agree on the current view, and no change of its members is under way.</summary>
    public bool MayMovePartitions => View is { } view && _proposer.MayReassign(view, _viewAt)
        && OtherMembers.All(member => _barrier.HasAcknowledged(member.Id, view));

    private bool IsBehind => _highestGeneration > View?.Id.Number;

    private PendingWorkQueues Queues => _context.Queues;

    public void Join()
    {
        (HasJoined, _joinedAt, _viewAt) = (true, _context.Now, _context.Now);
        OnReachableChanged();
    }

    public void Leave()
    {
        HasLeft = true;
        SetOwned(default);
        if (HasJoined) Acknowledge();
    }

    public void OnStarting(Member member) => _proposer.OnStarting(member);

    /// <summary>Proposes other owners among the same members. Requires <see cref="MayMovePartitions"/>.</summary>
    public void MovePartitions(int[] owners) => _proposer.Reassign(View!, _viewAt, owners);

    public void OnStandby() => _isExcusedFromView = true;

    /// <summary>Whether another member could take over this member's partitions.</summary>
    public bool HasReplacement() => _detector.Reachable.Keys.Any(id => id != _context.Self.Id && MayOwnPartitions(id));

    public bool CanReach(ulong member) => _detector.Reachable.ContainsKey(member);

    public bool MayOwnPartitions(ulong member) => _detector.Reachable.TryGetValue(member, out var one)
        && one.Rule == _context.Definition.Rule && !_barrier.HasLeft(member) && !_barrier.IsUnresponsive(member);

    /// <summary>
    /// Answers another member's probe if this member is one of the few that should. One reply is enough, and in an
    /// overloaded group every member sends probes.
    /// </summary>
    public void OnProbe(ulong prober, AssignmentProbe probe)
    {
        if (IsResynchronizing && _mayHaveLostLinks) _alsoFrozen.Add(prober);
        var closerMembers = _detector.Reachable.Keys.Count(
            id => id != prober && (id ^ prober) < (_context.Self.Id ^ prober) && !_barrier.IsUnresponsive(id));
        if (closerMembers < ProbeResponders)
            _context.Records.Send(new AssignmentProbeReply(prober, probe.Nonce, View?.Id.Number ?? 0));
    }

    public void OnReachableChanged()
    {
        if (_barrier.OnPresence(_detector.Reachable, _context.Now)) Suspend();
        _proposer.Invalidate();
    }

    /// <summary>
    /// Processes a group record from the log, which proves that its author is an active member. Returns the partitions
    /// whose previous owner may have crashed.
    /// </summary>
    public PartitionSet OnRecord(Member author, GroupMessage record)
    {
        _proposer.OnStarted(author);
        var wasUnresponsive = _barrier.IsUnresponsive(author.Id);
        // Stop starting messages if the author is unknown or was presumed dead. It may own any partition under an
        // assignment that has not arrived yet.
        var isUnexpected = _barrier.OnRecord(author, _context.Now);
        if (isUnexpected) Suspend();
        var orphaned = record is View view ? OnView(view) : default;
        if (record is ViewAck ack)
        {
            _barrier.OnAck(author.Id, ack);
            if (ack.View == View?.Id && View.Contains(_context.Self.Id)) _barrier.Expect(author.Id, _context.Now);
            if (ack.HasLeft || ack.View.CompareTo(View?.Id ?? default) >= 0)
            {
                if (ack.InFlight.IsEmpty() || ack.Rule == View?.Rule) Quorum?.OnAck(author.Id, ack.InFlight, ack.Keys);
                else Quorum?.OnAck(author.Id, PartitionSet.All);
            }
        }
        if (isUnexpected || wasUnresponsive || record is Records.View or ViewAck) OnReachableChanged();
        return orphaned;
    }

    /// <summary>
    /// Handles a freeze of the process, during which other members may have taken over. This member sends a probe and
    /// starts nothing until it gets a reply. The log is causally ordered, so the reply arrives after every assignment
    /// and completion that its author knew.
    /// </summary>
    public void OnThawed(long gapMs)
    {
        _barrier.RestartTimeouts(_context.Now);
        _awaitsSyncSince = null;
        // A group with a quorum needs no probe. The lease expired meanwhile, and voters grant a new one only for
        // the current assignment.
        if (Quorum is not null || !HasJoined || HasLeft) return;
        Suspend();
        // Even a member that was alone waits briefly, because another one may have joined and taken over meanwhile.
        _expectsProbeReply = (View?.Members ?? []).Select(member => member.Id).Concat(_detector.Reachable.Keys)
            .Any(id => id != _context.Self.Id && !_barrier.HasLeft(id));
        (_probeSentAt, _hasInconclusiveReply) = (_context.Now, false);
        _alsoFrozen.Clear();
        // A peer's timeout runs from the last ping, which may precede the freeze by a third of that time.
        _mayHaveLostLinks = gapMs >= _context.Timeouts.HeartbeatTimeoutMs * 2 / 3;
        _context.Records.Send(new AssignmentProbe(_context.Now));
    }

    /// <summary>
    /// Records the number of the view (partition assignment) that another member follows. If it is higher than this
    /// member's, this member stops starting messages. The newer view is either still in transit, or was deleted by
    /// retention and has to be replaced.
    /// </summary>
    public void OnGeneration(long number)
    {
        if (number <= _highestGeneration) return;
        if (!IsBehind) _highestGenerationAt = _context.Now;
        _highestGeneration = number;
        if (IsBehind) Suspend();
    }

    /// <summary>Notes that another member has announced itself, proposed a view or acknowledged one.</summary>
    public void OnProgress() => _barrier.LastProgressAt = _context.Now;

    /// <summary>Notes that the group's records may be waiting behind a backlog of other messages.</summary>
    public void OnBacklog() => _barrier.LastBacklogAt = _context.Now;

    /// <summary>
    /// Ends the wait after a freeze. After a long one, a member that was frozen too may have missed the same records.
    /// Its reply only shortens the wait to the time that the links to the other nodes need to reopen.
    /// </summary>
    public void OnProbeReply(ulong author, AssignmentProbeReply reply)
    {
        if (reply.Member != _context.Self.Id || reply.Nonce != _probeSentAt) return;
        if (_alsoFrozen.Contains(author)) _hasInconclusiveReply = true;
        else _probeSentAt = null;
    }

    /// <summary>Renews the lease, acquires released partitions, and proposes a new assignment if necessary.</summary>
    /// <param name="isSyncing">
    /// Whether an initial sync with a peer is in progress, which may still bring completion records.
    /// </param>
    public void Tick(bool isSyncing)
    {
        if (!HasJoined) return;
        var now = _context.Now;
        // A member that is leaving still needs its quorum lease to finish its running calls, and still votes.
        if (Quorum is not null) RenewLease(Quorum);
        if (HasLeft) return;
        if (_probeSentAt is { } sentAt)
        {
            // Do not wait for a probe reply for ever, because the other members may be gone.
            _expectsProbeReply |= _detector.Reachable.Count > 1;
            var isPatient = isSyncing || (_expectsProbeReply && !_hasInconclusiveReply);
            if (now - sentAt < (isPatient ? _context.Timeouts.AckTimeoutMs : _context.Timeouts.RelinkMs)) return;
            (_probeSentAt, _isViewUnconfirmed) = (null, true);
        }
        if (View is not null && _barrier.MarkUnresponsive(View, now)) OnReachableChanged();
        var hasMissedView = IsBehind
            && now - _highestGenerationAt >= _barrier.ExtendForBacklog(_context.Timeouts.SuspicionMs, now);
        if (hasMissedView) _superseded |= Queues.InFlight;
        _proposer.Tick(View, _joinedAt, _highestGeneration, hasMissedView);
        // A member that has not replied may have worked with a higher fencing token, so wait for a view that is due.
        _isViewUnconfirmed &= _proposer.IsWaitingToPropose;
        if (!IsBehind && !_isViewUnconfirmed) Acquire(isSyncing);
        BlockKeys();
    }

    /// <summary>
    /// Returns the fencing token for a call that has just been marked as in flight. Overlapping calls in one partition
    /// share a token. Otherwise a rebalance could give the owner's new calls a higher token, and fence out its own
    /// running calls.
    /// </summary>
    public long FencingTokenFor(int partition)
    {
        if (Queues.InFlightIn(partition) == 1 || _superseded.Contains(partition))
        {
            _fencingTokens[partition] = View!.Id.Number;
            _superseded = _superseded.Without(partition);
        }
        return _fencingTokens[partition];
    }

    /// <summary>Whether another member has been given a higher fencing token than the running calls have.</summary>
    public bool IsSuperseded(int partition) => _superseded.Contains(partition);

    /// <summary>Whether the other members no longer wait for the calls that this member has in flight.</summary>
    public bool HasLostOwnership => Quorum?.MayContinue(_context.Now) == false
        || (!HasLeft && !_isExcusedFromView && View?.Contains(_context.Self.Id) == false);

    public void OnCallEnded(WorkItem item)
    {
        if (!_draining.Remove(item)) return;
        if (_draining.Count <= GroupRecordBatcher.MaxBatch || Queues.InFlightIn(item.Partition) == 0) Acknowledge();
    }

    private PartitionSet OnView(View view)
    {
        var (now, self, previous) = (_context.Now, _context.Self.Id, View);
        var hasUnknownMembers = false;
        foreach (var member in view.Members.Concat(view.Others)) hasUnknownMembers |= _barrier.Add(member, now);
        foreach (var partition in (Queues.InFlight - view.PartitionsOf(self)).ToArray())
            if (view.Id.Number > _fencingTokens[partition]) _superseded = _superseded.With(partition);
        if (previous is not null && view.Id.CompareTo(previous.Id) <= 0)
        {
            // Ignore this older assignment, but wait if it names unknown members. They may be working under it until
            // they read the newer one.
            if (hasUnknownMembers) Suspend();
            return hasUnknownMembers ? PartitionSet.All : default;
        }
        var orphaned = default(PartitionSet);
        if (previous is not null)
        {
            foreach (var member in previous.Members)
            {
                if (member.Id != self && !view.Contains(member.Id) && !view.Others.Any(
                    other => other.Id == member.Id && _detector.Reachable.ContainsKey(other.Id))
                    && !_barrier.HasDrained(member.Id))
                    orphaned |= previous.Rule == view.Rule ? previous.PartitionsOf(member.Id) : PartitionSet.All;
            }
            _barrier.Prune(previous, next: view, _viewAt, now);
        }
        _barrier.AwaitAcks(previous, now);
        (View, _viewAt, _isViewUnconfirmed) = (view, now, false);
        _proposer.OnViewFollowed();
        Quorum?.Follow(view, now);
        if (!HasJoined) return orphaned;
        if (HasLeft)
        {
            // Keep acknowledging assignments while draining, because that makes the others wait for this member's
            // running calls.
            if (_draining.Count > 0) Acknowledge();
            return orphaned;
        }
        SetOwned(view.PartitionsOf(self));
        if (view.Contains(self))
        {
            (IsActive, _isExcusedFromView) = (true, _context.DeclinesPartitions);
            foreach (var member in view.Members) _barrier.Expect(member.Id, now);
        }
        Acknowledge();
        return orphaned;
    }

    private void SetOwned(PartitionSet owned)
    {
        Owned = owned;
        Queues.SetStartable(Queues.Startable & owned);
        _draining.UnionWith(Queues.Running.Where(item => !owned.Contains(item.Partition)));
    }

    /// <summary>
    /// Stops starting messages in every partition, until it is confirmed again that no other member works in it.
    /// </summary>
    private void Suspend() => Queues.SetStartable(default);

    private void RenewLease(QuorumLease quorum)
    {
        var now = _context.Now;
        if (!Queues.InFlight.IsEmpty() || Queues.WithWork.Overlaps(Owned)) _hadWorkAt = now;
        // Keep renewing the lease for a while after the last work, so that the next message need not wait for votes.
        if (quorum.Tick(wantsLease: now - _hadWorkAt < _context.Timeouts.IdleLeaseMs, now) is { } vote)
            _context.Driver.SendVote(vote);
        Queues.SetStartable(Queues.Startable & quorum.Startable(now));
    }

    private void Acquire(bool isSyncing)
    {
        var now = _context.Now;
        var wanted = Owned - Queues.Startable;
        if (Quorum is not null && !wanted.IsEmpty()) wanted &= Quorum.Startable(now);
        _wantsPartitions = !wanted.IsEmpty();
        // Wait for the initial sync, which brings the previous owner's checkpoint. Retention may have deleted that
        // owner's completion records.
        _awaitsSyncSince = isSyncing && _wantsPartitions ? _awaitsSyncSince ?? now : null;
        if (!_wantsPartitions) return;
        if (_awaitsSyncSince is { } since && now - since < _context.Timeouts.AckTimeoutMs) return;
        Queues.SetStartable(Queues.Startable | _barrier.Acquire(wanted, View!, _viewAt, now));
    }

    private void BlockKeys()
    {
        _blockedKeys.Clear();
        _barrier.AddBlockedKeys(_blockedKeys, Queues.Startable, _viewAt, _context.Now);
        Quorum?.AddBlockedKeys(_blockedKeys, _context.Now);
        Queues.SetBlockedKeys(_blockedKeys);
    }

    private void Acknowledge()
    {
        ulong[] keys = [.. _draining.Select(item => item.KeyHash).Distinct()];
        var ack = new ViewAck(View?.Id ?? default, _context.Definition.Rule, PartitionSet.OfKeys(keys), HasLeft);
        // A singleton task has only one key. A very long list would be sent again at the end of each call.
        var namesKeys = !_context.Definition.IsSingleton && _draining.Count <= GroupRecordBatcher.MaxBatch;
        _context.Records.Send(namesKeys && keys.Length > 0 ? ack with { Keys = keys } : ack);
    }
}

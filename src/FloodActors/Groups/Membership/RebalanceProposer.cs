using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Decides when this member triggers a rebalance by proposing a new view, which lists the members and the owner of each
/// partition.
/// </summary>
internal sealed class RebalanceProposer(
    GroupContext context, GroupFailureDetector detector, HandoverBarrier barrier, QuorumLease? quorum)
{
    /// <summary>
    /// The number of low bits of a view's number that are taken from the proposer's id, so that concurrent proposals
    /// get different numbers.
    /// </summary>
    private const int AuthorBits = 16;

    /// <summary>The higher bits of a view's number, its step, count the wall clock in these units.</summary>
    private const long StepMs = 1_000;

    private const long SuspicionCheckIntervalMs = 1_000;

    /// <summary>The most reassignments that may follow each other at once, by using up the steps of past seconds.
    /// </summary>
    private const int MaxReassignmentBurst = 10;

    private readonly HashSet<Member> _starting = []; // announced, but not yet tracked by the barrier
    private List<Member>? _eligible;
    private bool _matchesView;
    private bool _hasMajority;
    private HashSet<ulong> _lastProposed = [];
    private long _proposedAt;
    private long _reassignedStep;
    private long _repeatBackoffMs;
    private long? _differsSince;
    private long _suspicionCheckedAt;
    private bool _hasSuspect;
    private bool _hasSeenActiveMember;

    public bool IsWaitingToPropose => _differsSince is not null;

    /// <summary>
    /// Whether the first rebalance is delayed, because members that are starting, or members of the last known
    /// assignment, have not appeared yet.
    /// </summary>
    public bool IsWaitingForLastMembers { get; private set; }

    private IEnumerable<ReachableMember> Candidates => detector.Reachable.Values
        .Where(one => !barrier.IsUnresponsive(one.Member.Id) && !barrier.HasLeft(one.Member.Id));

    private long WallClockStep => context.Driver.UnixTimeMs / StepMs;

    public static long StepOf(long number) => number >> AuthorBits;

    /// <summary>
    /// Discards the cached list of eligible members. Called when reachability or acknowledgements change.
    /// </summary>
    public void Invalidate()
    {
        _eligible = null;
        foreach (var one in detector.Reachable.Values) _hasSeenActiveMember |= one.IsActive && !one.MayBeStale;
    }

    /// <summary>Expects a member in the first view. A group that is working adds the member when it appears.</summary>
    public void OnStarting(Member member)
    {
        if (!_hasSeenActiveMember) _starting.Add(member);
    }

    public void OnStarted(Member member) => _starting.Remove(member);

    public void OnViewFollowed()
    {
        (_differsSince, _hasSuspect, _suspicionCheckedAt) = (null, false, context.Now);
        _eligible = null;
    }

    /// <summary>
    /// Proposes a new view (partition assignment) if the current one is out of date and it is this member's turn.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="joinedAt">When this member joined.</param>
    /// <param name="highestGeneration">The highest view number that another member has reported.</param>
    /// <param name="hasMissedView">Whether this member has given up waiting for that highest view.</param>
    public void Tick(View? view, long joinedAt, long highestGeneration, bool hasMissedView)
    {
        var (now, timeouts) = (context.Now, context.Timeouts);
        IsWaitingForLastMembers = false;
        if (!detector.Reachable.ContainsKey(context.Self.Id)) return;
        var eligible = _eligible ?? Refresh(view);
        if (!_hasMajority || (_matchesView && !hasMissedView && !HasSuspect(view!)))
        {
            _differsSince = null;
            return;
        }
        // A failover skips the rebalance delay. Failure detection has already waited, and the handover will wait again.
        _differsSince ??= HasLostMember(view) ? now - timeouts.RebalanceDelayMs : now;
        // Members take turns to propose. A member that may not own partitions still gets the last turn, because all the
        // others may be dead and only appear reachable.
        var turn = eligible.IndexOf(context.Self) is >= 0 and var index ? index : eligible.Count;
        var wait = timeouts.RebalanceDelayMs + (turn * timeouts.ProposalTurnMs);
        if (now - _differsSince < wait) return;
        // Back off until the records of earlier rebalances have stopped arriving. Every view costs an acknowledgement
        // from each member, so a group that proposes views faster than it delivers those would never settle.
        if (view is null ? now - barrier.LastProgressAt < wait
            : barrier.AreAcksSlow(view, wait + timeouts.ProposalTurnMs, now)) return;
        IsWaitingForLastMembers = !MayProposeFirstView(view, joinedAt);
        if (IsWaitingForLastMembers || (view is not null && barrier.AwaitsPresence(view, now))) return;

        // Back off when proposing the same members again. Members that see each other's records but not each other's
        // presence would otherwise override each other's proposals for ever.
        var isRepeat = _lastProposed.SetEquals(eligible.Select(member => member.Id))
            && now - _proposedAt < 2 * timeouts.AbsentPeerMs;
        if (isRepeat && now - _proposedAt < _repeatBackoffMs) return;
        _repeatBackoffMs =
            isRepeat ? Math.Clamp(2 * _repeatBackoffMs, timeouts.RebalanceDelayMs, timeouts.AbsentPeerMs) : 0;
        (_lastProposed, _proposedAt, _differsSince) = ([.. eligible.Select(member => member.Id)], now, now);
        barrier.LastProgressAt = now;

        // Base the number on the wall clock, so that fencing tokens keep rising even if every store is lost.
        var highest = Math.Max(view?.Id.Number ?? 0, highestGeneration);
        var step = Math.Max(Math.Max(StepOf(highest), _reassignedStep) + 1, WallClockStep);
        // Wait for the members with another rule too, because one of them may be proposing a view at the same time.
        var others = barrier.Responsive.Union(Candidates.Select(one => one.Member)).Except(eligible);
        context.Records.Send(new View(
            IdAt(step), detector.Reachable[eligible[0].Id].Rule, eligible,
            StickyPartitionAssignor.Choose(eligible, view), [.. others]));
    }

    /// <summary>
    /// Whether the view has the right members, and a step is left for a reassignment. That step lies in the past, so
    /// reassignments never take fencing tokens ahead of the wall clock, and a concurrent failover gets a higher number.
    /// If the numbers are already ahead, as they are of a slow clock, a reassignment does not increase their lead.
    /// </summary>
    public bool MayReassign(View view, long viewAt) => _eligible is not null && _matchesView && _hasMajority
        && (StepOf(view.Id.Number) + 1 < WallClockStep
            || (StepOf(view.Id.Number) > WallClockStep && context.Now - viewAt >= StepMs));

    /// <summary>Proposes a view with the same members and other owners.</summary>
    public void Reassign(View view, long viewAt, int[] owners)
    {
        _reassignedStep = Math.Max(StepOf(view.Id.Number) + 1, WallClockStep - MaxReassignmentBurst);
        // Omit the members that are gone. A member that has forgotten one would otherwise wait for it again.
        var others = barrier.Working(viewAt, context.Now).Union(barrier.Busy).Except(view.Members);
        context.Records.Send(new View(IdAt(_reassignedStep), view.Rule, view.Members, owners, [.. others]));
    }

    private ViewId IdAt(long step) =>
        new((step << AuthorBits) | (long)(context.Self.Id & ((1 << AuthorBits) - 1)), context.Self.Id);

    /// <summary>Finds the members that may own partitions, in the order in which they take turns to propose.</summary>
    private List<Member> Refresh(View? view)
    {
        var candidates = Candidates.OrderBy(one => GroupDefinition.IsStandbyRule(one.Rule)).ThenBy(one => !one.IsActive)
            .ThenBy(one => one.Member.Id).ToList();
        // Keep the current ordering key version and voters while any member still uses them. New ones take effect when
        // the last such member has gone.
        var rule = view is not null && !GroupDefinition.IsStandbyRule(view.Rule)
            && candidates.Exists(one => one.Rule == view.Rule) ? view.Rule : candidates[0].Rule;
        List<Member> eligible = [.. candidates.Where(one => one.Rule == rule).Select(one => one.Member)];
        _matchesView = view is not null && view.Rule == rule && eligible.Count == view.Members.Count
            && eligible.All(member => view.Contains(member.Id));
        _hasMajority = quorum?.HasMajority(detector.Reachable.Values.Select(one => one.Member.Node)) != false;
        return _eligible = eligible;
    }

    /// <summary>
    /// Whether this member may trigger the first rebalance after the whole group was stopped. The members that worked
    /// last may know of completions that this node lacks. This member therefore waits until their nodes are back, or
    /// until a timeout. It also waits for members that have announced their start, because presence can lag by seconds.
    /// </summary>
    /// <remarks>
    /// This member stops waiting as soon as it sees that another member is already working, because the group is then
    /// not stopped. Only a member to whose process this node has a direct link counts, because what the presence
    /// service says about others can be outdated. Ignoring a member that really works does no harm: that member
    /// proposes a view (a partition assignment) that includes this one, which also ends the wait.
    /// </remarks>
    private bool MayProposeFirstView(View? view, long joinedAt)
    {
        // Members that join together must see each other first, or each would propose a view of only itself.
        var waited = context.Now - joinedAt;
        if (waited < context.Timeouts.HandoverGraceMs) return false;
        if (_hasSeenActiveMember) return true;
        if (waited < context.Timeouts.AckTimeoutMs && !_starting.All(HasMemberOnItsNode)) return false;
        return waited >= context.Timeouts.AbsentPeerMs || view is null
            || view.Members.Where(member => !barrier.HasLeft(member.Id)).Concat(barrier.Busy).All(IsBack);
    }

    /// <summary>
    /// Whether this member can stop waiting for <paramref name="member"/>, which was working earlier. That is so if
    /// that member is still running, or has a successor on the same node or store. A presence entry that
    /// <see cref="ReachableMember.MayBeStale"/> could be left over from before the group stopped. Such an entry
    /// therefore counts only if it shows a successor that is not working yet.
    /// </summary>
    private bool IsBack(Member member) => detector.IsPredecessor(member) || detector.Reachable.Values.Any(
        one => one.Member.Node == member.Node && (!one.MayBeStale || (one.Member != member && !one.IsActive)));

    /// <summary>Whether a member is reachable, or has a successor on the same node or store.</summary>
    private bool HasMemberOnItsNode(Member member) => detector.IsPredecessor(member)
        || detector.Reachable.Values.Any(one => one.Member.Node == member.Node);

    private bool HasLostMember(View? view) => view?.Contains(context.Self.Id) == true
        && view.Members.Any(member => !detector.Reachable.ContainsKey(member.Id) && !barrier.HasLeft(member.Id));

    private bool HasSuspect(View view)
    {
        // A paused member is silent although it has work.
        if (context.IsPaused) return false;
        if (context.Now - _suspicionCheckedAt < SuspicionCheckIntervalMs) return _hasSuspect;
        _suspicionCheckedAt = context.Now;
        return _hasSuspect = barrier.IsAnySuspect(view, context.Queues.WithWork, detector.IsMonitored, context.Now);
    }
}

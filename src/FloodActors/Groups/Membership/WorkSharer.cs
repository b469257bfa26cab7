using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Keeps a ready message from waiting long for this member's slots while another member has a free one. This member
/// then proposes a view that moves the message's partition, and the usual handover keeps the order of each key.
/// </summary>
/// <remarks>
/// Every member has every message, so this member can estimate the others' load without any record. If the estimate
/// shows a free slot, it sends an <see cref="AssignmentProbe"/>, and proposes the view when every member has replied.
/// The replies give the exact number of free slots. They also show that no member is frozen or far behind, which
/// matters because a moved partition waits until every member has acknowledged the view.
/// </remarks>
internal sealed class WorkSharer(
    GroupContext context, GroupFailureDetector detector, GroupCoordinator coordinator, UnfinishedMessageLoader intake,
    HandlerCallScheduler calls, HandlerCircuitBreaker failures, DeliveryAttemptTracker attempts,
    PostponedMessageKeeper postponed)
{
    /// <summary>Calls that take less than this on average are never shared, because a handover takes longer.</summary>
    private const long ShortCallMs = 50;

    /// <summary>The time for the replies to a probe. Unless a view follows, nobody probes again in it.</summary>
    private const long ProbeTimeoutMs = 1_000;

    /// <summary>Members check one after another at this distance, so that they see each other's probes.</summary>
    private const long TurnMs = 20;

    /// <summary>A check visits every queued message, so each such number of them lengthens its interval.</summary>
    private const int MessagesPerInterval = 10_000;

    private readonly Dictionary<ulong, long> _unansweredNonces = []; // by prober, until the next tick
    private readonly Dictionary<ulong, AssignmentProbeReply> _replies = []; // the latest one of each member
    private View? _view;
    private long _turnMs;
    private (long At, long StartedCalls)? _fullSince;
    private long? _probedAt;
    private long _noProbeBefore = long.MinValue;

    /// <summary>When this member next looks for a free slot; null while none of its messages waits for one.</summary>
    public long? NextCheckAt => _fullSince is not { } full ? null : _turnMs + Math.Max(
        _noProbeBefore, full.At + (context.Timeouts.ShareAfterMs * (1 + (Queues.Count / MessagesPerInterval))));

    private PendingWorkQueues Queues => context.Queues;

    /// <summary>A member that turns its messages away has free slots for that very reason, so it offers none.</summary>
    private bool TakesWork => calls is { HasRoom: true, HasReadyWork: false, IsTurningWorkAway: false }
        && failures.FailingSince is null
        && coordinator is { HasLeft: false, IsResynchronizing: false, LacksMajority: false } && !context.IsPaused
        && !context.DeclinesPartitions && coordinator.View?.Contains(context.Self.Id) == true
        && !(coordinator.Owned - Queues.Startable).Overlaps(Queues.WithWork)
        && intake is { IsSyncing: false, IsReplaying: false, IsWindowExhausted: false };

    public void OnProbe(ulong prober, AssignmentProbe probe)
    {
        _unansweredNonces[prober] = probe.Nonce;
        _noProbeBefore = context.Now + ProbeTimeoutMs;
    }

    public void OnProbeReply(ulong author, AssignmentProbeReply reply)
    {
        if (reply.Member == context.Self.Id && reply.Nonce == _probedAt && reply.Slots is not null)
            _replies[author] = reply;
    }

    /// <summary>Called after this member has started the calls that it can.</summary>
    public void Tick()
    {
        if (_unansweredNonces.Count > 0) AnswerProbes();
        if (coordinator.View is not { } view) return;
        if (!ReferenceEquals(view, _view)) Follow(view);
        if (calls.HasRoom || calls.Count == 0 || !calls.HasReadyWork || failures.IsOpen)
        {
            (_fullSince, _probedAt) = (null, null);
            return;
        }
        var full = _fullSince ??= (context.Now, calls.Started);
        if (context.Now - _probedAt >= ProbeTimeoutMs) _probedAt = null;
        if (_probedAt is not null) ShareIfAllHaveReplied(view);
        if (context.Now < NextCheckAt) return;
        _fullSince = (context.Now, calls.Started);
        var areCallsShort = (calls.Started - full.StartedCalls) * ShortCallMs > (context.Now - full.At) * calls.Count;
        if (!areCallsShort) ProbeIfAnyMayBeFree(view);
    }

    private void AnswerProbes()
    {
        var slots = context.Policy.MaxConcurrency;
        foreach (var (prober, nonce) in _unansweredNonces)
        {
            context.Records.Send(new AssignmentProbeReply(prober, nonce, coordinator.View?.Id.Number ?? 0)
            {
                Slots = slots, FreeSlots = TakesWork ? slots - calls.Count : 0,
            });
        }
        _unansweredNonces.Clear();
    }

    private void Follow(View view)
    {
        (_view, _probedAt, _noProbeBefore) = (view, null, context.Now);
        // The turns rotate with each view, so that no member always comes last.
        var index = view.Members.TakeWhile(member => member.Id != context.Self.Id).Count();
        _turnMs = (index + RebalanceProposer.StepOf(view.Id.Number)) % view.Members.Count * TurnMs;
        foreach (var member in _replies.Keys)
            if (!view.Contains(member)) _replies.Remove(member);
    }

    private void ProbeIfAnyMayBeFree(View view)
    {
        if (!coordinator.MayMovePartitions) return;
        var jobs = EstimateJobs(view);
        if (FindTakers(view, (index, reply) => reply.Slots!.Value - jobs[index]).Length == 0) return;
        if (!FindMovable().Any(item => context.Now - item.AdmittedAt >= context.Timeouts.ShareAfterMs)) return;
        (_probedAt, _noProbeBefore) = (context.Now, context.Now + ProbeTimeoutMs);
        context.Records.Send(new AssignmentProbe(context.Now) { AsksForLoad = true });
    }

    private void ShareIfAllHaveReplied(View view)
    {
        if (coordinator.OtherMembers.Any(member => _replies.GetValueOrDefault(member.Id)?.Nonce != _probedAt)) return;
        _probedAt = null;
        if (!coordinator.MayMovePartitions) return;
        var takers = FindTakers(view, (_, reply) => reply.FreeSlots);
        if (takers.Length == 0 || FindMovable() is not [var oldest, ..] movable) return;
        var self = new MemberLoad(view.Owners[oldest.Partition], calls.Count, calls.Count + movable.Count);
        var owners = LoadAwareAssignor.Choose(view, self, takers, movable.Select(item => item.Partition), FindSpare());
        if (!owners.SequenceEqual(view.Owners)) coordinator.MovePartitions(owners);
    }

    /// <summary>
    /// Counts the ordering keys that each member runs or could run. A key that may be in a retry delay does not count,
    /// because an estimate that is too low only costs a probe.
    /// </summary>
    private int[] EstimateJobs(View view)
    {
        var jobs = new int[view.Members.Count];
        foreach (var item in Queues.Items)
        {
            if (item is { Previous: null, State: WorkItemState.Queued } && !Queues.IsRunningElsewhere(item)
                && attempts.Find(item.Id) is null)
                jobs[view.Owners[item.Partition]]++;
        }
        return jobs;
    }

    /// <summary>Finds the members that could start one of this member's messages at once.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="freeSlots">Returns the free slots of the member with an index, given its latest reply.</param>
    private MemberLoad[] FindTakers(View view, Func<int, AssignmentProbeReply, int> freeSlots)
    {
        return [.. view.Members.Index().Where(one => MayTake(one.Item.Id)).Select(one => LoadOf(one.Index, one.Item.Id))
            .Where(load => load.Jobs < load.Slots)];

        bool MayTake(ulong member) => member != context.Self.Id && context.Types.AreAllReceivedBy(member)
            && !detector.Reachable.GetValueOrDefault(member).IsPaused;

        MemberLoad LoadOf(int index, ulong member)
        {
            // A member that was never asked may have any number of slots.
            if (!_replies.TryGetValue(member, out var reply)) return new(index, int.MaxValue, Jobs: 0);
            return new(index, reply.Slots!.Value, reply.Slots.Value - freeSlots(index, reply));
        }
    }

    /// <summary>Finds the messages that only wait for a slot, and whose partitions may move, oldest first.</summary>
    private List<WorkItem> FindMovable()
    {
        var runningKeys = Queues.Running.Select(item => item.KeyHash).ToHashSet();
        var (waiting, pinned) = (new List<WorkItem>(), default(PartitionSet));
        foreach (var item in Queues.Items)
        {
            if (!coordinator.Owned.Contains(item.Partition)) continue;
            if (PinsItsPartition(item)) pinned = pinned.With(item.Partition);
            else if (Queues.IsReady(item) && !runningKeys.Contains(item.KeyHash) && !IsHeldBack(attempts.Find(item.Id)))
                waiting.Add(item);
        }
        return [.. waiting.Where(item => !pinned.Contains(item.Partition)).OrderBy(item => item.Position)];

        bool IsHeldBack(AttemptHistory? history) =>
            history is not null && (history.WasInterrupted || history.InheritedRetryAt > context.Now);
    }

    /// <summary>Finds the partitions whose messages, if any, all wait for a delay. The empty ones come first.</summary>
    private List<int> FindSpare()
    {
        var busy = default(PartitionSet);
        foreach (var item in Queues.Items)
        {
            var isWaiting = item.Previous is not null || attempts.Find(item.Id)?.InheritedRetryAt > context.Now;
            if (!isWaiting || PinsItsPartition(item)) busy = busy.With(item.Partition);
        }
        return [.. Enumerable.Range(0, PartitionSet.Capacity).Where(partition => !busy.Contains(partition))
            .OrderBy(Queues.WithWork.Contains)];
    }

    /// <summary>Whether another member may lack the message, or put it into another partition.</summary>
    private bool PinsItsPartition(WorkItem item) => item.IsUnreadable || item.IsHeld || postponed.IsOnlyInCopies(item);
}

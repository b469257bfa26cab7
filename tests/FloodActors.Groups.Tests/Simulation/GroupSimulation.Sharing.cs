using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>The rules of work sharing: a ready job does not wait long while another member has a free slot, and work
/// moves for no other reason.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>The bound covers a probe that finds no taker, another probe, and the handover.</summary>
    private const long MaxWaitBesideFreeSlotMs = 4_000;

    private const int BusyJobsPerSlot = 4;

    private Dictionary<(SimWorkMessage Job, SimProcess Idle, int Calls), long> _sharableSince = [];

    /// <summary>The views that moved partitions because of load.</summary>
    public List<View> SharingViews { get; } = [];

    /// <summary>Checks a record that a member is about to append.</summary>
    public void CheckSharingRecord(SimProcess author, GroupMessage record)
    {
        if (record is AssignmentProbeReply { FreeSlots: > 0 } reply)
        {
            if (reply.FreeSlots > SlotsOf(author) - ActiveCallsOf(author).Count || author.IsLeaving
                || author.IsTurningWorkAway || author.Member!.Status.State != GroupState.Active)
                Fail($"{author} offers {reply.FreeSlots} slots that it does not have: {DescribeMembers()}");
        }
        else if (record is View next && author.Member!.View is { } view && IsSharingView(view, next))
        {
            SharingViews.Add(next);
            if (Has(Faults.Singleton) || MustKnowOfPause(author)) Fail($"{author} shares work that must stay");
            if (IsAheadOfClock(next, author) && !IsAheadOfClock(view, author))
                Fail($"{author} takes the fencing tokens ahead of the wall clock");
            if (author.Member.Status.InFlight == 0) Fail($"{author} gives work away although it runs nothing");
            if (!next.Owners.Order().SequenceEqual(view.Owners.Order()))
                Fail($"{author} changes the members' numbers of partitions");
        }
        else if (record is View)
        {
            // A change of the members has priority, and uses up the view number of its second.
            _sharableSince.Clear();
        }
    }

    private static bool IsSharingView(View view, View next) => next.Members.SequenceEqual(view.Members)
        && !next.Owners.SequenceEqual(StickyPartitionAssignor.Choose(view.Members, view));

    private static bool IsAheadOfClock(View view, SimProcess process) =>
        RebalanceProposer.StepOf(view.Id.Number) > process.UnixTimeMs / 1_000;

    private int SlotsOf(SimProcess process) => process.Node.MaxConcurrency ?? _policy.MaxConcurrency;

    private List<SimHandlerCall> ActiveCallsOf(SimProcess process) =>
        _running.FindAll(call => call.Process == process && !call.Call.IsAbandoned);

    /// <summary>Gives the members unequal numbers of slots, and fills most of them with jobs.</summary>
    private void PlanBusyJobs()
    {
        // A job that is longer than the handler's timeout would fail for ever.
        var maxDurationMs = Has(Faults.Hangs) ? HandlerTimeoutMs - 1_000 : 8_000;
        foreach (var node in _consumers)
        {
            node.MaxConcurrency = Random.Next(1, 4);
            for (var i = BusyJobsPerSlot * node.MaxConcurrency.Value; i > 0; i--)
            {
                After(Random.NextInt64(3_000, FaultPeriodMs), () => Publish(
                    Producer, Random.Next(4) == 0 ? Random.Next(4) : 100 + _jobs.Count, SimHandlerBehavior.Timed,
                    durationMs: Random.NextInt64(200, maxDurationMs)));
            }
        }
    }

    private void CheckNoJobWaitsBesideAFreeSlot()
    {
        var earlier = _sharableSince;
        _sharableSince = [];
        if (!Has(Faults.WorkSharing) || Has(Faults.Singleton) || Now < _disturbedUntil || LacksGrantingMajority
            || Members.Any(process => process.IsOldRelease)) return;
        foreach (var owner in Members.Where(process => !process.Node.IgnoresLoad && IsFull(process)))
        {
            var view = owner.Member!.View!;
            var idle = Members.Where(other => view.Contains(other.Self.Id) && MustTakeWork(other, view)).ToList();
            // A full member does not read ahead, so it cannot see a job behind more than a window of others.
            if (idle.Count == 0 || owner.Member.Status.Lag > _timeouts.WindowSize) continue;
            foreach (var job in ReadyJobsOf(owner, view).Where(job => MayMove(job, owner)))
            {
                // The number of calls is part of the key, because a member that starts calls is not idle.
                foreach (var key in idle.Select(other => (job, other, other.CallCount)))
                {
                    var since = _sharableSince[key] = earlier.GetValueOrDefault(key, Now);
                    if (Now - since > MaxWaitBesideFreeSlotMs)
                        Fail($"{job} has waited for {owner} since {since}, while {key.other} has a free slot");
                }
            }
        }
    }

    private bool IsFull(SimProcess process) =>
        ActiveCallsOf(process).Count >= SlotsOf(process) && process.Member!.Status.State == GroupState.Active;

    private bool MustTakeWork(SimProcess process, View view) => HasFreeSlot(process) && !process.Node.IgnoresLoad
        && !process.IsFailing && !process.IsTurningWorkAway && !ReadyJobsOf(process, view).Any();

    /// <summary>A job stays if it must run alone, or if its partition has a message that others may lack.</summary>
    private bool MayMove(SimWorkMessage job, SimProcess owner) => !MustRunAlone(job, owner) && !_jobs.Values.Any(
        other => other is { HasSucceeded: false, WasDeadLettered: false }
            && (other.Kind == SimHandlerBehavior.Unreadable || owner.Node.Store.Postponed.ContainsKey(other.Id))
            && PartitionOf(other, owner) == PartitionOf(job, owner));

    private static int PartitionOf(SimWorkMessage job, SimProcess process) =>
        PartitionSet.PartitionOf(process.KeyHashOf(job) ?? PartitionSet.KeyHashOf(job.Id));
}

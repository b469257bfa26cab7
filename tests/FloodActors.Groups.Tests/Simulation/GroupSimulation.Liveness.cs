using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>The liveness rule: no ready message waits for long while its owner has a free handler slot.</content>
internal sealed partial class GroupSimulation
{
    /// <summary>
    /// After a crash, a partition, a freeze or a slow sync has ended, members may wait this long for each other.
    /// Deployments, hot keys, long or hung calls and skewed clocks earn no such allowance.
    /// </summary>
    private const long DisturbanceAllowanceMs = 12_000;

    /// <summary>The bound covers a handover, and the wait for replayed messages to end.</summary>
    private const long MaxReadyWaitMs = 4_000;

    /// <summary>Healthy messages behind a bad batch finish within this time, although the circuit opens.</summary>
    private const long MaxWaitBehindBadBatchMs = 30_000;

    private Dictionary<(SimWorkMessage Job, SimProcess Owner, ViewId View), long> _readySince = [];
    private long _disturbedUntil;

    /// <summary>
    /// Whether restarts have left too few voters that may grant a lease. A series of restarts can keep that up for
    /// longer than one voter's wait.
    /// </summary>
    private bool LacksGrantingMajority => Has(Faults.Quorum)
        && Members.Count(voter => Now - voter.StableSince >= QuorumLease.VoterWaitMs) <= _consumers.Length / 2;

    private void Disturb(long durationMs) =>
        _disturbedUntil = Math.Max(_disturbedUntil, Now + durationMs + DisturbanceAllowanceMs);

    private void PublishBadBatch()
    {
        var (bad, first) = (60 * _consumers.Length, _jobs.Count);
        var ahead = Random.Next(3) == 0 ? bad : Random.Next(bad);
        for (var i = 0; i < bad + 15; i++)
        {
            var (key, isHealthy) = (1_000 + i, i >= ahead && i < ahead + 15);
            After(
                i < ahead ? 0 : 2 * PropagationMs,
                () => Publish(Producer, key, isHealthy ? SimHandlerBehavior.Normal : SimHandlerBehavior.InBadBatch));
        }
        Extend(MaxWaitBehindBadBatchMs);
        After(MaxWaitBehindBadBatchMs, () =>
        {
            if (_jobs.Values.FirstOrDefault(job => job.Index >= first
                && job is { Kind: SimHandlerBehavior.Normal, HasSucceeded: false }) is { } waiting)
                Fail($"{waiting} still waits behind a bad batch: {DescribeMembers()}");
        });
    }

    private void CheckNoReadyJobWaits()
    {
        var earlier = _readySince;
        _readySince = [];
        if (Now < _disturbedUntil || LacksGrantingMajority) return;
        foreach (var process in Members.Where(HasFreeSlot))
        {
            var view = process.Member!.View!;
            var ready = ReadyJobsOf(process, view).ToList();
            if (ready.Count > 0 && _running.Exists(call => call.Process == process)
                && ready.Concat(UnreportedSuccessesOf(process, view)).Any(job => MustRunAlone(job, process)))
                continue;
            foreach (var job in ready)
            {
                var key = (job, process, view.Id);
                var since = _readySince[key] = earlier.GetValueOrDefault(key, Now);
                if (Now - since > MaxReadyWaitMs)
                    Fail($"{job} has been ready since {since}, while {process} has a free slot: {DescribeMembers()}");
            }
        }
    }

    /// <summary>
    /// Whether the log shows an attempt at the job that never ended. To find out whether the job kills processes, its
    /// owner must run it alone, and so must let its other calls end without starting new ones.
    /// </summary>
    private static bool MustRunAlone(SimWorkMessage job, SimProcess process) => process.Node.Store.Log
        .Select(stored => (stored.Message.Body as SimCoordinationRecord)?.Payload).OfType<AttemptsRecorded>()
        .SelectMany(record => record.Attempts).Where(attempt => attempt.Id == job.Id).ToList()
        is [.., { State: AttemptState.Started or AttemptState.StartedAlone }];

    /// <summary>The process's jobs that have succeeded, but whose handler died before it could report that.</summary>
    private static IEnumerable<SimWorkMessage> UnreportedSuccessesOf(SimProcess process, View view)
    {
        var reported = process.Node.Store.Log.Select(stored => (stored.Message.Body as SimCoordinationRecord)?.Payload)
            .OfType<WorkCompleted>().SelectMany(record => record.Ids.Concat(record.ContentIds)).ToHashSet();
        return process.Node.Store.Retained.Select(stored => stored.Message.Body).OfType<SimWorkMessage>()
            .Where(job => job.HasSucceeded && !reported.Contains(job.Id) && process.KeyHashOf(job) is { } hash
                && view.OwnerOf(PartitionSet.PartitionOf(hash)) == process.Self);
    }

    private bool HasFreeSlot(SimProcess process)
    {
        var calls = _running.FindAll(call => call.Process == process);
        return process is { IsLeaving: false, Member.View: not null }
            && process.Member.Status.State is GroupState.Active or GroupState.Rebalancing
            && calls.Count < SlotsOf(process) && !calls.Exists(call => call.Call.RunsAlone);
    }

    /// <summary>
    /// The first unfinished job of each of the process's ordering keys, unless the key is running or delayed. A call
    /// under another ordering key version may have any key.
    /// </summary>
    private IEnumerable<SimWorkMessage> ReadyJobsOf(SimProcess process, View view) => process.Node.Store.Values
        .Values.Select(one => one.Value.Body).Concat(process.Node.Store.Postponed.Values)
        .Concat(process.Node.Store.Retained.Select(stored => stored.Message.Body))
        .OfType<SimPostponed>().Where(ranked => ranked.Entry.Rank > 0).OrderBy(ranked => ranked.Entry.Rank)
        .Concat(process.Node.Store.Postponed.Values.OrderBy(copy => copy.Entry.Position))
        .Select(copy => copy.Entry.Payload)
        .Concat(process.Node.Store.Retained.Select(stored => stored.Message.Body)).OfType<SimWorkMessage>()
        .Where(job => job is { HasEnded: false, WasDeadLettered: false, MayBeLost: false }
            || (job is { MayBeForgotten: true, Calls: [.., { HasSucceeded: false }] } && MayBeInBackoff(job)))
        .DistinctBy(job => job.Key)
        .Where(job => process.KeyHashOf(job) is { } hash
            && view.OwnerOf(PartitionSet.PartitionOf(hash)) == process.Self
            && !_running.Exists(call => call.Job!.Key == job.Key || call.Process.KeyVersion != process.KeyVersion)
            && !MayBeInBackoff(job));

    private bool MayBeInBackoff(SimWorkMessage job) =>
        job.Calls is [.., var last] && Now - last.EndedAt < Math.Max(
            _policy.Backoff.Max.TotalMilliseconds, last.Outcome == HandlerCallOutcome.Postponed ? RetryAfterMs : 0);
}

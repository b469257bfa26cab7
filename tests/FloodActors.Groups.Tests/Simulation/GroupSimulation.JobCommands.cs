using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Cancels jobs and ends their delays as <c>JobCommand</c> does, and checks the outcomes.</content>
internal sealed partial class GroupSimulation
{
    private const int JobCommands = 30;

    /// <summary>The time in which a running member reads a record from its own store.</summary>
    private const long ReadMs = 50;

    private void PlanJobCommands()
    {
        for (var i = 0; i < JobCommands; i++) After(Random.NextInt64(1_000, FaultPeriodMs), SendJobCommand);
    }

    private void SendJobCommand()
    {
        if (_nodes[Random.Next(_nodes.Length)].Process is not { IsFrozen: false, IsLeaving: false } process) return;
        var known = process.Node.Store.Log.Select(stored => stored.Job).OfType<SimWorkMessage>().ToList();
        // Most commands concern unfinished jobs. The others race with a completion.
        var jobs = Random.Next(5) == 0 ? [.. known.TakeLast(3)] : known.FindAll(job => !job.HasEnded);
        if (jobs.Count == 0) return;
        var (job, cancels) = (jobs[Random.Next(jobs.Count)], Random.Next(3) > 0);
        (job.IsCancellationRequested, job.HasDelayEnded) =
            (job.IsCancellationRequested || cancels, job.HasDelayEnded || !cancels);
        Trace?.Invoke($"{process} asks to {(cancels ? "cancel" : "retry")} {job}");
        var tool = new Member((ulong)Random.NextInt64(1, long.MaxValue), process.Node.Name);
        GroupMessage request = cancels ? new CancellationRequested(job.Id) : new DelayEnded(job.Id);
        process.Publish(process.NextId(), new SimCoordinationRecord(tool, request, 0, -1, IsCheckpointed: false));
        process.Node.Store.Synced = process.Node.Store.Log.Count;
        var old = process.Node.Store.Values.Values.Select(one => one.Value)
            .FirstOrDefault(value => (value.Body as SimPostponed)?.Entry.Id == job.Id);
        if (cancels && old?.Body is SimPostponed mirror)
            process.Ingest(old with { Version = NextVersion(), Body = mirror with { IsCancellationRequested = true } });
    }

    /// <summary>
    /// Whether a cancellation has had time to reach a member, from its own store or from an undisturbed node. A member
    /// that has just started gets no allowance for its own store. A dead letter outlives the request in the log, and an
    /// operator may then retry it. A job that checkpoints cannot identify may be repeated, as after a success.
    /// Retention deletes the request together with a job that has succeeded, so other nodes need not supply it.
    /// </summary>
    private bool MustKnowOfCancellation(SimProcess process, SimWorkMessage job) => job.IsCancellationRequested
        && !(IsRepaired && job.WasDeadLettered) && !(job.WasCancelled && job.MayBeForgotten)
        && !process.IsOldRelease && !(Now - process.ThawedAt < SettleMs) && Processes.Any(other =>
            other.Node.Store.Log.Exists(stored =>
                stored.Message.Body is SimCoordinationRecord { Payload: CancellationRequested request }
                && request.Id == job.Id && Now - stored.ReceivedAt >= (other == process ? ReadMs : PropagationMs))
            && (other == process
                || (IsUndisturbedSince(other, Now - SettleMs) && !(job.HasSucceeded && job.MayBeForgotten))));

    /// <summary>
    /// Returns the job that must precede this one. A cancelled job gives up its place in its ordering key, even while
    /// an abandoned call ignores the cancellation.
    /// </summary>
    private static SimWorkMessage? PredecessorOf(SimWorkMessage job) =>
        job.Predecessor is { IsCancellationRequested: true } previous
            && (previous.WasCancelled || previous.Calls.Exists(call => call.Call.IsAbandoned))
            ? PredecessorOf(previous) : job.Predecessor;

    private void CheckCancelledCallsAreTold()
    {
        if (_running.Find(call => call is { Job: { } job, Call.JobCancelledAt: null, Process.IsFrozen: false }
            && !call.Call.Item.IsClosed && call.Process.Member is { IsStopped: false }
            && MustKnowOfCancellation(call.Process, job)) is { } untold)
            Fail($"{untold} is not told of the job's cancellation");
    }

    /// <summary>Checks that a record's outcomes are true, and that a cancellation causes no dead letter.</summary>
    public void CheckOutcomes(SimProcess author, GroupMessage record)
    {
        if (record is WorkDeadLettered { Attempts: > 0, Reason: not GroupDeadLetterTracker.OwnerLacksMessage } dead
            && MustKnowOfCancellation(author, _jobs[dead.Id]))
            Fail($"{author} dead-letters the cancelled {_jobs[dead.Id]}");
        if (record is not WorkCompleted done) return;
        foreach (var (id, outcome) in done.Outcomes)
        {
            var job = _jobs[id];
            if (outcome.Kind == MessageOutcomeKind.Succeeded
                && !job.Calls.Exists(call => call.Process == author && call.HasSucceeded))
                Fail($"{author} reports a success of {job} that it did not have");
            if (outcome.Kind == MessageOutcomeKind.Cancelled && !job.WasCancelled)
                Fail($"{author} reports a cancellation of {job} that it did not make");
            if (outcome.Kind == MessageOutcomeKind.Discarded && !IsRepaired) OnEvicted(author, job);
        }
    }

    public void OnJobCancelled(SimProcess member, SimWorkMessage job)
    {
        Trace?.Invoke($"{member} finishes {job} as cancelled");
        if (!job.IsCancellationRequested) Fail($"{member} cancels {job} without a request");
        if (job.Calls.Find(call => (call.HasSucceeded || _running.Contains(call)) && MustAwait(member, call))
            is { } other) Fail($"{member} finishes {job} as cancelled, despite {other}");
        job.WasCancelled = true;
    }

    /// <summary>
    /// Whether a member must have waited for the result of a call. That excludes a call that another member has
    /// abandoned after its timeout, and one whose member has failed or stopped since.
    /// </summary>
    private bool MustAwait(SimProcess member, SimHandlerCall call) => call.Process == member
        || (call is { Call: not { IsAbandoned: true, TimedOutAt: not null }, Process.Member.IsStopped: false }
            && call.Job!.Kind != SimHandlerBehavior.Unreadable
            && IsUndisturbedSince(call.Process, call.StartedAt - SettleMs)
            && IsUndisturbedSince(member, call.StartedAt - SettleMs));
}

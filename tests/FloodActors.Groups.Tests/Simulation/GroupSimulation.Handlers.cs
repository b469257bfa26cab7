namespace FloodActors.Groups.Tests.Simulation;

/// <content>The simulated handler.</content>
internal sealed partial class GroupSimulation
{
    private const int MaxSlowJobMs = 4_000;
    private const long LongJobMs = 75_000;
    private const long HotJobMs = 200;

    private static readonly IOException Failure = new("The handler failed.");
    private static readonly RetryAfterException Postponement = new(TimeSpan.Zero) { CountsAsAttempt = false };

    private readonly List<SimHandlerCall> _running = [];
    private readonly List<SimHandlerCall> _rounds = [];

    public bool HasLongDelays => Has(Faults.LongDelays);

    private long RetryAfterMs => HasLongDelays ? 25_000 : 1_500;

    public void OnStart(SimProcess process, MessageHandlerInvocation handlerCall)
    {
        var job = Has(Faults.Singleton) ? null : _jobs[handlerCall.Item.Id];
        var call = new SimHandlerCall(process, handlerCall, job, Now) { IgnoresCancellation = Random.Next(3) == 0 };
        handlerCall.DriverState = call;
        Trace?.Invoke($"{process} starts {job}, attempt {handlerCall.Attempt}, token {handlerCall.FencingToken >> 16}");
        CheckStart(call);
        _running.Add(call);
        process.CallCount++;
        (job?.Calls ?? _rounds).Add(call);

        var (isFirst, quickly) = (job?.Calls.Count == 1, Random.Next(1, 60));
        if (process.Node.IsBroken || Now < _outageEndsAt) EndAfter(call, quickly, HandlerCallOutcome.Failed);
        else if (job is null) StartRound(call);
        else if (job.Kind == SimHandlerBehavior.Fatal)
            process.After(quickly, () => Kill(process, Random.Next(200, 3_000)));
        else if (IsRepaired) EndAfter(call, quickly, HandlerCallOutcome.Succeeded);
        else if (job.Kind == SimHandlerBehavior.Timed)
            EndAfter(call, job.DurationMs * process.Node.Slowness, HandlerCallOutcome.Succeeded);
        else if (job.Kind is SimHandlerBehavior.Long or SimHandlerBehavior.Hot)
            EndAfter(call, job.Kind == SimHandlerBehavior.Long ? LongJobMs : HotJobMs, HandlerCallOutcome.Succeeded);
        else if (job.Kind != SimHandlerBehavior.HangsOnce || !isFirst)
            EndAfter(
                call, job.Kind == SimHandlerBehavior.Slow ? Random.Next(500, MaxSlowJobMs) : quickly,
                OutcomeOf(job, isFirst));
        else EndAfter(call, 20_000, HandlerCallOutcome.Failed);
    }

    public void OnCancel(SimHandlerCall call)
    {
        Trace?.Invoke($"{call.Process} cancels {call.Job}");
        if (!call.IgnoresCancellation) EndAfter(call, Random.Next(1, 50), HandlerCallOutcome.Failed);
    }

    private bool SpendsAttempt(SimHandlerCall call) =>
        call.Outcome != HandlerCallOutcome.Postponed || !Has(Faults.LenientRetries);

    private HandlerCallOutcome OutcomeOf(SimWorkMessage job, bool isFirst) => job.Kind switch
    {
        SimHandlerBehavior.FailsOnce when isFirst => HandlerCallOutcome.Failed,
        SimHandlerBehavior.Postpones when isFirst => HandlerCallOutcome.Postponed,
        SimHandlerBehavior.InBadBatch when Now < FaultPeriodMs + MaxWaitBehindBadBatchMs => HandlerCallOutcome.Failed,
        SimHandlerBehavior.Poison => HandlerCallOutcome.Failed,
        SimHandlerBehavior.Rejected => HandlerCallOutcome.Rejected,
        SimHandlerBehavior.Unreadable => HandlerCallOutcome.Unreadable,
        _ => HandlerCallOutcome.Succeeded,
    };

    /// <summary>
    /// Simulates one run of the singleton task, which checks its fencing token every second, as a database write would,
    /// until it is cancelled.
    /// </summary>
    private void StartRound(SimHandlerCall round)
    {
        round.IgnoresCancellation = false;
        round.Process.After(1_000, () =>
        {
            if (round.EndedAt is not null) return;
            CheckCommit(round);
            StartRound(round);
        });
    }

    private void EndAfter(
        SimHandlerCall call, long delayMs, HandlerCallOutcome outcome) => call.Process.After(delayMs, () =>
    {
        if (call.EndedAt is not null) return;
        (call.EndedAt, call.Outcome) = (Now, outcome);
        _running.Remove(call);
        _lastActivityAt = Now;
        Trace?.Invoke($"{call.Process} ends {call.Job}: {outcome}");
        if (call.HasSucceeded) CheckCommit(call);
        // A call that a cancellation has ended says nothing about the handler.
        var counts = call.HasSucceeded || call.Call is not { JobCancelledAt: not null, TimedOutAt: null };
        if (counts && outcome is HandlerCallOutcome.Succeeded or HandlerCallOutcome.Failed)
            call.Process.IsFailing = !call.HasSucceeded;
        if (counts && outcome != HandlerCallOutcome.Unreadable
            && !(call.Process.NewestEndedCall?.Call.Sequence > call.Call.Sequence))
            call.Process.NewestEndedCall = call;
        Exception error = SpendsAttempt(call) ? Failure : Postponement;
        var result = new HandlerCallResult(outcome, call.HasSucceeded ? null : error, RetryAfterMs);
        call.Process.Enter(member => member.OnCallEnded(call.Call, result));
    });
}

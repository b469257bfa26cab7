namespace FloodActors.Groups.Tests.Simulation;

/// <content>Checks the two rules that a recurring job adds to the delivery policy.</content>
internal sealed partial class GroupSimulation
{
    private const int KeptDeadLetters = 3;
    private const long SupersededAfterMs = 3_000;

    private DeliveryPolicy WithRecurringRules(DeliveryPolicy policy) => policy with
    {
        MaxAttempts = 21, KeptDeadLetters = KeptDeadLetters,
        TimeUntilSuperseded = call =>
            TimeSpan.FromMilliseconds(_jobs[call.Item.Id].PublishedAt + SupersededAfterMs - Now),
    };

    private void CheckSupersededJobIsNotRetried(SimHandlerCall call)
    {
        if (Has(Faults.RecurringPolicy) && !IsRepaired && call.Job is { WasDeadLettered: false } job
            && job.Calls.Exists(earlier => earlier is { Outcome: HandlerCallOutcome.Failed, Call.IsCancelled: false }
                && earlier.Process == call.Process && earlier.EndedAt >= job.PublishedAt + SupersededAfterMs))
            Fail($"{call} retries a job that is superseded");
    }

    /// <summary>Before the repair, only an eviction discards a dead letter.</summary>
    private void OnEvicted(SimProcess author, SimWorkMessage job)
    {
        if (!job.WasDeadLettered) Fail($"{author} evicts {job}, which is no dead letter");
        // The eviction precedes the record of the dead letter that needs the room.
        if (_jobs.Values.Count(one => one.WasDeadLettered) < KeptDeadLetters)
            Fail($"{author} evicts {job}, although the queue has room");
        job.WasDiscarded = true;
    }

    /// <summary>Members that cannot reach each other can each fill the queue.</summary>
    private void CheckDeadLettersAreBounded()
    {
        if (Has(Faults.RecurringPolicy) && Members.FirstOrDefault(
            process => process.Member!.Status.DeadLetters > KeptDeadLetters * _consumers.Length) is { } full)
            Fail($"{full} keeps too many dead letters: {DescribeMembers()}");
    }
}

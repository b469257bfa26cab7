using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Compares the reminders that were received and stored with the changes of the schedule.</summary>
internal sealed class ScheduleLedger(Ledger ledger)
{
    /// <summary>The time that a change has to reach every node. A later change races with the due time.</summary>
    private static readonly long s_margin = 3 * Stopwatch.Frequency;

    /// <summary>A call that takes this long may have given up on a peer's copy.</summary>
    private static readonly long s_copyTimeout = 2 * Stopwatch.Frequency;

    private IEnumerable<(NodeRun Run, ReminderReceived Call)> Calls =>
        ledger.Runs.SelectMany(run => run.Observations.OfType<ReminderReceived>(), (run, call) => (run, call));

    private IEnumerable<Attempt> Attempts =>
        from run in ledger.Runs
        let completions = run.Observations.OfType<CommandCompleted>()
            .Where(one => run.RetiredAfter is null || one.To - one.From < s_copyTimeout).ToLookup(one => one.From)
        from started in run.Observations.OfType<ChangeStarted>()
        orderby started.At
        select new Attempt((Change)started.Command, started.At, completions[started.At].FirstOrDefault()?.To);

    /// <summary>Describes the reminders that were due before a time, and that a group has not handled.</summary>
    public IEnumerable<string> FindUnhandled(string group, long dueBefore) => Describe(
        $"'{group}' has not handled",
        Expected().Where(reminder => reminder.DueTimestamp < dueBefore)
            .Except(Calls.Where(one => one.Call.Receiver == group).Select(one => one.Call.Reminder)));

    /// <summary>Describes what the groups, and the stores and subscribers of the running nodes, still lack.</summary>
    public IEnumerable<string> FindMissing() =>
    [
        .. FindUnhandled(JobApplication.PausedGroup, long.MaxValue),
        .. FindUnhandled(JobApplication.OtherGroup, long.MaxValue),
        .. ledger.Runs.Where(run => run.ExitedAt is null).SelectMany(FindMissing),
    ];

    /// <summary>Describes the violations of the rules that no later observation can satisfy.</summary>
    public IEnumerable<string> FindViolations() =>
    [
        .. Describe(
            "A handler was called early for",
            Calls.Where(one => one.Call.Lateness < TimeSpan.Zero).Select(one => one.Call.Reminder)),
        .. FindWithdrawn(), .. FindRepeats(JobApplication.PausedGroup), .. FindRepeats(JobApplication.OtherGroup),
        .. ledger.Runs.SelectMany(run => Describe($"{run.Name} received duplicates of", Duplicates(Received(run)))),
        .. ledger.Runs.SelectMany(run => Describe($"{run.Name} stores duplicates of", Duplicates(Stored(run)))),
    ];

    private static IEnumerable<string> Describe(string problem, IEnumerable<Reminder> reminders) =>
        reminders.Distinct().ToList() is [_, ..] all
            ? [$"{problem} {all.Count} reminders: {string.Join(", ", all.Take(8))}."] : [];

    private static IEnumerable<Reminder> Duplicates(IEnumerable<Reminder> reminders) =>
        reminders.CountBy(reminder => reminder).Where(count => count.Value > 1).Select(count => count.Key);

    private static List<Reminder> Stored(NodeRun run) =>
        run.Observations.OfType<JobSnapshot>().LastOrDefault()?.Stored ?? [];

    private static IEnumerable<Reminder> Received(NodeRun run) => run.Observations.OfType<ReminderReceived>()
        .Where(call => call.Receiver == JobApplication.Subscriber).Select(call => call.Reminder);

    private IEnumerable<string> FindMissing(NodeRun run) =>
    [
        .. Describe($"{run.Name} does not store", Expected().Except(Stored(run))),
        .. Describe(
            $"{run.Name} has not received",
            Expected().Where(reminder => reminder.DueTimestamp > run.ReadyAt).Except(Received(run))),
    ];

    /// <summary>Returns the acknowledged reminders that no other change has followed.</summary>
    private IEnumerable<Reminder> Expected() => Attempts.GroupBy(attempt => attempt.Change.Id)
        .SelectMany(ofId => ofId.Where(one => one.AcknowledgedAt is not null && one.Change == ofId.Last().Change))
        .Select(attempt => attempt.Change).OfType<Schedule>().Select(schedule => schedule.Reminder);

    private IEnumerable<string> FindWithdrawn()
    {
        var attempts = Attempts.ToLookup(attempt => attempt.Change.Id);
        return from first in Calls.OrderBy(one => one.Call.At).DistinctBy(one => one.Call.Reminder)
            let reminder = first.Call.Reminder
            from later in attempts[reminder.Id].Reverse().TakeWhile(one => one.Change != new Schedule(reminder))
            where later.AcknowledgedAt is { } at && KnownEverywhereAt(at) < reminder.DueTimestamp
            let lead = Stopwatch.GetElapsedTime(later.AcknowledgedAt!.Value, reminder.DueTimestamp)
            select $"{first.Run.Name} received {reminder} after {first.Call.Lateness.TotalSeconds:F1} s, but it was "
                + $"{(later.Change is Cancel ? "cancelled" : "replaced")} {lead.TotalSeconds:F1} s before it was due.";
    }

    /// <summary>A change cannot reach an isolated node. A node that was down has no such excuse.</summary>
    private long KnownEverywhereAt(long acknowledgedAt) => ledger.Isolations
        .Where(period => period.From < acknowledgedAt + s_margin).Select(period => period.To)
        .Append(acknowledgedAt + s_margin).Max();

    /// <summary>A group may repeat a call only if it made that call during a failure, or just before one.</summary>
    private IEnumerable<string> FindRepeats(string group) => Describe(
        $"'{group}' repeated",
        Calls.Select(one => one.Call).Where(call => call.Receiver == group).OrderBy(call => call.At)
            .GroupBy(call => call.Reminder)
            .Where(calls => calls.Count() > 1 && !ledger.Failures.Exists(
                failure => calls.First().At > failure.From - s_margin && calls.First().At <= failure.To))
            .Select(calls => calls.Key));

    private sealed record Attempt(Change Change, long At, long? AcknowledgedAt);
}

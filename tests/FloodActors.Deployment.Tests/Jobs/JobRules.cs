using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>The ledger's rules for the pauses, stops and logs of a <see cref="JobScenario"/>.</summary>
internal static class JobRules
{
    /// <summary>
    /// Marks the error of a node that has left with messages that no peer has. When all nodes stop together, the last
    /// one still publishes due reminders. <see cref="ScheduleLedger"/> checks that they arrive after the restart.
    /// </summary>
    private const string OnlyInStore = "They are only in this node's store";

    /// <summary>Leaves room for a busy machine, but not for the host's shutdown timeout of 30 s.</summary>
    private static readonly TimeSpan s_maxStop = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Marks the warnings about a peer that is down, has restarted with other seeds, or is slow on a busy machine. The
    /// runner's wait for readiness limits the initial sync.
    /// </summary>
    private static readonly string[] s_peerWarnings =
        ["is unreachable; retrying", "is not the member that", "s for the initial sync", "initial sync has stalled"];

    public static IEnumerable<string> FindViolations(Ledger ledger) =>
        [.. ledger.FindPausedWork(), .. ledger.FindSlowStops(), .. ledger.FindWarnings()];

    private static IEnumerable<string> FindPausedWork(this Ledger ledger) =>
        from completed in ledger.Observed<CommandCompleted>()
        let pause = completed.Command as Pause
        where pause is not null
        let end = ledger.EndOf(pause, completed.From)
        from run in ledger.Runs
        let start = ledger.StartOf(completed, run)
        let calls = run.StartsOf(pause.Name).Where(at => start < at && at < end).ToList()
        where calls.Count > 0
        select $"{run.Name} started '{pause.Name}' {calls.Count} times during a pause, first "
            + $"{Stopwatch.GetElapsedTime(completed.To, calls.Min()).TotalSeconds:F3} s after its confirmation.";

    /// <summary>An isolated member may work until it is connected again, but only if the pause has named it.</summary>
    private static long StartOf(this Ledger ledger, CommandCompleted pause, NodeRun run) =>
        ledger.Isolations.Find(period => period.Contains(pause.To)) is { } isolation
        && ledger.Observed<MembersUnconfirmed>()
            .Any(one => one.At == pause.From && one.Nodes.Contains(JobRunner.NameOf(run)))
            ? isolation.To : pause.To;

    private static long EndOf(this Ledger ledger, Pause pause, long from) => ledger.Observed<CommandCompleted>()
        .Where(one => one.Command == new Resume(pause.Name) && one.From > from).Select(one => one.From)
        .Append(from + (long?)(pause.Duration?.TotalSeconds * Stopwatch.Frequency) ?? long.MaxValue).Min();

    private static IEnumerable<long> StartsOf(this NodeRun run, string name) => name == JobApplication.Singleton
        ? run.SingletonRuns.Select(period => period.From)
        : run.Observations.OfType<ReminderReceived>().Where(call => call.Receiver == name).Select(call => call.At);

    private static IEnumerable<string> FindSlowStops(this Ledger ledger) =>
        from run in ledger.Runs
        let duration = Stopwatch.GetElapsedTime(0, (run.ExitedAt - run.StoppingAt) ?? 0)
        where duration > s_maxStop
        select $"{run.Name} took {duration.TotalSeconds:F1} s to stop.";

    /// <summary>The runner reports a failed start under its own verdict, together with the node's log.</summary>
    private static IEnumerable<string> FindWarnings(this Ledger ledger) =>
        from run in ledger.Runs
        where run is not { ReadyAt: null, ExitedAt: not null }
        from warning in run.Warnings
        where !s_peerWarnings.Any(warning.Contains) && !(warning.Contains(OnlyInStore) && ledger.HasNoPeerStayed(run))
        select $"{run.Name} logged: {warning}";

    /// <summary>True if every other node that was running at the end of a run had begun to stop by then.</summary>
    private static bool HasNoPeerStayed(this Ledger ledger, NodeRun run) => run.ExitedAt is { } end && ledger.Runs
        .All(other => other.StartedAt > end || (other.StoppingAt ?? other.ExitedAt) <= end);

    private static IEnumerable<T> Observed<T>(this Ledger ledger) =>
        ledger.Runs.SelectMany(run => run.Observations).OfType<T>();
}

using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// Compares what the nodes of an aged flood ran and stored with what they published. The ledger does not know whether
/// disks were kept or replaced, because the result must be the same.
/// </summary>
internal sealed class AgedLedger(IReadOnlyList<NodeRun> runs, TimeSpan keepFor)
{
    /// <summary>
    /// The batch that must be deleted on time. Later batches may stay, because a store deletes from the start of its
    /// log, and stops at an unhandled job.
    /// </summary>
    public const string OldestBatch = "oldest";

    /// <summary>The time that a ready node has to copy or delete history.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(20);

    /// <summary>A store samples ages, so a restart can make a message seem slightly older.</summary>
    private static readonly TimeSpan s_ageError = TimeSpan.FromSeconds(3);

    private IEnumerable<CommandCompleted> Completed => Observed<CommandCompleted>().OrderBy(one => one.From);

    private IEnumerable<PublishJobs> Jobs => Completed.Select(one => one.Command).OfType<PublishJobs>();

    /// <summary>Describes the ordering keys for which no handler has been called yet.</summary>
    public IEnumerable<string> FindUnstarted() => Jobs.Select(jobs => jobs.Key)
        .Except(Observed<JobRan>().Select(job => job.Key)).Except(Observed<JobPostponed>().Select(job => job.Key))
        .Select(key => $"No job of '{key}' has started.");

    /// <summary>Describes the jobs that have not run, and what is wrong in each running node's last snapshot.</summary>
    public IEnumerable<string> FindMissing() =>
        FindUnfinishedJobs().Concat(runs.Where(run => run.ExitedAt is null).SelectMany(FindDifferences));

    /// <summary>Describes the violations of the rules that no later observation can satisfy.</summary>
    public IEnumerable<string> FindViolations() =>
        FindRepeatedOrReorderedJobs().Concat(runs.SelectMany(FindHistoryViolations));

    private static IEnumerable<string> Compare(string subject, IEnumerable<string> expected, IEnumerable<string> actual)
    {
        var (wanted, found) = (Summarize(expected), Summarize(actual));
        if (found != wanted) yield return $"{subject} are [{found}] instead of [{wanted}].";
    }

    private static string Summarize(IEnumerable<string> items) => string.Join(", ", items
        .Order(StringComparer.Ordinal).CountBy(item => item)
        .Select(item => item.Value == 1 ? item.Key : $"{item.Value} x {item.Key}"));

    private IEnumerable<T> Observed<T>() => runs.SelectMany(run => run.Observations).OfType<T>();

    private IEnumerable<string> FindUnfinishedJobs()
    {
        var ran = Observed<JobRan>().ToLookup(job => job.Key, job => job.Number);
        foreach (var kind in Jobs.GroupBy(jobs => jobs.Kind))
        {
            var missing = kind
                .SelectMany(jobs => Enumerable.Range(0, jobs.Count).Except(ran[jobs.Key]), (jobs, _) => jobs.Key)
                .ToList();
            if (missing.Count == 0) continue;
            yield return $"{missing.Count} of {kind.Sum(jobs => jobs.Count)} {kind.Key} jobs have not run: "
                + $"{Summarize(missing)}.";
        }
    }

    private IEnumerable<string> FindRepeatedOrReorderedJobs()
    {
        foreach (var calls in Observed<JobRan>().OrderBy(job => job.At).GroupBy(job => job.Key, job => job.Number))
        {
            var firstCalls = calls.Distinct().ToList();
            if (firstCalls.Count < calls.Count())
                yield return $"Jobs of '{calls.Key}' were repeated {calls.Count() - firstCalls.Count} times.";
            foreach (var (expected, number) in firstCalls.Index())
            {
                if (number == expected) continue;
                yield return $"Job {number} of '{calls.Key}' ran before job {expected}.";
                break;
            }
        }
    }

    private IEnumerable<string> FindDifferences(NodeRun run)
    {
        if (run.Observations.OfType<NodeSnapshot>().LastOrDefault() is not { } snapshot)
            return [$"{run.Name} has reported no snapshot."];
        var deadLetters = Jobs.Where(jobs => jobs.Kind == JobKind.Rejected)
            .SelectMany(jobs => Enumerable.Repeat(jobs.Key, jobs.Count));
        var values = Completed.Select(one => one.Command).OfType<WriteMap>()
            .GroupBy(write => write.Key, (_, writes) => writes.Last())
            .Where(write => write.Value is not null).Select(write => $"{write.Key}={write.Value}");
        return
        [
            .. Compare($"The dead letters of {run.Name}", deadLetters, snapshot.DeadLetters),
            .. Compare($"The map values of {run.Name}", values, snapshot.Map.Select(one => $"{one.Key}={one.Value}")),
            .. FindRetentionErrors(run, snapshot, grace: TimeSpan.Zero),
        ];
    }

    /// <summary>
    /// Describes a node's first wrong snapshot. The last snapshot is not enough, because retention eventually deletes
    /// duplicates and overdue messages, and excuses lost ones.
    /// </summary>
    private IEnumerable<string> FindHistoryViolations(NodeRun run)
    {
        foreach (var snapshot in run.Observations.OfType<NodeSnapshot>())
        {
            List<string> errors = [];
            foreach (var (batch, (total, distinct)) in snapshot.History)
            {
                if (total > distinct) errors.Add($"{run.Name} stores {total - distinct} duplicates of '{batch}'.");
            }
            if (run.ReadyAt is { } readyAt && Stopwatch.GetElapsedTime(readyAt, snapshot.From) > Grace)
                errors.AddRange(FindRetentionErrors(run, snapshot, Grace));
            if (errors.Count > 0) return errors;
        }
        return [];
    }

    private IEnumerable<string> FindRetentionErrors(NodeRun run, NodeSnapshot snapshot, TimeSpan grace)
    {
        foreach (var publish in Completed)
        {
            if (publish.Command is not PublishHistory(var batch, var count, _)) continue;
            var stored = snapshot.History.GetValueOrDefault(batch).Distinct;
            var minAge = Stopwatch.GetElapsedTime(publish.To, snapshot.From);
            var maxAge = Stopwatch.GetElapsedTime(publish.From, snapshot.To);
            var messages = $"of the {count} messages of '{batch}' at an age of {minAge.TotalSeconds:F0} s";
            if (stored < count && minAge > grace && maxAge < keepFor - s_ageError)
                yield return $"{run.Name} lacks {count - stored} {messages}.";
            if (stored > 0 && batch == OldestBatch && minAge > keepFor + grace)
                yield return $"{run.Name} still stores {stored} {messages}, but KeepFor is {keepFor.TotalSeconds} s.";
        }
    }
}

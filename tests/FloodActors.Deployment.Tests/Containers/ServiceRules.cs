using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>The ledger's rules for the replicas of a service as a whole.</summary>
internal static class ServiceRules
{
    /// <summary>Describes the violations of a service, and the data that it exchanged with another flood.</summary>
    public static IEnumerable<string> FindViolations(Ledger service, Ledger other) =>
    [
        .. service.FindOutages(), .. service.FindSecondSingletons(), .. service.FindMissingKeys(),
        .. service.FindCrossings(other), .. other.FindCrossings(service),
    ];

    /// <summary>
    /// Finds running replicas that are not ready, or not linked. A replica is linked with another, directly or through
    /// relays, once it has handled a message that the other published after <paramref name="since"/>.
    /// </summary>
    public static IEnumerable<string> FindStalls(this Ledger ledger, long since)
    {
        var running = ledger.Runs.FindAll(run => run.ExitedAt is null);
        foreach (var run in running)
        {
            var handled = run.Subscribers.SelectMany(one => one.Calls).Select(call => call.Order).ToHashSet();
            if (!run.IsReady) yield return $"{run.Name} is not ready: {run.Health}";
            foreach (var other in running.Where(other => other != run && run.IsReady && other.IsReady))
                if (!other.Published.Any(publish => publish.At > since && handled.Contains(publish.Order)))
                    yield return $"{run.Name} is not linked with {other.Name}.";
        }
    }

    /// <summary>Finds the application's actor messages that have not reached their recipient.</summary>
    public static IEnumerable<string> FindMissingActorMessages(this Ledger ledger, long sentBefore) =>
        from run in ledger.Runs
        let missing = ledger.Runs.SelectMany(sender => sender.SentActorMessages)
            .Where(sent => sent.Recipient == run.Name && sent.At < sentBefore)
            .Select(sent => sent.Order).Except(run.ReceivedActorMessages).ToList()
        where missing.Count > 0
        select $"The actor of {run.Name} did not receive {Order.Describe(missing)}.";

    /// <summary>Finds the graceful moments at which a replica ceased to be ready, and no other was.</summary>
    private static IEnumerable<string> FindOutages(this Ledger ledger) =>
        from run in ledger.Runs
        from ended in run.Readiness
        where ended.To != long.MaxValue && ledger.IsGraceful(ended.To)
        where !ledger.Runs.Any(other => other != run && other.Readiness.Any(period => period.Contains(ended.To)))
        select $"No replica was ready when {run.Name} ceased to be.";

    /// <summary>Finds two runs of the singleton that overlap, unless a failure covers the whole overlap.</summary>
    private static IEnumerable<string> FindSecondSingletons(this Ledger ledger)
    {
        var runs = ledger.Runs.SelectMany(run => run.SingletonRuns, (run, period) => (run.Name, Period: period))
            .OrderBy(run => run.Period.From).ToList();
        return from first in runs.Index()
            from second in runs.Skip(first.Index + 1)
            let start = second.Period.From
            let end = Math.Min(Math.Min(first.Item.Period.To, second.Period.To), Stopwatch.GetTimestamp())
            where start < end && (ledger.IsGraceful(start) || ledger.IsGraceful(end))
            select $"{first.Item.Name} and {second.Name} both ran the singleton for "
                + $"{Stopwatch.GetElapsedTime(start, end).TotalSeconds:F1} s.";
    }

    /// <summary>Finds messages and keys that came from another flood. Each replica writes its name as a key.</summary>
    private static IEnumerable<string> FindCrossings(this Ledger ledger, Ledger other)
    {
        var foreign = other.Runs.SelectMany(run => run.Published).Select(publish => publish.Order).ToHashSet();
        foreach (var run in ledger.Runs)
        {
            var calls = run.Subscribers.SelectMany(subscriber => subscriber.Calls);
            if (calls.Select(call => call.Order).Where(foreign.Contains).ToList() is [_, ..] orders)
                yield return $"{run.Name} handled {Order.Describe(orders)} from another flood.";
            foreach (var key in other.Runs.Select(writer => writer.Name).Intersect(run.Keys ?? []))
                yield return $"{run.Name} has the key {key} from another flood.";
        }
    }

    /// <summary>Finds replicas that became ready without the key of one that was ready before they started.</summary>
    private static IEnumerable<string> FindMissingKeys(this Ledger ledger) =>
        from run in ledger.Runs
        from writer in ledger.Runs
        where writer.ReadyAt < run.StartedAt && run.Keys?.Contains(writer.Name) == false
        select $"{run.Name} became ready without the key {writer.Name}.";

    private static bool IsGraceful(this Ledger ledger, long at) => !ledger.Failures.Any(period => period.Contains(at));
}

using FloodActors.Subscriptions;
using static FloodActors.Simulation.Tests.RestartPositionSchedule;

namespace FloodActors.Simulation.Tests;

/// <summary>Judges the restarts of an application by its messages, notices, warnings and metrics.</summary>
internal static class RestartPositionRules
{
    /// <summary>Runs the schedule, and describes each violation of an invariant or a rule.</summary>
    public static IEnumerable<string> Violations(RestartPositionSchedule schedule)
    {
        var world = new SimWorld(schedule.Options);
        var runs = schedule.Runs.Select(plan => new SimApplicationRun(world, plan)).ToList();
        if (world.Run(isTimed: false).Broken is { } broken) return [broken.ToString()];
        string[] owners = [HandlerClass, NamedActor, SubscriberIdentity.Lambda];
        return FalseAlarms(world, runs).Concat(HandlerClassFaults(runs))
            .Concat(owners.SelectMany(owner => SilentLosses(world, runs, owner).Take(1)));
    }

    /// <summary>Only the losses of the named actor may raise a metric that has an alert.</summary>
    private static IEnumerable<string> FalseAlarms(SimWorld world, List<SimApplicationRun> runs)
    {
        foreach (var (index, run) in runs.Index())
        {
            var hasRunBefore = runs.Take(index).Any(earlier => Of(earlier, NamedActor).Any());
            var lost = Of(run, NamedActor).SelectMany(actor => actor.Notices).OfType<SubscriberLagged>()
                .Sum(notice => hasRunBefore ? notice.Skipped : 0);
            if (run.Counters.SubscriberSkipped != lost)
                yield return $"run {index} counted {run.Counters.SubscriberSkipped} lagged messages instead of {lost}";
            if (run.Warnings.Count(IsAboutTopic) > 1) yield return $"run {index} warned twice of one topic";
        }
        var nodes = runs.Select(run => run.Counters).Concat(world.Alive.Select(peer => peer.Node.State.Counters));
        if (nodes.Any(node => node.Skipped + node.Unreachable + node.GivenUp + node.InvalidFromPeer > 0))
            yield return "a node counted dropped messages";
    }

    /// <summary>A handler class always resumes, so it gets each message once, and no notice.</summary>
    private static IEnumerable<string> HandlerClassFaults(List<SimApplicationRun> runs)
    {
        HashSet<int> handled = [];
        foreach (var (index, handler) in runs.SelectMany(run => Of(run, HandlerClass)).Index())
        {
            var repeats = handler.Handled.Count(message => !handled.Add(message));
            if (repeats > 0) yield return $"the handler class repeated {repeats} messages in run {index}";
            if (handler.Notices is [var notice, ..]) yield return $"the handler class got {notice} in run {index}";
        }
    }

    /// <summary>A subscriber that has skipped a message is told no later than the run that gets past it.</summary>
    private static IEnumerable<string> SilentLosses(SimWorld world, List<SimApplicationRun> runs, string owner)
    {
        var handled = runs.SelectMany(run => Of(run, owner)).SelectMany(one => one.Handled).ToHashSet();
        foreach (var message in world.Oracle.Model.Messages.Where(message => message.Topic == Topic))
        {
            var before = runs.FindLastIndex(
                run => Of(run, owner).Any(one => one.Plan.AtMs * 1000 < message.AppendedAt));
            if (before < 0 || handled.Contains(message.Index)) continue;
            var after = runs.FindIndex(before + 1, run => Of(run, owner).Any(one => one.Handled.Count > 0));
            if (after < 0 && before < runs.Count - 1) continue; // The subscriber has not returned.
            if (after < 0 || !runs[(before + 1)..(after + 1)].Any(run => ExcusesLoss(run, owner)))
                yield return $"{owner} silently missed message {message.Index}";
        }
    }

    /// <summary>
    /// A notice excuses a loss. For a lambda, the topic's warning does too, because a client can take its notice. An
    /// absent subscriber loses its position to a full record, or to a client that has the same identity.
    /// </summary>
    private static bool ExcusesLoss(SimApplicationRun run, string owner) => Of(run, owner).SingleOrDefault() is { } own
        ? own.Notices.Count > 0 || (SubscriberIdentity.IsShared(owner) && run.Warnings.Any(IsAboutTopic))
        : run.Subscriptions.Any(client => client.Plan.Description.Identity == owner)
            || run.Warnings.Any(line => line.StartsWith("Peers cannot keep", StringComparison.Ordinal));

    private static IEnumerable<SimApplicationRun.Subscription> Of(SimApplicationRun run, string owner) =>
        run.Subscriptions.Where(subscription => subscription.Plan.Owner == owner);

    private static bool IsAboutTopic(string warning) => warning.Contains($"'{Topic}'", StringComparison.Ordinal);
}

using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// Judges what the publishers and handlers of a deployment saw, by the rules in <c>docs/concepts/guarantees.md</c>. A
/// subscriber comprises all runs under one node name. A consumer group is one subscriber.
/// </summary>
internal sealed class Ledger(Deployment deployment)
{
    /// <summary>A notice can follow its loss by about ten seconds, and by more on a busy machine.</summary>
    private static readonly long s_noticeDelay = 15 * Stopwatch.Frequency;

    public List<NodeRun> Runs { get; } = [];

    /// <summary>
    /// The periods in which more was published than the catch-up window holds. Only their messages may be replaced by a
    /// notice.
    /// </summary>
    public List<Period> Overloads { get; } = [];

    /// <summary>
    /// The periods in which a node was killed, frozen or separated from others. A group may repeat only their messages.
    /// </summary>
    public List<Period> Failures { get; } = [];

    private bool IsGroup => deployment.Consumption == Consumption.Group;

    private IEnumerable<IGrouping<string, NodeRun>> Subscribers =>
        Runs.Where(run => run.Node != Deployment.JobNode).GroupBy(run => IsGroup ? "The group" : $"Node {run.Node}");

    /// <summary>Describes the messages from before a time that are neither handled nor covered by a notice.</summary>
    public IEnumerable<string> FindMissing(long publishedBefore)
    {
        var due = Runs.SelectMany(SurvivingPublishes).Where(publish => publish.At < publishedBefore).ToList();
        foreach (var runs in Subscribers)
        {
            var since = IsGroup ? 0 : runs.First().SubscribedAt;
            var handled = OrdersHandledBy(runs);
            var missing = due
                .Where(publish => publish.At > since && !handled.Contains(publish.Order))
                .Where(publish => !runs.Any(run => HasNoticeFor(run, publish.At) || DiedBeforeHandling(run, publish)))
                .Select(publish => publish.Order).ToList();
            if (missing.Count > 0) yield return $"{runs.Key} did not handle {Describe(missing)}.";
        }
    }

    /// <summary>Describes the violations of the rules that no later handler call can satisfy.</summary>
    public IEnumerable<string> FindViolations() =>
        Runs.SelectMany(run => FindViolations(run).Select(text => $"{run.Name}: {text}")).Concat(FindRepeatedWork());

    private IEnumerable<string> FindViolations(NodeRun run)
    {
        foreach (var violation in run.Violations.Distinct()) yield return violation;

        if (Repeated(run.Calls).ToList() is [_, ..] duplicates)
            yield return $"The handler received {Describe(duplicates)} twice.";

        var reordered = run.Calls.Where(call => !call.IsLate).Select(call => call.Order)
            .GroupBy(order => IsGroup ? order.OrderingKey() : order.Publisher)
            .SelectMany(orders => orders.Zip(orders.Skip(1)))
            .Where(pair => pair.Second.Number < pair.First.Number).Select(pair => pair.Second).ToList();
        if (reordered.Count > 0) yield return $"The handler received {Describe(reordered)} out of order.";

        if (!IsGroup && FindOvertakenCauses(run).ToList() is [_, ..] causes)
            yield return $"The handler received {Describe(causes)} after a message that depends on it.";

        foreach (var (at, notice) in run.Notices)
        {
            if (!Overloads.Any(overload => overload.From < at && at - s_noticeDelay < overload.To))
                yield return $"{notice} has no cause.";
        }
    }

    /// <summary>
    /// Finds messages that a run received after a message whose publisher had already handled them. Causal order does
    /// not cover messages that predate the run or may have been lost.
    /// </summary>
    private IEnumerable<Order> FindOvertakenCauses(NodeRun run)
    {
        var covered = Runs.SelectMany(publisher => publisher.Published)
            .Where(publish => publish.At > run.SubscribedAt && !Overloads.Any(period => period.Contains(publish.At)))
            .Select(publish => publish.Order).ToHashSet();
        foreach (var publisher in Runs)
        {
            var publishedAt = publisher.Published.ToDictionary();
            var handledAt = publisher.Calls.ToLookup(call => call.Order, call => call.At);
            var latestPublish = 0L;
            foreach (var (order, _, isLate) in run.Calls)
            {
                if (!isLate && covered.Contains(order) && handledAt[order].Any(at => at < latestPublish))
                    yield return order;
                latestPublish = Math.Max(latestPublish, publishedAt.GetValueOrDefault(order));
            }
        }
    }

    /// <summary>Finds messages that a durable subscription or a group repeated in another run.</summary>
    private IEnumerable<string> FindRepeatedWork()
    {
        var duringFailures = Runs.SelectMany(run => run.Published)
            .Where(publish => Failures.Any(failure => failure.Contains(publish.At))).Select(publish => publish.Order);
        foreach (var runs in Subscribers)
        {
            var repeated = deployment.ConsumptionOf(runs.First().Node) switch
            {
                Consumption.Durable => Repeated(runs.Where(run => run.Kill is null).SelectMany(run => run.Calls)),
                Consumption.Group => Repeated(runs.SelectMany(run => run.Calls)).Except(duringFailures),
                _ => [],
            };
            if (repeated.ToList() is [_, ..] orders) yield return $"{runs.Key} repeated {Describe(orders)}.";
        }
    }

    /// <summary>Omits the last messages of a killed process, unless another process has seen them.</summary>
    private IEnumerable<(Order Order, long At)> SurvivingPublishes(NodeRun run)
    {
        if (run.Kill is not { } kill) return run.Published;
        var replicated = OrdersHandledBy(Runs.Where(other => other != run));
        return run.Published.Where(publish => publish.At < kill.From || replicated.Contains(publish.Order));
    }

    private bool HasNoticeFor(NodeRun run, long publishedAt) =>
        Overloads.Any(overload => overload.Contains(publishedAt)) && run.Notices.Any(one => one.At > publishedAt);

    /// <summary>Returns true if the message may have been in the backlog of a killed plain subscriber.</summary>
    private bool DiedBeforeHandling(NodeRun run, (Order Order, long At) publish) =>
        publish.At < run.Kill?.To && deployment.ConsumptionOf(run.Node) == Consumption.Plain
        && !run.Calls.Any(
            call => call.Order.Publisher == publish.Order.Publisher && call.Order.Number > publish.Order.Number);

    private static HashSet<Order> OrdersHandledBy(IEnumerable<NodeRun> runs) =>
        [.. runs.SelectMany(run => run.Calls).Select(call => call.Order)];

    private static IEnumerable<Order> Repeated(IEnumerable<HandlerCall> calls) =>
        calls.CountBy(call => call.Order).Where(count => count.Value > 1).Select(count => count.Key);

    private static string Describe(IEnumerable<Order> orders) => string.Join(
        ", ",
        orders.GroupBy(order => order.Publisher, order => order.Number)
            .Select(numbers => $"{numbers.Count()} of {numbers.Key} ({numbers.Min()} to {numbers.Max()})"));
}

/// <summary>The time from the settled state before an event to the settled state after it.</summary>
internal sealed record Period(long From)
{
    public long To { get; set; } = long.MaxValue;

    public bool Contains(long timestamp) => From <= timestamp && timestamp <= To;
}

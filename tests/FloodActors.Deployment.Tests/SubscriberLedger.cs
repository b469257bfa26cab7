using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// Judges one subscriber by the rules in <c>docs/concepts/guarantees.md</c>. A subscriber comprises all its runs under
/// one node name. A consumer group is one subscriber.
/// </summary>
internal sealed class SubscriberLedger(Ledger ledger, string name, List<SubscriberRun> runs)
{
    /// <summary>A notice can follow its loss by about ten seconds, and by more on a busy machine.</summary>
    private static readonly long s_noticeDelay = 15 * Stopwatch.Frequency;

    /// <summary>A message's age loses up to 17 ms at each of at most three hops.</summary>
    private static readonly long s_ageRounding = 3 * 17 * Stopwatch.Frequency / 1_000;

    private readonly Subscriber _subscriber = runs[0].Subscriber;
    private readonly Consumption _consumption = runs[0].Consumption;

    private bool IsGroup => _consumption == Consumption.Group;

    private bool IsLive => _subscriber.Form.Traits.HasFlag(Traits.Live);

    private IEnumerable<Publish> Published => ledger.Runs.SelectMany(PublishedBy);

    /// <inheritdoc cref="Ledger.FindMissing"/>
    public IEnumerable<string> FindMissing(long publishedBefore)
    {
        var since = IsGroup ? 0 : runs.Min(run => run.SubscribedAt);
        var handled = OrdersHandledBy(runs);
        var missing = ledger.Runs.SelectMany(SurvivingPublishes)
            .Where(publish => publish.At > since && publish.At < publishedBefore && !handled.Contains(publish.Order))
            .Where(publish => !runs.Any(run => HasOverloadNotice(run, publish) || EndedBeforeHandling(run, publish)))
            .Where(publish => !WasToldOfRestart(publish) && (!IsLive || WasConnectedFor(publish)))
            .Select(publish => publish.Order).ToList();
        if (missing.Count > 0) yield return $"{name} did not handle {Order.Describe(missing)}.";
    }

    /// <inheritdoc cref="Ledger.FindViolations"/>
    public IEnumerable<string> FindViolations() => runs
        .SelectMany(run => FindViolations(run).Select(text => $"{name}, in {run.Process.Name}: {text}"))
        .Concat(FindRepeatedWork());

    private IEnumerable<string> FindViolations(SubscriberRun run)
    {
        if (Repeated(run.Calls).ToList() is [_, ..] duplicates)
            yield return $"The handler received {Order.Describe(duplicates)} twice.";

        // A process can end before it has reported its last publish.
        var digests = ledger.Runs.SelectMany(one => one.Published).ToDictionary(one => one.Order);
        var altered = run.Calls
            .Where(call => digests.TryGetValue(call.Order, out var sent)
                && (sent.Digest != call.Digest || sent.Topic != _subscriber.Topic))
            .Select(call => call.Order).ToList();
        if (altered.Count > 0)
            yield return $"The handler received {Order.Describe(altered)} with another topic, body or headers.";

        var reordered = run.Calls.Where(call => !call.IsLate && !MayHideLate(call)).Select(call => call.Order)
            .GroupBy(order => IsGroup ? order.OrderingKey() : order.Publisher)
            .SelectMany(orders => orders.Zip(orders.Skip(1)))
            .Where(pair => pair.Second.Number < pair.First.Number).Select(pair => pair.Second).ToList();
        if (reordered.Count > 0) yield return $"The handler received {Order.Describe(reordered)} out of order.";

        var isSequential = !IsGroup && !IsLive && !_subscriber.Form.Traits.HasFlag(Traits.Pooled);
        if (isSequential && FindOvertakenCauses(run).ToList() is [_, ..] causes)
            yield return $"The handler received {Order.Describe(causes)} after a message that depends on it.";

        foreach (var (at, notice) in run.Notices)
        {
            var followsRestart = _subscriber.MayBeTold && run != runs[0]
                && (at - s_noticeDelay < run.SubscribedAt || !(at - s_noticeDelay > run.Process.ReadyAt));
            if (!followsRestart && !ledger.Overloads.Any(one => one.From < at && at - s_noticeDelay < one.To))
                yield return $"{notice} has no cause. It came {DescribeTime(at)}.";
        }

        string DescribeTime(long at) => at > run.Process.StoppingAt ? "during the stop"
            : at > run.Process.ReadyAt ? "while the node was ready" : "before the node was ready";

        // Only a message that was lost at first, or that a restarted node catches up on, can be late.
        bool MayHideLate(HandlerCall call) => _subscriber.Form.Traits.HasFlag(Traits.HidesLate)
            && digests.TryGetValue(call.Order, out var sent)
            && (IsInOverload(sent) || (run != runs[0] && !(sent.At > run.Process.ReadyAt)));
    }

    /// <summary>
    /// Finds messages that a run received after a message whose publisher had already handled them. Causal order does
    /// not cover messages that predate the run or may have been lost.
    /// </summary>
    private IEnumerable<Order> FindOvertakenCauses(SubscriberRun run)
    {
        var covered = Published.Where(publish => publish.At > run.SubscribedAt && !IsInOverload(publish))
            .Select(publish => publish.Order).ToHashSet();
        foreach (var publisher in ledger.Runs)
        {
            var publishedAt = PublishedBy(publisher).ToDictionary(publish => publish.Order, publish => publish.At);
            var handledAt = CounterpartsIn(publisher).SelectMany(one => one.Calls)
                .ToLookup(call => call.Order, call => call.At);
            var latestPublish = 0L;
            foreach (var (order, _, isLate, _) in run.Calls)
            {
                if (!isLate && covered.Contains(order) && handledAt[order].Any(at => at < latestPublish))
                    yield return order;
                latestPublish = Math.Max(latestPublish, publishedAt.GetValueOrDefault(order));
            }
        }
    }

    /// <summary>Finds messages that the subscriber repeated in another run.</summary>
    private IEnumerable<string> FindRepeatedWork()
    {
        var duringFailures = ledger.Runs.SelectMany(run => run.BegunPublishes)
            .Where(publish => ledger.Failures.Any(failure => failure.Contains(publish.At))).Select(one => one.Order);
        var repeated = _consumption switch
        {
            Consumption.Durable when _subscriber.MaxRepeats == 0 =>
                Repeated(runs.Where(run => run.Process.Kill is null).SelectMany(run => run.Calls)),
            Consumption.Group => Repeated(runs.SelectMany(run => run.Calls)).Except(duringFailures),
            _ => runs.SelectMany(ExcessRepeatsOf),
        };
        if (repeated.ToList() is not [var first, ..] orders) yield break;
        var calls = runs.SelectMany(run => run.Calls.Where(call => call.Order == first)
            .Select(call => (run.Process.Name, call.At))).OrderBy(call => call.At).ToList();
        yield return $"{name} repeated {Order.Describe(orders)}. The first ran in "
            + $"{string.Join(" and ", calls.Select(call => call.Name))}, within "
            + $"{Stopwatch.GetElapsedTime(calls[0].At, calls[^1].At).TotalSeconds:F1} s.";
    }

    /// <summary>Returns what a run repeated after a graceful restart, if that is more than it may.</summary>
    private List<Order> ExcessRepeatsOf(SubscriberRun run, int index)
    {
        if (index == 0 || runs[index - 1].Process.Kill is not null) return [];
        var finished = runs[..index].SelectMany(earlier => earlier.Calls
            .Where(call => !(_subscriber.RunsDuringLeave && call.At > earlier.Process.StoppingAt)));
        var repeats = OrdersHandledBy([run]).Intersect(finished.Select(call => call.Order)).ToList();
        if (IsLive) repeats.RemoveAll(order => MayHaveBeenInTransit(order, run));
        return repeats.Count > run.Subscriber.MaxRepeats ? repeats : [];
    }

    /// <summary>
    /// Returns true if a node may have taken a message from before its start for a new one. The error is at most the
    /// message's transit time, which lies between the node's start and the call.
    /// </summary>
    private bool MayHaveBeenInTransit(Order order, SubscriberRun run)
    {
        var start = run.Process.StartedAt;
        var maxError = run.Calls.First(call => call.Order == order).At - start + s_ageRounding;
        return Published.Any(publish => publish.Order == order && start - publish.At <= maxError);
    }

    /// <summary>Returns true if a run subscribed before a publish, and still runs or has handled a later one.</summary>
    private bool WasConnectedFor(Publish publish) => runs.Any(run => run.SubscribedAt < publish.At
        && (run.Process is { StoppingAt: null, Kill: null } || HasHandledSuccessor(run, publish)));

    private IEnumerable<Publish> PublishedBy(NodeRun run) => run.Published.Where(one => one.Topic == _subscriber.Topic);

    private IEnumerable<SubscriberRun> CounterpartsIn(NodeRun run) =>
        run.Subscribers.Where(one => one.Subscriber.Name == _subscriber.Name);

    /// <summary>Omits the last messages of a killed process, unless a survivor has seen them.</summary>
    private IEnumerable<Publish> SurvivingPublishes(NodeRun run)
    {
        if (run.Kill is not { } kill) return PublishedBy(run);
        var replicated = OrdersHandledBy(ledger.Runs.Where(other => other.Kill != kill).SelectMany(CounterpartsIn));
        return PublishedBy(run).Where(publish => publish.At < kill.From || replicated.Contains(publish.Order));
    }

    private bool IsInOverload(Publish publish) => ledger.Overloads.Any(overload => overload.Contains(publish.At));

    private bool HasOverloadNotice(SubscriberRun run, Publish publish) =>
        IsInOverload(publish) && run.WasToldOfOverloadAfter(publish.At);

    /// <summary>
    /// Returns true if the message may have been in the backlog of a killed plain subscriber, or if its node stopped
    /// for good.
    /// </summary>
    private bool EndedBeforeHandling(SubscriberRun run, Publish publish) =>
        ((publish.At < run.Process.Kill?.To && _consumption == Consumption.Plain)
            || (publish.At >= run.Process.RetiredAfter && !IsGroup))
        && !HasHandledSuccessor(run, publish);

    /// <summary>Returns true if a subscriber that need not resume was told of a loss between two runs.</summary>
    private bool WasToldOfRestart(Publish publish)
    {
        var next = runs.FindIndex(run => run.SubscribedAt > publish.At);
        if (!_subscriber.MayBeTold || next < 1 || HasHandledSuccessor(runs[next - 1], publish)) return false;
        return runs[next - 1].Process.Kill is not null
            || runs[next - 1].WasToldAfter(publish.At) || runs[next].WasToldAfter(0);
    }

    private static bool HasHandledSuccessor(SubscriberRun run, Publish publish) => run.Calls.Any(
        call => call.Order.Number > publish.Order.Number && call.Order.Publisher == publish.Order.Publisher);

    private static HashSet<Order> OrdersHandledBy(IEnumerable<SubscriberRun> runs) =>
        [.. runs.SelectMany(run => run.Calls).Select(call => call.Order)];

    private static IEnumerable<Order> Repeated(IEnumerable<HandlerCall> calls) =>
        calls.CountBy(call => call.Order).Where(count => count.Value > 1).Select(count => count.Key);
}

namespace FloodActors.Deployments;

/// <summary>Holds what the publishers and handlers of one flood saw, and judges each subscriber.</summary>
internal sealed class Ledger
{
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

    /// <summary>The failures in which a node kept running, or was frozen, but could not hear the others.</summary>
    public List<Period> Isolations { get; } = [];

    private IEnumerable<SubscriberLedger> Subscribers => Runs.SelectMany(run => run.Subscribers)
        .GroupBy(run => $"{run.Subscriber.Name} ({run.Subscriber.Form})"
            + (run.Consumption == Consumption.Group ? "" : $" of node {run.Process.Node}"))
        .Select(runs => new SubscriberLedger(this, runs.Key, [.. runs]));

    /// <summary>Describes the messages from before a time that are neither handled nor covered by a notice.</summary>
    public IEnumerable<string> FindMissing(long publishedBefore) =>
        Subscribers.SelectMany(subscriber => subscriber.FindMissing(publishedBefore));

    /// <summary>Describes the violations of the rules that no later handler call can satisfy.</summary>
    public IEnumerable<string> FindViolations() => Runs
        .SelectMany(run => run.Violations.Distinct().Select(text => $"{run.Name}: {text}"))
        .Concat(Subscribers.SelectMany(subscriber => subscriber.FindViolations()));
}

/// <summary>A span of time. An event's period lasts from the settled state before it to the one after it.</summary>
internal sealed record Period(long From)
{
    public long To { get; set; } = long.MaxValue;

    public bool Contains(long timestamp) => From <= timestamp && timestamp <= To;
}

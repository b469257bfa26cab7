using System.Diagnostics;
using System.Diagnostics.Metrics;
using FloodActors.Nodes;

namespace FloodActors.Diagnostics;

/// <summary>
/// Provides gauges for durable subscriptions. A node may have tens of thousands of them, so only those with dead
/// letters or the oldest backlog are measured. The selection is refreshed every few seconds.
/// </summary>
internal sealed class SubscriberGauges(Func<FloodServices?> services)
{
    /// <summary>The maximum number of subscriptions with their own time series.</summary>
    private const int MaxSeries = 100;

    /// <summary>
    /// The measured subscriptions are chosen again after this many calls to <see cref="Publish"/>, which is called four
    /// times a second.
    /// </summary>
    private const int PublishesPerRefresh = 20;

    private IReadOnlyList<NamedSubscriber> _worst = [];
    private int _publishes;

    /// <summary>Periodically refreshes the selection of measured subscriptions. Called by the node's actor.</summary>
    public void Publish(Node node)
    {
        if (_publishes++ % PublishesPerRefresh != 0) return;
        Volatile.Write(ref _worst, [.. Worst(NamedSubscriber.AllOf(node), MaxSeries)]);
    }

    /// <summary>
    /// Ranks subscriptions with dead-lettered messages first, then by the age of the oldest unhandled message.
    /// </summary>
    public static IEnumerable<NamedSubscriber> Worst(IEnumerable<NamedSubscriber> all, int max) => all
        .OrderByDescending(subscriber => subscriber.SetAside > 0)
        .ThenBy(subscriber => subscriber.Oldest ?? DateTimeOffset.MaxValue).Take(max);

    public IEnumerable<Measurement<long>> Each(TagList tags, Func<NamedSubscriber, long> read) =>
        Measure(Volatile.Read(ref _worst), tags, read);

    /// <summary>
    /// Measures the lag of the selected subscriptions. Consumer groups without a member on this node are omitted,
    /// because the node does not know their lag.
    /// </summary>
    public IEnumerable<Measurement<long>> Behind(TagList tags)
    {
        var all = Volatile.Read(ref _worst);
        var offsets = all.Select(one => (one.Name, one.Topic)).ToHashSet();
        return Measure(all.Where(one => !IsGroupWithoutMember(one)), tags, one => one.Behind);

        // A consumer group without a local member can have two offsets here: one that protects its messages from
        // retention, and an inactive one that a stopped member left under the group's own name.
        bool IsGroupWithoutMember(NamedSubscriber one) =>
            one.Name.StartsWith(ConsumerGroupKeyFormat.OffsetPrefix, StringComparison.Ordinal)
            || (!one.IsPresent && offsets.Contains((ConsumerGroupKeyFormat.OffsetPrefix + one.Name, one.Topic)));
    }

    private IEnumerable<Measurement<long>> Measure(
        IEnumerable<NamedSubscriber> subscribers, TagList tags, Func<NamedSubscriber, long> read) =>
        subscribers.Select(subscriber =>
        {
            if (!subscriber.IsPresent && services()?.Retention is { } groups)
                subscriber = groups.WithLag(subscriber) with { DueAt = groups.DueAt(subscriber) };
            var own = tags;
            own.Add(FloodDiagnostics.SubscriberTag, subscriber.Name);
            own.Add(FloodDiagnostics.TopicTag, subscriber.Topic ?? "");
            return new Measurement<long>(read(subscriber.SinceDue()), own);
        });
}

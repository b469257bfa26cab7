using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace FloodActors.Diagnostics;

/// <summary>Counts rare events for each subscription. The metrics are created at the first event.</summary>
internal sealed class SubscriberCounter
{
    private static readonly Meter Meter = new(FloodDiagnostics.MeterName);

    private readonly ConditionalWeakTable<NodeDiagnostics, NodeCounts> _nodes = [];

    private SubscriberCounter(string name, string unit, string description) =>
        Meter.CreateObservableCounter(name, Measure, unit, description);

    public static SubscriberCounter Lost { get; } = new(
        "flood.subscriber.lost", "{message}",
        "Messages that retention deleted before a durable subscription or consumer group had handled them.");

    public static SubscriberCounter Postponed { get; } = new(
        "flood.subscriber.postponed", "{call}",
        "Handler calls that postponed a durable subscription's message without spending an attempt.");

    public void Add(NodeDiagnostics node, TagList tags, string subscriber, string? topic, long amount) =>
        _nodes.GetValue(node, _ => new NodeCounts(tags, [])).Counts
            .AddOrUpdate((subscriber, topic ?? ""), amount, (_, count) => count + amount);

    private IEnumerable<Measurement<long>> Measure() =>
        from node in _nodes
        from count in node.Value.Counts
        select new Measurement<long>(
            count.Value,
            [
                .. node.Value.Tags, new(FloodDiagnostics.SubscriberTag, count.Key.Name),
                new(FloodDiagnostics.TopicTag, count.Key.Topic),
            ]);

    private sealed record NodeCounts(TagList Tags, ConcurrentDictionary<(string Name, string Topic), long> Counts);
}

using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;
using FloodActors.Presence;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Counts, for each consumer, the steps that a flood's inbox skips because they have a receipt. Each counter is
/// published with the value zero from the start. Otherwise its first sample would be 1, and a monitoring system would
/// not see that as an increase.
/// </summary>
internal sealed class InboxMetrics
{
    private static readonly Meter Meter = new(FloodDiagnostics.MeterName);
    private static readonly ConcurrentDictionary<InboxMetrics, KeyValuePair<string, object?>[]> Running = new();

    private readonly ConcurrentDictionary<string, long> _duplicates = new();

    static InboxMetrics() => Meter.CreateObservableCounter(
        "flood.inbox.duplicates",
        () => from inbox in Running
              from count in inbox.Key._duplicates
              select new Measurement<long>(count.Value, [.. inbox.Value, new("flood.consumer", count.Key)]),
        "{message}", "Messages and steps that an inbox has skipped, because they had a receipt.");

    public void Start(Flood flood, IEnumerable<string> consumers)
    {
        foreach (var consumer in consumers) _duplicates.TryAdd(consumer, 0);
        Running[this] = ReachableNodesGauge.TagsOf(flood);
    }

    public void Stop() => Running.TryRemove(this, out _);

    public void OnDuplicate(string consumer) => _duplicates.AddOrUpdate(consumer, 1, (_, count) => count + 1);
}

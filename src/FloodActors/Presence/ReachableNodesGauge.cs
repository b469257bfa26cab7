using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FloodActors.Diagnostics;

namespace FloodActors.Presence;

/// <summary>Publishes the metric <c>flood.nodes</c> under the library's meter name.</summary>
internal static class ReachableNodesGauge
{
    private static readonly ConcurrentDictionary<PresenceService, KeyValuePair<string, object?>[]> Services = new();

    private static readonly Meter Meter = new(FloodDiagnostics.MeterName);

    static ReachableNodesGauge() => Meter.CreateObservableGauge(
        "flood.nodes", () => Services.Select(service => new Measurement<int>(service.Key.Nodes.Count, service.Value)),
        "{node}", "Nodes of the flood that can be reached, this one included.");

    /// <summary>Returns the tags of the presence and group metrics, which carry the node's advertised name.</summary>
    public static KeyValuePair<string, object?>[] TagsOf(Flood flood) =>
        [new("flood.name", flood.Actor.Path.Name), new("flood.node", PresenceService.NameOf(flood))];

    public static void Add(PresenceService presence, Flood flood) => Services[presence] = TagsOf(flood);

    public static void Remove(PresenceService presence) => Services.TryRemove(presence, out _);
}

using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// The statistics that follow a node's counters. The counters come from <see cref="CounterInfo.All"/>, so the whole
/// answer is a <see cref="JsonObject"/>, whose names are derived from the library's property names.
/// </summary>
internal sealed record StatsJson(
    int Peers, int LogCount, long LogBytes, long RetainedBytes, int Seen, int AppendsWaiting, int Keys, long KeyBytes,
    long Spared, bool IsCaughtUp, Dictionary<string, long> Rejected, StoreJson? Store)
{
    public static JsonObject Of(FloodStats stats)
    {
        var rest = new StatsJson(
            stats.Peers, stats.LogCount, stats.LogBytes, stats.RetainedBytes, stats.Seen, stats.AppendsWaiting,
            stats.Keys, stats.KeyBytes, stats.Spared, stats.IsCaughtUp,
            stats.Rejected.ToDictionary(rejected => NameOf(rejected.Key.ToString()), rejected => rejected.Value),
            stats.Store is { } store
                ? new(
                    store.Messages, store.Bytes, store.Unsaved, (long)store.Behind.TotalMilliseconds,
                    AdminJson.Time(store.Oldest), store.Failure)
                : null);
        var all = JsonSerializer.SerializeToNode(rest, AdminJson.Default.StatsJson)!.AsObject();
        foreach (var (index, counter) in CounterInfo.All.Index())
            all.Insert(index, NameOf(counter.Name), counter.Read(stats));
        return all;
    }

    /// <summary>Lists the numbers of the node, and those of its store with the prefix <c>store.</c>.</summary>
    public static IEnumerable<(string Name, long Value)> NumbersIn(JsonObject stats) =>
        stats.Where(field => field.Value?.GetValueKind() == JsonValueKind.Number)
            .Select(field => (field.Key, (long)field.Value!))
            .Concat(stats["store"] is JsonObject store
                ? NumbersIn(store).Select(part => ($"store.{part.Name}", part.Value)) : []);

    /// <summary>Converts a property name to its JSON name.</summary>
    public static string NameOf(string name) => JsonNamingPolicy.CamelCase.ConvertName(name);
}

[JsonIgnore(Condition = Never)]
internal sealed record StoreJson(
    long Messages, long Bytes, long Unsaved, long BehindMs, string? Oldest, string? Failure);

using FloodActors.Topics;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the application's maps and their values. The node's key quota bounds the work.</summary>
internal static class MapView
{
    /// <summary>The number of values of all maps that the dashboard shows at once.</summary>
    public const int MaxValues = 500;

    /// <summary>Returns the first values of any map whose key or topic contains a text.</summary>
    public static async Task<ValuesJson> FindValuesAsync(Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var (find, data) = (query.Find, await flood.DataAsync().WaitAsync(cancellation).ConfigureAwait(false));
        return new([.. data.Latest.Where(value => !value.IsRemoval && (IsIn(value.Topic) || IsIn(value.Key)))
            .Take(MaxValues).Select(value => MessageJson.EventOf(value, ListQuery.MaxPayloadBytes))]);

        bool IsIn(string? name) => name?.Contains(find, StringComparison.OrdinalIgnoreCase) == true;
    }

    public static async Task<MapsJson> ReadMapsAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var open = await flood.FindOpenMapsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var values = await flood.Invoke(node => node.State.Keys
                .Where(entry => !entry.IsRemoved && !ReservedTopics.Has(entry.Message.Header))
                .Select(entry => entry.Message).ToArray())
            .WaitAsync(cancellation).ConfigureAwait(false);
        var keys = values.CountBy(value => value.Topic!).ToDictionary();
        var found = keys.Keys.Union(open.Select(copies => copies.Key))
            .Where(name => name.Contains(query.Find, StringComparison.OrdinalIgnoreCase)).ToList();
        var (names, next) = query.PageOf(found, name => name);
        var maps = names.ConvertAll(name => new MapJson(
            name, keys.GetValueOrDefault(name), CountUndecodable(open[name]),
            open[name].FirstOrDefault()?.ValueType.Name));
        return new(maps, found.Count, next);
    }

    public static async Task<MapValuesJson> ReadValuesAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var topic = query.Topic ?? throw new ArgumentException("\"topic\" must name a map.");
        var (key, find, onlyUndecodable) = (query["key"], query.Find, query["undecodable"] == "true");
        var copies = (await flood.FindOpenMapsAsync().WaitAsync(cancellation).ConfigureAwait(false))[topic];
        var all = topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal) ? []
            : await flood.Invoke(node => node.State.Keys.Latest(topic)).WaitAsync(cancellation).ConfigureAwait(false);
        var found = Array.FindAll(all, value => (key is null || value.Key == key)
            && (!onlyUndecodable || ErrorOf(value) is not null) && MessageSearch.MatchesAnyPart(value, find));
        var (values, next) = query.PageOf(found, value => value.Key!);
        var maxBytes = key is null ? ListQuery.MaxPayloadBytes : int.MaxValue;
        var rows = values.ConvertAll(one => MessageJson.Of(one, maxBytes) with { Error = ErrorOf(one) });
        return new(rows, all.Length, found.Length, next);

        string? ErrorOf(FloodMessage value) =>
            copies.Select(map => map.Undecodable.GetValueOrDefault(value.Key!)).FirstOrDefault(why => why is not null);
    }

    /// <summary>Returns the first maps by name that have undecodable values, without reading any value.</summary>
    public static async Task<IReadOnlyList<UndecodableJson>> ReadUndecodableAsync(Flood flood) =>
    [
        .. (await flood.FindOpenMapsAsync().ConfigureAwait(false))
            .Select(copies => new UndecodableJson(copies.Key, CountUndecodable(copies))).Where(map => map.Count > 0)
            .OrderBy(map => map.Map, StringComparer.Ordinal).Take(ListQuery.DefaultLimit),
    ];

    private static int CountUndecodable(IEnumerable<IOpenMap> copies) =>
        copies.SelectMany(map => map.Undecodable.Keys).Distinct().Count();
}

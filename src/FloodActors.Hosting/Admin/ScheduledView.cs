using System.Globalization;
using System.Text.Json;
using FloodActors.Together.Scheduling;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the scheduled messages that are waiting, soonest first.</summary>
internal static class ScheduledView
{
    /// <summary>A search ends its page after this many bytes of messages.</summary>
    private const int MaxSearchedBytes = 32 << 20;

    public static async Task<Action<Utf8JsonWriter>> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var (topic, id, find, limit, after) = (query.Topic, query["id"], query.Find, query.Limit, query.After);
        var all = await flood.GetScheduledAsync(topic, id, cancellation).ConfigureAwait(false);
        var start = all.TakeWhile(one => string.CompareOrdinal(KeyOf(one), after) <= 0).Count();
        var maxBytes = id is null ? ListQuery.MaxPayloadBytes : int.MaxValue;
        List<ScheduledJson> found = [];
        var end = start;
        for (var bytes = 0L; end < all.Count && found.Count < limit && bytes < MaxSearchedBytes; end++)
        {
            var one = all[end];
            var message = flood.Preview(one.Kind, one.Header.ToArray(), one.Body);
            bytes += one.Header.Length + one.Body.Length;
            // The preview's origin is this node, whoever has scheduled the message.
            if (!one.Id.Contains(find, StringComparison.OrdinalIgnoreCase)
                && !MessageSearch.MatchesExceptOrigin(message, find)) continue;
            var payload = new PayloadJson(message, maxBytes);
            found.Add(new ScheduledJson(one.Topic, one.Id, AdminJson.Time(one.DueAt), one.Error, new(
                payload, payload.FullSize, NodeStateJsonWriter.KindOf(message),
                message.Headers is { Count: > 0 } headers ? headers : null, message.Trace?.TraceId.ToString())));
        }
        var problem = await FindProblemAsync(flood).WaitAsync(cancellation).ConfigureAwait(false);
        return json =>
        {
            json.WriteStartArray("scheduled");
            foreach (var row in found) NodeStateJsonWriter.Write(json, row);
            json.WriteEndArray();
            json.WriteNumber("total", all.Count);
            json.WriteString("next", end < all.Count ? ListQuery.CursorOf(KeyOf(all[end - 1])) : null);
            json.WriteNumber("scanned", end - start);
            json.WriteString("problem", problem);
        };
    }

    /// <summary>Describes what needs an operator, or returns null. It does not sort the schedule.</summary>
    public static Task<string?> FindProblemAsync(Flood flood) => MessageScheduler.FindProblemAsync(flood);

    /// <summary>
    /// Returns a key that sorts by due time, topic and id. A line feed is a safe separator, because no name contains a
    /// control character.
    /// </summary>
    private static string KeyOf(ScheduledMessage message) =>
        string.Create(CultureInfo.InvariantCulture, $"{message.DueAt.UtcTicks:x16}{message.Topic}\n{message.Id}");
}

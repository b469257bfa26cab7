using System.Globalization;
using FloodActors.ScheduledMessages;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the scheduled messages that are waiting, soonest first.</summary>
internal static class ScheduledView
{
    /// <summary>A search ends its page after this many bytes of messages.</summary>
    private const int MaxSearchedBytes = 32 << 20;

    public static async Task<ScheduleJson> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var (find, limit, after) = (query.Find, query.Limit, query.After);
        var all = await flood.Services.Schedule.ListAsync(query.Topic, query["id"], cancellation).ConfigureAwait(false);
        var page = ListPage<ScheduledMessage>.Scan(
            all.SkipWhile(one => string.CompareOrdinal(KeyOf(one), after) <= 0), one => ListQuery.CursorOf(KeyOf(one)),
            limit, Matches, (one => one.Header.Length + one.Body.Length, MaxSearchedBytes));
        var problem = await FindProblemAsync(flood).WaitAsync(cancellation).ConfigureAwait(false);
        var rows = page.Rows.ConvertAll(one => new ScheduledJson(
            one.Topic, one.Id, AdminJson.Time(one.DueAt), one.Error,
            ContentJson.Of(MessageJson.Of(PreviewOf(one), query.PayloadBytes))));
        return new(rows, all.Count, page.Next, page.Scanned, problem);

        FloodMessage PreviewOf(ScheduledMessage one) => flood.Preview(one.Kind, one.Header.ToArray(), one.Body);

        // The preview's origin is this node, whoever has scheduled the message.
        bool Matches(ScheduledMessage one) => one.Id.Contains(find, StringComparison.OrdinalIgnoreCase)
            || MessageSearch.MatchesExceptOrigin(PreviewOf(one), find);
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

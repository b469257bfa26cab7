using System.Globalization;
using System.Text;
using FloodActors.Storage;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists a node's newest messages, from its store or else from its catch-up window.</summary>
internal static class HistoryView
{
    /// <summary>
    /// The maximum number of log reads for one request. The scan halves a window that one read cannot cover, so the
    /// limit must let <see cref="FirstWindow"/> shrink to one position.
    /// </summary>
    private const int MaxReads = 32;

    private const int MaxBytesPerRead = 1 << 20;
    private const int FirstWindow = 256;

    public static async Task<HistoryJson> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var (id, find) = (query.MessageId, query.Find);
        var reader = flood.CreateLogReader(includesCatchUpWindow: true);
        var (first, end) = await reader.GetBoundsAsync(cancellation).ConfigureAwait(false);
        var range = new LogRangeQuery(first, Math.Min(end, query.Number("cursor") ?? end))
        {
            Topic = query.Topic is { } topic ? Encoding.UTF8.GetBytes(topic) : null, MaxBytes = MaxBytesPerRead,
        };
        // Use the position only if the requested message is there. Positions differ between nodes, and a load balancer
        // may have sent this request to another node than the previous one.
        if (id is not null && query.Number("position") is { } hint
            && await FirstFromAsync(hint).ConfigureAwait(false) is { } hinted && hinted.Id == id)
            range = range with { Before = hinted.Position + 1 };
        var (found, reached) = await ScanBackwardsAsync(
            reader, range, id is null ? query.Limit : 1, Matches, cancellation).ConfigureAwait(false);
        var oldest = await FirstFromAsync(reached).ConfigureAwait(false);
        var isDone = reached <= first || (id is not null && found.Count > 0);
        return new(
            found.ConvertAll(one => MessageJson.Of(one, query.PayloadBytes)),
            isDone ? null : reached.ToString(CultureInfo.InvariantCulture), range.Before - reached,
            AdminJson.Time(oldest?.Received), SourceOf(flood));

        bool Matches(FloodMessage message) => !ReservedTopics.Has(message.Header)
            && (id is null ? MessageSearch.MatchesAnyPart(message, find) : message.Id == id);

        async Task<FloodMessage?> FirstFromAsync(long position) => position >= end ? null
            : (await reader.ReadPageAsync(new(position, end) { MaxBytes = 1 }, cancellation).ConfigureAwait(false))
                .FirstFrom(position);
    }

    public static string SourceOf(Flood flood) => flood.Settings.StorePath.Length > 0 ? "store" : "memory";

    /// <summary>
    /// Returns the newest matches, and the position down to which the range was searched. The log can only be read
    /// forwards, so the scan uses windows, and adapts their length to what one bounded read covers.
    /// </summary>
    public static async Task<(List<FloodMessage> Found, long Reached)> ScanBackwardsAsync(
        RunningNodeLogReader reader, LogRangeQuery range, int limit, Func<FloodMessage, bool> matches,
        CancellationToken cancellation)
    {
        List<FloodMessage> found = [];
        var (reached, window) = (range.Before, (long)FirstWindow);
        for (var reads = 0; reads < MaxReads && reached > range.From; reads++)
        {
            var from = Math.Max(range.From, reached - window);
            var page = await reader.ReadPageAsync(range with { From = from, Before = reached }, cancellation)
                .ConfigureAwait(false);
            if (page.Next > from && page.Next < reached)
            {
                window = Math.Min(reached - page.Next, window / 2);
                continue;
            }
            found.AddRange(page.Messages.Reverse().Where(matches).Take(limit - found.Count));
            if (found.Count == limit) return (found, found[^1].Position);
            if (page.Messages.Sum(message => (long)message.AccountedSize) < MaxBytesPerRead / 2) window *= 2;
            reached = from;
        }
        return (found, reached);
    }
}

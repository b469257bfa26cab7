using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>Shows the state and history of one message in each consumer group of its topic.</summary>
internal static class JobStatusView
{
    /// <summary>
    /// Looks up the message whose id is in the query. If no message has that id, the status reports an unknown state;
    /// the method does not throw.
    /// </summary>
    public static async Task<JobStatusJson> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var id = query.MessageId ?? throw new ArgumentException("\"id\" is missing. Pass the id of a message.");
        var status = await new FloodJobClient(flood).GetStatusAsync(id, cancellation).ConfigureAwait(false);
        // Add the message's position in the log to the response. The history query scans only a limited part of the log
        // per request, so a client needs the position to fetch an old message with that query. FindAsync is cheap here,
        // because JobLogSearcher has cached the position during GetStatusAsync.
        var logged = status.PublishedAt is null || flood.Settings.StorePath.Length == 0
            ? null : await JobLogSearcher.Of(flood).FindAsync(id, cancellation).ConfigureAwait(false);
        return new(
            id.ToString(), logged?.Position, status.State, status.HasEnded, status.Topic, status.PublishedAt,
            status.DueAt, status.Groups, status.Note);
    }
}

using System.Text.Json;
using FloodActors.Jobs;
using FloodActors.Together.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>Shows the state and history of one message in each consumer group of its topic.</summary>
internal static class JobStatusView
{
    /// <summary>Writes the fields of a <see cref="JobStatus"/>. An id that is not found has an unknown state.</summary>
    public static async Task<Action<Utf8JsonWriter>> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var id = query.MessageId ?? throw new ArgumentException("\"id\" is missing. Pass the id of a message.");
        var status = await new FloodJobClient(flood).GetStatusAsync(id, cancellation).ConfigureAwait(false);
        // GetStatusAsync has just found the message, and the searcher remembers its position, so FindAsync does not
        // search the log again. A client needs that position to fetch an old message from the history query, which
        // scans only a limited part of the log per request.
        var logged = status.PublishedAt is null || flood.Settings.StorePath.Length == 0
            ? null : await JobLogSearcher.Of(flood).FindAsync(id, cancellation).ConfigureAwait(false);
        return json =>
        {
            json.WriteString("id", id.ToString());
            if (logged is not null) json.WriteNumber("position", logged.Position);
            NodeStateJsonWriter.Fields(json, status, JobJsonContext.Default.JobStatus);
        };
    }
}

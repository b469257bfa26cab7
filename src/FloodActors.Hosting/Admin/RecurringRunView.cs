using System.Globalization;
using System.Text;
using System.Text.Json;
using FloodActors.Jobs;
using FloodActors.Storage;
using FloodActors.Together.Jobs;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the retained runs of a recurring job, newest first. A run is a message of the job's topic.</summary>
internal static class RecurringRunView
{
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    public static async Task<Action<Utf8JsonWriter>> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var name = query["job"] ?? throw new ArgumentException("\"job\" is missing. Pass a recurring job's name.");
        var (limit, cursor) = (query.Limit, query.Number("cursor"));
        await RecurringJobStatus.FindAsync(flood, name, cancellation).ConfigureAwait(false);
        var reader = flood.CreateLogReader(includesCatchUpWindow: true);
        var (first, end) = await reader.GetBoundsAsync(cancellation).ConfigureAwait(false);
        var range = new LogRangeQuery(first, Math.Min(end, cursor ?? end))
        {
            Topic = Encoding.UTF8.GetBytes(RecurringJobStore.TopicOf(name)), IsSearch = true,
        };
        var (found, reached) = await HistoryView.ScanBackwardsAsync(reader, range, limit, _ => true, cancellation)
            .ConfigureAwait(false);
        // The status of an unfinished run is requested from the members of the job's consumer group, and a member may
        // not answer. The lookups run concurrently, so that their waits do not add up.
        var runs = await Task.WhenAll(found.Select(DescribeAsync)).ConfigureAwait(false);
        return json =>
        {
            NodeStateJsonWriter.Rows(json, "runs", runs);
            json.WriteString("next", reached <= first ? null : reached.ToString(CultureInfo.InvariantCulture));
            json.WriteString("source", HistoryView.SourceOf(flood));
        };

        async Task<RecurringRunJson> DescribeAsync(FloodMessage message)
        {
            JobLogSearcher.Of(flood).Remember(message);
            var whole = await new FloodJobClient(flood).GetStatusAsync(message.Id, cancellation).ConfigureAwait(false);
            var status = whole.Groups.FirstOrDefault(one => one.Group == name)
                ?? new JobGroupStatus(name, JobState.Unknown) { Note = whole.Note };
            return new RecurringRunJson(
                message.Id.ToString(), AdminJson.Time(JobOccurrence.TryRead(message)?.DueAt),
                status with { Failures = [.. status.Failures.TakeLast(1)] });
        }
    }
}

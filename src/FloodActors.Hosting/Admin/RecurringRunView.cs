using System.Globalization;
using System.Text;
using FloodActors.Groups;
using FloodActors.Jobs;
using FloodActors.Storage;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Lists the runs of a recurring job, newest first. Each run is a message on the job's topic, so the list has only the
/// runs whose messages are still in this node's log.
/// </summary>
internal static class RecurringRunView
{
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    public static async Task<RecurringRunsJson> ReadAsync(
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
        // Look up the statuses of all runs concurrently. For an unfinished run, the lookup asks the members of the
        // job's consumer group, and may have to wait for a member that does not answer. In sequence, those waits would
        // add up.
        var runs = await Task.WhenAll(found.Select(DescribeAsync)).ConfigureAwait(false);
        var next = reached <= first ? null : reached.ToString(CultureInfo.InvariantCulture);
        return new(runs, next, HistoryView.SourceOf(flood));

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

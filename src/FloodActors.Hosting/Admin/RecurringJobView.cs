using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the flood's recurring jobs by name.</summary>
internal static class RecurringJobView
{
    public static async Task<RecurringJobsJson> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var found = (await RecurringJobStatus.ListAsync(flood, cancellation).ConfigureAwait(false)).FindAll(job =>
            job.Group.Name.Contains(query.Find, StringComparison.OrdinalIgnoreCase)
            && (query["problems"] != "true" || job.Problem is not null));
        var (jobs, next) = query.PageOf(found, job => job.Group.Name);
        return new(jobs.ConvertAll(Describe), found.Count, next);
    }

    private static RecurringJobJson Describe(RecurringJobStatus job) => new(
        job.Group.Name, job.Group.Topic!, job.Schedule.Cron, job.Schedule.TimeZone, job.Group.Members.Count,
        AdminJson.Time(job.NextRun),
        job.LastRun is { } run
            ? new(
                AdminJson.Time(run.DueAt)!, AdminJson.Time(run.StartedAt)!, run.Node, job.Result!, run.Error,
                run.Id?.ToString())
            : null,
        PauseJson.Of(job.Group), job.Problem, new(job.Registered.Cron, job.Registered.TimeZone),
        job.Override is { Schedule: { } schedule, Since: var since }
            ? new(schedule.Cron, schedule.TimeZone, AdminJson.Time(since)!, UnsupportedMembers: []) : null,
        job.IsChangePending);
}

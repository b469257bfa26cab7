using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the flood's recurring jobs by name.</summary>
internal static class RecurringJobView
{
    public static async Task<Action<Utf8JsonWriter>> ReadAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var found = (await RecurringJobStatus.ListAsync(flood, cancellation).ConfigureAwait(false)).FindAll(job =>
            job.Group.Name.Contains(query.Find, StringComparison.OrdinalIgnoreCase)
            && (query["problems"] != "true" || job.Problem is not null));
        var (jobs, next) = query.PageOf(found, job => job.Group.Name);
        return json =>
        {
            AdminJson.WriteRecurringJobs(json, jobs.Select(Describe));
            json.WriteNumber("total", found.Count);
            json.WriteString("next", next);
        };
    }

    private static RecurringJobJson Describe(RecurringJobStatus job) => new(
        job.Group.Name, job.Group.Topic!, job.Schedule.Cron, job.Schedule.TimeZone, job.Group.Members.Count,
        AdminJson.Time(job.NextRun),
        job.LastRun is { } run
            ? new(
                AdminJson.Time(run.DueAt)!, AdminJson.Time(run.StartedAt)!, run.Node, job.Result!, run.Error,
                run.Id?.ToString())
            : null,
        job.Group.Pause is { } pause ? new(AdminJson.Time(pause.Since), AdminJson.Time(pause.Until)) : null,
        job.Problem, new(job.Registered.Cron, job.Registered.TimeZone),
        job.Override is { Schedule: { } schedule, Since: var since }
            ? new(schedule.Cron, schedule.TimeZone, AdminJson.Time(since)!, []) : null,
        job.IsChangePending);
}

internal sealed record RecurringJobJson(
    string Name, string Topic, string Cron, string TimeZone, int Instances, string? NextRun,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JobRunJson? LastRun,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PauseJson? Pause, string? Problem,
    JobScheduleJson Registered,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JobOverrideJson? Override,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool ChangePending);

internal sealed record JobRunJson(
    string DueAt, string StartedAt, string Node, string Result, string? Error, string? Id);

internal sealed record JobScheduleJson(string Cron, string TimeZone);

internal sealed record JobOverrideJson(
    string Cron, string TimeZone, string Since, IReadOnlyList<string> UnsupportedMembers);

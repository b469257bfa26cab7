using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Admin;

/// <summary>Lists the flood's recurring jobs by name, and runs one at an operator's request.</summary>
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

    /// <summary>Publishes an extra occurrence, and returns its time. It refuses one that would have to wait.</summary>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">The job cannot run now.</exception>
    public static async Task<DateTimeOffset> TriggerAsync(Flood flood, string name)
    {
        var job = await FindAsync(flood, name, CancellationToken.None).ConfigureAwait(false);
        var refusal = !job.HasInstances ? "has no running instance"
            : job.Group.Pause is not null ? "is paused. Resume it first"
            : job.Group.Lag > 0 ? "has a run that is in progress or awaits a retry. 'flood jobs' shows it"
            : null;
        if (refusal is not null) throw new InvalidOperationException($"The recurring job '{name}' {refusal}.");
        await new JobOccurrence(name, job.Now).PublishAsync(flood, CancellationToken.None).ConfigureAwait(false);
        return job.Now;
    }

    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    public static async Task<RecurringJobStatus> FindAsync(Flood flood, string name, CancellationToken cancellation) =>
        (await RecurringJobStatus.ListAsync(flood, cancellation).ConfigureAwait(false))
            .Find(one => one.Group.Name == name) ?? throw new KeyNotFoundException(
                $"This node knows no recurring job '{TerminalSanitizer.Of(name)}'. 'flood recurring' lists the jobs.");

    private static RecurringJobJson Describe(RecurringJobStatus job) => new(
        job.Group.Name, job.Group.Topic!, job.Schedule.Cron, job.Schedule.TimeZone, job.Group.Members.Count,
        AdminJson.Time(job.Schedule.Next)!,
        job.LastRun is { } run
            ? new(AdminJson.Time(run.DueAt)!, AdminJson.Time(run.StartedAt)!, run.Node, job.Result!, run.Error) : null,
        job.Group.Pause is { } pause ? new(AdminJson.Time(pause.Since), AdminJson.Time(pause.Until)) : null,
        job.Problem);
}

internal sealed record RecurringJobJson(
    string Name, string Topic, string Cron, string TimeZone, int Instances, string NextRun,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JobRunJson? LastRun,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PauseJson? Pause, string? Problem);

internal sealed record JobRunJson(string DueAt, string StartedAt, string Node, string Result, string? Error);

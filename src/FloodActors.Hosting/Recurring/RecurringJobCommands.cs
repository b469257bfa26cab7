using System.Diagnostics;
using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Recurring;

/// <summary>The changes to a recurring job that C#, the HTTP API and the CLI share. They work on any node.</summary>
internal static class RecurringJobCommands
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Publishes an extra occurrence, unless the job could not start that run now.</summary>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">The job cannot run now.</exception>
    public static async Task<(MessageId Id, DateTimeOffset DueAt)> TriggerAsync(
        Flood flood, string name, CancellationToken cancellation)
    {
        var job = await RecurringJobStatus.FindAsync(flood, name, cancellation).ConfigureAwait(false);
        var refusal = !job.HasInstances ? "has no running instance"
            : job.Fence is { IsExcluded: true } fence ? $"cannot run here. {fence.Description.TrimEnd('.')}"
            : job.Group.Pause is not null ? "is paused. Resume it first"
            : !await TriggerArbiter.TryReserveAsync(flood, job, cancellation).ConfigureAwait(false)
                ? "has a run that is in progress or awaits a retry. 'flood jobs' shows it"
            : null;
        if (refusal is not null) throw new InvalidOperationException($"The recurring job '{name}' {refusal}.");
        // Runs with equal due times have the same message id. A test's stopped clock gives triggers equal times.
        for (var dueAt = job.Now; ; dueAt = dueAt.AddTicks(1))
        {
            var run = await new JobOccurrence(name, dueAt).PublishAsync(flood, cancellation).ConfigureAwait(false);
            if (run.IsNew) return (run.Id, dueAt);
        }
    }

    /// <summary>Writes a job's override, and waits until the job's task has applied it, or the time is up.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="job">The job.</param>
    /// <param name="schedule">The override; null to return to the schedule in the code.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task<RecurringJobStatus> OverrideAsync(
        Flood flood, RecurringJobStatus job, JobDefinitionDto? schedule, CancellationToken cancellation)
    {
        if (job.Fence is { IsStandby: true } fence)
            throw new InvalidOperationException($"An override would have no effect here. {fence.Description}");
        var name = job.Group.Name;
        // Keep the earlier time if the override is unchanged. A new time would skip an occurrence that is due now.
        if ((job.Override?.Schedule == schedule ? job.Override : new(job.Now, schedule)) is not { } change) return job;
        await new RecurringJobStore(flood, name).WriteAsync(change).WaitAsync(cancellation).ConfigureAwait(false);
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            job = await RecurringJobStatus.FindAsync(flood, name, cancellation).ConfigureAwait(false);
            if (!job.HasInstances || !job.IsChangePending || Stopwatch.GetElapsedTime(started) >= ChangeTimeout)
                return job;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }
}

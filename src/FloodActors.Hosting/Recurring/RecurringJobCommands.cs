using System.Diagnostics;
using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// The commands for a recurring job that the C# API, the HTTP API and the CLI share. They also work on a node that has
/// not registered the job.
/// </summary>
internal static class RecurringJobCommands
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Publishes an extra occurrence that is due now. Throws if the job cannot start that run now.</summary>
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
        // Runs with equal due times have the same message id, so the second would be dropped as a duplicate. That
        // happens when a test's clock stands still. Add a tick to the due time until the message is new.
        for (var dueAt = job.Now; ; dueAt = dueAt.AddTicks(1))
        {
            var run = await new JobOccurrence(name, dueAt).PublishAsync(flood, cancellation).ConfigureAwait(false);
            if (run.IsNew) return (run.Id, dueAt);
        }
    }

    /// <summary>
    /// Writes a job's override. If the job has a running instance, then waits until its
    /// <see cref="OccurrencePublisher"/> has applied the override, or <see cref="ChangeTimeout"/> has passed.
    /// </summary>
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
        // An override carries the time at which it was set, and only later occurrences run. If the override is
        // unchanged, keep its time, because a new time would skip an occurrence that is due now.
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

using System.Diagnostics;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Implements the commands for a recurring job, on behalf of the C# API, the HTTP API and the CLI. The commands also
/// work on a node that has not registered the job.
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
        // A run's message id is derived from its due time, so a second run with the same due time is dropped as a
        // duplicate. Due times repeat when a test's clock stands still. Add a tick until the message id is new.
        for (var dueAt = job.Now; ; dueAt = dueAt.AddTicks(1))
        {
            var run = await new JobOccurrence(name, dueAt).PublishAsync(flood, cancellation).ConfigureAwait(false);
            if (run.IsNew) return (run.Id, dueAt);
        }
    }

    /// <summary>
    /// Writes a job's override, which is a schedule that replaces the one in the application's code. If an instance is
    /// running the job, the method then waits until the job's <see cref="OccurrencePublisher"/> has applied the
    /// override, but no longer than <see cref="ChangeTimeout"/>.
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
        // An override records when it was set, and only its occurrences after that time run. If the caller sets the
        // same schedule again, keep the recorded time, because a later time could skip an occurrence that is due.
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

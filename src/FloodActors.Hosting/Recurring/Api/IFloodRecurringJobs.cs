namespace FloodActors.Jobs;

/// <summary>
/// Lists, triggers and reschedules the recurring jobs that any application of the flood has registered. For a named
/// flood, inject it as a keyed service. Just after the start, a call waits up to 10 seconds for this application's own
/// jobs and for the node's initial sync. Another application's job is unknown until that application has started once.
/// </summary>
public interface IFloodRecurringJobs
{
    /// <summary>Returns the flood's recurring jobs, ordered by name.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    Task<IReadOnlyList<RecurringJobInfo>> ListAsync(CancellationToken cancellation = default);

    /// <summary>Runs a job now, in addition to its schedule. The call does not wait for the run.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellation">Cancels the wait. The job may still run.</param>
    /// <returns>The id of the run, for <see cref="IFloodJobs.GetStatusAsync"/> and its other methods.</returns>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">
    /// The job is paused, has an unfinished run, or has no running instance.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the run.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the run.</exception>
    Task<MessageId> TriggerAsync(string name, CancellationToken cancellation = default);

    /// <summary>
    /// Sets an override: a schedule that applies instead of the one in the job's code, until
    /// <see cref="RemoveOverrideAsync"/> is called. The override survives deployments. The job next runs at the new
    /// schedule's first occurrence after this call.
    /// </summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cron">An expression as in the job's registration.</param>
    /// <param name="timeZone">The expression's time zone; null for the one that the job's code has now.</param>
    /// <param name="cancellation">Cancels the wait. The change may still apply.</param>
    /// <returns>
    /// The job's state once it uses the new schedule. If that takes over 5 seconds, or no instance runs the job, the
    /// call returns anyway, and <see cref="RecurringJobInfo.IsChangePending"/> is true.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// The expression or the time zone is invalid, or the expression has another meaning in Quartz or AWS.
    /// </exception>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">
    /// The outbox has <c>KeepUntilFinished</c>, and an instance without a link to this one holds its lease.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">The change applies, but no store has confirmed it.</exception>
    Task<RecurringJobInfo> OverrideAsync(
        string name, string cron, string? timeZone = null, CancellationToken cancellation = default);

    /// <summary>
    /// Overrides a job's schedule with <c>@manual</c>, so that it runs only when it is triggered. A run that has begun
    /// continues. The occurrences that pass while the job is off never run.
    /// </summary>
    /// <inheritdoc cref="RemoveOverrideAsync"/>
    Task<RecurringJobInfo> TurnOffAsync(string name, CancellationToken cancellation = default);

    /// <summary>Returns a job to the schedule in its code, from the first occurrence after the call.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellation">Cancels the wait. The change may still apply.</param>
    /// <returns>
    /// The job's state once it uses the new schedule. If that takes over 5 seconds, or no instance runs the job, the
    /// call returns anyway, and <see cref="RecurringJobInfo.IsChangePending"/> is true.
    /// </returns>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">
    /// The outbox has <c>KeepUntilFinished</c>, and an instance without a link to this one holds its lease.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">The change applies, but no store has confirmed it.</exception>
    Task<RecurringJobInfo> RemoveOverrideAsync(string name, CancellationToken cancellation = default);
}

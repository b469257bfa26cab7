namespace FloodActors.Jobs;

/// <summary>
/// Lists, triggers and reschedules recurring jobs, including those of other applications in the same flood. Another
/// application's job is unknown until that application has started once. Just after this application has started, a
/// call waits up to 10 seconds for the node to register its own jobs and to receive its peers' jobs. For a flood other
/// than the default one, inject this service with the flood's name as the service key.
/// </summary>
public interface IFloodRecurringJobs
{
    /// <summary>Returns the flood's recurring jobs, ordered by name.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    Task<IReadOnlyList<RecurringJobInfo>> ListAsync(CancellationToken cancellation = default);

    /// <summary>Runs a job now, in addition to its schedule. The call does not wait for the run.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellation">Cancels the wait. The job may still run.</param>
    /// <returns>The run's id, with which <see cref="IFloodJobs"/> can inspect, cancel or retry the run.</returns>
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
    /// <param name="cron">A cron expression, in the syntax that <c>AddFloodRecurringJob</c> accepts.</param>
    /// <param name="timeZone">
    /// The expression's time zone; null for the zone with which the job is currently registered in the code.
    /// </param>
    /// <param name="cancellation">Cancels the wait. The change may still apply.</param>
    /// <returns>
    /// The job's state once it uses the new schedule. If that takes over 5 seconds, or no instance runs the job, the
    /// call returns anyway, and <see cref="RecurringJobInfo.IsChangePending"/> is true.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// The expression or the time zone is invalid, or the expression seems to be written for the cron dialect of Quartz
    /// or AWS, and would mean other times here than it does there.
    /// </exception>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">
    /// The change would have no effect, because the recurring jobs run on an instance that is not connected to this
    /// one. That happens if the application's outbox has <c>KeepUntilFinished</c>, and the other instance holds the
    /// lease (a lock in the outbox's database) that decides where the jobs run.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">
    /// The change is in effect, but no node has confirmed in time that it is saved on disk.
    /// </exception>
    Task<RecurringJobInfo> OverrideAsync(
        string name, string cron, string? timeZone = null, CancellationToken cancellation = default);

    /// <summary>
    /// Overrides a job's schedule with <c>@manual</c>, so that it runs only when it is triggered. A run that has begun
    /// continues. The occurrences that pass while the job is off never run.
    /// </summary>
    /// <inheritdoc cref="RemoveOverrideAsync"/>
    Task<RecurringJobInfo> TurnOffAsync(string name, CancellationToken cancellation = default);

    /// <summary>
    /// Removes a job's override, so that the schedule in the job's code applies again, starting with that schedule's
    /// first occurrence after this call.
    /// </summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellation">Cancels the wait. The change may still apply.</param>
    /// <returns>
    /// The job's state once it uses the new schedule. If that takes over 5 seconds, or no instance runs the job, the
    /// call returns anyway, and <see cref="RecurringJobInfo.IsChangePending"/> is true.
    /// </returns>
    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    /// <exception cref="InvalidOperationException">
    /// The change would have no effect, because the recurring jobs run on an instance that is not connected to this
    /// one. That happens if the application's outbox has <c>KeepUntilFinished</c>, and the other instance holds the
    /// lease (a lock in the outbox's database) that decides where the jobs run.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the change.</exception>
    /// <exception cref="TimeoutException">
    /// The change is in effect, but no node has confirmed in time that it is saved on disk.
    /// </exception>
    Task<RecurringJobInfo> RemoveOverrideAsync(string name, CancellationToken cancellation = default);
}

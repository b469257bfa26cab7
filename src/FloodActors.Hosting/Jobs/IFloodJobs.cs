using FloodActors.Hosting;

namespace FloodActors.Jobs;

/// <summary>
/// Enqueues the jobs that <c>AddFloodJob</c> has registered. It also inspects, cancels or retries a job, or any other
/// message that a consumer group handles. An enqueued job passes through the <see cref="IFloodPublishFilter"/>
/// services. Injecting this service does not start the flood's node. For a flood other than the default one, inject it
/// with the flood's name as the service key.
/// </summary>
public interface IFloodJobs
{
    /// <summary>
    /// Enqueues a job, which then runs on one of the instances that have its handler. Every call creates a new job. The
    /// call succeeds only if this node's store has saved the job. If a peer with a store is connected, the call also
    /// waits up to two seconds for that peer to save the job.
    /// </summary>
    /// <param name="job">
    /// The job's data, which is serialized during this call. Its class determines which registered job is enqueued.
    /// </param>
    /// <param name="cancellation">Cancels the wait for the job to be saved. The job may still run.</param>
    /// <typeparam name="TJob">
    /// The declared type. Its registration is used if the runtime class of the job is not registered.
    /// </typeparam>
    /// <returns>The job's id, which its handler sees as the message's id.</returns>
    /// <exception cref="InvalidOperationException">
    /// The class is not registered in this flood, or the caller is in a <c>TransactionScope</c> or an inbox step, which
    /// need <c>IFloodJobOutbox</c>.
    /// </exception>
    /// <exception cref="FloodRejectedException">The job was rejected, for example because it is too large.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the job.</exception>
    Task<MessageId> EnqueueAsync<TJob>(TJob job, CancellationToken cancellation = default);

    /// <summary>Like <see cref="EnqueueAsync"/>, but the job does not run before its due time.</summary>
    /// <inheritdoc cref="EnqueueAsync"/>
    /// <param name="job">
    /// The job's data, which is serialized during this call. Its class determines which registered job is enqueued.
    /// </param>
    /// <param name="dueAt">The earliest time to run the job. A past time means at once.</param>
    /// <param name="cancellation">Cancels the wait for the job to be saved. The job may still run.</param>
    Task<MessageId> ScheduleAsync<TJob>(TJob job, DateTimeOffset dueAt, CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodJobClient.GetStatusAsync"/>
    Task<JobStatus> GetStatusAsync(MessageId id, CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodJobClient.CancelAsync"/>
    Task<JobCommandResult> CancelAsync(MessageId id, string? group = null, CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodJobClient.RetryNowAsync"/>
    Task<JobCommandResult> RetryNowAsync(MessageId id, string? group = null, CancellationToken cancellation = default);
}

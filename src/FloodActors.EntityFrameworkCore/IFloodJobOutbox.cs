using FloodActors.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.Jobs;

/// <summary>
/// Enqueues jobs as part of a database transaction, by adding them to the outbox table of the current scope's
/// <see cref="DbContext"/>. The job's class must be registered with <c>AddFloodJob</c>. An application with several
/// outboxes injects <see cref="IFloodJobOutbox{TContext}"/> instead. Like the context, the service is not thread-safe.
/// </summary>
public interface IFloodJobOutbox
{
    /// <summary>
    /// Runs the publish filters, encodes the job, and adds a row to the context. The next <c>SaveChanges</c> inserts
    /// the row, and the job is enqueued after the commit. Every call creates a new job.
    /// </summary>
    /// <param name="job">
    /// The job, which is encoded by this call. Later changes to it, such as a database-generated key, are not sent.
    /// </param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    /// <typeparam name="TJob">
    /// The job's declared type. It selects the job's topic if no topic is registered for the job's runtime class.
    /// </typeparam>
    /// <returns>The id that the job will have.</returns>
    /// <exception cref="InvalidOperationException">The class is not registered in the outbox's flood.</exception>
    /// <exception cref="FloodRejectedException">
    /// The job can never be sent, for example because it is too large. No row was added.
    /// </exception>
    Task<MessageId> EnqueueAsync<TJob>(TJob job, CancellationToken cancellation = default);

    /// <summary>
    /// Like <see cref="EnqueueAsync"/>, but the job does not run before <paramref name="dueAt"/>. It is scheduled only
    /// once the context's transaction has committed.
    /// </summary>
    /// <inheritdoc cref="EnqueueAsync"/>
    /// <param name="job">The job, which is encoded now.</param>
    /// <param name="dueAt">The earliest time to run the job. A past time means at once.</param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    Task<MessageId> ScheduleAsync<TJob>(TJob job, DateTimeOffset dueAt, CancellationToken cancellation = default);
}

/// <summary>Enqueues jobs through the outbox of one context type.</summary>
/// <typeparam name="TContext">The type that was passed to <c>AddFloodOutbox</c>.</typeparam>
public interface IFloodJobOutbox<in TContext> : IFloodJobOutbox
    where TContext : DbContext
{
    /// <inheritdoc cref="IFloodOutbox{TContext}.For"/>
    IFloodJobOutbox For(TContext context);
}

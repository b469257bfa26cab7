using FloodActors.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.Jobs;

/// <summary>
/// Enqueues the jobs that <c>AddFloodJob</c> has registered, through the outbox of the current scope's
/// <see cref="DbContext"/>. An application with several outboxes injects <see cref="IFloodJobOutbox{TContext}"/>
/// instead. Like the context, the service is not thread-safe.
/// </summary>
public interface IFloodJobOutbox
{
    /// <summary>
    /// Runs the publish filters, encodes the job, and adds a row to the context. The next <c>SaveChanges</c> inserts
    /// the row, and the job is enqueued after the commit. Every call creates a new job.
    /// </summary>
    /// <param name="job">The job. Later changes, such as a key that the database generates, are not sent.</param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    /// <typeparam name="TJob">The declared type, which selects the topic if the job's own class has none.</typeparam>
    /// <returns>The id that the job will have.</returns>
    /// <exception cref="InvalidOperationException">The class is not registered in the outbox's flood.</exception>
    /// <exception cref="FloodRejectedException">
    /// The job can never be sent, for example because it is too large. No row was added.
    /// </exception>
    Task<MessageId> EnqueueAsync<TJob>(TJob job, CancellationToken cancellation = default);

    /// <summary>Like <see cref="EnqueueAsync"/>, but the commit schedules the job for its due time.</summary>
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

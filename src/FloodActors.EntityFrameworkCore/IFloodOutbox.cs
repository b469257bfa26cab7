using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Publishes messages through the outbox of the current scope's <see cref="DbContext"/>. An application with several
/// outboxes injects <see cref="IFloodOutbox{TContext}"/> instead. Like the context, the service is not thread-safe.
/// </summary>
public interface IFloodOutbox
{
    /// <summary>
    /// Runs the publish filters, encodes the value, and adds a row to the context. The next <c>SaveChanges</c> inserts
    /// the row, and the message is published after the commit. Every call creates a new message.
    /// </summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="value">The value. Later changes, such as a key that the database generates, are not sent.</param>
    /// <param name="options">The headers. The relay chooses the durability, so that option must be null.</param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    /// <typeparam name="T">The type of the topic's values, which selects the registered or default codec.</typeparam>
    /// <returns>The id that the message will have.</returns>
    /// <exception cref="FloodRejectedException">
    /// The message can never be sent, for example because it is too large. No row was added.
    /// </exception>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Like <see cref="PublishAsync"/>, but the commit schedules the message for its due time.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="value">The value, which is encoded now.</param>
    /// <param name="dueAt">The earliest time to publish the message. A past time means at once.</param>
    /// <param name="options">The id and the headers. The durability must be null.</param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    /// <returns>The id with which the message can be replaced or cancelled.</returns>
    /// <exception cref="FloodRejectedException">
    /// The message can never be sent, or the schedule is full. No row was added.
    /// </exception>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    Task<string> ScheduleAsync<T>(
        string topic, T value, DateTimeOffset dueAt, ScheduleOptions? options = null,
        CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} must implement {nameof(ScheduleAsync)}.");

    /// <summary>Adds a row to the context that cancels a scheduled message after the commit.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="id">The id that <c>ScheduleAsync</c> returned. An unknown id is not an error.</param>
    /// <param name="cancellation">Cancels the call before the row is added.</param>
    Task CancelScheduledAsync(string topic, string id, CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} must implement {nameof(CancelScheduledAsync)}.");
}

/// <summary>The outbox of one context type.</summary>
/// <typeparam name="TContext">The type that was passed to <c>AddFloodOutbox</c>.</typeparam>
public interface IFloodOutbox<in TContext> : IFloodOutbox
    where TContext : DbContext
{
    /// <summary>
    /// Returns the outbox of another instance than the scope's, such as one from an
    /// <see cref="IDbContextFactory{TContext}"/>. The filters still come from this scope.
    /// </summary>
    IFloodOutbox For(TContext context);
}

using System.Diagnostics.CodeAnalysis;

namespace FloodActors.Hosting;

/// <summary>
/// Publishes messages. Unlike <see cref="Flood"/>, this service can be replaced in a test, and resolving it starts no
/// node, so design-time tools can create a <c>DbContext</c> that takes it. A named flood has a keyed service.
/// Each message first passes the <see cref="IFloodPublishFilter"/> services.
/// </summary>
public interface IFloodPublisher
{
    /// <inheritdoc cref="FloodTopic{T}.PublishAsync(T, PublishOptions?, CancellationToken)"/>
    /// <param name="topic">The topic's name.</param>
    /// <param name="value">The value.</param>
    /// <param name="options">The headers, and the durability to wait for.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be published.</param>
    /// <typeparam name="T">The type of the topic's values, which selects the registered or default codec.</typeparam>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    Task<MessageId> PublishAsync<T>(
        string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default);

    /// <inheritdoc cref="FloodScheduleExtensions.ScheduleAsync"/>
    /// <param name="topic">The topic's name.</param>
    /// <param name="value">The value, which is encoded now.</param>
    /// <param name="dueAt">The earliest time to publish the message. A past time means at once.</param>
    /// <param name="options">The id, the headers and the durability.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be scheduled.</param>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    Task<string> ScheduleAsync<T>(
        string topic, T value, DateTimeOffset dueAt, ScheduleOptions? options = null,
        CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} must implement {nameof(ScheduleAsync)}.");

    /// <inheritdoc cref="FloodScheduleExtensions.CancelScheduledAsync"/>
    Task<bool> CancelScheduledAsync(string topic, string id, CancellationToken cancellation = default) =>
        throw new NotSupportedException($"{GetType().Name} must implement {nameof(CancelScheduledAsync)}.");
}

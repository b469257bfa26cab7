using FloodActors.Keys;

namespace FloodActors;

/// <summary>Scheduled messages.</summary>
public static class FloodScheduleExtensions
{
    /// <summary>
    /// Stores a message, which one node publishes at its due time. Until then, no subscriber sees it. Calls with the
    /// same id, due time and value create one message, as long as the nodes remember that they have published it.
    /// </summary>
    /// <param name="topic">The topic. Its flood needs a store.</param>
    /// <param name="value">The value, which is encoded now.</param>
    /// <param name="dueAt">The earliest time to publish the message. A past time means at once.</param>
    /// <param name="options">The id, the headers and the durability.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be scheduled.</param>
    /// <returns>The id with which the message can be replaced or cancelled.</returns>
    /// <exception cref="InvalidOperationException">The flood has no store, or uses sequence ids.</exception>
    /// <exception cref="FloodRejectedException">
    /// The message was rejected, for example because it is too large or the schedule is full.
    /// </exception>
    /// <exception cref="FloodDurabilityException">The durability was not reached.</exception>
    public static async Task<string> ScheduleAsync<T>(
        this FloodTopic<T> topic, T value, DateTimeOffset dueAt, ScheduleOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        var append = topic.PreparePublish(value, new PublishOptions { Headers = options?.Headers }, cancellation);
        var (id, change) = await topic.Flood.Services.Schedule.IssueAsync(topic.Name, append, dueAt, options?.Id)
            .WaitAsync(cancellation).ConfigureAwait(false);
        await topic.Flood.Services.Schedule.ApplyAsync(topic.Name, change, options?.Durability, cancellation)
            .ConfigureAwait(false);
        return id;
    }

    /// <summary>
    /// Cancels a scheduled message on all nodes. A message that becomes due before the cancellation has reached the
    /// publishing node is still published, whatever this call returns.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="id">The id that <c>ScheduleAsync</c> returned. An unknown id is not an error.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be cancelled.</param>
    /// <returns>True if this node had a waiting message with the id.</returns>
    /// <exception cref="InvalidOperationException">This node has no store, and has received no schedule.</exception>
    public static async Task<bool> CancelScheduledAsync(
        this Flood flood, string topic, string id, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        cancellation.ThrowIfCancellationRequested();
        var (change, wasWaiting) =
            await flood.Services.Schedule.IssueCancellationAsync(topic, id)
                .WaitAsync(cancellation).ConfigureAwait(false);
        await flood.Services.Schedule.ApplyAsync(topic, change, null, cancellation).ConfigureAwait(false);
        return wasWaiting;
    }
}

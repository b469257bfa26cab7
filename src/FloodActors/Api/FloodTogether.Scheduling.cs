using FloodActors.Keys;

namespace FloodActors;

/// <content>Scheduled messages.</content>
public static partial class FloodTogether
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
        var (id, change) = await topic.Flood.IssueScheduleAsync(topic.Name, append, dueAt, options?.Id)
            .WaitAsync(cancellation).ConfigureAwait(false);
        await ApplyScheduleChangeAsync(topic.Flood, topic.Name, change, options?.Durability, cancellation)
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
            await flood.IssueCancellationAsync(topic, id).WaitAsync(cancellation).ConfigureAwait(false);
        await ApplyScheduleChangeAsync(flood, topic, change, null, cancellation).ConfigureAwait(false);
        return wasWaiting;
    }

    /// <summary>Returns the waiting messages, ordered by due time, topic and id. Null matches any name.</summary>
    internal static async Task<IReadOnlyList<ScheduledMessage>> GetScheduledAsync(
        this Flood flood, string? topic = null, string? id = null, CancellationToken cancellation = default)
    {
        var messages = await flood.Invoke(node => node.State.Keys.Schedule.Messages.ToArray())
            .WaitAsync(cancellation).ConfigureAwait(false);
        return [.. messages.Where(one => (id is null || one.Id == id) && (topic is null || one.Topic == topic))
            .OrderBy(message => message.DueTicks)
            .ThenBy(message => message.Topic, StringComparer.Ordinal)
            .ThenBy(message => message.Id, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Adds, replaces or cancels a scheduled message, and throws unless that change reaches the
    /// <paramref name="required"/> durability. If that argument is null, the method also waits briefly for a peer's
    /// store, but throws only if this node's disk lacks the change. A node without a store skips the durability check.
    /// </summary>
    internal static async Task ApplyScheduleChangeAsync(
        Flood flood, string topic, ScheduleChange change, DurabilityLevel? required, CancellationToken cancellation)
    {
        var result = await AttemptAsync(required).ConfigureAwait(false);
        if (flood.Settings.StorePath.Length == 0) return;
        // The short default wait is meant for a peer. A slow local disk gets the usual timeout.
        if (required is null && !result.IsOnDisk)
            result = await AttemptAsync(DurabilityLevel.OnDisk).ConfigureAwait(false);
        FloodDurabilityException.ThrowIfNotReached(result, required ?? DurabilityLevel.OnDisk, topic);

        Task<Appended> AttemptAsync(DurabilityLevel? until) =>
            flood.ChangeScheduleAsync(change, until).WaitAsync(cancellation).OrThrow();
    }
}

using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Lets a consumer group manage its dead-letter queue itself, because it completes messages out of order and
/// on other nodes. The usual commands list and retry these dead letters too.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Adds a message to a subscription's dead-letter queue, or updates the reason if the message is already there.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="failed">The message and the reason for the failure.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <param name="isLogged">Whether the caller has already logged the failure.</param>
    /// <param name="ticks">The time at which the message was dead-lettered; 0 for now.</param>
    /// <returns>
    /// A task that completes when the node has recorded the entry. The entry is stored with the next write, no later
    /// than any subsequent append.
    /// </returns>
    /// <exception cref="InvalidOperationException">The node has no store.</exception>
    internal Task AddDeadLetterAsync(
        string name, SetAsideMessage failed, string? topic, bool isLogged = false, long ticks = 0)
    {
        CheckName(name);
        ArgumentNullException.ThrowIfNull(failed);
        _ = RequiredStore;
        return Invoke(node =>
        {
            var update = new DeadLetterUpdate(
                failed.Message, DeadLetterCause.Failed, failed.StoredReason, failed.Attempts)
            {
                Ticks = ticks, LastFailureTicks = failed.LastFailureTicks,
            };
            node.State.Subscribers.Durable.DeadLetters.Apply((name, topic), update, isLogged: isLogged);
            return true;
        });
    }

    /// <summary>
    /// Returns a subscription's dead-lettered message at a log position. Returns null if there is none, or if it is
    /// damaged, which is logged.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="position">A position from <see cref="DeadLetterPositionsAsync"/>.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <exception cref="InvalidOperationException">The node has no store.</exception>
    /// <exception cref="FloodStoreException">The store cannot be read.</exception>
    internal async Task<SetAsideMessage?> FindDeadLetterAsync(string name, long position, string? topic = null)
    {
        var store = RequiredStore;
        var query = new DeadLetterQuery(CheckName(name), topic) { Position = position };
        var which = new DeadLetterKey(position, "");
        // Check the changes that are not in the store yet first, because they are newer than the stored entries.
        var (unsaved, _) = await UnsavedDeadLettersAsync(name, topic).ConfigureAwait(false);
        var found = unsaved.LastOrDefault(entry => entry.Which == which);
        found ??= (await SetAsideMessage.ReadAsync(store, query, LogDamagedDeadLetter).ConfigureAwait(false))
            .FirstOrDefault(entry => entry.Which == which);
        return found is null or { Cause: DeadLetterCause.None } ? null : SetAsideMessage.Of(found);
    }

    /// <summary>Removes a handled or discarded message from a subscription's dead-letter queue.</summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="position">A position from <see cref="DeadLetterPositionsAsync"/>.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    internal Task RemoveDeadLetterAsync(string name, long position, string? topic = null)
    {
        CheckName(name);
        return Invoke(node =>
        {
            node.State.Subscribers.Durable.DeadLetters.Drop((name, topic), new DeadLetterKey(position, ""));
            return true;
        });
    }

    /// <summary>
    /// Returns the log positions of the messages in a subscription's dead-letter queue. The value for a position is
    /// true if a retry of that message was requested.
    /// <para>
    /// A consumer that manages its own dead letters polls this method for retry requests. Adding the message again with
    /// <see cref="AddDeadLetterAsync"/> clears the request.
    /// </para>
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    internal Task<IReadOnlyDictionary<long, bool>> DeadLetterPositionsAsync(string name, string? topic = null)
    {
        CheckName(name);
        return Invoke<IReadOnlyDictionary<long, bool>>(
            node => node.State.Subscribers.Durable.DeadLetters.Of((name, topic))
            .Where(entry => entry.Key.IsLogMessage)
            .ToDictionary(entry => entry.Key.Position, entry => entry.Value == DeadLetterCause.Asked));
    }
}

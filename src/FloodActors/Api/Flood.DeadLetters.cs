using System.Collections.Concurrent;
using System.ComponentModel;
using Akka.Event;
using FloodActors.Storage;

namespace FloodActors;

/// <content>The dead-letter queues of durable subscriptions.</content>
public sealed partial class Flood
{
    private readonly ConcurrentDictionary<string, bool> _loggedDeadLetterDefects = [];

    private IMessageStore RequiredStore =>
        _shared.Store ?? throw new InvalidOperationException("This node has no store: set flood.store.path.");

    /// <summary>
    /// Lists a durable subscription's dead-letter queue, oldest first. The queue holds messages that were undecodable
    /// or failed <see cref="SubscriberOptions.Attempts"/> times. A damaged dead letter is omitted and logged.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <exception cref="InvalidOperationException">The node has no store.</exception>
    /// <exception cref="FloodStoreException">The store cannot be read.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<SetAsideMessage>> SetAsideAsync(string name, string? topic = null) =>
        ListDeadLettersAsync(name, topic, int.MaxValue);

    /// <summary>Lists a durable subscription's oldest dead letters, and reads no more pages than they need.</summary>
    internal async Task<IReadOnlyList<SetAsideMessage>> ListDeadLettersAsync(string name, string? topic, int limit)
    {
        var store = RequiredStore;
        // The changes that are not in the store yet are applied last, because they are newer than the stored entries.
        var (unsaved, discarded) = await UnsavedDeadLettersAsync(name, topic).ConfigureAwait(false);
        // Exclude dead letters that the user has discarded but that are still in the store. A null id in the set stands
        // for a request to discard all of them.
        if (discarded.Contains(null)) return [];
        // Each pending change may remove one of the stored entries.
        var wanted = (long)limit + unsaved.Length + discarded.Count;
        var query = new DeadLetterQuery(CheckName(name), topic);
        var stored = await SetAsideMessage.ReadAsync(store, query, LogDamagedDeadLetter, wanted).ConfigureAwait(false);
        var all = new OrderedDictionary<DeadLetterKey, DeadLetterEntry>();
        foreach (var deadLetter in stored.Concat(unsaved))
        {
            if (deadLetter.Cause == DeadLetterCause.None) all.Remove(deadLetter.Which);
            else all[deadLetter.Which] = deadLetter;
        }
        return [.. all.Values.Select(SetAsideMessage.Of).Where(one => !discarded.Contains(one.Message.Id)).Take(limit)];
    }

    /// <summary>
    /// Redelivers a subscription's dead-lettered messages, immediately or when the subscription next starts. The CLI
    /// equivalent is <c>flood retry</c>.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <param name="message">The id of a single message; null for all.</param>
    /// <returns>False if the dead-letter queue is empty.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<bool> RetryAsync(string name, string? topic = null, MessageId? message = null) =>
        SubmitDeadLetterCommand(name, topic, message, DeadLetterCause.Asked);

    /// <summary>Discards a subscription's dead-lettered messages, so that they are never redelivered.</summary>
    /// <inheritdoc cref="RetryAsync"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<bool> DiscardAsync(string name, string? topic = null, MessageId? message = null) =>
        DiscardEverywhereAsync(CheckName(name), topic, message);

    /// <summary>Discards dead letters in this node's store and, if they are a group's, on the other nodes.</summary>
    private async Task<bool> DiscardEverywhereAsync(string name, string? topic, MessageId? message)
    {
        MessageId[] ids = !await IsGroupAsync(name, topic).ConfigureAwait(false) ? []
            : message is null ? [.. (await SetAsideAsync(name, topic).ConfigureAwait(false)).Select(e => e.Message.Id)]
            : await CountDeadLettersAsync(name, topic, message).ConfigureAwait(false) > 0 ? [message.Value] : [];
        var hadAny = await SubmitDeadLetterCommand(name, topic, message, DeadLetterCause.None).ConfigureAwait(false);
        // Replicate the discard now. The periodic scan of the store takes seconds, and a retry could come first.
        if (ids.Length > 0 && IGroupAdministration.Of(this, topic!, name) is { } group)
            await group.DiscardAsync(ids).ConfigureAwait(false);
        return hadAny;
    }

    /// <summary>Returns a subscription's dead-letter changes and discards that are not in the store yet.</summary>
    private Task<(DeadLetterEntry[] Unsaved, HashSet<MessageId?> Discarded)> UnsavedDeadLettersAsync(
        string name, string? topic) => Invoke(node =>
        {
            var queues = node.State.Subscribers.Durable.DeadLetters;
            var discards = queues.Commands
                .Where(command => (command.Name, command.Topic, command.Cause) == (name, topic, DeadLetterCause.None));
            return (
                queues.Unsaved.Where(entry => entry.Name == name && entry.Topic == topic).ToArray(),
                discards.Select(command => command.Message).ToHashSet());
        });

    /// <summary>Logs each damaged dead letter once, because dashboards and consumer groups poll their queues.</summary>
    private void LogDamagedDeadLetter(string defect)
    {
        if (_loggedDeadLetterDefects.TryAdd(defect, true)) Log.Warning("{Text}", defect);
    }

    private Task<bool> SubmitDeadLetterCommand(string name, string? topic, MessageId? message, DeadLetterCause cause)
    {
        CheckName(name);
        return Invoke(node =>
        {
            var deadLetter = node.State.Subscribers.Durable.DeadLetters;
            if (deadLetter.CountOf((name, topic)) == 0) return false;
            deadLetter.Add(new DeadLetterCommand(name, topic, message, cause));
            return true;
        });
    }
}

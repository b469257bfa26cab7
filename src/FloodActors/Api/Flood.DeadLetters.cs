using System.Collections.Concurrent;
using Akka.Event;
using FloodActors.Storage;

namespace FloodActors;

/// <content>The dead-letter queues of durable subscriptions.</content>
public sealed partial class Flood
{
    private readonly ConcurrentDictionary<string, bool> _loggedDeadLetterDefects = [];

    internal IMessageStore RequiredStore =>
        _shared.Store ?? throw new InvalidOperationException("This node has no store: set flood.store.path.");

    /// <summary>
    /// Reads a dead-letter queue in this node's store, oldest first. A damaged dead letter is omitted and logged.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <exception cref="InvalidOperationException">The node has no store.</exception>
    /// <exception cref="FloodStoreException">The store cannot be read.</exception>
    internal async Task<IReadOnlyList<SetAsideMessage>> ReadDeadLettersAsync(string name, string? topic)
    {
        var store = RequiredStore;
        // The changes that are not in the store yet are applied last, because they are newer than the stored entries.
        var (unsaved, commands) = await UnsavedDeadLettersAsync(name, topic).ConfigureAwait(false);
        var query = new DeadLetterQuery(CheckName(name), topic);
        var stored = await SetAsideMessage.ReadAsync(store, query, LogDamagedDeadLetter).ConfigureAwait(false);
        var all = new OrderedDictionary<DeadLetterKey, DeadLetterEntry>();
        foreach (var deadLetter in stored.Concat(unsaved))
        {
            if (deadLetter.Cause == DeadLetterCause.None) all.Remove(deadLetter.Which);
            else all[deadLetter.Which] = deadLetter;
        }
        return [.. all.Values.Select(SetAsideMessage.Of).Where(one => !IsDiscarded(one.Message.Id, commands))];
    }

    /// <summary>
    /// Retries or discards dead letters in this node's store. A group's are also discarded on the other nodes. Returns
    /// false if the queue is empty.
    /// </summary>
    internal async Task<bool> ChangeDeadLettersAsync(DeadLetterCommand command)
    {
        var (name, topic, cause, messages) = command;
        var copies = cause == DeadLetterCause.None
            && await Services.Retention.IsGroupAsync(name, topic).ConfigureAwait(false)
            ? await SummarizeDeadLettersAsync(name, topic, messages?.Count == 1 ? messages.First() : null)
                .ConfigureAwait(false)
            : [];
        var hadAny = await Invoke(node =>
        {
            var queues = node.State.Subscribers.Durable.DeadLetters;
            if (queues.CountOf((name, topic)) == 0) return false;
            queues.Add(command);
            return true;
        }).ConfigureAwait(false);
        // Replicate the discard now. The periodic scan of the store takes seconds, and a retry could come first.
        var ids = copies.Select(copy => copy.Id).Where(command.Affects).ToList();
        if (ids.Count > 0) await Services.Administration(topic!, name).DiscardAsync(ids).ConfigureAwait(false);
        return hadAny;
    }

    /// <summary>Identifies all of a durable subscription's dead letters, or those with one message id.</summary>
    internal async Task<List<DeadLetterKey>> DeadLetterKeysAsync(string name, string? topic, MessageId? message) =>
        [.. (await SummarizeDeadLettersAsync(name, topic, message).ConfigureAwait(false)).Select(one => one.Which)];

    /// <summary>Describes a queue in this node's store, with the changes that are not written yet.</summary>
    internal async Task<IReadOnlyList<DeadLetterSummary>> SummarizeDeadLettersAsync(
        string name, string? topic, MessageId? message, DeadLetterDetail detail = DeadLetterDetail.Identity)
    {
        var rows = DeadLetterRowsOf(name, topic);
        var (unsaved, commands) = await UnsavedDeadLettersAsync(name, topic).ConfigureAwait(false);
        var saved = await rows.SummarizeAsync(message, detail).ConfigureAwait(false);
        if (unsaved.Length == 0 && commands.Length == 0) return saved;
        var all = saved.ToDictionary(one => one.Which);
        var lastRank = saved.Max(one => one.Number) ?? 0;
        foreach (var entry in unsaved)
        {
            all.Remove(entry.Which, out var stored);
            if (entry.Message is not { } dead || (message ?? dead.Id) != dead.Id) continue;
            // The store adds the new attempts, and may have done so since the unsaved entries were taken.
            var attempts = entry.NewAttempts > 0 && stored?.Id == dead.Id
                ? Math.Max(stored.Attempts, entry.Attempts) : entry.Attempts;
            var failure = SetAsideMessage.Of(entry);
            all[entry.Which] = new(
                dead.Id, entry.Reason, attempts, stored?.Since ?? failure.Since, failure.LastFailure,
                dead.AccountedSize)
            {
                Rank = stored?.Rank ?? ++lastRank, Which = entry.Which, InMemory = () => (dead, entry.Reason),
            };
        }
        return
        [
            .. all.Values.Where(one => !IsDiscarded(one.Id, commands))
                .Select(one => commands.Any(retry => retry.Affects(one.Id)) ? one with { IsRetrying = true } : one),
        ];
    }

    internal DeadLetterRows DeadLetterRowsOf(string name, string? topic) =>
        new(RequiredStore, new DeadLetterQuery(name, topic), LogDamagedDeadLetter);

    private static bool IsDiscarded(MessageId message, DeadLetterCommand[] commands) =>
        commands.Any(command => command.Cause == DeadLetterCause.None && command.Affects(message));

    /// <summary>Returns a subscription's dead-letter changes and commands that are not in the store yet.</summary>
    private Task<(DeadLetterEntry[] Unsaved, DeadLetterCommand[] Commands)> UnsavedDeadLettersAsync(
        string name, string? topic) => Invoke(node =>
        {
            var queues = node.State.Subscribers.Durable.DeadLetters;
            return (
                queues.Unsaved.Where(entry => entry.Name == name && entry.Topic == topic).ToArray(),
                queues.Commands.Where(command => command.Name == name && command.Topic == topic).ToArray());
        });

    /// <summary>Logs each damaged dead letter once, because dashboards and consumer groups poll their queues.</summary>
    internal void LogDamagedDeadLetter(string defect)
    {
        if (_loggedDeadLetterDefects.TryAdd(defect, true)) Log.Warning("{Text}", defect);
    }
}

using FloodActors.Storage;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>
/// Administers a node's store (<c>flood.store.path</c>): backups, durable subscriptions and their dead letters. A
/// cancellation token ends the wait for a call; the call may still take effect.
/// </summary>
public sealed class NodeStore
{
    private readonly Flood _flood;

    internal NodeStore(Flood flood) => _flood = flood;

    /// <summary>
    /// Makes an online backup of this node's store, containing everything that was stored when the call was made.
    /// <para>
    /// Do not copy the store file directly. The latest writes are in the write-ahead log, and a process that closes a
    /// second handle to the file loses the locks that stop other processes from deleting that log.
    /// </para>
    /// </summary>
    /// <param name="path">The backup file. It appears only when the backup is complete.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="FloodStoreException">The file already exists or cannot be written.</exception>
    /// <exception cref="InvalidOperationException">The node has no store.</exception>
    public Task BackupAsync(string path, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => StoreCallRunner.CopyAsync(_flood.RequiredStore, path), cancellation);

    /// <summary>Lists this node's durable subscriptions, both active and inactive.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task<IReadOnlyList<NamedSubscriber>> ListSubscriptionsAsync(CancellationToken cancellation = default) =>
        CancellableWait.Run(ListAsync, cancellation);

    /// <summary>
    /// Deletes the offset and the dead-letter queue of an inactive durable subscription. The name
    /// <c>$group:NAME</c> deletes that consumer group on every node, unless a member is running.
    /// </summary>
    /// <param name="name">The subscription's durable name.</param>
    /// <param name="topic">The subscription's topic or pattern; null if it covers all messages.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>True if the subscription was deleted; false if it is active or unknown.</returns>
    public Task<bool> DeleteSubscriptionAsync(string name, string? topic, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => DeleteAsync(name, StoredTopic(topic)), cancellation);

    /// <summary>Rewinds or advances an inactive durable subscription. An unknown name creates a subscription.</summary>
    /// <param name="name">The subscription's durable name.</param>
    /// <param name="topic">The subscription's topic or pattern; null if it covers all messages.</param>
    /// <param name="position">The <see cref="FloodMessage.Position"/> at which the subscription resumes.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="InvalidOperationException">
    /// The position does not exist, the subscription is active, or the node has no store.
    /// </exception>
    public Task SeekAsync(string name, string? topic, long position, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => SetOffsetAsync(name, StoredTopic(topic), position), cancellation);

    /// <summary>Returns the dead-letter queue of a durable subscription, which need not be active.</summary>
    /// <param name="name">The subscription's durable name.</param>
    /// <param name="topic">The subscription's topic or pattern; null if it covers all messages.</param>
    public IDeadLetterQueue DeadLetters(string name, string? topic) =>
        new SubscriptionDeadLetters(_flood, Flood.CheckName(name), StoredTopic(topic));

    /// <summary>
    /// Returns the topic name under which a subscription's offset is stored. A wildcard subscription is stored with a
    /// null topic, like a subscription to all messages.
    /// </summary>
    private static string? StoredTopic(string? topic) => TopicPattern.HasWildcard(topic) ? null : topic;

    private async Task<IReadOnlyList<NamedSubscriber>> ListAsync()
    {
        var all = await _flood.Invoke(NamedSubscriber.AllOf).ConfigureAwait(false);
        return [.. all.Select(_flood.Services.Retention.WithLag)];
    }

    private async Task<bool> DeleteAsync(string name, string? topic)
    {
        if (topic is not null && (name.StartsWith(ConsumerGroupKeyFormat.OffsetPrefix, StringComparison.Ordinal)
            || await _flood.Services.Retention.IsGroupAsync(name, topic).ConfigureAwait(false)))
        {
            var group = _flood.Services.Administration(topic, ConsumerGroupKeyFormat.GroupOfOffset(name));
            if (await group.ForgetOffsetAsync(name).ConfigureAwait(false) is { } isDeleted) return isDeleted;
        }
        return await _flood.Invoke(node => node.State.Subscribers.Durable.Forget(name, topic)).ConfigureAwait(false);
    }

    private async Task SetOffsetAsync(string name, string? topic, long position)
    {
        Flood.CheckName(name);
        var rejection = await _flood.Invoke(node => node.State.Subscribers.Durable.SetOffset(name, topic, position))
            .ConfigureAwait(false);
        if (rejection is not null) throw new InvalidOperationException(rejection);
    }

    private sealed class SubscriptionDeadLetters(Flood flood, string name, string? topic) : DeadLetterQueue
    {
        protected override DeadLetterRows Rows => flood.DeadLetterRowsOf(name, topic);

        public override Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(
            MessageId? message, DeadLetterDetail detail) =>
            flood.SummarizeDeadLettersAsync(name, topic, message, detail);

        protected override Task ApplyAsync(IReadOnlySet<MessageId>? ids, DeadLetterCause change) =>
            flood.ChangeDeadLettersAsync(new(name, topic, change, ids));
    }
}

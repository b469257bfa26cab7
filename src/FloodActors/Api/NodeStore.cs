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

    /// <inheritdoc cref="Flood.BackupAsync"/>
    /// <param name="path">The backup file. It appears only when the backup is complete.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task BackupAsync(string path, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => _flood.BackupAsync(path), cancellation);

    /// <summary>Lists this node's durable subscriptions, both active and inactive.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task<IReadOnlyList<NamedSubscriber>> ListSubscriptionsAsync(CancellationToken cancellation = default) =>
        CancellableWait.Run(_flood.SubscribersAsync, cancellation);

    /// <inheritdoc cref="Flood.ForgetSubscriberAsync"/>
    /// <param name="name">The subscription's durable name.</param>
    /// <param name="topic">The subscription's topic or pattern; null if it covers all messages.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>True if the subscription was deleted; false if it is active or unknown.</returns>
    public Task<bool> DeleteSubscriptionAsync(string name, string? topic, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => _flood.ForgetSubscriberAsync(name, StoredTopic(topic)), cancellation);

    /// <summary>Rewinds or advances an inactive durable subscription. An unknown name creates a subscription.</summary>
    /// <param name="name">The subscription's durable name.</param>
    /// <param name="topic">The subscription's topic or pattern; null if it covers all messages.</param>
    /// <param name="position">The <see cref="FloodMessage.Position"/> at which the subscription resumes.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="InvalidOperationException">
    /// The position does not exist, the subscription is active, or the node has no store.
    /// </exception>
    public Task SeekAsync(string name, string? topic, long position, CancellationToken cancellation = default) =>
        CancellableWait.Run(() => _flood.SetPlaceAsync(name, position, StoredTopic(topic)), cancellation);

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

using System.ComponentModel;

namespace FloodActors;

/// <content>Lists durable subscriptions and changes their offsets. <see cref="NodeStore"/> and consumer groups call
/// these methods.</content>
public sealed partial class Flood
{
    /// <summary>Lists this node's durable subscriptions, both active and inactive.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<IReadOnlyList<NamedSubscriber>> SubscribersAsync() =>
        [.. (await Invoke(NamedSubscriber.AllOf).ConfigureAwait(false)).Select(Services.Retention.WithLag)];

    /// <summary>
    /// Commits a durable subscription's offset, so that it resumes at the given position after a restart. All earlier
    /// messages count as handled.
    /// <para>
    /// An inactive subscription can be rewound or advanced this way. An active subscription must use manual commits
    /// (<see cref="SubscriberOptions.SetsPlace"/>).
    /// </para>
    /// </summary>
    /// <param name="name">The subscription's name. An unknown name creates a subscription.</param>
    /// <param name="position">A <see cref="FloodMessage.Position"/>, at most that of the next message.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <exception cref="InvalidOperationException">
    /// The position does not exist, the subscription is active and commits automatically, or the node has no store.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task SetPlaceAsync(string name, long position, string? topic = null)
    {
        CheckName(name);
        var rejectionReason = await Invoke(node => node.State.Subscribers.Durable.SetOffset(name, topic, position))
            .ConfigureAwait(false);
        if (rejectionReason is not null) throw new InvalidOperationException(rejectionReason);
    }

    /// <summary>
    /// Deletes the offset and the dead-letter queue of an inactive durable subscription. The name
    /// <c>$group:NAME</c> deletes that consumer group on every node, unless a member is running.
    /// </summary>
    /// <param name="name">The subscription's name.</param>
    /// <param name="topic">The subscription's topic; null if it covers all messages.</param>
    /// <returns>True if the subscription was deleted.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<bool> ForgetSubscriberAsync(string name, string? topic = null)
    {
        if (topic is not null && (name.StartsWith(ConsumerGroupKeyFormat.OffsetPrefix, StringComparison.Ordinal)
            || await Services.Retention.IsGroupAsync(name, topic).ConfigureAwait(false)))
        {
            var group = Services.Administration(topic, ConsumerGroupKeyFormat.GroupOfOffset(name));
            if (await group.ForgetOffsetAsync(name).ConfigureAwait(false) is { } isDeleted) return isDeleted;
        }
        return await Invoke(node => node.State.Subscribers.Durable.Forget(name, topic)).ConfigureAwait(false);
    }

    internal static string CheckName(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name.Length > 256 || name.Any(char.IsControl))
            throw new ArgumentException("A subscriber's name has at most 256 printable characters.", nameof(name));
        return name;
    }
}

using System.ComponentModel;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <summary>
/// A delivered message that the consuming loop can mark as failed. See <see cref="Flood.DeliveriesAsync"/>.
/// </summary>
/// <typeparam name="T">The type of the message.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FloodDelivery<T>
{
    private Exception? _failure;

    private FloodDelivery(T message) => Message = message;

    /// <summary>The message.</summary>
    public T Message { get; }

    /// <summary>
    /// Negatively acknowledges the message. The next iteration redelivers the message after a backoff, unless the
    /// message moves to the dead-letter queue; see <see cref="SubscriberOptions.Attempts"/>.
    /// </summary>
    /// <param name="reason">
    /// The failure. <see cref="UndecodablePayloadException"/> dead-letters the message until the subscription next
    /// starts.
    /// </param>
    public void Fail(Exception reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        _failure = reason;
    }

    /// <summary>
    /// Passes a message to the application's <c>await foreach</c> loop. The task completes when the loop requests the
    /// next message, and throws if the loop called <see cref="Fail"/>.
    /// </summary>
    internal static async Task DeliverAsync(AckOnNextEnumerator<FloodDelivery<T>> loop, T message)
    {
        var delivery = new FloodDelivery<T>(message);
        await loop.DeliverAsync(delivery).ConfigureAwait(false);
        if (delivery._failure is { } failure) throw failure;
    }
}

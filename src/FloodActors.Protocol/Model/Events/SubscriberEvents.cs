namespace FloodActors;

/// <summary>
/// A durable subscription could not handle a message and moved it to its dead-letter queue in the node's store.
/// <c>IDeadLetterQueue.RetryAsync</c> redelivers the message.
/// </summary>
/// <param name="Subscriber">The subscriber's name.</param>
/// <param name="Topic">The subscribed topic, or null for all topics.</param>
/// <param name="Message">The message.</param>
/// <param name="Reason">Why handling failed.</param>
public sealed record MessageSetAside(string Subscriber, string? Topic, FloodMessage Message, string Reason)
    : FloodEvent;

/// <summary>
/// A durable subscription is stalled: its handler has been blocked or failing on one message for a minute, or its
/// dead-letter queue is full. Raised once per stalled message; later messages wait.
/// </summary>
/// <param name="Subscriber">The subscriber's name.</param>
/// <param name="Topic">The subscribed topic, or null for all topics.</param>
public sealed record SubscriberStuck(string Subscriber, string? Topic) : FloodEvent
{
    /// <summary>The message, or null for an actor subscriber, which receives several messages at a time.</summary>
    public FloodMessage? Message { get; init; }

    /// <summary>Why the handler fails, or null if the call has not returned.</summary>
    public string? Reason { get; init; }
}

/// <summary>
/// Messages were deleted before a durable subscription handled them, because they exceeded the retention time for
/// unhandled messages (30 days by default) or the size limit (<c>store.keep-bytes</c>).
/// </summary>
/// <param name="Subscriber">The subscriber's name.</param>
/// <param name="Topic">The subscribed topic, or null for all topics.</param>
/// <param name="Count">The number of messages that the subscriber missed.</param>
public sealed record SubscriberMissed(string Subscriber, string? Topic, long Count) : FloodEvent;

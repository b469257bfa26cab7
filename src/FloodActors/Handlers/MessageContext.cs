using Akka.Actor;
using FloodActors.Forwarding;

namespace FloodActors;

/// <summary>One delivery of a message to the handler of a subscription or a consumer group.</summary>
/// <param name="Value">The decoded value.</param>
/// <param name="Message">The message that carried the value, with its id, topic and origin.</param>
/// <typeparam name="T">The type of the topic's values.</typeparam>
public sealed record MessageContext<T>(T Value, FloodMessage Message) : IDelivery, INoSerializationVerificationNeeded
{
    // Hyperion forwards the fields by position, so a new field must be non-serialized, or a rolling update breaks.

    /// <summary>The topic to which the message was published, also in a subscription to a pattern.</summary>
    public string Topic => Message.Topic ?? "";

    /// <summary>The key of a map's value; null for other messages. It is not a consumer group's ordering key.</summary>
    public string? Key => Message.Key;

    /// <inheritdoc cref="FloodMessage.Headers"/>
    public IReadOnlyDictionary<string, string> Headers => Message.Headers;

    /// <summary>
    /// In a handler filter, the consumer group that handles the message. Null in a subscription, and outside filters.
    /// </summary>
    [field: NonSerialized]
    public string? Group { get; init; }

    /// <summary>In a handler filter, the handler class that gets the message. Null outside filters.</summary>
    [field: NonSerialized]
    public Type? HandlerType { get; init; }

    /// <summary>The number of this attempt to handle the message, starting at 1.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>
    /// In a consumer group, a number that increases whenever the message's partition gets a new owner; otherwise 0.
    /// </summary>
    public long FencingToken { get; init; }

    /// <summary>
    /// Signals that the handler should stop, for one of four reasons: the handler has timed out, the message has been
    /// reassigned to another consumer, the message has been cancelled as a job, or the shutdown deadline has passed.
    /// The token is valid only until the handler's task completes.
    /// </summary>
    public CancellationToken Cancellation { get; init; }

    /// <summary>Null outside a consumer group.</summary>
    [field: NonSerialized]
    internal IJobCancellation? JobCancellation { get; init; }

    IDeliverySurrogate IDelivery.ToSurrogate() =>
        new Surrogate(Value, ForwardedMessage.Of(Message), Attempt, FencingToken);

    /// <summary>
    /// The form in which Akka sends this record to a remote actor. It has no cancellation token, group or handler.
    /// </summary>
    private sealed record Surrogate(T Value, ForwardedMessage Message, int Attempt, long FencingToken)
        : IDeliverySurrogate
    {
        public IDelivery FromSurrogate(ActorSystem system) =>
            new MessageContext<T>(Value, Message.Restore(system)) { Attempt = Attempt, FencingToken = FencingToken };
    }
}

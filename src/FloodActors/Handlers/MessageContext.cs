using System.Runtime.CompilerServices;
using Akka.Actor;
using FloodActors.Forwarding;

namespace FloodActors;

/// <summary>One delivery of a message to the handler of a subscription or a consumer group.</summary>
/// <param name="Value">The decoded value.</param>
/// <param name="Message">The message that carried the value, with its id, topic and origin.</param>
/// <typeparam name="T">The type of the topic's values.</typeparam>
public sealed record MessageContext<T>(T Value, FloodMessage Message) : IDelivery, INoSerializationVerificationNeeded
{
    // Hyperion writes this record's fields by position, even non-serialized ones, so a new field would break
    // forwarding during a rolling update.
    private static readonly ConditionalWeakTable<MessageContext<T>, Recipient> Recipients = [];

    private MessageContext(MessageContext<T> original)
    {
        (Value, Message) = original;
        (Attempt, FencingToken, Cancellation) = (original.Attempt, original.FencingToken, original.Cancellation);
        if (Recipients.TryGetValue(original, out var recipient)) Recipients.Add(this, recipient);
    }

    /// <summary>The topic to which the message was published, also in a subscription to a pattern.</summary>
    public string Topic => Message.Topic ?? "";

    /// <summary>The key of a map's value; null for other messages. It is not a consumer group's ordering key.</summary>
    public string? Key => Message.Key;

    /// <inheritdoc cref="FloodMessage.Headers"/>
    public IReadOnlyDictionary<string, string> Headers => Message.Headers;

    /// <summary>
    /// In a handler filter, the consumer group that handles the message. Null in a subscription, and outside filters.
    /// </summary>
    public string? Group
    {
        get => Recipients.TryGetValue(this, out var recipient) ? recipient.Group : null;
        init => Recipients.AddOrUpdate(this, new Recipient(value, HandlerType));
    }

    /// <summary>In a handler filter, the handler class that gets the message. Null outside filters.</summary>
    public Type? HandlerType
    {
        get => Recipients.TryGetValue(this, out var recipient) ? recipient.HandlerType : null;
        init => Recipients.AddOrUpdate(this, new Recipient(Group, value));
    }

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

    IDeliverySurrogate IDelivery.ToSurrogate() =>
        new Surrogate(Value, ForwardedMessage.Of(Message), Attempt, FencingToken);

    private sealed record Recipient(string? Group, Type? HandlerType);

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

using System.Text;
using Akka.Actor;
using FloodActors.Forwarding;

namespace FloodActors;

/// <summary>A message of a topic with its decoded value, as the topic's subscribers receive it.</summary>
/// <param name="Value">The value, decoded for this subscriber.</param>
/// <param name="Message">The message that carried it.</param>
/// <typeparam name="T">The type of the topic's values.</typeparam>
public sealed record TopicMessage<T>(T Value, FloodMessage Message) : IDelivery, INoSerializationVerificationNeeded
{
    private readonly T _value = Value;

    /// <summary>
    /// The decoded value. A tombstone has none, so check <see cref="IsRemoval"/> first. In a message that
    /// <c>SubscribeAsync</c> sends to an actor, reading the value of a tombstone throws. In a loop, it returns the
    /// type's default.
    /// </summary>
    /// <exception cref="InvalidOperationException">An actor reads the value of a tombstone.</exception>
    public T Value
    {
        get => !HasNoValue ? _value : throw new InvalidOperationException(
            $"The key '{Key}' was removed from the topic '{Topic}'. Check IsRemoval before reading Value.");
        init => _value = value;
    }

    /// <summary>The topic's name.</summary>
    public string Topic => Message.Topic!;

    /// <summary>The message's key; null if it has none.</summary>
    public string? Key => Message.Key;

    /// <summary>True if the message is a tombstone that removes the key.</summary>
    public bool IsRemoval => Message.IsRemoval;

    /// <inheritdoc cref="FloodMessage.Origin"/>
    public string Origin => Message.Origin;

    /// <summary>
    /// The time at which the message was published, by the publishing node's clock. Like <see cref="Origin"/>, it is
    /// not verified.
    /// </summary>
    public DateTimeOffset Time => Message.Appended ?? Message.Received;

    /// <inheritdoc cref="FloodMessage.Id"/>
    public MessageId Id => Message.Id;

    /// <inheritdoc cref="FloodMessage.PublishedBeforeStart"/>
    public bool PublishedBeforeStart => Message.PublishedBeforeStart;

    /// <inheritdoc cref="FloodMessage.IsLate"/>
    public bool IsLate => Message.IsLate;

    /// <summary>True if the message is a tombstone for which reading <see cref="Value"/> must throw.</summary>
    internal bool HasNoValue { get; init; }

    private bool PrintMembers(StringBuilder text)
    {
        text.Append(IsRemoval ? $"removed {Key}, " : $"{nameof(Value)} = {_value}, ");
        text.Append($"{nameof(Message)} = {Message}, {nameof(Topic)} = {Topic}, {nameof(Key)} = {Key}, ");
        text.Append($"{nameof(Origin)} = {Origin}, {nameof(Time)} = {Time}, {nameof(Id)} = {Id}");
        return true;
    }

    IDeliverySurrogate IDelivery.ToSurrogate() =>
        new Surrogate(_value, ForwardedMessage.Of(Message), HasNoValue);

    /// <summary>The form in which Akka sends this record to a remote actor.</summary>
    private sealed record Surrogate(T Value, ForwardedMessage Message, bool HasNoValue) : IDeliverySurrogate
    {
        public IDelivery FromSurrogate(ActorSystem system) =>
            new TopicMessage<T>(Value, Message.Restore(system)) { HasNoValue = HasNoValue };
    }
}

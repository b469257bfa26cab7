using System.ComponentModel;
using Akka.Actor;
using FloodActors.Forwarding;

namespace FloodActors;

/// <summary>A message for a member of a consumer group. This is the earlier form of <see cref="MessageContext{T}"/>.
/// </summary>
/// <param name="Value">The decoded value.</param>
/// <param name="Message">The message that carries the value.</param>
/// <typeparam name="T">The type of the value.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SharedMessage<T>(T Value, FloodMessage Message) : IDelivery, INoSerializationVerificationNeeded
{
    /// <summary>The fencing token: see <see cref="MessageContext{T}.FencingToken"/>.</summary>
    public long Number { get; init; }

    /// <summary>The number of this attempt, starting at 1.</summary>
    public int Attempt { get; init; }

    /// <summary>
    /// Fires when the other members have taken over this member's work, or when the shutdown deadline passes.
    /// </summary>
    public CancellationToken Cancellation { get; init; }

    internal static SharedMessage<T> Of(MessageContext<T> context) => new(context.Value, context.Message)
    {
        Number = context.FencingToken, Attempt = context.Attempt, Cancellation = context.Cancellation,
    };

    IDeliverySurrogate IDelivery.ToSurrogate() =>
        new Surrogate(Value, ForwardedMessage.Of(Message), Attempt, Number);

    /// <summary>The form in which Akka sends this record to a remote actor. It has no cancellation token.</summary>
    private sealed record Surrogate(T Value, ForwardedMessage Message, int Attempt, long Number) : IDeliverySurrogate
    {
        public IDelivery FromSurrogate(ActorSystem system) =>
            new SharedMessage<T>(Value, Message.Restore(system)) { Attempt = Attempt, Number = Number };
    }
}

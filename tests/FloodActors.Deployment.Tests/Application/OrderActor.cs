using Akka.Actor;

namespace FloodActors.Deployments;

/// <summary>Handles any delivery. A <see cref="MessageContext{T}"/> always gets a reply.</summary>
internal sealed class OrderActor : ReceiveActor
{
    public OrderActor(Receiver receiver, bool replies)
    {
        Receive<object>(
            delivery => replies || delivery is MessageContext<OrderBody>,
            delivery => receiver.OnAny(delivery).PipeTo(Sender, success: () => "done"));
        ReceiveAnyAsync(receiver.OnAny);
    }
}

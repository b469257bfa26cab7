using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Forwarding;

namespace FloodActors.Subscriptions;

/// <summary>
/// Warns when an actor leaves a topic's message unhandled, usually because it expects the bare value. It warns once for
/// each actor class and message type, because every routee or sharded entity would repeat the mistake.
/// </summary>
internal static class UnhandledDeliveryWarning
{
    public static void Enable(ActorSystem system)
    {
        var reported = new ConcurrentDictionary<(Type Actor, Type Message), object?>();
        system.EventStream.Subscribe(new InlineActorRef(system.DeadLetters, OnUnhandled), typeof(UnhandledMessage));

        void OnUnhandled(object @event)
        {
            if (@event is not UnhandledMessage { Message: IDelivery message, Recipient: var actor }) return;
            var actorType = new SubscriberMailbox(actor).ActorType;
            if (!reported.TryAdd((actorType, message.GetType()), null)) return;
            var name = NameOf(message.GetType());
            EscapingLogger.For(system, typeof(Flood)).Warning(
                "The actor {Actor} ({Type}) did not handle {MessageType}, in which a topic delivers its values. If "
                    + "that is not intended, add a {Handler} that accepts it, and read the message's Value",
                actor.Path, NameOf(actorType), name, $"Receive<{name}>");
        }
    }

    private static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>" : type.Name;
}

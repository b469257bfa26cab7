using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Internal;

namespace FloodActors.Subscriptions;

/// <summary>
/// Detects whether an append comes from a subscriber. With <c>on-lag = wait</c>, such appends must not wait for
/// subscribers, or the subscriber would wait for itself.
/// </summary>
internal static class AppendCallerClassifier
{
    /// <summary>The subscribed actors, each with its number of subscriptions.</summary>
    private static readonly ConcurrentDictionary<IActorRef, int> Subscribers = new();

    /// <summary>Records a new subscription of an actor.</summary>
    public static void Begin(IActorRef subscriber) => Subscribers.AddOrUpdate(subscriber, 1, (_, count) => count + 1);

    /// <summary>Records that one of an actor's subscriptions has ended.</summary>
    public static void End(IActorRef subscriber)
    {
        if (Subscribers.AddOrUpdate(subscriber, 0, (_, count) => count - 1) <= 0)
            Subscribers.TryRemove(new KeyValuePair<IActorRef, int>(subscriber, 0));
    }

    /// <summary>The actor that is handling a message on this thread, or null.</summary>
    /// <remarks>
    /// The current message is checked too, because Akka's TestKit marks its actor as current even on threads that are
    /// not handling a message.
    /// </remarks>
    public static IActorRef? Actor =>
        InternalCurrentActorCellKeeper.Current is { CurrentMessage: not null } cell ? cell.Self : null;

    /// <summary>
    /// Determines whether the current append comes from a subscriber, from another actor, or from other code.
    /// </summary>
    public static AppendCallerKind ClassifyCaller()
    {
        if (HandlerCall.IsInside) return AppendCallerKind.Subscriber;
        var byLoop = AwaitForeachBodyDetector.ClassifyCaller();
        if (byLoop == AppendCallerKind.Subscriber || Actor is not { } actor) return byLoop;
        return IsSubscriber(actor) ? AppendCallerKind.Subscriber : AppendCallerKind.Actor;
    }

    /// <summary>True for a subscribed actor, and for the children to which it forwards its messages.</summary>
    private static bool IsSubscriber(IActorRef actor) => Subscribers.ContainsKey(actor)
        || (actor is IInternalActorRef { Parent: var parent } && SubscriberMailbox.ForwardsToChildren(parent)
            && IsSubscriber(parent));
}

using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using Akka.Pattern;
using Akka.Routing;

namespace FloodActors.Subscriptions;

/// <summary>Observes the mailbox of a subscribed actor that does not reply.</summary>
/// <remarks>
/// Akka answers <see cref="Identify"/> in mailbox order, so the reply shows that the earlier messages were processed. A
/// pool router or a backoff supervisor has only passed them on by then, so its children are checked too.
/// </remarks>
/// <param name="actor">The subscribed actor.</param>
/// <param name="node">The node's actor.</param>
internal sealed class SubscriberMailbox(IActorRef actor, IActorRef node)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxStartWait = TimeSpan.FromSeconds(1);
    private static readonly Identify Probe = new(null);
    private static readonly ConditionalWeakTable<ActorSystem, IActorRef> DeadLetterListeners = [];

    /// <summary>Set when a full mailbox refuses a message, which Akka reports on the sender's thread.</summary>
    [ThreadStatic] private static Type? s_refusedType;

    /// <summary>True if the actor is known to forward to mailboxes that this class cannot observe.</summary>
    public bool HidesBacklog => actor is ActorRefWithCell { Underlying.Props: var props }
        && (props.RouterConfig is Group
            || props.RouterConfig?.GetType().Name is "ClusterRouterPool" or "RemoteRouterConfig"
            || props.Type?.Name is "ShardRegion" or "ClusterSingletonProxy");

    /// <summary>True if the actor is a pool router or a backoff supervisor.</summary>
    public static bool ForwardsToChildren(IActorRef parent) =>
        parent is ActorRefWithCell { Underlying.Props.RouterConfig: Pool } || IsBackoffSupervisor(parent);

    /// <summary>Starts to detect overflows in an actor system. Later calls have no effect.</summary>
    public static void ListenForOverflows(ActorSystem system) => DeadLetterListeners.GetValue(system, _ =>
    {
        var listener = new InlineActorRef(((ExtendedActorSystem)system).Guardian, static message =>
        {
            if (message is DeadLetter letter && IsRunning(letter.Recipient)) s_refusedType = letter.Message.GetType();
        });
        system.EventStream.Subscribe(listener, typeof(DeadLetter));
        return listener;
    });

    /// <summary>Sends a message. Returns false if a bounded mailbox refused it.</summary>
    public bool TryTell(object message, IActorRef? sender)
    {
        // A new top-level actor buffers its messages until it has a mailbox, which would then overflow unnoticed.
        if (actor is RepointableActorRef { IsStarted: false })
            SpinWait.SpinUntil(() => ((RepointableActorRef)actor).IsStarted, MaxStartWait);
        s_refusedType = null;
        actor.Tell(message, sender);
        return s_refusedType != message.GetType();
    }

    /// <summary>Waits until the actor has processed the messages sent so far. Returns false if it stops.</summary>
    /// <param name="maxForwarded">
    /// How many messages may remain in a router's routees, so that one busy routee does not idle the others.
    /// </param>
    public async Task<bool> WhenProcessedAsync(int maxForwarded)
    {
        if (!IsBackoffSupervisor(actor)) return await WhenDrainedAsync(maxForwarded).ConfigureAwait(false);
        if (!await WhenDrainedAsync(maxForwarded: 0).ConfigureAwait(false)) return false;
        // The supervisor discards messages until it has started a new child.
        while (IsRunning(actor) && !((ActorRefWithCell)actor).Children.Any(IsRunning))
            await Task.Delay(RetryDelay).ConfigureAwait(false);
        return true;
    }

    private static bool IsBackoffSupervisor(IActorRef target) =>
        target is ActorRefWithCell { Underlying.Props: { RouterConfig: not Pool } props }
        && typeof(BackoffSupervisorBase).IsAssignableFrom(props.Type);

    private async Task<bool> WhenDrainedAsync(int maxForwarded)
    {
        // Akka answers with a null Subject both for a terminated actor and for a full mailbox.
        while (!await IdentifyAsync().ConfigureAwait(false))
        {
            if (!IsRunning(actor)) return false;
            await Task.Delay(RetryDelay).ConfigureAwait(false);
        }
        if (!ForwardsToChildren(actor)) return true;
        var children = ((ActorRefWithCell)actor).Children.OfType<ActorRefWithCell>().ToList();
        var share = maxForwarded / Math.Max(1, children.Count);
        await Task.WhenAll(children
            .Where(child => child.Underlying.NumberOfMessages > share || ForwardsToChildren(child))
            .Select(child => new SubscriberMailbox(child, node).WhenDrainedAsync(share))).ConfigureAwait(false);
        return true;
    }

    private static bool IsRunning(IActorRef target) => target is ActorRefWithCell { Underlying.IsTerminated: false };

    private Task<bool> IdentifyAsync()
    {
        // The continuation runs on the actor's thread, which saves a thread switch for each batch.
        var answer = new TaskCompletionSource<bool>();
        actor.Tell(
            Probe,
            new InlineActorRef(node, reply => answer.TrySetResult(reply is ActorIdentity { Subject: not null })));
        return answer.Task;
    }
}

using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Dispatch.MessageQueues;
using Akka.Pattern;
using Akka.Routing;

namespace FloodActors.Subscriptions;

/// <summary>Observes the mailbox of an actor that does not reply.</summary>
/// <remarks>
/// Akka answers <see cref="Identify"/> when it leaves the mailbox. With a first-in, first-out queue, the answer shows
/// that the earlier messages were processed. Any other queue may reorder them, or serve a stash that holds them.
/// </remarks>
/// <param name="actor">The subscribed actor, or a child to which it forwards.</param>
internal sealed class SubscriberMailbox(IActorRef actor)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);
    private static readonly Identify Probe = new(null);

    /// <summary>Null for a reference without a mailbox. A wrapper, such as a test probe, is resolved by path.</summary>
    private readonly ActorRefWithCell? _owner = actor.IsNobody() ? null : actor as ActorRefWithCell
        ?? ((IInternalActorRef)actor).Provider.ResolveActorRef(actor.Path) as ActorRefWithCell;

    public Type ActorType => _owner?.Underlying.Props.Type ?? actor.GetType();

    /// <summary>True for a shard region or its proxy.</summary>
    public bool IsShardRegion => ActorType.FullName == "Akka.Cluster.Sharding.ShardRegion";

    public int Count => _owner?.Underlying.NumberOfMessages ?? 0;

    public bool IsBounded => Queue is Akka.Dispatch.IBoundedMessageQueueSemantics;

    /// <summary>True if messages may be unfinished after <see cref="WhenProcessedAsync"/>.</summary>
    public bool HidesBacklog => _owner is not { Underlying.Props: var props }
        || props.RouterConfig is Group
        || props.RouterConfig?.GetType().Name is "ClusterRouterPool" or "RemoteRouterConfig"
        // The actors of these modules, such as shard regions and stream sources, only pass messages on.
        || props.Type?.Namespace is "Akka.Cluster.Sharding" or "Akka.Cluster.Tools.Singleton"
            or "Akka.Streams.Implementation"
        || (Queue is not (null or UnboundedMessageQueue or BoundedMessageQueue) && IsRunning(_owner));

    /// <summary>Null until the actor has started.</summary>
    private IMessageQueue? Queue => (_owner?.Underlying as ActorCell)?.Mailbox?.MessageQueue;

    /// <summary>True if the actor is a pool router or a backoff supervisor.</summary>
    public static bool ForwardsToChildren(IActorRef parent) =>
        parent is ActorRefWithCell { Underlying.Props.RouterConfig: Pool } || IsBackoffSupervisor(parent);

    public static bool IsBackoffSupervisor(IActorRef target) =>
        target is ActorRefWithCell { Underlying.Props: { RouterConfig: not Pool } props }
        && typeof(BackoffSupervisorBase).IsAssignableFrom(props.Type);

    public static bool IsRunning(IActorRef target) => target is ActorRefWithCell { Underlying.IsTerminated: false };

    /// <summary>
    /// Returns false if the actor is a shard region whose extractor finds no entity for a message, and throws if the
    /// extractor does. The same exception inside the region would restart the region and its entities.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The region itself calls these methods.")]
    public bool CanRoute(object message)
    {
        if (ActorType.Assembly.GetType("Akka.Cluster.Sharding.IMessageExtractor") is not { } type
            || _owner?.Underlying.Props.Arguments.FirstOrDefault(type.IsInstanceOfType) is not { } extractor)
            return true;
        return type.GetMethod("EntityId")?.Invoke(extractor, [message]) is { } entityId
            && type.GetMethod("ShardId", [typeof(string), typeof(object)])?.Invoke(extractor, [entityId, message])
                is not null
            && type.GetMethod("EntityMessage")?.Invoke(extractor, [message]) is not null;
    }

    /// <summary>Waits until the messages sent so far have left the mailbox. Returns false if the actor stops.</summary>
    public async Task<bool> WhenProcessedAsync()
    {
        // Akka answers with a null Subject both for a terminated actor and for a full mailbox.
        while (_owner is not null && !await IdentifyAsync(_owner).ConfigureAwait(false))
        {
            if (!IsRunning(_owner)) return false;
            await Task.Delay(RetryDelay).ConfigureAwait(false);
        }
        return true;
    }

    /// <summary>
    /// Waits until forwarding actors have passed on the messages sent so far, and returns the mailboxes at the end of
    /// the chain.
    /// </summary>
    public async Task<SubscriberMailbox[]> FindWorkersAsync()
    {
        if (!ForwardsToChildren(actor)) return [this];
        await WhenProcessedAsync().ConfigureAwait(false);
        var workers = await Task.WhenAll(_owner!.Children.OfType<ActorRefWithCell>()
            .Select(child => new SubscriberMailbox(child).FindWorkersAsync())).ConfigureAwait(false);
        return [.. workers.SelectMany(mailboxes => mailboxes)];
    }

    /// <summary>Waits until the actor has a running child, or has stopped.</summary>
    public async Task WhenChildRunsAsync()
    {
        while (IsRunning(actor) && !_owner!.Children.Any(IsRunning)) await Task.Delay(RetryDelay).ConfigureAwait(false);
    }

    private static Task<bool> IdentifyAsync(IActorRef target)
    {
        // The continuation runs on the actor's thread, which saves a thread switch for each batch.
        var answer = new TaskCompletionSource<bool>();
        target.Tell(
            Probe,
            new InlineActorRef(target, reply => answer.TrySetResult(reply is ActorIdentity { Subject: not null })));
        return answer.Task;
    }
}

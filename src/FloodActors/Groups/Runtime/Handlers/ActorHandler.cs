using Akka.Actor;
using Akka.Actor.Internal;
using FloodActors.Subscriptions;

namespace FloodActors.Groups;

/// <summary>Sends the messages of a topic to an actor, and waits for its replies.</summary>
/// <param name="topic">The topic.</param>
/// <param name="orderingKey">Returns a message's ordering key.</param>
/// <param name="startFrom">Messages that were published earlier are skipped.</param>
/// <param name="actor">The actor.</param>
/// <param name="policy">The member's policy.</param>
internal sealed class ActorHandler<T>(
    FloodTopic<T> topic, Func<T, string>? orderingKey, DateTimeOffset startFrom, IActorRef actor, DeliveryPolicy policy)
    : DecodingGroupHandler<T>(topic, orderingKey, startFrom)
{
    private readonly CancellationTokenSource _actorStopped = new();

    public override IActorRef Actor => actor;

    public override IEnumerable<Type> Classes => actor is ActorRefWithCell local ? [local.Underlying.Props.Type] : [];

    public override bool IsCurrent => InternalCurrentActorCellKeeper.Current?.Self is { } self && IsHandler(self.Path);

    public override string Name => actor.Path.ToStringWithoutAddress();

    /// <summary>
    /// The limit for a reply. It only frees the resources of a request that never gets a reply, because the state
    /// machine enforces the handler timeout. It is long enough for the message to pass through a full mailbox.
    /// </summary>
    private TimeSpan ReplyLimit => policy.HandlerTimeoutMs * (policy.MaxConcurrency + 2.0) is < int.MaxValue and var ms
        ? TimeSpan.FromMilliseconds(ms) : Timeout.InfiniteTimeSpan;

    // A message cannot be taken back out of a mailbox, so the call's cancellation does not end the wait.
    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        AckingActorAdapter.AskAsync(
            actor, _ => ContextOf(message!, call, cancellation), ReplyLimit,
            _actorStopped.Token, error => call.LastError = error);

    /// <summary>Ends all waits for replies.</summary>
    public override void Dispose() => _actorStopped.Cancel();

    private bool IsHandler(ActorPath path) => path == actor.Path || path.Parent == actor.Path;
}

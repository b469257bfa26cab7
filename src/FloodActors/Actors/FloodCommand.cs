using Akka.Actor;
using Akka.Event;
using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Actors;

/// <summary>
/// A command from the public <see cref="Flood"/> API to the flood's actor. A command that has a result carries the
/// completion that its caller awaits.
/// <para>
/// Commands to a stopped actor are not logged as Akka dead letters, because <see cref="Flood"/> already fails such
/// calls.
/// </para>
/// </summary>
internal closed record FloodCommand : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    /// <summary>
    /// Tells the node to process its queue of appends, and to collect the counts of appends that were rejected on
    /// callers' threads.
    /// </summary>
    public sealed record ProcessAppends : FloodCommand
    {
        public static ProcessAppends Instance { get; } = new();
    }

    /// <summary>
    /// Connects a peer that uses a custom transport. The sender is the actor that owns the peer's stream.
    /// </summary>
    public sealed record ConnectStreamPeer(StreamPeer Peer) : FloodCommand;

    /// <summary>Starts a graceful leave. The result is stored in <see cref="FloodFacadeState.LeaveResult"/>.</summary>
    public sealed record Leave : FloodCommand;

    public sealed record AddSubscription(SubscriberDeliverySink Sink, ICompletion<SubscribeResult> Completion)
        : FloodCommand;

    public sealed record RemoveSubscription(SubscriberDeliverySink Sink) : FloodCommand;

    /// <summary>Calls the node on the actor's thread, with the current time.</summary>
    public record Call(Action<Node, MonotonicAndWallTime> Run) : FloodCommand;

    /// <summary>Runs a function against the node on the actor's thread.</summary>
    public sealed record Read<T>(Func<Node, T> Query, ICompletion<T> Completion)
        : Call((node, _) => Completion.Complete(Query(node)));

    /// <summary>Requests the actor's <see cref="FloodFacadeState"/>.</summary>
    public sealed record GetSharedState : FloodCommand;
}

/// <summary>The result of <see cref="FloodCommand.AddSubscription"/>.</summary>
/// <param name="Sink">The subscription's sink. For an actor that subscribes again, this is its earlier sink.</param>
/// <param name="Rejection">The reason why the subscription was rejected; null if it was accepted.</param>
/// <param name="Holder">The actor that already uses the requested durable name, if that is the reason.</param>
internal sealed record SubscribeResult(SubscriberDeliverySink Sink, string? Rejection = null, IActorRef? Holder = null);

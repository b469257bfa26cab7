using Akka.Actor;
using Akka.Event;
using FloodActors.Peers;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Actors;

/// <summary>
/// Marks messages between the actors of one node. Akka dead letters are suppressed, because these messages routinely
/// arrive after their recipient has stopped, for example when a peer leaves.
/// </summary>
internal interface INodeInternalMessage : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>
/// Sent by the actor of a peer link to the node's actor, to request more records (messages and control data) for the
/// peer. The node adds the records and sends the same object back.
/// </summary>
internal sealed class OutboundRecordsRequest : LinkBatchDemand, INodeInternalMessage;

/// <summary>
/// Sent by the actor of a peer link to the node's actor, with a batch of records that was received from the peer. The
/// node sends the same object back after processing it.
/// </summary>
internal sealed class ReceivedBatchMessage : ReceivedBatch, INodeInternalMessage;

/// <summary>
/// Sent to the node's actor to request the next batch of messages and events for a subscriber. The node fills the batch
/// and sends the same object back.
/// </summary>
/// <param name="sink">The subscriber.</param>
internal sealed class SubscriberBatchRequest(SubscriberDeliverySink sink) : SubscriberBatchDemand, INodeInternalMessage
{
    public SubscriberDeliverySink Sink => sink;

    public HandlerStopwatch HandlerTime { get; } = new();

    public override long? HandlerMs => HandlerTime.ElapsedMs;
}

/// <summary>
/// Tells the node's actor that a peer has acknowledged the log up to this position. The link's actor sends this message
/// only when it is not requesting more records, because such a request carries the position itself.
/// </summary>
internal sealed record PeerAckedLogPosition(long Position) : INodeInternalMessage;

/// <summary>
/// Tells the node's actor that a link's handshake is complete, and that the node must now accept or refuse the peer.
/// </summary>
internal sealed record LinkHandshakeCompleted(NodeHandshakeInfo Node) : INodeInternalMessage;

/// <summary>Tells the node's actor that a peer link has closed, and that the link's actor is stopping.</summary>
internal sealed record LinkEnded(LinkEnd Cause, string Reason) : INodeInternalMessage;

/// <summary>Tells the node's actor that the address to which a link is trying to connect does not respond.</summary>
internal sealed record DialUnanswered : INodeInternalMessage
{
    public static DialUnanswered Instance { get; } = new();
}

/// <summary>
/// Tells the node's actor that a value from a peer on a custom transport was rejected, or that a message could not be
/// sent to that peer.
/// </summary>
internal sealed record StreamMessageFailed(MessageId Message, bool WasIncoming, string Reason) : INodeInternalMessage;

/// <summary>
/// Tells a link's actor to ask the peer for an acknowledgement, because a caller is waiting for the messages in flight
/// to be acknowledged.
/// </summary>
internal sealed record RequestPeerAck : INodeInternalMessage
{
    public static RequestPeerAck Instance { get; } = new();
}

/// <summary>
/// Tells a link actor whether the remote node accepted the connection that was opened ahead of the handshake.
/// </summary>
internal sealed record PreconnectResult(bool IsAnswered) : INodeInternalMessage;

/// <summary>
/// Tells a link's actor to send its handshake message again, because the peer has repeated its own <c>Hello</c> or the
/// connection has been replaced.
/// </summary>
internal sealed record ResendHandshake : INodeInternalMessage
{
    public static ResendHandshake Instance { get; } = new();
}

/// <summary>
/// Tells a link's actor that the node has accepted the peer, so the link may start to carry messages.
/// </summary>
internal sealed record OpenLink : INodeInternalMessage
{
    public static OpenLink Instance { get; } = new();
}

/// <summary>Tells a link's actor that the last connection to its peer has closed.</summary>
/// <param name="FindEndReason">
/// Takes the link's round-trip time in milliseconds. Returns why the peer counts as dead, or null if it may be alive.
/// </param>
internal sealed record ConnectionClosed(Func<int, Task<string?>> FindEndReason) : INodeInternalMessage;

/// <summary>Tells a link's actor to close the link and to send the reason to the peer.</summary>
internal sealed record EndLink(LinkEnd Cause, string Reason) : INodeInternalMessage;

/// <summary>
/// Tells a link's actor that the node cannot process a received batch yet, and will acknowledge the batch later.
/// </summary>
internal sealed record BatchProcessingDeferred(HeldBackBatchInfo Frames) : INodeInternalMessage;

/// <summary>The timer message that makes the node's actor and each link's actor check their timeouts.</summary>
internal sealed record Tick : INodeInternalMessage
{
    public static Tick Instance { get; } = new();

    /// <summary>
    /// The tick interval: short enough for timeouts measured in seconds, and long enough to keep idle CPU use low.
    /// </summary>
    public static TimeSpan Interval { get; } = TimeSpan.FromMilliseconds(250);
}

/// <summary>Tells an actor that the deadline that it set on its <see cref="PreciseTimer"/> has arrived.</summary>
internal sealed record TimerDeadlineReached : INodeInternalMessage
{
    public static TimerDeadlineReached Instance { get; } = new();
}

/// <summary>Implements <see cref="ILinkDriver"/> by sending messages to the link's actor.</summary>
internal sealed class ActorLinkDriver(IActorRef actor) : ILinkDriver
{
    public IActorRef Actor => actor;

    public void Open() => actor.Tell(OpenLink.Instance);

    public void End(LinkEnd cause, string reason) => actor.Tell(new EndLink(cause, reason));

    public void Send(LinkBatchDemand demand) => actor.Tell(demand);

    public void OnHeld(ReceivedBatch batch) => actor.Tell(new BatchProcessingDeferred(new HeldBackBatchInfo(batch)));

    public void OnProcessed(ReceivedBatch batch) => actor.Tell(batch);

    public void RequestAck() => actor.Tell(Actors.RequestPeerAck.Instance);

    public void ResendWelcome() => actor.Tell(Actors.ResendHandshake.Instance);
}

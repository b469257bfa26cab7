using Akka.Actor;

namespace FloodActors;

/// <summary>
/// Tells a custom transport's actor (the endpoint) that the node has accepted its peer. The endpoint must send all
/// further messages to the sender of this message.
/// </summary>
internal sealed record StreamPeerOpened : INoSerializationVerificationNeeded
{
    internal static StreamPeerOpened Instance { get; } = new();
}

/// <summary>
/// Sent by a custom transport's actor to acknowledge all messages so far and to request more for its peer. The node
/// replies with one <see cref="StreamPeerSend"/> as soon as messages are available; do not repeat the request before
/// then.
/// </summary>
/// <param name="Bytes">
/// The approximate number of bytes requested. The reply has at least one message, regardless of its size.
/// </param>
internal sealed record StreamPeerRequest(int Bytes) : INoSerializationVerificationNeeded;

/// <summary>Gives a custom transport's actor one or more messages that it must send to its peer, in order.</summary>
internal sealed record StreamPeerSend(IReadOnlyList<FloodMessage> Messages) : INoSerializationVerificationNeeded;

/// <summary>
/// Sent by a custom transport's actor to pass the values that its peer has sent to the node, in order. Wait for
/// <see cref="StreamPeerTaken"/> before sending the next offer, so that the receiving mailbox stays bounded.
/// </summary>
internal sealed record StreamPeerOffer(IReadOnlyList<FloodPayload> Payloads) : INoSerializationVerificationNeeded;

/// <summary>
/// Tells a custom transport's actor that the values of its oldest unacknowledged <see cref="StreamPeerOffer"/> are in
/// the log. Rejected values have been reported as <see cref="MessageRefused"/>.
/// </summary>
internal sealed record StreamPeerTaken : INoSerializationVerificationNeeded
{
    internal static StreamPeerTaken Instance { get; } = new();
}

/// <summary>
/// Sent by a custom transport's actor when it could not send a message to its peer. The node counts and reports the
/// failure.
/// </summary>
internal sealed record StreamPeerNotSent(FloodMessage Message, string Reason) : INoSerializationVerificationNeeded;

/// <summary>Sent by a custom transport's actor to tell the node that its peer has disconnected.</summary>
internal sealed record StreamPeerEnd(LinkEnd Cause, string Reason) : INoSerializationVerificationNeeded;

/// <summary>
/// Tells a custom transport's actor that the node has refused or disconnected its peer. No further messages follow.
/// </summary>
internal sealed record StreamPeerEnded(LinkEnd Cause, string Reason) : INoSerializationVerificationNeeded;

namespace FloodActors;

/// <summary>
/// An event that a flood delivers to its subscribers. Events are ordered: a peer's messages arrive between its connect
/// and disconnect events.
/// </summary>
public abstract record FloodEvent;

/// <summary>A new message was received from a peer.</summary>
public sealed record MessageReceived(FloodMessage Message) : FloodEvent;

/// <summary>A new message was appended on this node.</summary>
public sealed record MessageAppended(FloodMessage Message) : FloodEvent;

/// <summary>A message was evicted from the node's memory because <c>capacity</c> was reached.</summary>
public sealed record MessageDropped(FloodMessage Message) : FloodEvent;

/// <summary>A message arrived whose payload cannot be decoded here. It was still forwarded.</summary>
public sealed record MessageUndecodable(FloodMessage Message, string Reason) : FloodEvent;

/// <summary>
/// Messages from a peer were refused. Raised immediately for the first, then at most once per second for each peer and
/// category of reason.
/// </summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Message">The id of the last refused message, or zero if the input was not a valid message.</param>
/// <param name="Reason">Why the last message was refused.</param>
/// <param name="Count">The number of messages since the previous event.</param>
public sealed record MessageRefused(string Peer, MessageId Message, string Reason, long Count = 1) : FloodEvent
{
    /// <summary>The kind of reason, not a message topic. Events of the same kind are rate-limited together.</summary>
    internal RefusalCategory Topic { get; init; }
}

/// <summary>
/// The node stopped waiting for some missing messages, because one origin had more gaps in its sequence numbers than
/// <c>seen.max-intervals</c> allows.
/// <para>
/// If those messages arrive later they are discarded, which preserves at-most-once delivery. Raised only with
/// <c>message-id = sequence</c>.
/// </para>
/// </summary>
/// <param name="Count">The number of sequence numbers given up since the previous event.</param>
public sealed record MessagesGivenUp(long Count) : FloodEvent;

/// <summary>
/// The node forgot which messages it has seen from one origin, because the deduplication table was full
/// (<c>seen.max-origins</c>). If those messages arrive again they are redelivered, which is the only exception to
/// at-most-once delivery.
/// <para>The evicted origin is the one that was idle longest, and it was idle for more than <c>seen.max-age</c>.</para>
/// <para>
/// Raised only with <c>message-id = sequence</c>: immediately for the first eviction, then at most once per second.
/// </para>
/// </summary>
/// <param name="Origin">The publishing node that was evicted last, as the upper half of its message ids.</param>
/// <param name="Count">The number of origins since the previous event.</param>
public sealed record OriginForgotten(ulong Origin, long Count = 1) : FloodEvent;

/// <summary>
/// Messages were not sent to a peer because it cannot accept them. Raised immediately for the first, then at most once
/// per second for each peer and category of reason.
/// </summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Message">The id of the last message.</param>
/// <param name="Reason">Why the last message was not sent.</param>
/// <param name="Count">The number of messages since the previous event.</param>
public sealed record MessageNotSent(string Peer, MessageId Message, string Reason, long Count = 1) : FloodEvent
{
    /// <inheritdoc cref="MessageRefused.Topic"/>
    internal RefusalCategory Topic { get; init; }
}

/// <summary>
/// Appends were rejected. Raised immediately for the first, then at most once per second for each reason.
/// </summary>
/// <param name="Rejection">Why the last append was rejected.</param>
/// <param name="Count">The number of appends since the previous event.</param>
public sealed record MessageRejected(FloodRejection Rejection, long Count) : FloodEvent;

/// <summary>A link to a peer was established.</summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Address">The peer's address.</param>
/// <param name="Dialled">True if this node dialled the peer.</param>
/// <param name="HistoryDropped">
/// How many messages had already left the peer's log. The peer can no longer send them.
/// </param>
public sealed record PeerConnected(string Peer, string Address, bool Dialled, long HistoryDropped) : FloodEvent
{
    /// <summary>
    /// The number of messages that left this node's log during the handshake, and that the peer therefore does not
    /// receive from this node. The peer's <see cref="HistoryDropped"/> does not include them.
    /// </summary>
    public long HistoryLost { get; init; }
}

/// <summary>The link to a peer ended.</summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Reason">A human-readable reason.</param>
/// <param name="Cause">A machine-readable reason.</param>
public sealed record PeerDisconnected(string Peer, string Reason, LinkEnd Cause) : FloodEvent
{
    /// <summary>
    /// True if the peer left gracefully. If false, a cause of <see cref="LinkEnd.Leaving"/> means that this node is
    /// leaving.
    /// </summary>
    public bool HasLeft { get; init; }
}

/// <summary>A peer was so far behind that messages left the log before they were sent to it.</summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Skipped">
/// The number of messages not sent since the previous event. The peer may get them from other peers, and may already
/// have some that this node's store had deleted.
/// </param>
public sealed record PeerLagged(string Peer, long Skipped) : FloodEvent
{
    /// <summary>
    /// How many of the skipped messages are older than the first link with the peer. Skipping them is normal, so they
    /// are neither logged nor counted in metrics.
    /// <para>
    /// These are messages that the store has deleted, or that are too old for the new peer's deduplication window.
    /// </para>
    /// </summary>
    public long History { get; init; }
}

/// <summary>
/// A peer left, or stayed disconnected for longer than <c>peer-grace</c>, before all messages were sent to it. Messages
/// from before the peer joined are not counted.
/// </summary>
public sealed record PeerForgotten(string Peer, long Missed) : FloodEvent;

/// <summary>A link was refused by the peer or by this node.</summary>
/// <param name="Peer">The peer's id if known, otherwise its address.</param>
/// <param name="Reason">The reason, and what to change.</param>
/// <param name="Cause">A machine-readable reason.</param>
public sealed record PeerRefused(string Peer, string Reason, LinkEnd Cause) : FloodEvent;

/// <summary>A dialled address is unreachable. Raised once per outage; the node keeps retrying.</summary>
/// <param name="Address">The dialled address.</param>
/// <param name="Hint">The reason, or the address to use instead; null if unknown.</param>
public sealed record PeerUnreachable(string Address, string? Hint) : FloodEvent
{
    /// <summary>
    /// True if this address has never been linked, so the peer may still be starting. A warning is logged after 3
    /// minutes without a response.
    /// </summary>
    public bool MayBeStarting { get; init; }
}

/// <summary>This subscriber was so slow that it missed messages, eviction notifications or other events.</summary>
public sealed record SubscriberLagged(long Skipped) : FloodEvent;

/// <summary>
/// Keyed values were conflated: this subscriber was behind, and newer values replaced them before delivery.
/// </summary>
/// <param name="Count">The number of values since the previous event.</param>
public sealed record ValuesSpared(long Count) : FloodEvent;

/// <summary>
/// Writes to the store (<c>flood.store</c>) are failing. The flood continues in memory and retries every second.
/// </summary>
/// <param name="Reason">The reason, and what to do.</param>
public sealed record StoreFailed(string Reason) : FloodEvent;

/// <summary>Writes to the store have recovered.</summary>
/// <param name="Missed">
/// How many messages left memory during the failure and are missing from this node's store.
/// </param>
public sealed record StoreRecovered(long Missed) : FloodEvent;

/// <summary>Why a link ended or did not come up. The numbers are the wire format.</summary>
public enum LinkEnd : byte
{
    /// <summary>
    /// Nothing was heard from the peer for <c>peer-timeout</c>, or its connection closed and was not reopened.
    /// </summary>
    Timeout = 1,

    /// <summary>The node left, because it was shut down or <c>LeaveAsync</c> was called.</summary>
    Leaving = 2,

    /// <summary>One side called <c>Disconnect</c>. The link is not re-established automatically.</summary>
    Disconnected = 3,

    /// <summary>
    /// The peer fell so far behind that messages were skipped, and <c>on-lag</c> is <c>disconnect</c>.
    /// </summary>
    Lagged = 4,

    /// <summary>The peer violated the link protocol.</summary>
    ProtocolError = 5,

    /// <summary>One side sent a message larger than the other side's <c>max-message-size</c>.</summary>
    MessageTooLarge = 6,

    /// <summary>The peer restarted, so the link to its previous process is obsolete.</summary>
    Restarted = 7,

    /// <summary>There is another link between the same two nodes; exactly one stays.</summary>
    Duplicate = 8,

    /// <summary>The node dialled itself.</summary>
    Self = 9,

    /// <summary>The other side uses an incompatible protocol version, or one side is too old for the other.</summary>
    Version = 10,

    /// <summary>The other side uses a different <c>message-id</c> or <c>content-hash</c> setting.</summary>
    MessageIdMode = 11,

    /// <summary>The peer id is taken by another node.</summary>
    IdTaken = 12,

    /// <summary>The node already has the maximum number of peers (<c>max-peers</c>).</summary>
    TooManyPeers = 13,

    /// <summary>The actor behind the link failed.</summary>
    Failure = 14,

    /// <summary>The peer is a plain stream of values (<c>StreamPeer</c>), and that stream has ended.</summary>
    Completed = 15,

    /// <summary>
    /// A frame was sent repeatedly and never confirmed, although the peer answers: something on the network path
    /// accepts only smaller frames.
    /// </summary>
    FrameLost = 16,

    /// <summary>
    /// A multi-frame message stayed incomplete for too long while other links waited for reassembly memory
    /// (<c>reassembly-bytes</c>).
    /// </summary>
    Unfinished = 17,

    /// <summary>The validator rejected more than <c>max-rejected</c> of the peer's messages within a minute.</summary>
    Rejected = 18,

    /// <summary>
    /// The other side has a different <c>label</c> setting, so it belongs to a different network of nodes.
    /// </summary>
    OtherFlood = 19,
}

/// <summary>
/// The kinds of reason for <see cref="MessageRefused"/> and <see cref="MessageNotSent"/>. Events of the same kind are
/// rate-limited together.
/// </summary>
internal enum RefusalCategory : byte
{
    /// <summary>The reason was reported by the adapter of a peer that is a plain stream of values.</summary>
    Stream,
    ForgedLocalOrigin,
    OriginsFull,
    PeerQuotaFull,
    TooFarAhead,
    HopLimitExceeded,
    WrongKind,
    TooLarge,
    Rejected,
    KeysFull,
}

namespace FloodActors.Wire;

/// <summary>The base of the messages exchanged over a link. Each end chooses a random session id and sends it in the
/// handshake, and every message carries the receiver's session id. This rejects messages from earlier links, and
/// ensures that only the node that received the welcome at the dialler's claimed address can act as the dialler.
/// <code>
///   dialler                          acceptor
///     | Hello (until answered) --------&gt;|   sent to the node
///     |&lt;----------------------- Welcome |   or Refused; later messages go between the PeerActors
///     | Ping --------------------------&gt;|   the link is up on both sides
///     |&lt;==== Frame, Ack, Ping =========&gt;|
///     | Bye                             |   from either side
/// </code></summary>
internal abstract class LinkMessage(ulong session)
{
    /// <summary>
    /// The link protocol version that this code sends and reads. Later additions are negotiated through
    /// <see cref="ProtocolCapabilities"/>.
    /// </summary>
    public const byte Version = 4;

    /// <summary>
    /// The random id that the receiving node chose for this link. It lets that node reject messages from earlier links.
    /// </summary>
    public ulong Session { get; } = session;
}

/// <summary>The information that a node sends about itself in the handshake.</summary>
/// <param name="NodeName">The node's name, by default its address.</param>
/// <param name="Address">The dialable path of the node's flood.</param>
/// <param name="Incarnation">A random id for each start of the node.</param>
/// <param name="IdMode">How the node assigns message ids. Both ends must agree.</param>
internal sealed record NodeHandshakeInfo(string NodeName, string Address, ulong Incarnation, byte IdMode)
{
    /// <summary>The node's receive window in bytes. The link uses the smaller of the two ends' values.</summary>
    public required int Window { get; init; }

    /// <summary>The node's maximum frame size in bytes, limited by its settings and its transport.</summary>
    public required int MaxFrame { get; init; }

    /// <summary>The node's maximum message size in bytes.</summary>
    public required int MaxMessageSize { get; init; }

    /// <summary>
    /// How long the node waits before it closes a silent link. The other end must send something at least three times
    /// in that period.
    /// </summary>
    public required int PeerTimeoutMs { get; init; }

    /// <summary>The number of messages dropped from the node's log at the time of the handshake.</summary>
    public long Dropped { get; init; }

    /// <summary>
    /// Set in a <c>Welcome</c>: the <see cref="Dropped"/> value from the <c>Hello</c> that is being answered. The
    /// dialling node can then tell how many more messages it has evicted since, which its peer has not been told of.
    /// </summary>
    public long DroppedEcho { get; init; }

    /// <summary>The node's protocol version and features.</summary>
    public ProtocolCapabilities Capabilities { get; init; } = ProtocolCapabilities.None;

    /// <summary>True for a node that lacks a required feature. A probe needs none of them, and has no store.</summary>
    public bool IsTooOld =>
        !Capabilities.Has(ProtocolCapabilities.Required) && !(Capabilities == ProtocolCapabilities.Probe && Log == 0);

    /// <summary>The node's <c>flood.label</c>, or empty.</summary>
    public string Label { get; init; } = "";

    /// <summary>A hash of the node's <c>flood.seeds</c>, or 0 if it has none.</summary>
    public ulong SeedsHash { get; init; }

    /// <summary>
    /// The <see cref="SeedsHash"/> without the DNS search domain, as a node that is no replica calculates it. Set only
    /// in the local node's information, and sent only in place of that hash.
    /// </summary>
    public ulong UnqualifiedSeedsHash { get; init; }

    /// <summary>True if a peer has sent either form of this node's seeds hash.</summary>
    public bool HasSeedsOf(NodeHandshakeInfo peer) =>
        peer.SeedsHash != 0 && (peer.SeedsHash == SeedsHash || peer.SeedsHash == UnqualifiedSeedsHash);

    /// <summary>The identity of the node's stored log, or 0 if it has no store.</summary>
    public ulong Log { get; init; }

    /// <summary>The number of messages deleted from the stored log at the time of the handshake.</summary>
    public long Deleted { get; init; }

    /// <summary>
    /// The highest version of a tombstone of which the node no longer keeps any record, or 0 if there is none.
    /// </summary>
    public long DroppedTombstoneVersion { get; init; }

    /// <summary>
    /// Set on a received <c>Welcome</c>: the <see cref="Deleted"/> value from the <c>Hello</c> that is being answered.
    /// The dialling node fills in this value itself; it is not sent.
    /// </summary>
    public long DeletedEcho { get; init; }
}

/// <summary>
/// Requests a link, and is repeated until a <see cref="Welcome"/> or <see cref="Refused"/> arrives. Carries the
/// dialler's own session id, because the acceptor has none yet.
/// </summary>
internal sealed class Hello(ulong session, byte version, NodeHandshakeInfo node) : LinkMessage(session)
{
    /// <summary>
    /// The dialler's protocol version. The layout up to this field never changes, so that any version can be refused
    /// with an explanation.
    /// </summary>
    public byte ProtocolVersion { get; } = version;

    /// <summary>The dialler's handshake information. It is left empty if the protocol version differs.</summary>
    public NodeHandshakeInfo Node { get; } = node;
}

/// <summary>
/// Accepts a <see cref="Hello"/>. The dialler checks its contents and confirms it with a <see cref="Ping"/>.
/// </summary>
internal sealed class Welcome(ulong session, ulong ownSession, NodeHandshakeInfo node) : LinkMessage(session)
{
    /// <summary>
    /// The random id that the accepting node chose for this link. The dialling node must include it in every later
    /// message.
    /// </summary>
    public ulong OwnSession { get; } = ownSession;

    public NodeHandshakeInfo Node { get; } = node;
}

/// <summary>
/// Declines a <see cref="Hello"/>. The dialler reports it, and tries again later if the cause can change.
/// </summary>
internal sealed class Refused(ulong session, LinkEnd cause, string reason) : LinkMessage(session)
{
    public LinkEnd Cause { get; } = cause;

    public string Reason { get; } = reason;
}

/// <summary>
/// The next slice of the sender's stream of records. The receiver takes frames in order of <see cref="Seq"/>, answers a
/// repeated one with an <see cref="Ack"/>, and requests a missing one.
/// </summary>
internal sealed class Frame(ulong session, long seq, in AckNumbers acks, bool push, int opens, int size)
    : LinkMessage(session)
{
    /// <summary>The frame's sequence number, starting at 1.</summary>
    public long Seq { get; } = seq;

    /// <summary>The piggybacked acknowledgement for the other direction.</summary>
    public AckNumbers Acks { get; } = acks;

    /// <summary>
    /// True to request an immediate acknowledgement, because the sender's window is full or a caller is waiting.
    /// </summary>
    public bool Push { get; } = push;

    /// <summary>The length of a message that starts in this frame and continues in later frames, or 0.</summary>
    public int Opens { get; } = opens;

    /// <summary>
    /// The size of the frame's records in bytes, which counts against the link's flow-control window.
    /// </summary>
    public int Size { get; } = size;

    /// <summary>
    /// The buffer that holds the encoded frame, or null if the frame carries unencoded <see cref="Records"/>. The
    /// buffer may have spare space before and after the frame, for the transport's envelope.
    /// </summary>
    public byte[]? Bytes { get; init; }

    /// <summary>
    /// True if only the link references <see cref="Bytes"/>, so that the buffer can be reused. Null while unknown.
    /// <para>A transport that keeps the buffer until it is sent sets this to false permanently.</para>
    /// </summary>
    public bool? OwnsBuffer { get; set; }

    /// <summary>The offset of the frame's header in <see cref="Bytes"/>.</summary>
    public int Begin { get; init; }

    /// <summary>The offset of the frame's records in <see cref="Bytes"/>. They take <see cref="Size"/> bytes.</summary>
    public int Start { get; init; }

    /// <summary>Bytes of the frame, with its header and without any envelope.</summary>
    public int Length => Start - Begin + Size;

    /// <summary>The large payloads in a frame that this node has encoded, in order.</summary>
    public CopiedPayload[] LargePayloads { get; set; } = [];

    /// <summary>The unencoded records, used instead of <see cref="Bytes"/> between nodes in the same process.</summary>
    public LinkRecord[]? Records { get; init; }

    /// <summary>Returns the encoded frame without space for an envelope.</summary>
    /// <exception cref="InvalidOperationException">The frame holds unencoded records.</exception>
    public byte[] ToBytes()
    {
        if (Bytes is null)
        {
            throw new InvalidOperationException(
                "A frame of unserialized records cannot leave its process; "
                + "set flood.local-frames = off where local messages are serialized.");
        }
        return Bytes.Length == Length ? Bytes : Bytes.AsSpan(Begin, Length).ToArray();
    }

    /// <summary>
    /// Returns this frame with an immediate acknowledgement requested. The frame is copied, because a transport may
    /// still be sending the original.
    /// </summary>
    public Frame WithPush() => Push ? this : new Frame(Session, Seq, Acks, push: true, Opens, Size)
    {
        Bytes = LinkCodec.WithPush(Bytes, Begin),
        Begin = Begin,
        Start = Start,
        Records = Records,
    };
}

/// <summary>How many bytes a transport puts around each frame, at most.</summary>
internal readonly record struct TransportEnvelopeOverhead(int Before, int After);

/// <summary>Why an acknowledgement is sent now. The numbers are the wire format.</summary>
internal enum AckReason : byte
{
    /// <summary>A routine acknowledgement that reports no problem.</summary>
    Due = 0,

    /// <summary>
    /// A later frame arrived out of order. The sender should retransmit all frames after the received ones now.
    /// </summary>
    Missing = 1,

    /// <summary>
    /// The next frame was discarded for lack of reassembly memory. The sender should retransmit it later.
    /// </summary>
    NoRoom = 2,

    /// <summary>
    /// A duplicate frame arrived. This shows the sender that the link is slow but frames get through.
    /// </summary>
    Repeated = 3,
}

/// <summary>The three cumulative acknowledgement numbers for the peer's frames.</summary>
/// <param name="Received">Frames up to this number have arrived and need no retransmission.</param>
/// <param name="Freed">
/// Frames up to this number no longer count against the window. At most <see cref="Received"/>.
/// </param>
/// <param name="Processed">
/// Frames up to this number are in the receiver's log, so the sender's cursor can advance. At most <see cref="Freed"/>;
/// the frames in between are held back for causal order.
/// </param>
internal readonly record struct AckNumbers(long Received, long Freed, long Processed);

/// <summary>
/// A cumulative acknowledgement of frames, which frees space in the sender's flow-control window. A busy receiver
/// applies backpressure by sending it later.
/// </summary>
internal sealed class Ack(ulong session, in AckNumbers acks, AckReason reason) : LinkMessage(session)
{
    public AckNumbers Acks { get; } = acks;

    public AckReason Reason { get; } = reason;
}

/// <summary>A keepalive for an idle link. Also confirms a <see cref="Welcome"/>.</summary>
internal sealed class Ping(ulong session, in AckNumbers acks) : LinkMessage(session)
{
    public AckNumbers Acks { get; } = acks;

    /// <summary>
    /// If both nodes support <see cref="LinkFeatures.Windows"/>: the flow-control window in bytes that the ping's
    /// receiver may now use; 0 for no change.
    /// </summary>
    public int Window { get; init; }

    /// <summary>
    /// If both nodes support <see cref="LinkFeatures.Windows"/>: the flow-control window in bytes that the ping's
    /// sender asks for; 0 for no request.
    /// </summary>
    public int RequestedWindow { get; init; }
}

/// <summary>Ends the link, and says why. The receiver ends it too and does not answer.</summary>
internal sealed class Bye(ulong session, LinkEnd cause, string reason) : LinkMessage(session)
{
    public LinkEnd Cause { get; } = cause;

    public string Reason { get; } = reason;
}

/// <summary>
/// Represents input that is not a valid link message.
/// <para>
/// Any remote system can send such input, so it ends only the link whose session id it carries or whose peer sent it.
/// </para>
/// </summary>
internal sealed class MalformedLinkMessage(ulong session, string reason) : LinkMessage(session)
{
    public string Reason { get; } = reason;
}

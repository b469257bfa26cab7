using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>The state of a message that is known but not yet in the log. Only <see cref="PendingMessageTracker"/>
/// changes it:
/// <code>
///   unknown                  --id is announced-----------> Announced
///   Announced                --times out-----------------> Requested
///   Announced, Requested     --arrives and must wait-----> InStream, OutOfOrder or Early
///   unknown                  --arrives and must wait-----> InStream or Early
///   any                      --becomes ready-------------> ingested, or Refused
///   InStream, OutOfOrder, Early  --its link is lost------> Announced or Requested, if other peers announced it
///   Announced, Requested     --all announcers drop it----> skipped
/// </code></summary>
internal enum PendingMessageState : byte
{
    /// <summary>A peer announced the id, and the message is expected over another link.</summary>
    Announced,

    /// <summary>The message has been requested from a peer (IWANT).</summary>
    Requested,

    /// <summary>The message has arrived, but waits in its sender's inbound queue behind a missing message.</summary>
    InStream,

    /// <summary>
    /// The message has arrived in response to a request, and is buffered until its predecessors arrive.
    /// </summary>
    OutOfOrder,

    /// <summary>
    /// A peer forwarded the message ahead of its predecessors, so its position in the causal order is not known yet.
    /// See <see cref="RecordType.Early"/>.
    /// </summary>
    Early,

    /// <summary>The message will not be accepted from any peer, so inbound queues no longer wait for it.</summary>
    Refused,
}

/// <summary>A message that was announced or received but is not yet in the log.</summary>
internal sealed class PendingMessage
{
    /// <summary>The state of the peers' announcements of the message.</summary>
    public AnnouncedMessageFetchState Announced;

    /// <summary>The received copy, if any.</summary>
    public MessageAwaitingPredecessors Copy;

    public PendingMessageState State => this switch
    {
        { Announced.IsRefused: true } => PendingMessageState.Refused,
        { Copy.IsEarly: true } => PendingMessageState.Early,
        { Copy: { HasArrived: true, Weight: > 0 } } => PendingMessageState.OutOfOrder,
        { Copy.HasArrived: true } => PendingMessageState.InStream,
        { Announced.Attempts: > 0 } => PendingMessageState.Requested,
        _ => PendingMessageState.Announced,
    };
}

/// <summary>
/// The state of a message that peers have announced by id (IHAVE): who has it, and when and from whom it was requested.
/// </summary>
internal struct AnnouncedMessageFetchState
{
    /// <summary>The <see cref="RequestAt"/> of a message that an announcer can no longer supply.</summary>
    public const long Immediately = 0;

    /// <summary>The number of peers whose inbound queue still contains an announcement of the id.</summary>
    public int StreamCount;

    /// <summary>The number of announcing peers that can no longer supply the message.</summary>
    public int GoneCount;

    /// <summary>The upper bound of the message's size in bytes if it may be in flight; otherwise 0.</summary>
    public int Size;

    /// <summary>
    /// The expected transit time if a distant peer announced the message and it may be in flight; otherwise 0.
    /// </summary>
    public int ExpectedTransitMs;

    /// <summary>The peers that are known to have the message.</summary>
    public PeerBitSet Holders;

    /// <summary>The time of the first announcement.</summary>
    public long Since;

    /// <summary>The time at which to request the missing message from the next peer that announced it.</summary>
    public long RequestAt;

    /// <summary>The number of requests made so far.</summary>
    public int Attempts;

    /// <summary>The latest request: the peer, the time and the request number.</summary>
    public Peer? LastRequestedFrom;

    /// <inheritdoc cref="LastRequestedFrom"/>
    public long RequestedAt;

    /// <inheritdoc cref="LastRequestedFrom"/>
    public long RequestNumber;

    /// <summary>True if the message arrived in response to a request.</summary>
    public bool IsAnswered;

    /// <summary>True if the message will not be accepted.</summary>
    public bool IsRefused;
}

/// <summary>A received message that cannot enter the log until its causal predecessors have arrived.</summary>
internal struct MessageAwaitingPredecessors(Peer carrier, ReceivedRecord[] entries, int index)
{
    /// <summary>The peer that sent this copy.</summary>
    public readonly Peer Carrier = carrier;

    /// <summary>
    /// The received batch that contains the message, or a single-entry array if the message is buffered outside its
    /// sender's inbound queue.
    /// </summary>
    public readonly ReceivedRecord[] Entries = entries;

    /// <summary>The message's index in <see cref="Entries"/>.</summary>
    public readonly int Index = index;

    /// <summary>
    /// The bytes counted against the sending peer's limit on out-of-order messages; 0 if the message is still in that
    /// peer's inbound queue.
    /// </summary>
    public long Weight;

    /// <summary>The time of arrival.</summary>
    public long Since;

    /// <summary>
    /// The peers that already have the message because it was forwarded to or from them ahead of causal order.
    /// </summary>
    public PeerBitSet HaveEarly;

    /// <summary>
    /// The number of duplicates that peers forwarded ahead of causal order while this copy was waiting.
    /// </summary>
    public byte Copies;

    /// <summary>
    /// The message object that is forwarded to peers while this copy still waits. Created on first use.
    /// </summary>
    public FloodMessage? Message;

    public readonly bool HasArrived => Entries is not null;

    public readonly ref ReceivedRecord Entry => ref Entries[Index];

    public readonly bool IsEarly => HasArrived && Entry.Type == RecordType.Early;
}

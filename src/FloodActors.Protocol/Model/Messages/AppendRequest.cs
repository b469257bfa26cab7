namespace FloodActors;

/// <summary>A serialized message that waits in the node's queue to be appended to the log or the key map.</summary>
internal readonly record struct AppendRequest(
    PayloadKind Kind, ReadOnlyMemory<byte> Body, MessageId ContentId, ICompletion<AppendResult>? Completion)
{
    /// <summary>
    /// The header to send beside the payload; null for none. Requests without a key may share one array, so the node
    /// changes only a copy of it.
    /// </summary>
    public byte[]? Header { get; init; }

    /// <summary>
    /// The durability level that the append must reach before it completes, or null to complete once the message is in
    /// memory. If set, <c>Completion</c> must not be null.
    /// </summary>
    public DurabilityLevel? Until { get; init; }

    /// <summary>
    /// The kind of caller. With backpressure (<c>on-lag = wait</c>), this is used to avoid a deadlock in which a slow
    /// subscriber's own append waits for that subscriber.
    /// </summary>
    public AppendCallerKind By { get; init; }

    /// <summary>True if the append was processed out of order and only its placeholder remains in the queue.</summary>
    public bool IsProcessed { get; init; }

    /// <summary>True if the caller already knows that the append succeeds, and does not wait for the node.</summary>
    public bool IsAccepted { get; init; }

    /// <summary>If set, the request is not a message. The node calls the action when it reaches the request.</summary>
    public Action? Marker { get; init; }

    /// <summary>The appends that this one must not overtake, or null.</summary>
    public AppendSequence? Sequence { get; init; }

    public bool HasKey => Header is not null && !MessageHeader.KeyOf(Header).IsEmpty;

    /// <summary>The bytes that count against <c>append-queue-bytes</c>.</summary>
    public int QueuedBytes => Body.Length + MessageHeader.OverflowOf(Header).Length;

    /// <summary>The accounted size that the message will have in the log, in bytes.</summary>
    public long AccountedSize => Body.Length + FloodMessage.Overhead + (Header?.Length ?? 0);
}

/// <summary>
/// Concurrent appends to one topic that must keep their order. Once the topic has had no room for one of them, the node
/// refuses the later ones too, even if it has found room meanwhile.
/// </summary>
internal sealed class AppendSequence
{
    /// <summary>The first refusal for lack of room. Only the node uses this property.</summary>
    public FloodRejection? Refusal { get; set; }
}

/// <summary>
/// The kind of caller that made an append, which shows whether a local subscriber may be waiting for it.
/// </summary>
internal enum AppendCallerKind : byte
{
    /// <summary>
    /// The caller is neither an actor nor a subscriber's handler, so no subscriber is known to wait for it.
    /// </summary>
    Other,

    /// <summary>The caller is an actor. A subscriber may be blocked on an <c>Ask</c> to that actor.</summary>
    Actor,

    /// <summary>The append was made from inside a subscriber's message handler.</summary>
    Subscriber,
}

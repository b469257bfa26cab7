namespace FloodActors;

/// <summary>Why an append was rejected. The message was not stored or sent to any node.</summary>
/// <param name="Reason">A machine-readable reason.</param>
/// <param name="Message">A human-readable sentence that names the setting or change that resolves the problem.</param>
public sealed record FloodRejection(RejectReason Reason, string Message);

/// <summary>The kinds of <see cref="FloodRejection"/>.</summary>
public enum RejectReason
{
    /// <summary>The encoded payload is larger than <c>flood.max-message-size</c>.</summary>
    TooLarge,

    /// <summary>Not JSON, or JSON that cannot be carried without altering its value (RFC 7493, I-JSON).</summary>
    InvalidJson,

    /// <summary>The text holds a lone surrogate, so it has no UTF-8 form.</summary>
    InvalidText,

    /// <summary>The object, or something in it, is of a type that <c>flood.hyperion.types</c> does not list.</summary>
    TypeNotAllowed,

    /// <summary>
    /// The object's type is allowed, but this instance cannot be serialized: it is nested too deeply, refers to itself,
    /// or threw.
    /// </summary>
    NotSerializable,

    /// <summary>The node is leaving and takes no new messages.</summary>
    Leaving,

    /// <summary>The append queue is full (<c>flood.append-queue</c>).</summary>
    Busy,

    /// <summary>The node has failed; its log entry has the exception.</summary>
    Failed,

    /// <summary>The node's validator refused the message; see <see cref="FloodSettings.Validator"/>.</summary>
    NotAllowed,

    /// <summary>The key quota is full (<c>flood.keys.max-count</c> or <c>flood.keys.max-bytes</c>).</summary>
    KeysFull,

    /// <summary>The append requested durability, but this node has no store (<c>flood.store.path</c>).</summary>
    NoStore,

    /// <summary>Store writes are failing, and <c>flood.store.on-failure</c> is <c>refuse</c>.</summary>
    StoreFailed,

    /// <summary>
    /// The unfinished messages of a consumer group fill the topic's share of <c>flood.store.keep-bytes</c>.
    /// </summary>
    BacklogFull,
}

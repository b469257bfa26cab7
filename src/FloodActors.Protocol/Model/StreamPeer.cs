namespace FloodActors;

/// <summary>A set of payload kinds, for peers that accept only some kinds.</summary>
[Flags]
public enum PayloadKinds : byte
{
    /// <summary>No payload kind is accepted.</summary>
    None = 0,

    /// <summary><see cref="PayloadKind.Text"/>.</summary>
    Text = 1 << PayloadKind.Text,

    /// <summary><see cref="PayloadKind.Json"/>.</summary>
    Json = 1 << PayloadKind.Json,

    /// <summary><see cref="PayloadKind.Bytes"/>.</summary>
    Bytes = 1 << PayloadKind.Bytes,

    /// <summary><see cref="PayloadKind.Object"/>.</summary>
    Object = 1 << PayloadKind.Object,

    /// <summary>Every kind.</summary>
    All = Text | Json | Bytes | Object,
}

/// <summary>
/// Describes a peer that is a bidirectional stream of values instead of a FloodActors node; see
/// <c>Flood.OpenStreamPeer</c>. A stream peer sends no ids or acknowledgements, so its messages are identified by
/// value.
/// </summary>
/// <param name="Id">The peer's id, which is required and must be unique among the node's peers.</param>
internal sealed record StreamPeer(string Id)
{
    /// <summary>A human-readable address.</summary>
    public string Address { get; init; } = "stream";

    /// <summary>Whether this node made the connection.</summary>
    public bool Dialled { get; init; }

    /// <summary>True to send the existing log when the peer connects, false to send only later messages.</summary>
    public bool CatchUp { get; init; } = true;

    /// <summary>
    /// True if a peer with this id is expected to reconnect. Messages that leave the log while it is disconnected are
    /// then kept for it, for up to <c>peer-grace</c> and within <c>max-lag</c>.
    /// <para>Off by default, because it is useless for ids that change with every connection.</para>
    /// </summary>
    public bool Remember { get; init; }

    /// <summary>
    /// True if the code that opens the stream reports a refused connection itself, with <c>Flood.ReportRefused</c>. A
    /// listener can then report many refusals at once.
    /// </summary>
    public bool TellsRefusal { get; init; }

    /// <summary>
    /// The payload kinds that the stream can carry. Other messages are not sent, and are counted and reported as
    /// <see cref="MessageNotSent"/>.
    /// </summary>
    public PayloadKinds Kinds { get; init; } = PayloadKinds.All;
}

namespace FloodActors;

/// <summary>
/// Validates each local append, and each new message from a peer before the node logs, forwards or delivers it.
/// docs/guides/validators.md describes what happens to refused messages.
/// </summary>
/// <remarks>
/// The validator runs on the flood's thread, one message at a time. It must be fast, and must not block or call the
/// flood. Calls longer than <c>flood.validator-time</c> are counted and logged. A call that never returns blocks the
/// flood and cannot be cancelled; <c>Flood.RunningValidation</c> identifies the message. If the validator throws, the
/// exception is counted and logged, and the message is ignored.
/// </remarks>
public interface IFloodValidator
{
    /// <summary>Validates one message.</summary>
    FloodVerdict Check(in FloodCandidate candidate);
}

/// <summary>A validator's decision about a message.</summary>
public readonly record struct FloodVerdict
{
    private FloodVerdict(VerdictKind kind, string reason) => (Kind, Reason) = (kind, reason);

    /// <summary>Accepts the message.</summary>
    public static FloodVerdict Accept => default;

    /// <summary>What happens to the message.</summary>
    public VerdictKind Kind { get; }

    /// <summary>Why the message was refused; empty if it was accepted.</summary>
    public string Reason { get => field ?? ""; }

    /// <summary>Drops and counts the message, without raising an event or penalizing the peer.</summary>
    /// <param name="reason">The reason. Use a small set of fixed texts, because messages are counted by reason.</param>
    public static FloodVerdict Ignore(string reason) => new(VerdictKind.Ignore, reason);

    /// <summary>
    /// Drops the message and holds it against the peer that sent it. <see cref="MessageRefused"/> is raised.
    /// <para>A peer that sends more than <c>flood.max-rejected</c> such messages in a minute is disconnected.</para>
    /// </summary>
    /// <inheritdoc cref="Ignore"/>
    public static FloodVerdict Reject(string reason) => new(VerdictKind.Reject, reason);
}

/// <summary>The possible outcomes of validation.</summary>
public enum VerdictKind : byte
{
    /// <summary>The message is accepted.</summary>
    Accept,

    /// <summary>The message is dropped without penalizing the peer.</summary>
    Ignore,

    /// <summary>The message is dropped, and counts against the peer that sent it.</summary>
    Reject,
}

/// <summary>A message for a validator to decide about. Its payload has not been decoded.</summary>
public readonly struct FloodCandidate
{
    private readonly ReadOnlyMemory<byte> _header;
    private readonly ReadOnlyMemory<byte> _encoded;
    private readonly Origin _author;

    internal FloodCandidate(
        PayloadKind kind, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> header, Origin author, string? peer, int hops,
        long now)
    {
        (Kind, _header, _author, Peer, Hops, Now) = (kind, header, author, peer, hops, now);
        (_encoded, Body) = (body, NonceEnvelope.ValueOf(header.Span, kind, body));
    }

    /// <summary>The id of the sending peer, or null for a local append.</summary>
    public string? Peer { get; }

    /// <summary>The payload kind that the message declares.</summary>
    public PayloadKind Kind { get; }

    /// <summary>The encoded payload, valid only during the call.</summary>
    public ReadOnlyMemory<byte> Body { get; }

    /// <inheritdoc cref="FloodMessage.Hops"/>
    public int Hops { get; }

    /// <summary>The current time in milliseconds of a monotonic clock, for example for rate limiting.</summary>
    public long Now { get; }

    /// <summary>
    /// The append time by the origin's clock, unverified like <see cref="Origin"/>. Null for a local append or a
    /// message without a timestamp; see <see cref="FloodMessage.Appended"/>.
    /// </summary>
    public DateTimeOffset? Appended =>
        Peer is not null && AppendedTicks is { } ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>The append time in ticks, which is also available for local appends.</summary>
    internal long? AppendedTicks => MessageHeader.AppendedAt(_header.Span);

    /// <inheritdoc cref="FloodMessage.Origin"/>
    public string Origin => _author.Name;

    /// <summary>The random id of the publishing node's current run, which changes when that node restarts.</summary>
    internal ulong Incarnation => _author.Incarnation;

    /// <inheritdoc cref="FloodMessage.OriginStream"/>
    public string? OriginStream => _author.Stream.Length == 0 ? null : _author.Stream;

    /// <inheritdoc cref="FloodMessage.Topic"/>
    public string? Topic => MessageHeader.TextOf(MessageHeader.TopicOf(_header.Span));

    /// <inheritdoc cref="FloodMessage.Codec"/>
    /// <remarks>
    /// Typed subscribers and maps also read <c>text</c> as JSON. To check a topic's values, inspect <see cref="Body"/>
    /// for both <c>json</c> and <c>text</c>, or reject every codec that you do not inspect.
    /// </remarks>
    public string? Codec => NonceEnvelope.CodecOf(_header.Span, Kind, _encoded.Span);

    /// <inheritdoc cref="FloodMessage.Key"/>
    public string? Key => MessageHeader.TextOf(MessageHeader.KeyOf(_header.Span));

    /// <summary>The topic's name as UTF-8, without making a string; empty for none.</summary>
    public ReadOnlySpan<byte> TopicUtf8 => MessageHeader.TopicOf(_header.Span);
}

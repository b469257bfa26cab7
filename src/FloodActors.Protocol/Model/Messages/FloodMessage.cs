using System.Runtime.InteropServices;
using System.Text.Json;

namespace FloodActors;

/// <summary>
/// An immutable message that was appended on this node or received from a peer. The log, the links and all subscribers
/// usually share one instance. The payload is decoded on demand.
/// </summary>
public sealed class FloodMessage
{
    /// <summary>
    /// The bytes added to each message's size when it is counted against <c>capacity-bytes</c> and <c>max-lag</c>.
    /// <para>
    /// Without this overhead, a log of one-byte messages would use a hundred times its limit in memory. With it, such a
    /// log uses about twice its limit. docs/internals/memory.md has the formula.
    /// </para>
    /// </summary>
    public const int Overhead = 128;

    private readonly SharedMessageMetadata _source;

    internal FloodMessage(
        in MessageId id, PayloadKind kind, ReadOnlyMemory<byte> body, Origin author, long position, long receivedTicks,
        string? from, int hops, object? decoder, bool bringsOrigin = false)
        : this(id, body, new SharedMessageMetadata(kind, author, from, hops, decoder, bringsOrigin), position,
            receivedTicks)
    {
    }

    internal FloodMessage(
        in MessageId id, ReadOnlyMemory<byte> body, SharedMessageMetadata source, long position, long receivedTicks)
    {
        Id = id;
        Encoded = source.Decoder is IPayloadDecoder { AllowsSharedArrays: false } && IsSlice(body)
            ? body.ToArray() : body;
        _source = source;
        Position = position;
        ReceivedTicks = receivedTicks;
    }

    /// <summary>The message's id, the same on every node.</summary>
    public MessageId Id { get; }

    /// <summary>The kind of payload.</summary>
    public PayloadKind Kind => _source.Kind;

    /// <summary>The encoded payload, as written by the codec.</summary>
    public ReadOnlyMemory<byte> Body => Header is null ? Encoded : NonceEnvelope.ValueOf(Header, Kind, Encoded);

    /// <summary>
    /// The local time at which this node accepted the message. It is also the message's key in a <c>FloodData</c>
    /// snapshot.
    /// <para>
    /// On one node these times increase, unless the clock is set back by more than a minute. Times from different nodes
    /// are not comparable.
    /// </para>
    /// </summary>
    public DateTimeOffset Received => new(ReceivedTicks, TimeSpan.Zero);

    /// <summary>
    /// The message's offset in this node's log; other nodes assign their own. Positions survive restarts with a store
    /// (<c>flood.store.path</c>), and restart at 0 without one. A keyed value is not part of the log and has position
    /// -1.
    /// </summary>
    public long Position { get; }

    /// <summary>
    /// The name of the node that appended the message, as claimed by the message and not authenticated. If several
    /// nodes append equal values (<c>message-id = content</c>), this is the node whose message arrived first.
    /// </summary>
    public string Origin => Author.Name;

    /// <summary>
    /// If the <see cref="Origin"/> node read the message from a plain stream of values attached as a peer
    /// (<c>StreamPeer</c>), the id of that stream. Null if the message was appended directly.
    /// </summary>
    public string? OriginStream => Author.Stream.Length == 0 ? null : Author.Stream;

    /// <summary>The id of the sending peer, or null for a local append.</summary>
    public string? From => _source.From;

    /// <summary>The number of links that the message crossed, or 0 for a local append.</summary>
    public int Hops => _source.Hops;

    /// <summary>True if the message was appended on this node.</summary>
    public bool IsOwn => From is null;

    /// <summary>
    /// True if the message was published before this node started, however it arrived. The value is derived from
    /// elapsed time on the nodes that relayed the message. A wall clock dates only messages restored from a store.
    /// </summary>
    /// <remarks>
    /// The value is false if the age is uncertain: for a message published less than its network transit time before
    /// the start, and for a keyed value.
    /// </remarks>
    public bool PublishedBeforeStart => PublishedAtMs < 0;

    /// <summary>
    /// True if this node had already received a later message from the same publisher. That happens when a peer
    /// supplies a message that another peer could not. A handler that keeps the latest value should ignore it.
    /// <para>It is also true if a subscriber resumes after a restart, but has already handled newer messages.</para>
    /// </summary>
    public bool IsLate
    {
        get => _source.IsLate;
        internal init
        {
            if (value) _source = _source with { IsLate = true };
        }
    }

    /// <summary>
    /// The trace context of the append, if the origin traced it. Use this context as the parent of activities that the
    /// message causes.
    /// </summary>
    public System.Diagnostics.ActivityContext? Trace => Header is null ? null : MessageHeader.TraceOf(Header);

    /// <summary>
    /// The time of the append by the origin's clock. Like <see cref="Origin"/>, it is not verified.
    /// <para>
    /// Null if the message has no timestamp. A message has one if it has a topic, or if its origin uses a validator or
    /// <c>flood.trace = on</c>.
    /// </para>
    /// </summary>
    public DateTimeOffset? Appended =>
        Header is not null && MessageHeader.AppendedAt(Header) is { } ticks
            ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>The headers that the publisher set; empty if there are none. Each access decodes them.</summary>
    public IReadOnlyDictionary<string, string> Headers => MessageHeader.HeadersOf(Header);

    /// <summary>The message's topic, or null.</summary>
    public string? Topic => Header is null ? null : MessageHeader.TextOf(MessageHeader.TopicOf(Header));

    /// <summary>The name of the codec that its payload was encoded with; null without a topic.</summary>
    public string? Codec => Header is null ? null : NonceEnvelope.CodecOf(Header, Kind, Encoded.Span);

    /// <summary>The key of a keyed value, or null.</summary>
    public string? Key => Header is null ? null : MessageHeader.TextOf(MessageHeader.KeyOf(Header));

    /// <summary>The time to live (TTL) of a keyed value, or null if it never expires.</summary>
    public TimeSpan? Lifetime =>
        Header is not null && MessageHeader.LifetimeOf(Header) is > 0 and var milliseconds
            ? TimeSpan.FromMilliseconds(milliseconds) : null;

    /// <summary>True if the message is a tombstone, which removes its key and has no payload.</summary>
    public bool IsRemoval => HasKey && MessageHeader.IsRemoval(Header);

    internal bool HasTopic => Header is not null && !MessageHeader.TopicOf(Header).IsEmpty;

    internal bool HasKey => Header is not null && !MessageHeader.KeyOf(Header).IsEmpty;

    /// <summary>The payload as it is sent, stored and hashed, including any padding or envelope.</summary>
    internal ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>The encoded <see cref="MessageHeader"/>, or null.</summary>
    internal byte[]? Header { get; init; }

    /// <summary>The node that appended the message.</summary>
    internal Origin Author => _source.Author;

    internal SharedMessageMetadata Source => _source;

    /// <summary>
    /// The receive time in UTC ticks. The wall clock can go back, so order messages by <see cref="Position"/> or
    /// <see cref="KeyChange"/> instead.
    /// </summary>
    internal long ReceivedTicks { get; }

    /// <summary>
    /// For a keyed value, the value of this node's key update counter when it was stored. A later update always has a
    /// higher number.
    /// </summary>
    internal long KeyChange
    {
        get => Math.Max(0, _source.KeyChange);
        set => _source.KeyChange = value;
    }

    /// <summary>The message's position among the appends of its origin, starting at 1; 0 if unknown.</summary>
    internal long Number { get; init; }

    /// <summary>
    /// An upper bound for the time of the append, in milliseconds since this node started. Set before the message is
    /// shared with other threads.
    /// </summary>
    internal long PublishedAtMs { get; set; }

    /// <summary>How old the message was when it entered this node's log. Only a node with a store records it.</summary>
    internal MessageAge AgeOnArrival
    {
        get => _source.AgeOnArrival;
        init
        {
            if (value != default) _source = _source with { AgeOnArrival = value };
        }
    }

    /// <summary>
    /// The bytes that the message counts against memory limits: payload, header and bookkeeping overhead.
    /// </summary>
    internal int AccountedSize =>
        Encoded.Length + Overhead + (Header?.Length ?? 0) + (_source.BringsOrigin ? Author.AccountedSize : 0);

    /// <summary>
    /// The payload as a value: <see cref="string"/>, <see cref="JsonElement"/>, <see cref="ReadOnlyMemory{T}"/> of
    /// bytes, or the object.
    /// </summary>
    /// <exception cref="UndecodablePayloadException">The bytes do not stand for a value of their kind, or the object's
    /// type is not allowed here.</exception>
    public object Value => Kind switch
    {
        PayloadKind.Text => AsText(),
        PayloadKind.Json => AsJson(),
        PayloadKind.Object => AsObject(),
        _ => Body,
    };

    /// <summary>The payload as text: text itself, or the JSON of a JSON value.</summary>
    /// <exception cref="UndecodablePayloadException">The message is of another kind, or its bytes are not
    /// UTF-8.</exception>
    public string AsText() =>
        Kind is PayloadKind.Text or PayloadKind.Json
            ? Decoder.DecodeText(Body.Span)
            : throw WrongKind(nameof(PayloadKind.Text));

    /// <summary>The payload as a JSON value; text is a JSON string.</summary>
    /// <exception cref="UndecodablePayloadException">The message is of another kind, or its bytes are not
    /// JSON.</exception>
    public JsonElement AsJson() => Kind switch
    {
        PayloadKind.Text => JsonElement.Parse($"\"{JsonEncodedText.Encode(AsText())}\""),
        PayloadKind.Json => Decoder.DecodeJson(Body, isCanonical: Topic is null),
        _ => throw WrongKind(nameof(PayloadKind.Json)),
    };

    /// <summary>The payload as the object that was appended.</summary>
    /// <exception cref="UndecodablePayloadException">The message is of another kind, or its type is not allowed on this
    /// node.</exception>
    public object AsObject()
    {
        if (Kind != PayloadKind.Object) throw WrongKind(nameof(PayloadKind.Object));
        return _source.Decoder is null or IPayloadDecoder ? Decoder.DecodeObject(Body) : _source.Decoder;
    }

    /// <summary>
    /// Returns a copy with its object payload decoded, so that a subscriber decodes it only once. Other kinds are cheap
    /// enough to decode on each access.
    /// </summary>
    internal FloodMessage WithDecodedObject() =>
        Kind == PayloadKind.Object && _source.Decoder is IPayloadDecoder decoder
            ? WithSource(_source with { Decoder = decoder.DecodeObject(Body) }) : this;

    internal FloodMessage AsLate() => WithSource(_source with { IsLate = true });

    /// <summary>Returns a message whose payload keeps no other payloads alive.</summary>
    internal FloodMessage WithOwnPayload() => IsSlice(Encoded) ? Copy(Encoded.ToArray(), _source, Header) : this;

    internal FloodMessage WithHeader(byte[]? header) => Copy(Encoded, _source, header);

    private static bool IsSlice(ReadOnlyMemory<byte> payload) =>
        MemoryMarshal.TryGetArray(payload, out var bytes) && bytes.Count < bytes.Array!.Length;

    private FloodMessage WithSource(SharedMessageMetadata source) => Copy(Encoded, source, Header);

    private FloodMessage Copy(ReadOnlyMemory<byte> encoded, SharedMessageMetadata source, byte[]? header) =>
        new(Id, encoded, source, Position, ReceivedTicks)
        {
            Header = header, Number = Number, PublishedAtMs = PublishedAtMs,
        };

    /// <summary>Returns a copy of a keyed value with another author, and the id that follows from it.</summary>
    internal FloodMessage WithAuthor(Origin author) =>
        new(new MessageId(author.Incarnation, Id.Low), Encoded, _source with { Author = author }, Position,
            ReceivedTicks)
        {
            Header = Header,
        };

    /// <inheritdoc/>
    public override string ToString() =>
        $"FloodMessage({Id}, {Kind}, {Body.Length} B, by {Origin}, from {From ?? "here"}, {Hops} hops)"
        + (Topic is { } topic ? $" in {topic}{(Key is { } key ? $", key {key}" : "")}" : "");

    private IPayloadDecoder Decoder =>
        _source.Decoder as IPayloadDecoder
            ?? throw new UndecodablePayloadException($"Message {Id} comes from a node that decodes no payloads.");

    private UndecodablePayloadException WrongKind(string asked) => new($"Message {Id} is of kind {Kind}, not {asked}.");
}

/// <summary>
/// Decodes payloads. Every method throws <see cref="UndecodablePayloadException"/> for corrupt or malicious bytes.
/// </summary>
internal interface IPayloadDecoder
{
    /// <summary>False if each message with this decoder must have its payload in an array of its own.</summary>
    bool AllowsSharedArrays => true;

    string DecodeText(ReadOnlySpan<byte> body);

    /// <param name="body">The UTF-8 bytes.</param>
    /// <param name="isCanonical">True to accept only canonical JSON.</param>
    JsonElement DecodeJson(ReadOnlyMemory<byte> body, bool isCanonical = true);

    object DecodeObject(ReadOnlyMemory<byte> body);
}

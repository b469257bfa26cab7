using System.Buffers.Binary;
using System.Diagnostics;
using System.Text;

namespace FloodActors;

/// <summary>
/// The optional header of a message: when it was appended, the trace it belongs to, the application's headers, and its
/// <see cref="TopicCodecAndKey"/>. Relays change only the age, and forward other fields whatever they contain. At most
/// <see cref="MaxLength"/> bytes of fields, and an extension:
/// <code>
///   tag     1 byte: see below; others are ignored, and of two with the same tag the first counts
///   length  1 byte
///   value   length bytes
///             1 time     8, big-endian: microseconds since 1970 by the origin's clock
///             2 trace    25: trace id (16), span id (8), flags (1), as in W3C traceparent
///             3 state    UTF-8, W3C tracestate; the members that fit
///             4 topic    UTF-8, 1 to 128
///             5 codec    UTF-8, 1 to 32; always with a topic
///             6 key      UTF-8, 1 to 128; only with a topic
///             7 version  9, always with a key: big-endian number (8), and 1 when the key is removed, else 0
///             8 blanks   1: how many blanks at the end of the payload are not part of the value; see PayloadPadding
///             9 lifetime 8, only with a key: big-endian milliseconds until the value expires; see KeyExpiryQueue
///            10 age      9, only with a lifetime: big-endian milliseconds (8), and 1 for an estimate; see
///                        ElapsedTimeToLive
///            11 original 8, only with a lifetime: written by earlier builds, and ignored
///            12 header   one field for each of the application's headers: the name's length (1), name, value; UTF-8
///            13 baggage  the members of the W3C baggage that fit
///            14 variant  1, only with a codec: see CodecVariant; not part of the message's identity
///            15 headers  extension, instead of 12: each name and each value in UTF-8, followed by a zero byte
///            16 baggage  extension: the whole baggage, if 13 lacks members
///            17 type     only with a codec: see MessageTypeName; not part of the message's identity
///            18 row      16, only in a change of the schedule: big-endian identity of an outbox (8), and id of a row
///            19 writer   8, the last field of an outbox row: big-endian incarnation that wrote the row
///            20 kept     24, only if the message's outbox keeps its row until the message is handled: big-endian
///                        identity of the outbox (8), id of the row (8), and the time at which the publishing flood
///                        acquired the lease on that outbox (8); see KeptRowMark
/// </code>
/// Of these fields, only the subject is part of the message's identity.
/// </summary>
internal static partial class MessageHeader
{
    /// <summary>
    /// The maximum header size in bytes, without the extension. This fits in the smallest frame, together with the
    /// publishing node's name, which is sent with that node's first message on a link.
    /// </summary>
    public const int MaxLength = 384;

    /// <summary>
    /// The exclusive upper bound of key versions, which guarantees that a higher version always exists.
    /// </summary>
    public const long MaxVersion = MaxMicroseconds;

    internal const byte TopicTag = 4;
    internal const byte CodecTag = 5;
    internal const byte KeyTag = 6;
    internal const byte VersionTag = 7;
    internal const byte PaddingTag = 8;
    internal const byte LifetimeTag = 9;
    internal const byte AgeTag = 10;
    internal const byte VariantTag = 14;
    internal const int VersionLength = 9;
    internal const int LifetimeLength = 8;

    // The highest accepted timestamp, in the year 9892. It is low enough that tick arithmetic cannot overflow.
    private const long MaxMicroseconds = 250_000_000_000_000_000;
    private const byte TimeTag = 1;
    private const byte TraceTag = 2;
    private const byte StateTag = 3;
    private const byte HeaderTag = 12;
    private const byte BaggageTag = 13;
    private const int TimeField = 2 + 8;
    private const int TraceField = 2 + 25;
    private const int PaddingField = 2 + 1;

    /// <summary>The flags "sampled" and "random". W3C Trace Context requires a reader to clear all others.</summary>
    private const byte KnownTraceFlags = 0b11;

    /// <summary>
    /// Creates a header with the subject, the trace, and a timestamp field for <see cref="Stamp"/> to fill in.
    /// </summary>
    /// <param name="trace">The trace context, or the default value.</param>
    /// <param name="subject">The topic, codec and key, or null.</param>
    /// <param name="blanks">The number of padding bytes added to the payload.</param>
    public static byte[] Create(ActivityContext trace, TopicCodecAndKey? subject = null, byte blanks = 0)
    {
        var header = new byte[TimeField + (subject?.Length ?? 0) + (blanks > 0 ? PaddingField : 0)];
        (header[0], header[1]) = (TimeTag, 8);
        subject?.WriteTo(header.AsSpan(TimeField));
        if (blanks > 0) (header[^3], header[^2], header[^1]) = (PaddingTag, 1, blanks);
        return WithTrace(FitType(header), trace);
    }

    /// <summary>Writes the time of the append into a header from <see cref="Create"/>.</summary>
    public static void Stamp(byte[] header, long wallTicks) =>
        BinaryPrimitives.WriteInt64BigEndian(
            header.AsSpan(2), (wallTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond);

    /// <summary>Returns the append time in ticks by the origin's clock, or null. Safe for untrusted input.</summary>
    public static long? AppendedAt(ReadOnlySpan<byte> header) =>
        Field(header, TimeTag) is { Length: 8 } time
            && BinaryPrimitives.ReadInt64BigEndian(time) is >= 0 and < MaxMicroseconds and var micros
            ? DateTime.UnixEpoch.Ticks + (micros * TimeSpan.TicksPerMicrosecond)
            : null;

    /// <summary>The trace of the append, or null.</summary>
    public static ActivityContext? TraceOf(ReadOnlySpan<byte> header)
    {
        var trace = Field(header, TraceTag);
        if (trace.Length != 25 || trace[..16].IndexOfAnyExcept((byte)0) < 0
            || trace.Slice(16, 8).IndexOfAnyExcept((byte)0) < 0)
            return null;
        var state = Field(header, StateTag);
        return new ActivityContext(
            ActivityTraceId.CreateFromBytes(trace[..16]), ActivitySpanId.CreateFromBytes(trace.Slice(16, 8)),
            (ActivityTraceFlags)(trace[24] & KnownTraceFlags),
            state.Length > 0 ? Encoding.UTF8.GetString(state) : null, isRemote: true);
    }

    /// <summary>The topic's name; empty for none.</summary>
    public static ReadOnlySpan<byte> TopicOf(ReadOnlySpan<byte> header) => Field(header, TopicTag);

    public static ReadOnlySpan<byte> CodecOf(ReadOnlySpan<byte> header) => Field(header, CodecTag);

    /// <summary>The key; empty for none.</summary>
    public static ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> header) => Field(header, KeyTag);

    /// <summary>Returns the value's TTL in milliseconds, or 0 if it never expires.</summary>
    public static long LifetimeOf(ReadOnlySpan<byte> header) =>
        Field(header, LifetimeTag) is { Length: LifetimeLength } field
            && BinaryPrimitives.ReadInt64BigEndian(field) is > 0 and <= TopicCodecAndKey.MaxLifetimeMs
                and var milliseconds
            ? milliseconds : 0;

    /// <summary>Creates a tombstone header from the header of a keyed value.</summary>
    public static byte[] CreateTombstone(ReadOnlySpan<byte> header, long version)
    {
        var removal = header.ToArray();
        SetVersion(removal, version);
        var at = 0;
        while (removal[at] != VersionTag) at += 2 + removal[at + 1];
        removal[at + 2 + 8] = 1;
        return removal;
    }

    /// <summary>
    /// Returns how many bytes at the end of the payload are white space that the publisher added to make the content
    /// hash unique.
    /// </summary>
    public static int PaddingOf(ReadOnlySpan<byte> header) => Field(header, PaddingTag) is [var blanks] ? blanks : 0;

    /// <summary>Decodes a name from a header field, or returns null if the field is empty.</summary>
    public static string? TextOf(ReadOnlySpan<byte> utf8) => utf8.IsEmpty ? null : Encoding.UTF8.GetString(utf8);

    /// <summary>The key's version, and whether it removes the key. Only for valid headers with a key.</summary>
    public static long VersionOf(ReadOnlySpan<byte> header, out bool removes)
    {
        var version = Field(header, VersionTag);
        removes = version[8] == 1;
        return BinaryPrimitives.ReadInt64BigEndian(version);
    }

    /// <summary>Whether the header belongs to a tombstone. Only for valid headers with a key.</summary>
    public static bool IsRemoval(ReadOnlySpan<byte> header)
    {
        _ = VersionOf(header, out var removes);
        return removes;
    }

    /// <summary>Writes the version into a header that <see cref="Create"/> made for a subject with a key.</summary>
    public static void SetVersion(byte[] header, long version)
    {
        var at = 0;
        while (header[at] != VersionTag) at += 2 + header[at + 1];
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(at + 2), version);
    }

    /// <summary>
    /// Validates the topic, codec, key and version in a header from a peer. Returns the error, or null.
    /// </summary>
    public static string? Validate(ReadOnlySpan<byte> header)
    {
        if (header.Length > MaxLength && !HasValidExtension(header)) return "a message's header is too long";
        var topic = TopicOf(header);
        var codec = CodecOf(header);
        var key = KeyOf(header);
        var version = Field(header, VersionTag);
        if (topic.IsEmpty)
        {
            return codec.IsEmpty && key.IsEmpty && version.IsEmpty
                ? null : "a message has a codec, a key or a version, and no topic";
        }
        if (TopicCodecAndKey.Validate("topic", topic, TopicCodecAndKey.MaxTopic) is { } wrongTopic) return wrongTopic;
        if (TopicCodecAndKey.Validate("codec", codec, TopicCodecAndKey.MaxCodec) is { } wrongCodec) return wrongCodec;
        if (key.IsEmpty) return version.IsEmpty ? null : "a message has a version, and no key";
        if (TopicCodecAndKey.Validate("key", key, TopicCodecAndKey.MaxKey) is { } wrongKey) return wrongKey;
        if (version.Length != VersionLength) return $"the version of a key has {version.Length} bytes, not 9";
        var number = BinaryPrimitives.ReadInt64BigEndian(version);
        if (number is <= 0 or >= MaxVersion) return $"the version {number} of a key is out of range";
        return version[8] > 1 ? "the version of a key has an unknown flag" : null;
    }

    /// <summary>
    /// Returns a copy of a header with one field set to a new value.
    /// <para>
    /// If the result would be too long, the trace state is truncated to make room. If there is still no room, because
    /// of unknown fields, the field is left out.
    /// </para>
    /// </summary>
    public static byte[] With(ReadOnlySpan<byte> header, byte tag, ReadOnlySpan<byte> value)
    {
        Span<byte> copy = stackalloc byte[MaxLength];
        var present = Field(header, tag);
        var isTooLong = header.Length + value.Length - (present.IsEmpty ? -2 : present.Length) > MaxLength;
        var displacedState = isTooLong ? TextOf(Field(header, StateTag)) : null;
        var length = 0;
        for (; header.Length >= 2 && header.Length >= 2 + header[1]; header = header[(2 + header[1])..])
        {
            if (header[0] == tag || (isTooLong && header[0] == StateTag)) continue;
            header[..(2 + header[1])].CopyTo(copy[length..]);
            length += 2 + header[1];
        }
        if (length + 2 + value.Length > MaxLength) return copy[..length].ToArray();
        return WithState([.. copy[..length], tag, (byte)value.Length, .. value], displacedState, reservedBytes: 0);
    }

    /// <summary>Returns the value of the first field with a tag; empty if there is none.</summary>
    public static ReadOnlySpan<byte> Field(ReadOnlySpan<byte> header, byte tag)
    {
        for (var at = 0; at + 1 < header.Length; at += 2 + header[at + 1])
        {
            if (header[at] != tag) continue;
            return at + 2 + header[at + 1] <= header.Length ? header.Slice(at + 2, header[at + 1]) : [];
        }
        return [];
    }
}

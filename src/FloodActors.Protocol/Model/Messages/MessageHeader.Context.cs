using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Text;

namespace FloodActors;

/// <content>
/// The fields that carry the publisher's context. They take the spare room in this order: the application's headers,
/// the trace, the trace state, the baggage. A trace state that does not fit whole comes after the baggage.
/// </content>
internal static partial class MessageHeader
{
    /// <summary>The limit on the names and values of the application's headers together, in bytes of UTF-8.</summary>
    public const int MaxHeadersBytes = 8192;

    /// <summary>
    /// The room for the topic, the key and the fields of the application's headers outside the extension. Any codec,
    /// the padding and a trace still fit, so that no setting decides whether a keyed value's headers fit.
    /// </summary>
    public const int MaxTopicAndHeadersBytes = 256;

    /// <summary>The size of baggage that the W3C specification requires a platform to propagate.</summary>
    private const int MaxBaggageBytes = 8192;

    /// <summary>The number of members that W3C Trace Context allows in a trace state.</summary>
    private const int MaxStateMembers = 32;

    /// <summary>W3C Trace Context drops longer members first when a trace state is truncated.</summary>
    private const int LongStateMemberLength = 128;

    /// <summary>
    /// The room for the fields that relays add to a value that expires: the age, and the original incarnation, which
    /// the build 7638116e still adds.
    /// </summary>
    private const int RelayFieldsBytes = 2 + 9 + 2 + 8;

    /// <summary>Adds the application's headers. Returns null if they do not fit.</summary>
    /// <exception cref="ArgumentException">A name is empty, or a name or value is null or not printable.</exception>
    public static byte[]? WithHeaders(byte[] header, IReadOnlyDictionary<string, string> headers)
    {
        List<(byte[] Name, byte[] Value)> encoded = [];
        var bytes = 0;
        foreach (var (nameText, valueText) in headers)
        {
            var name = TopicCodecAndKey.Checked("header name", nameText, int.MaxValue);
            var value = valueText is "" ? [] : TopicCodecAndKey.Checked("header value", valueText, int.MaxValue);
            bytes += name.Length + value.Length;
            if (bytes > MaxHeadersBytes) return null;
            encoded.Add((name, value));
        }
        List<byte> added = [];
        if (TopicOf(header).Length + KeyOf(header).Length + bytes + (3 * encoded.Count) <= MaxTopicAndHeadersBytes)
        {
            foreach (var (name, value) in encoded)
                added.AddRange(
                    [HeaderTag, (byte)(1 + name.Length + value.Length), (byte)name.Length, .. name, .. value]);
            return FitType([.. header, .. added]);
        }
        foreach (var (name, value) in encoded) added.AddRange([.. name, 0, .. value, 0]);
        return KeyOf(header).IsEmpty ? WithExtension(header, LargeHeadersTag, [.. added]) : null;
    }

    /// <summary>Explains why <see cref="WithHeaders"/> returned null.</summary>
    public static string DescribeHeadersLimit(bool hasKey) => hasKey
        ? $"The topic name, key and headers of a keyed value exceed {MaxTopicAndHeadersBytes} bytes of UTF-8, counting "
            + "3 more for each header: move long values into the message."
        : $"The headers' names and values exceed {MaxHeadersBytes} bytes of UTF-8: move long values into the message.";

    /// <summary>Decodes the application's headers, and skips malformed ones. Safe for untrusted input.</summary>
    public static IReadOnlyDictionary<string, string> HeadersOf(ReadOnlySpan<byte> header)
    {
        Dictionary<string, string>? headers = null;
        var texts = ExtensionText(header, LargeHeadersTag)?.Split('\0') ?? [];
        for (var i = 0; i + 1 < texts.Length; i += 2)
            if (texts[i].Length > 0) (headers ??= []).TryAdd(texts[i], texts[i + 1]);
        for (; header.Length >= 2 && header.Length >= 2 + header[1]; header = header[(2 + header[1])..])
        {
            if (header[0] == HeaderTag && header.Slice(2, header[1]) is [> 0 and var nameLength, .. var text]
                && nameLength <= text.Length)
                (headers ??= []).TryAdd(TextOf(text[..nameLength])!, TextOf(text[nameLength..]) ?? "");
        }
        return headers?.AsReadOnly() ?? ReadOnlyDictionary<string, string>.Empty;
    }

    /// <summary>Adds a trace unless it is the default value, and as much of its state as fits.</summary>
    public static byte[] WithTrace(byte[] header, ActivityContext trace) => WithTrace(header, trace, baggageBytes: 0);

    /// <summary>Adds a trace. If its state must be truncated, it leaves room for baggage of the given size.</summary>
    public static byte[] WithTrace(byte[] header, ActivityContext trace, int baggageBytes)
    {
        if (trace.TraceId == default) return header;
        Span<byte> field = stackalloc byte[25];
        trace.TraceId.CopyTo(field[..16]);
        trace.SpanId.CopyTo(field[16..24]);
        field[24] = (byte)trace.TraceFlags;
        header = WithField(header, TraceTag, field);
        return WithState(header, trace.TraceState, RelayFieldsBytes + 2 + Math.Min(baggageBytes, byte.MaxValue));
    }

    /// <summary>Adds as many members of W3C baggage as fit.</summary>
    /// <param name="header">The header.</param>
    /// <param name="members">The encoded members, such as <c>tenant=acme</c>.</param>
    /// <param name="isWhole">False if a member was dropped.</param>
    public static byte[] WithBaggage(byte[] header, IReadOnlyList<string> members, out bool isWhole)
    {
        var small = JoinBaggage(members, RoomIn(header, LifetimeOf(header) > 0 ? RelayFieldsBytes : 0), out isWhole);
        if (small.Length > 0) header = WithField(header, BaggageTag, small);
        if (isWhole || !KeyOf(header).IsEmpty) return header;
        var large = JoinBaggage(members, MaxBaggageBytes, out isWhole);
        return large.Length > small.Length ? WithExtension(header, LargeBaggageTag, large) : header;
    }

    /// <summary>The W3C baggage, or null.</summary>
    public static string? BaggageOf(ReadOnlySpan<byte> header) =>
        ExtensionText(header, LargeBaggageTag) ?? TextOf(Field(header, BaggageTag));

    /// <summary>Returns the length of the longest value that one more field before the extension can have.</summary>
    private static int RoomIn(byte[] header, int reservedBytes) =>
        Math.Min(byte.MaxValue, MaxLength - reservedBytes - BaseLength(header) - 2);

    /// <summary>
    /// Adds a trace state. A state that does not fit loses whole members until <paramref name="reservedBytes"/> stay
    /// free: first the long members, and then the last ones.
    /// </summary>
    private static byte[] WithState(byte[] header, string? state, int reservedBytes)
    {
        if (string.IsNullOrEmpty(state)) return header;
        var utf8 = Encoding.UTF8.GetBytes(state);
        if (utf8.Length <= RoomIn(header, 0)) return WithField(header, StateTag, utf8);
        var members = state.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Take(MaxStateMembers).ToList();
        while (members.Count > 0)
        {
            utf8 = Encoding.UTF8.GetBytes(string.Join(',', members));
            if (utf8.Length <= RoomIn(header, reservedBytes)) return WithField(header, StateTag, utf8);
            var lastLong = members.FindLastIndex(member => member.Length > LongStateMemberLength);
            members.RemoveAt(lastLong >= 0 ? lastLong : members.Count - 1);
        }
        return header;
    }

    /// <summary>Joins the members in their order, without the longest ones if they exceed the limit.</summary>
    private static byte[] JoinBaggage(IReadOnlyList<string> members, int maxBytes, out bool isWhole)
    {
        var whole = Encoding.UTF8.GetBytes(string.Join(',', members));
        isWhole = whole.Length <= maxBytes;
        if (isWhole) return whole;
        // The first member with a key hides the later ones, which must not take its place.
        var visible = members.DistinctBy(member => member.Split('=')[0]).ToList();
        var bytes = -1; // the first member needs no comma
        var kept = visible.OrderBy(member => member.Length)
            .TakeWhile(member => (bytes += 1 + Encoding.UTF8.GetByteCount(member)) <= maxBytes).ToHashSet();
        return Encoding.UTF8.GetBytes(string.Join(',', visible.Where(kept.Contains)));
    }
}

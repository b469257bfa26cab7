using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Text;

namespace FloodActors;

/// <content>
/// The fields that carry the publisher's context. They take the spare room in this order: the application's headers,
/// the trace, the trace state, the baggage.
/// </content>
internal static partial class MessageHeader
{
    /// <summary>
    /// The limit on a topic's name and the fields of the application's headers together. It leaves room for any codec,
    /// the padding and a trace, so that no setting decides whether a publish is rejected.
    /// </summary>
    public const int MaxTopicAndHeadersBytes = 256;

    /// <summary>The room for the age and the original incarnation, which relays add to a value that expires.</summary>
    private const int RelayFieldsBytes = 2 + 9 + 2 + 8;

    /// <summary>Adds the application's headers to a header without a key. Returns null if they do not fit.</summary>
    /// <exception cref="ArgumentException">A name is empty, or a name or value is null or not printable.</exception>
    public static byte[]? WithHeaders(byte[] header, IReadOnlyDictionary<string, string> headers)
    {
        var maxLength = header.Length + MaxTopicAndHeadersBytes - TopicOf(header).Length;
        foreach (var (nameText, valueText) in headers)
        {
            var name = TopicCodecAndKey.Checked("header name", nameText, int.MaxValue);
            var value = valueText is "" ? [] : TopicCodecAndKey.Checked("header value", valueText, int.MaxValue);
            var length = 1 + name.Length + value.Length;
            if (header.Length + 2 + length > maxLength) return null;
            header = [.. header, HeaderTag, (byte)length, (byte)name.Length, .. name, .. value];
        }
        return header;
    }

    /// <summary>Decodes the application's headers, and skips malformed ones. Safe for untrusted input.</summary>
    public static IReadOnlyDictionary<string, string> HeadersOf(ReadOnlySpan<byte> header)
    {
        Dictionary<string, string>? headers = null;
        for (; header.Length >= 2 && header.Length >= 2 + header[1]; header = header[(2 + header[1])..])
        {
            if (header[0] == HeaderTag && header.Slice(2, header[1]) is [> 0 and var nameLength, .. var text]
                && nameLength <= text.Length)
                (headers ??= []).TryAdd(TextOf(text[..nameLength])!, TextOf(text[nameLength..]) ?? "");
        }
        return headers?.AsReadOnly() ?? ReadOnlyDictionary<string, string>.Empty;
    }

    /// <summary>Adds a trace unless it is the default value, and its trace state if that fits.</summary>
    public static byte[] WithTrace(byte[] header, ActivityContext trace)
    {
        if (trace.TraceId == default) return header;
        Span<byte> ids = stackalloc byte[24];
        trace.TraceId.CopyTo(ids[..16]);
        trace.SpanId.CopyTo(ids[16..]);
        header = [.. header, TraceTag, 25, .. ids, (byte)trace.TraceFlags];
        return trace.TraceState is { Length: > 0 } state
            ? WithText(header, StateTag, state, MaxLength) ?? header : header;
    }

    /// <summary>Adds W3C baggage to a header. Returns null if the baggage does not fit.</summary>
    public static byte[]? WithBaggage(byte[] header, string baggage) =>
        WithText(header, BaggageTag, baggage, MaxLength - (LifetimeOf(header) > 0 ? RelayFieldsBytes : 0));

    /// <summary>The W3C baggage, or null.</summary>
    public static string? BaggageOf(ReadOnlySpan<byte> header) => TextOf(Field(header, BaggageTag));

    private static byte[]? WithText(byte[] header, byte tag, string text, int maxLength)
    {
        var value = Encoding.UTF8.GetBytes(text);
        return value.Length <= Math.Min(byte.MaxValue, maxLength - header.Length - 2)
            ? [.. header, tag, (byte)value.Length, .. value] : null;
    }
}

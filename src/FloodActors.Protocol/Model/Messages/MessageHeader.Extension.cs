using System.Text;

namespace FloodActors;

/// <content>
/// The extension holds what does not fit into <see cref="MaxLength"/> bytes. It is the end of a header, from the first
/// field with tag 15 or 16, and a long value continues in further fields with the same tag. The fields before the
/// extension are a complete header, with the same message id. Keyed values have no extension.
/// </content>
internal static partial class MessageHeader
{
    /// <summary>Room for the largest baggage, and for the largest headers even if each has only one byte.</summary>
    private const int MaxExtensionLength = 33 << 10;

    private const byte LargeHeadersTag = 15;
    private const byte LargeBaggageTag = 16;

    /// <summary>True if the application's headers are in the extension, which must then not be left out.</summary>
    public static bool HasLargeHeaders(ReadOnlySpan<byte> header) => !Field(header, LargeHeadersTag).IsEmpty;

    /// <summary>Returns the number of bytes before the extension. Safe for untrusted input.</summary>
    public static int BaseLength(ReadOnlySpan<byte> header)
    {
        for (var at = 0; at + 1 < header.Length; at += 2 + header[at + 1])
            if (header[at] is LargeHeadersTag or LargeBaggageTag) return at;
        return header.Length;
    }

    /// <summary>
    /// Returns the extension of a header that exceeds <see cref="MaxLength"/>, and otherwise nothing. Links and stores
    /// keep these bytes apart from the rest.
    /// </summary>
    public static ReadOnlyMemory<byte> OverflowOf(byte[]? header) =>
        header?.Length > MaxLength ? header.AsMemory(BaseLength(header)) : default;

    private static bool HasValidExtension(ReadOnlySpan<byte> header)
    {
        var at = BaseLength(header);
        if (at is 0 or > MaxLength || header.Length - at > MaxExtensionLength || !KeyOf(header).IsEmpty) return false;
        // A field with a lower tag could change the message's meaning on the nodes that get the extension.
        while (at + 1 < header.Length && header[at] >= LargeHeadersTag) at += 2 + header[at + 1];
        return at == header.Length;
    }

    /// <summary>Adds a field before the extension.</summary>
    private static byte[] WithField(ReadOnlySpan<byte> header, byte tag, ReadOnlySpan<byte> value)
    {
        var at = BaseLength(header);
        return [.. header[..at], tag, (byte)value.Length, .. value, .. header[at..]];
    }

    private static byte[] WithExtension(byte[] header, byte tag, byte[] value)
    {
        List<byte> extended = [.. header];
        foreach (var part in value.Chunk(byte.MaxValue)) extended.AddRange([tag, (byte)part.Length, .. part]);
        return [.. extended];
    }

    /// <summary>Decodes the text in all fields with a tag; null if there is none.</summary>
    private static string? ExtensionText(ReadOnlySpan<byte> header, byte tag)
    {
        List<byte>? utf8 = null;
        for (; header.Length >= 2 && header.Length >= 2 + header[1]; header = header[(2 + header[1])..])
            if (header[0] == tag) (utf8 ??= []).AddRange(header.Slice(2, header[1]));
        return utf8 is null ? null : Encoding.UTF8.GetString([.. utf8]);
    }
}

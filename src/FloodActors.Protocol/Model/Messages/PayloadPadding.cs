namespace FloodActors;

/// <summary>
/// Pads a text or JSON payload with trailing white space, so that a repeated value gets a new content id and is not
/// discarded as a duplicate.
/// <para>
/// The header states the padding length, and readers strip the padding. A peer could alter that length, but only white
/// space is ever stripped.
/// </para>
/// </summary>
internal static class PayloadPadding
{
    /// <summary>The padding length: one byte for each bit of a 64-bit number.</summary>
    public const int Count = 64;

    /// <summary>A space stands for 0, and a tab for 1.</summary>
    private static ReadOnlySpan<byte> Digits => " \t"u8;

    /// <summary>True if trailing white space can be added to this kind of payload.</summary>
    public static bool CanPad(PayloadKind kind, bool hasTopic) =>
        // JSON without a topic must be canonical, because JSON peers compute its content id from that form.
        kind == PayloadKind.Text || (kind == PayloadKind.Json && hasTopic);

    /// <summary>Writes the payload, followed by a number as spaces and tabs, lowest bit first.</summary>
    public static void Write(ReadOnlySpan<byte> body, long number, Span<byte> destination)
    {
        body.CopyTo(destination);
        var padding = destination.Slice(body.Length, Count);
        for (var bit = 0; bit < padding.Length; bit++) padding[bit] = Digits[(int)(number >> bit) & 1];
    }

    /// <summary>Returns the number at the end of a payload, or null if that end is not valid padding.</summary>
    public static ulong? NumberOf(ReadOnlySpan<byte> body)
    {
        if (body.Length < Count) return null;
        var padding = body[^Count..];
        if (!IsPadding(padding)) return null;
        var number = 0UL;
        // The code of a tab is odd, and that of a space is even.
        for (var bit = 0; bit < padding.Length; bit++) number |= (padding[bit] & 1UL) << bit;
        return number;
    }

    /// <summary>Returns the payload without its padding.</summary>
    public static ReadOnlyMemory<byte> Strip(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlyMemory<byte> body)
    {
        if (kind is not (PayloadKind.Text or PayloadKind.Json) || header.IsEmpty) return body;
        var blanks = MessageHeader.PaddingOf(header);
        if (blanks == 0 || blanks > body.Length) return body;
        return IsPadding(body.Span[^blanks..]) ? body[..^blanks] : body;
    }

    private static bool IsPadding(ReadOnlySpan<byte> bytes) => bytes.IndexOfAnyExcept(Digits[0], Digits[1]) < 0;
}

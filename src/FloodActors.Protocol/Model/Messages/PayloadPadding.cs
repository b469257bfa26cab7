using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace FloodActors;

/// <summary>
/// Pads a text or JSON payload with trailing white space, so that a repeated value gets a new content id and is not
/// discarded as a duplicate.
/// <para>
/// The header states the padding length, and readers strip the padding. A peer could alter that length, but only white
/// space is ever stripped.
/// </para>
/// <para>Older releases forward padded messages and read them with the padding.</para>
/// </summary>
internal static class PayloadPadding
{
    /// <summary>The padding length: one byte for each bit of a 64-bit number.</summary>
    public const int Count = 64;

    private const ulong EachByte = 0x0101010101010101;
    private const ulong OneBitOfEachByte = 0x8040201008040201;

    /// <summary>True if trailing white space can be added to this kind of payload.</summary>
    public static bool CanPad(PayloadKind kind, bool hasTopic) =>
        // JSON without a topic must be canonical, and earlier releases reject any other form.
        kind == PayloadKind.Text || (kind == PayloadKind.Json && hasTopic);

    /// <summary>Writes the payload, followed by a number as <see cref="Count"/> spaces and tabs.</summary>
    public static void Write(ReadOnlySpan<byte> body, long number, Span<byte> destination)
    {
        body.CopyTo(destination);
        var padding = MemoryMarshal.Cast<byte, Vector128<byte>>(destination.Slice(body.Length, Count));
        // Each step spreads 16 bits over 16 bytes, lowest bit first, and writes a space for 0 and a tab for 1.
        for (var bit = 0; bit < Count; bit += 16)
        {
            var bytes = Vector128.Create((byte)(number >> bit) * EachByte, (byte)(number >> (bit + 8)) * EachByte);
            var isZero = Vector128.IsZero((bytes & Vector128.Create(OneBitOfEachByte)).AsByte());
            padding[bit / 16] =
                Vector128.ConditionalSelect(isZero, Vector128.Create((byte)' '), Vector128.Create((byte)'\t'));
        }
    }

    /// <summary>Returns the number at the end of a payload, or null if that end is not valid padding.</summary>
    public static ulong? NumberOf(ReadOnlySpan<byte> body)
    {
        if (body.Length < Count) return null;
        var number = 0UL;
        var padding = MemoryMarshal.Cast<byte, Vector128<byte>>(body[^Count..]);
        for (var i = 0; i < padding.Length; i++)
        {
            var bytes = padding[i];
            var isTab = Vector128.Equals(bytes, Vector128.Create((byte)'\t'));
            var isSpace = Vector128.Equals(bytes, Vector128.Create((byte)' '));
            if ((isTab | isSpace) != Vector128<byte>.AllBitsSet) return null;
            number |= (ulong)isTab.ExtractMostSignificantBits() << (16 * i);
        }
        return number;
    }

    /// <summary>Returns the payload without its padding.</summary>
    public static ReadOnlyMemory<byte> Strip(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlyMemory<byte> body)
    {
        if (kind is not (PayloadKind.Text or PayloadKind.Json) || header.IsEmpty) return body;
        var blanks = MessageHeader.PaddingOf(header);
        if (blanks == 0 || blanks > body.Length) return body;
        return body.Span[^blanks..].IndexOfAnyExcept((byte)' ', (byte)'\t') < 0 ? body[..^blanks] : body;
    }
}

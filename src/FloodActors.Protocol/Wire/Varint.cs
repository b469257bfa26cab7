using System.Runtime.CompilerServices;

namespace FloodActors.Wire;

/// <summary>
/// Encodes unsigned integers as varints (LEB128): 7 bits per byte, lowest first, in at most ten bytes. Only the
/// shortest encoding is valid.
/// </summary>
/// <remarks>Nearly all numbers in a frame are below 128, so single bytes have a fast path.</remarks>
internal static class Varint
{
    public const int MaxLength = 10;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> destination, ulong value)
    {
        if (value < 0x80)
        {
            destination[0] = (byte)value;
            return 1;
        }
        var length = 0;
        for (; value >= 0x80; value >>= 7) destination[length++] = (byte)(value | 0x80);
        destination[length++] = (byte)value;
        return length;
    }

    /// <summary>Returns the encoded size of a number in bytes.</summary>
    public static int SizeOf(ulong value) => ((63 - System.Numerics.BitOperations.LeadingZeroCount(value | 1)) / 7) + 1;

    /// <summary>
    /// Reads a number at <paramref name="offset"/> and moves past it. False when the bytes end early, overflow or are
    /// padded.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> source, ref int offset, out ulong value)
    {
        if (offset < source.Length && source[offset] < 0x80)
        {
            value = source[offset++];
            return true;
        }
        value = 0;
        for (var shift = 0; shift < 70 && offset < source.Length; shift += 7)
        {
            var next = source[offset++];
            if (shift == 63 && next > 1) return false;
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return next != 0 || shift == 0;
        }
        return false;
    }

    /// <summary>Zigzag encoding, which maps signed values near zero to small unsigned values.</summary>
    public static ulong ZigZag(long value) => (ulong)(value << 1) ^ (ulong)(value >> 63);

    /// <inheritdoc cref="ZigZag"/>
    public static long UnZigZag(ulong value) => (long)(value >> 1) ^ -(long)(value & 1);
}

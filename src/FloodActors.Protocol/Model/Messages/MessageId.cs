using System.Buffers.Binary;
using System.Globalization;

namespace FloodActors;

/// <summary>
/// A 128-bit message id. With <c>message-id = content</c> it is a hash of the payload, so equal values are the same
/// message. With <c>message-id = sequence</c> it is the random id of the publishing node's current run
/// (<see cref="High"/>) and a sequence number (<see cref="Low"/>).
/// </summary>
public readonly record struct MessageId(ulong High, ulong Low)
{
    /// <summary>Bytes an id takes on the wire.</summary>
    internal const int Size = 16;

    /// <summary>The number of consecutive sequence numbers that have consecutive hash codes.</summary>
    internal const ulong HashBlockSize = 64;

    internal void WriteTo(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt64BigEndian(destination, High);
        BinaryPrimitives.WriteUInt64BigEndian(destination[8..], Low);
    }

    internal static MessageId Read(ReadOnlySpan<byte> source) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(source), BinaryPrimitives.ReadUInt64BigEndian(source[8..]));

    // FromText is deliberately not named TryParse. ASP.NET Core binds a parameter from the route or the query string if
    // its type has a TryParse method, so that name would change how existing endpoints receive a MessageId.

    /// <summary>Reverses <see cref="ToString"/>. Returns null unless the text has 32 hexadecimal digits.</summary>
    /// <param name="text">The text.</param>
    public static MessageId? FromText(string? text) =>
        text?.Length == 2 * Size && UInt128.TryParse(text, NumberStyles.AllowHexSpecifier, null, out var id)
            ? new MessageId((ulong)(id >> 64), (ulong)(id & ulong.MaxValue)) : null;

    /// <summary>Formats the id as 32 lower-case hexadecimal digits.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{High:x16}{Low:x16}");

    /// <summary>
    /// Returns a hash of the id. Each block of consecutive sequence numbers falls into adjacent buckets of a hash
    /// table, so that a stream of messages does not cause a cache miss for each one.
    /// </summary>
    public override int GetHashCode()
    {
        var mixed = (High ^ (Low / HashBlockSize * 0x9E3779B97F4A7C15UL)) * 0xD6E8FEB86659FD93UL;
        return (int)((mixed >> 32) + (Low % HashBlockSize));
    }
}

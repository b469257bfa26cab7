using System.Buffers.Binary;

namespace FloodActors.Keys;

/// <summary>
/// How much of a value's TTL had elapsed when the previous node sent it. The age is a field of the
/// <see cref="MessageHeader"/>.
/// </summary>
/// <param name="Ms">The elapsed time in milliseconds.</param>
/// <param name="IsEstimate">True if the age includes a node's downtime, which only the wall clock can measure.</param>
internal readonly record struct ElapsedTimeToLive(long Ms, bool IsEstimate)
{
    private const int Length = sizeof(long) + 1;

    /// <summary>Reads the age from a header. A missing or invalid field means that the value is new.</summary>
    public static ElapsedTimeToLive Of(ReadOnlySpan<byte> header) =>
        MessageHeader.Field(header, MessageHeader.AgeTag) is { Length: Length } field
            && BinaryPrimitives.ReadInt64BigEndian(field) is >= 0 and <= TopicCodecAndKey.MaxLifetimeMs and var ms
            ? new ElapsedTimeToLive(ms, field[^1] != 0) : default;

    /// <summary>Returns a copy of a header with this age.</summary>
    public byte[] WriteTo(ReadOnlySpan<byte> header)
    {
        Span<byte> field = stackalloc byte[Length];
        BinaryPrimitives.WriteInt64BigEndian(field, Ms);
        field[^1] = (byte)(IsEstimate ? 1 : 0);
        return MessageHeader.With(header, MessageHeader.AgeTag, field);
    }
}

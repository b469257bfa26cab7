using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>
/// The sender's clocks, in the optional second entry of a <see cref="RecordType.Place"/> record. The entry has both
/// values as 8-byte big-endian fields, and then eight unused bytes.
/// </summary>
/// <param name="WallTicks">The wall-clock time, in UTC ticks.</param>
/// <param name="UptimeMs">How long the sender has been running.</param>
internal readonly record struct ClockReading(long WallTicks, long UptimeMs)
{
    private const int Size = WireReplicationCheckpoint.Size;

    /// <summary>Returns the reading in a record's body, or null if the body has no valid one.</summary>
    public static ClockReading? Read(ReadOnlySpan<byte> body)
    {
        if (body.Length < 2 * Size) return null;
        var wallTicks = BinaryPrimitives.ReadInt64BigEndian(body[Size..]);
        var uptimeMs = BinaryPrimitives.ReadInt64BigEndian(body[(Size + sizeof(long))..]);
        return wallTicks > 0 && wallTicks <= DateTime.MaxValue.Ticks && uptimeMs >= 0
            && uptimeMs <= wallTicks / TimeSpan.TicksPerMillisecond ? new ClockReading(wallTicks, uptimeMs) : null;
    }

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        BinaryPrimitives.WriteInt64BigEndian(bytes, WallTicks);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(sizeof(long)), UptimeMs);
        return bytes;
    }
}

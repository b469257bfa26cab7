using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>A replication checkpoint in a stored log, encoded as 8-byte big-endian fields:
/// <code>
///   position  everything before this position has been received or sent
///   epoch     the run of the node that wrote the preceding message: see LogEpoch
///   depth     the deduplication depth; only in a Place record
/// </code></summary>
/// <param name="Position">The log position, or 0 if the two nodes have never been linked.</param>
/// <param name="Epoch">The incarnation that wrote the message before the position.</param>
/// <param name="DeduplicationDepth">
/// How many of the newest messages the sender can still deduplicate if they are announced. The receiver marks older
/// messages as cold.
/// </param>
internal readonly record struct WireReplicationCheckpoint(long Position, ulong Epoch, long DeduplicationDepth)
{
    public const int MarkSize = sizeof(long) + sizeof(ulong);

    public const int Size = MarkSize + sizeof(long);

    public static WireReplicationCheckpoint Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[sizeof(long)..]),
        bytes.Length >= Size ? BinaryPrimitives.ReadInt64BigEndian(bytes[MarkSize..]) : 0);

    public byte[] ToBytes(int size)
    {
        var bytes = new byte[size];
        BinaryPrimitives.WriteInt64BigEndian(bytes, Position);
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(sizeof(long)), Epoch);
        if (size == Size) BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(MarkSize), DeduplicationDepth);
        return bytes;
    }
}

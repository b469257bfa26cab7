using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace FloodActors.Wire;

/// <summary>A message for one node, which follows a given path and never enters a log. The body of its record is
/// <code>
///   hop     1 byte: the index in the path of the node that receives this record
///   count   1 byte: the number of nodes in the path
///   path    8 bytes each, big-endian: the node ids, from the sender to the recipient
///   name    1 byte of length, and UTF-8: selects the receiver on the recipient
///   body    the remaining bytes
/// </code>
/// Each relay increments the hop index, so a record cannot loop. The nodes already passed stay in the path, so that the
/// recipient can reply without knowing the topology.</summary>
internal sealed record AddressedRecord(int Hop, ulong[] Path, string Name, ReadOnlyMemory<byte> Body)
{
    /// <summary>The most links that a path may have.</summary>
    public const int MaxHops = 16;

    public const int MaxBodyBytes = 32 << 10;

    /// <summary>At the recipient, how much of the message's timeout is known to have passed on the way.</summary>
    public long ElapsedMs { get; private init; }

    /// <summary>Returns the id by which paths name the node with this address.</summary>
    public static ulong NodeIdOf(string address)
    {
        Span<byte> buffer = stackalloc byte[256];
        return XxHash3.HashToUInt64(Encoding.UTF8.TryGetBytes(address, buffer, out var length)
            ? buffer[..length] : Encoding.UTF8.GetBytes(address));
    }

    public static bool IsValid(ReadOnlySpan<byte> bytes) =>
        bytes is [> 0 and var hop, <= MaxHops + 1 and var count, ..] && hop < count
            && OffsetAfter(count) < bytes.Length
            && bytes.Length - OffsetAfter(count) - 1 - bytes[OffsetAfter(count)] is >= 0 and <= MaxBodyBytes;

    /// <summary>True if the path of this encoded record has a relay.</summary>
    public static bool HasRelay(ReadOnlySpan<byte> bytes) => bytes is [_, > 2, ..];

    /// <summary>Decodes and copies a body for which <see cref="IsValid"/> is true.</summary>
    public static AddressedRecord Read(ReadOnlySpan<byte> bytes, long elapsedMs = 0)
    {
        var path = new ulong[bytes[1]];
        for (var i = 0; i < path.Length; i++) path[i] = BinaryPrimitives.ReadUInt64BigEndian(bytes[OffsetAfter(i)..]);
        var rest = bytes[OffsetAfter(path.Length)..];
        return new AddressedRecord(
            bytes[0], path, Encoding.UTF8.GetString(rest.Slice(1, rest[0])), rest[(1 + rest[0])..].ToArray())
        {
            ElapsedMs = elapsedMs,
        };
    }

    public byte[] Encode()
    {
        var (nameBytes, at) = (Encoding.UTF8.GetByteCount(Name), OffsetAfter(Path.Length));
        var bytes = new byte[at + 1 + nameBytes + Body.Length];
        (bytes[0], bytes[1], bytes[at]) = ((byte)Hop, (byte)Path.Length, checked((byte)nameBytes));
        for (var i = 0; i < Path.Length; i++)
            BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(OffsetAfter(i)), Path[i]);
        Encoding.UTF8.GetBytes(Name, bytes.AsSpan(at + 1));
        Body.Span.CopyTo(bytes.AsSpan(at + 1 + nameBytes));
        return bytes;
    }

    private static int OffsetAfter(int nodes) => 2 + (nodes * sizeof(ulong));
}

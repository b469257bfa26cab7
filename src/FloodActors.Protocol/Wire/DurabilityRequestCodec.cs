using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>
/// Encodes the bodies of <see cref="RecordType.Sync"/> and <see cref="RecordType.Synced"/>. A request contains its
/// number, the count of log messages, and the ids of those messages followed by the ids of keyed values. The response
/// contains the request number and the ids that are not durable. Numbers are 8 bytes, big-endian.
/// </summary>
internal static class DurabilityRequestCodec
{
    private const int IdsStart = 2 * sizeof(ulong);

    /// <summary>
    /// Encodes a request for the peer to confirm that specific log messages and keyed values are on its disk.
    /// </summary>
    public static byte[] EncodeRequest(ulong number, IReadOnlyList<MessageId> messages, IReadOnlyList<MessageId> values)
    {
        var request = new byte[IdsStart + ((messages.Count + values.Count) * MessageId.Size)];
        BinaryPrimitives.WriteUInt64BigEndian(request, number);
        BinaryPrimitives.WriteUInt64BigEndian(request.AsSpan(sizeof(ulong)), (ulong)messages.Count);
        Write([.. messages, .. values], request.AsSpan(IdsStart));
        return request;
    }

    /// <summary>
    /// Encodes the response to a durability request, which lists the requested ids that are not on this node's disk.
    /// </summary>
    public static byte[] EncodeResponse(ulong number, IReadOnlyList<MessageId> missing)
    {
        var response = new byte[sizeof(ulong) + (missing.Count * MessageId.Size)];
        BinaryPrimitives.WriteUInt64BigEndian(response, number);
        Write(missing, response.AsSpan(sizeof(ulong)));
        return response;
    }

    /// <summary>Reads the request number, which matches a durability request with its response.</summary>
    public static ulong NumberOf(ReadOnlySpan<byte> body) => BinaryPrimitives.ReadUInt64BigEndian(body);

    /// <summary>True if a request has its number and its count.</summary>
    public static bool IsValidRequest(ReadOnlySpan<byte> request) => request.Length >= IdsStart;

    /// <summary>Returns the number of ids in a request.</summary>
    public static int Count(ReadOnlySpan<byte> request) => (request.Length - IdsStart) / MessageId.Size;

    /// <summary>Returns the index of the first id that belongs to a keyed value.</summary>
    public static int FirstKeyedIndex(ReadOnlySpan<byte> request) =>
        (int)Math.Min(BinaryPrimitives.ReadUInt64BigEndian(request[sizeof(ulong)..]), int.MaxValue);

    /// <summary>Reads one id of a request.</summary>
    public static MessageId IdAt(ReadOnlySpan<byte> request, int index) =>
        MessageId.Read(request[(IdsStart + (index * MessageId.Size))..]);

    /// <summary>Reads the ids that a response lists as not being on the peer's disk.</summary>
    public static HashSet<MessageId> IdsIn(ReadOnlySpan<byte> response)
    {
        var ids = new HashSet<MessageId>();
        for (var rest = response[sizeof(ulong)..]; rest.Length >= MessageId.Size; rest = rest[MessageId.Size..])
            ids.Add(MessageId.Read(rest));
        return ids;
    }

    private static void Write(IReadOnlyList<MessageId> ids, Span<byte> into)
    {
        for (var i = 0; i < ids.Count; i++) ids[i].WriteTo(into[(i * MessageId.Size)..]);
    }
}

using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>The deadline that begins a <see cref="RecordType.AddressedWithDeadline"/> record:
/// <code>
///   timeout    4 bytes, big-endian: the timeout of the call, in milliseconds
///   remaining  4 bytes, big-endian: the part of that timeout that remained when the record was sent
///   retry      1 byte: 0 for the first copy that has left the sender, and 1 for later ones
/// </code>
/// An <see cref="AddressedRecord"/> follows. The time in flight is not deducted, so no message expires early.</summary>
internal readonly record struct AddressedDeadline(uint TimeoutMs, uint RemainingMs, bool IsRetry)
{
    public const int Size = (2 * sizeof(uint)) + 1;

    public long ElapsedMs => Math.Max(0, (long)TimeoutMs - RemainingMs);

    public static bool IsValidRecord(ReadOnlySpan<byte> bytes) =>
        bytes.Length > Size && AddressedRecord.IsValid(bytes[Size..]);

    public static AddressedDeadline Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadUInt32BigEndian(bytes), BinaryPrimitives.ReadUInt32BigEndian(bytes[sizeof(uint)..]),
        IsRetry: bytes[Size - 1] != 0);

    /// <summary>Returns the record for an encoded <see cref="AddressedRecord"/> with this deadline.</summary>
    public LinkRecord ToRecord(ReadOnlySpan<byte> message)
    {
        var bytes = new byte[Size + message.Length];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, TimeoutMs);
        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(sizeof(uint)), RemainingMs);
        bytes[Size - 1] = IsRetry ? (byte)1 : (byte)0;
        message.CopyTo(bytes.AsSpan(Size));
        return new LinkRecord(RecordType.AddressedWithDeadline, null, bytes);
    }
}

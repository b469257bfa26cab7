using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FloodActors.Wire;

namespace FloodActors.Keys;

/// <summary>
/// Sets or removes the keyed value of a <see cref="ScheduledMessage"/>. Its author and version are fixed, so any node
/// can apply the change late or repeatedly without undoing a newer one.
/// </summary>
/// <param name="Author">The node that issued the version.</param>
/// <param name="Header">The value's header, with the key and the version.</param>
/// <param name="Body">The encoded message; empty for a removal.</param>
internal sealed record ScheduleChange(Origin Author, byte[] Header, ReadOnlyMemory<byte> Body)
{
    private const int KeyHashBytes = 18;
    private const int NameOffset = sizeof(ulong) + sizeof(ushort);

    private static readonly TopicCodecAndKey Subject = TopicCodecAndKey.Of(ReservedTopics.Scheduled, "bytes");

    public long Version => MessageHeader.VersionOf(Header, out _);

    public string Key => Encoding.UTF8.GetString(MessageHeader.KeyOf(Header));

    /// <summary>Creates a header without a version. The key is a hash, because a topic and an id may not fit.</summary>
    public static byte[] CreateHeader(ReadOnlySpan<byte> topic, ReadOnlySpan<byte> id, bool removes)
    {
        var key = Convert.ToBase64String(SHA256.HashData([(byte)topic.Length, .. topic, .. id]), 0, KeyHashBytes);
        return MessageHeader.Create(default, Subject.WithKey(key, removes));
    }

    /// <summary>
    /// Returns the removal of a published message. Like an expiry, it loses against every later write, so a message
    /// that has been scheduled with the same id meanwhile stays.
    /// </summary>
    public static ScheduleChange RemovalOf(ScheduledMessage message) => new(
        ExpiryTombstones.FinalAuthorOf(message.Record.Author),
        MessageHeader.CreateTombstone(message.Record.Header, MessageHeader.VersionOf(message.Record.Header, out _) + 1),
        default);

    /// <summary>
    /// Whether a keyed value is a tombstone that cancels a scheduled message. The result is false for the tombstone
    /// from <see cref="RemovalOf"/>, which only cleans up after the message. That tombstone is recognised by its
    /// author: <see cref="RemovalOf"/> shortens the author's incarnation (the random id of a node's run) to 32 bits.
    /// </summary>
    public static bool IsCancellation(FloodMessage value) =>
        value.IsRemoval && !ExpiryTombstones.IsShortened(value.Author);

    /// <summary>Reverses <see cref="EncodeAuthorAndBody"/>. Returns null for damaged or other rows.</summary>
    public static ScheduleChange? TryDecode(byte[] header, byte[] bytes)
    {
        if (!ReservedTopics.IsScheduled(header) || MessageHeader.Validate(header) is not null
            || MessageHeader.KeyOf(header).IsEmpty || bytes.Length < NameOffset) return null;
        var nameEnd = NameOffset + BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(sizeof(ulong)));
        if (nameEnd > bytes.Length) return null;
        var name = Encoding.UTF8.GetString(bytes.AsSpan(NameOffset..nameEnd));
        if (Encoding.UTF8.GetByteCount(name) > Origin.MaxTextBytes || LinkCodec.HasControls(name)) return null;
        return new(new Origin(BinaryPrimitives.ReadUInt64BigEndian(bytes), name, ""), header, bytes.AsMemory(nameEnd));
    }

    /// <summary>Returns, for an outbox row, the incarnation, the name's length, the name and the body.</summary>
    public byte[] EncodeAuthorAndBody()
    {
        var name = Encoding.UTF8.GetBytes(Author.Name);
        byte[] bytes = [.. new byte[NameOffset], .. name, .. Body.Span];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, Author.Incarnation);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(sizeof(ulong)), (ushort)name.Length);
        return bytes;
    }
}

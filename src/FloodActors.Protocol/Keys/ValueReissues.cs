using System.Buffers.Binary;

namespace FloodActors.Keys;

/// <summary>
/// Defines how a value is reissued to refute a premature provisional tombstone, as SWIM refutes a suspicion. The
/// reissued value keeps its version, and has the tombstone's incarnation plus one. An incarnation is the random id of
/// one run of the author's process, and breaks ties between equal versions.
/// </summary>
/// <remarks>
/// The order is: value, provisional tombstone, reissued value, final tombstone (see <see cref="ExpiryTombstones"/>). A
/// node whose clock is wrong can therefore get a value back without going backwards in the order.
/// </remarks>
internal static class ValueReissues
{
    /// <summary>
    /// How far provisional tombstones and reissues can advance an incarnation. Incarnations are random 64-bit numbers,
    /// so those of two different authors are not this close.
    /// </summary>
    private const ulong MaxIncarnationSteps = 1 << 16;

    /// <summary>Derives the author of the reissued value that refutes a provisional tombstone.</summary>
    public static Origin AuthorAfter(Origin tombstone) => tombstone with { Incarnation = tombstone.Incarnation + 1 };

    /// <summary>
    /// Returns true if <paramref name="later"/> identifies the same write as <paramref name="value"/>: the value
    /// itself, its provisional tombstone or a reissue.
    /// </summary>
    public static bool IsSameWrite(in MessageId value, in MessageId later) =>
        later.Low == value.Low && later.High - value.High < MaxIncarnationSteps;

    /// <summary>Returns the header for the reissue of a value. It records which incarnation wrote the value.</summary>
    public static byte[] HeaderFor(ReadOnlySpan<byte> header, in MessageId value)
    {
        Span<byte> field = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(field, OriginalIncarnationOf(header, value));
        return MessageHeader.With(header, MessageHeader.OriginalAuthorTag, field);
    }

    /// <summary>
    /// Translates a value or tombstone for a peer that has TTL support but cannot reissue values. A provisional
    /// tombstone would remove that peer's copy, so it takes its legacy form. A reissued value would look like a new
    /// write and restart the TTL, so it takes its original id.
    /// </summary>
    public static FloodMessage ToLegacy(FloodMessage message)
    {
        if (ExpiryTombstones.IsProvisional(message))
            return message.WithAuthor(ExpiryTombstones.LegacyAuthorOf(message.Author), message.Header);
        var original = OriginalIncarnationOf(message.Header, message.Id);
        return original == message.Id.High
            ? message : message.WithAuthor(message.Author with { Incarnation = original }, message.Header);
    }

    private static ulong OriginalIncarnationOf(ReadOnlySpan<byte> header, in MessageId value) =>
        MessageHeader.Field(header, MessageHeader.OriginalAuthorTag) is { Length: sizeof(ulong) } field
            && BinaryPrimitives.ReadUInt64BigEndian(field) is var original
            && IsSameWrite(new MessageId(original, value.Low), value)
            ? original : value.High;
}

using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>
/// One entry of a version vector: the highest message number that a node has seen from one publishing node.
/// </summary>
/// <param name="Origin">The publishing node's incarnation, a random id for one run of its process.</param>
/// <param name="Number">The highest message number.</param>
/// <param name="AgeMs">A lower bound for the time since that message was appended.</param>
internal readonly record struct VersionVectorEntry(ulong Origin, long Number, long AgeMs);

/// <summary>The flags of a <see cref="VersionVectorProgressRecord"/>. The values are part of the wire format.</summary>
[Flags]
internal enum ProgressRecordFlags : byte
{
    None = 0,

    /// <summary>Messages may be missing from the stream between this record and the next progress record.</summary>
    GapsFollow = 1,

    /// <summary>The record holds the sender's complete version vector from the start of the link.</summary>
    Initial = 2,

    /// <summary>The record has a <see cref="VersionVectorProgressRecord.CompleteBeforeStartMs"/> field.</summary>
    HistoryOnly = 4,

    /// <summary>The sender continues from where the receiver's previous run had stopped.</summary>
    Resumes = 8,

    /// <summary>
    /// The record describes the history that follows, and neither begins nor ends a gap warning. <c>Gone</c> estimates
    /// how many messages that the receiver's previous run has missed are unavailable. Each entry gives the number
    /// up to which the sender has an origin's history out of order.
    /// </summary>
    Preamble = 16,
}

/// <summary>The body of <see cref="RecordType.Progress"/>:
/// <code>
///   flags    1 byte
///   gone     varint
///   complete varint, only with the flag HistoryOnly
///   entries  for each: origin (8 bytes, big-endian), number (varint), age in milliseconds (varint)
/// </code></summary>
/// <param name="Flags">The flags.</param>
/// <param name="Gone">
/// The number of ids that the sender had reported as <see cref="RecordType.Gone"/> on this link when it collected the
/// entries.
/// </param>
/// <param name="Entries">The version vector entries that have changed since the previous such record on this
/// link.</param>
internal sealed record VersionVectorProgressRecord(
    ProgressRecordFlags Flags, long Gone, IReadOnlyList<VersionVectorEntry> Entries)
{
    /// <summary>The limit on entries, which keeps a record below <see cref="RecordReader.MaxControl"/>.</summary>
    public const int MaxEntries = 2048;

    /// <summary>The limit on message numbers and ages, so that sums of them cannot overflow.</summary>
    public const long MaxValue = 1L << 48;

    /// <summary>
    /// If positive, the announced gaps concern only messages that were published at least this many milliseconds before
    /// the receiver started. Only for peers with <see cref="LinkFeatures.CatchUpRequests"/>.
    /// </summary>
    public long CompleteBeforeStartMs { get; init; }

    public byte[] ToBytes()
    {
        var bytes = new byte[(1 + Entries.Count) * (sizeof(ulong) + (2 * Varint.MaxLength))];
        bytes[0] = (byte)(CompleteBeforeStartMs > 0 ? Flags | ProgressRecordFlags.HistoryOnly : Flags);
        var length = 1 + Varint.Write(bytes.AsSpan(1), (ulong)Gone);
        if (CompleteBeforeStartMs > 0) length += Varint.Write(bytes.AsSpan(length), (ulong)CompleteBeforeStartMs);
        foreach (var (origin, number, ageMs) in Entries)
        {
            BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(length), origin);
            length += sizeof(ulong);
            length += Varint.Write(bytes.AsSpan(length), (ulong)number);
            length += Varint.Write(bytes.AsSpan(length), (ulong)ageMs);
        }
        return bytes[..length];
    }

    /// <summary>Decodes a record, or returns null if it is malformed.</summary>
    public static VersionVectorProgressRecord? Read(ReadOnlySpan<byte> bytes)
    {
        var offset = 1;
        if (bytes.IsEmpty || !TryRead(bytes, ref offset, out var gone)) return null;
        var (flags, completeMs) = ((ProgressRecordFlags)bytes[0], 0L);
        if (flags.HasFlag(ProgressRecordFlags.HistoryOnly) && !TryRead(bytes, ref offset, out completeMs)) return null;
        List<VersionVectorEntry> entries = [];
        while (offset < bytes.Length)
        {
            if (entries.Count == MaxEntries
                || !BinaryPrimitives.TryReadUInt64BigEndian(bytes[offset..], out var origin)) return null;
            offset += sizeof(ulong);
            if (!TryRead(bytes, ref offset, out var number) || !TryRead(bytes, ref offset, out var ageMs)) return null;
            entries.Add(new VersionVectorEntry(origin, number, ageMs));
        }
        return new VersionVectorProgressRecord(flags & ~ProgressRecordFlags.HistoryOnly, gone, entries)
        {
            CompleteBeforeStartMs = completeMs,
        };
    }

    private static bool TryRead(ReadOnlySpan<byte> bytes, ref int offset, out long value)
    {
        var isRead = Varint.TryRead(bytes, ref offset, out var raw);
        value = (long)raw;
        return isRead && raw <= MaxValue;
    }
}

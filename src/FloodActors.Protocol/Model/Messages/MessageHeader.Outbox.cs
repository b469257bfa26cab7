using System.Buffers.Binary;

namespace FloodActors;

/// <summary>Identifies a row by the identity of its outbox and by its key.</summary>
internal readonly record struct OutboxRowId(long Outbox, long Id);

/// <summary>
/// Links a message to the outbox row from which it was published. It applies to outboxes with <c>KeepUntilFinished</c>,
/// which keep a row in the database until its message has been handled.
/// </summary>
/// <param name="Row">The row.</param>
/// <param name="Term">
/// The lease term during which the row was published. Floods that share the outbox's database compete for a lease in
/// it, and only the holder's flood handles the outbox's messages. Each acquisition of that lease starts a new term,
/// which is identified by its start time in Unix milliseconds.
/// </param>
internal readonly record struct KeptRowMark(OutboxRowId Row, long Term);

/// <content>The fields that a transactional outbox adds.</content>
internal static partial class MessageHeader
{
    private const byte OutboxRowTag = 18;
    private const byte OutboxWriterTag = 19;
    private const byte KeptRowTag = 20;
    private const int KeptRowLength = 3 * sizeof(long);
    private const int OutboxWriterField = 2 + sizeof(ulong);

    /// <summary>Names the row that a change of the schedule comes from.</summary>
    public static byte[] WithOutboxRow(byte[] header, OutboxRowId row)
    {
        Span<byte> field = stackalloc byte[16];
        BinaryPrimitives.WriteInt64BigEndian(field, row.Outbox);
        BinaryPrimitives.WriteInt64BigEndian(field[8..], row.Id);
        return WithField(header, OutboxRowTag, field);
    }

    /// <summary>The row that a change of the schedule comes from; null for a direct call.</summary>
    public static OutboxRowId? OutboxRowOf(ReadOnlySpan<byte> header) =>
        Field(header, OutboxRowTag) is { Length: 16 } field
            ? new(BinaryPrimitives.ReadInt64BigEndian(field), BinaryPrimitives.ReadInt64BigEndian(field[8..]))
            : null;

    /// <summary>Returns the header with a field that names the outbox row from which the message comes.</summary>
    public static byte[] WithKeptRow(ReadOnlySpan<byte> header, KeptRowMark mark)
    {
        var field = new byte[KeptRowLength];
        BinaryPrimitives.WriteInt64BigEndian(field, mark.Row.Outbox);
        BinaryPrimitives.WriteInt64BigEndian(field.AsSpan(8), mark.Row.Id);
        BinaryPrimitives.WriteInt64BigEndian(field.AsSpan(16), mark.Term);
        if (BaseLength(header) + 2 + KeptRowLength <= MaxLength) return WithField(header, KeptRowTag, field);
        // With this field, the header would exceed MaxLength, as it can with a long trace state or baggage. The field
        // therefore goes into the header's extension, a trailing section that does not count towards that limit. A
        // LargeHeadersTag field marks the start of that section, so an empty one is added in case there is none yet.
        return [.. header, LargeHeadersTag, 0, KeptRowTag, KeptRowLength, .. field];
    }

    /// <summary>Returns the outbox row that <see cref="WithKeptRow"/> has named in a header, or null.</summary>
    public static KeptRowMark? KeptRowOf(ReadOnlySpan<byte> header) =>
        Field(header, KeptRowTag) is { Length: KeptRowLength } field
            ? new(
                new(BinaryPrimitives.ReadInt64BigEndian(field), BinaryPrimitives.ReadInt64BigEndian(field[8..])),
                BinaryPrimitives.ReadInt64BigEndian(field[16..]))
            : null;

    /// <summary>
    /// Names the incarnation that writes a row, in the last field. A header without room for the field stays unchanged,
    /// so that every row's header is valid as it is stored.
    /// </summary>
    public static byte[] WithOutboxWriter(byte[] header, ulong incarnation)
    {
        byte[] named = [.. header, OutboxWriterTag, sizeof(ulong), .. new byte[sizeof(ulong)]];
        BinaryPrimitives.WriteUInt64BigEndian(named.AsSpan(^sizeof(ulong)), incarnation);
        return BaseLength(named) <= MaxLength && named.Length <= MaxExtensionLength ? named : header;
    }

    /// <summary>The incarnation that has written a row, or null.</summary>
    public static ulong? OutboxWriterOf(ReadOnlySpan<byte> header) =>
        Field(header, OutboxWriterTag) is { Length: sizeof(ulong) } field
            ? BinaryPrimitives.ReadUInt64BigEndian(field) : null;

    /// <summary>Reverses <see cref="WithOutboxWriter"/>.</summary>
    public static byte[] WithoutOutboxWriter(byte[] header) =>
        OutboxWriterOf(header) is null ? header : header[..^OutboxWriterField];
}

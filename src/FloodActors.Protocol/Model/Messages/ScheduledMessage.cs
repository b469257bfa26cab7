using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace FloodActors;

/// <summary>
/// A message that waits for its due time, as a view of its keyed value in <see cref="ReservedTopics.Scheduled"/>:
/// <code>
///   format         1 byte: 1
///   due time       8 bytes, big-endian: UTC ticks
///   kind           1 byte: the PayloadKind
///   id length      1 byte
///   header length  2 bytes, big-endian
///   id (UTF-8), header and body
/// </code>
/// </summary>
internal sealed class ScheduledMessage
{
    private const byte Format = 1;
    private const int DueOffset = 1;
    private const int KindOffset = 9;
    private const int IdLengthOffset = 10;
    private const int HeaderLengthOffset = 11;
    private const int IdOffset = 13;

    private ScheduledMessage(FloodMessage record) =>
        (Record, DueTicks) = (record, DueTicksOf(record.Encoded.Span));

    /// <summary>The keyed value.</summary>
    public FloodMessage Record { get; }

    public long DueTicks { get; }

    public DateTimeOffset DueAt => new(DueTicks, TimeSpan.Zero);

    public string Id => Encoding.UTF8.GetString(Record.Encoded.Span[IdOffset..HeaderOffset]);

    /// <summary>
    /// The id that the message will have once it is published, if the message is a job (its topic is one of the
    /// <see cref="JobTopics"/>); otherwise null. It is parsed from <see cref="Id"/>, which for a job consists of 32
    /// hexadecimal digits.
    /// </summary>
    public MessageId? JobId
    {
        get
        {
            var text = Record.Encoded.Span[IdOffset..HeaderOffset];
            Span<byte> id = stackalloc byte[MessageId.Size];
            return text.Length == 2 * MessageId.Size && JobTopics.Has(Header.Span)
                && Convert.FromHexString(text, id, out _, out _) == OperationStatus.Done ? MessageId.Read(id) : null;
        }
    }

    public string Topic => Encoding.UTF8.GetString(MessageHeader.TopicOf(Header.Span));

    public PayloadKind Kind => (PayloadKind)Record.Encoded.Span[KindOffset];

    public ReadOnlyMemory<byte> Header => Record.Encoded[HeaderOffset..BodyOffset];

    public ReadOnlyMemory<byte> Body => Record.Encoded[BodyOffset..];

    /// <summary>
    /// The outbox row from which this message was scheduled, if the outbox keeps that row in its database until the
    /// message has been handled (<c>KeepUntilFinished</c>); otherwise null.
    /// </summary>
    public KeptRowMark? KeptRow => MessageHeader.KeptRowOf(Record.Header);

    /// <summary>Why this node rejected its last attempt to publish the message, or null.</summary>
    public string? Error { get; set; }

    /// <summary>
    /// The monotonic time of the next attempt; null until an attempt on this node has failed or has been withheld.
    /// </summary>
    public long? RetryAt { get; set; }

    /// <summary>How often this node has published the message without learning that it may be removed.</summary>
    public int UnconfirmedCount { get; set; }

    /// <summary>The end of the log before the attempt that stored the message, or else the last attempt.</summary>
    public long AttemptPosition { get; set; }

    /// <summary>True if the last attempt has stored the message on this node, and it awaits a peer's copy.</summary>
    public bool IsStoredHere { get; set; }

    /// <summary>True once this node has decided to append the message a second time, for a peer's store.</summary>
    public bool IsResent { get; set; }

    /// <summary>The due time, or the time of arrival if that is later, in UTC ticks.</summary>
    public long OverdueFromTicks => Math.Max(DueTicks, Record.ReceivedTicks);

    /// <summary>True once the message has been replaced or removed. Any thread may read it.</summary>
    public bool IsSuperseded { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private int HeaderOffset => HeaderOffsetIn(Record.Encoded.Span);

    private int BodyOffset => BodyOffsetIn(Record.Encoded.Span);

    public static byte[] Encode(ReadOnlySpan<byte> id, DateTimeOffset dueAt, in AppendRequest message)
    {
        byte[] bytes = [.. new byte[IdOffset], .. id, .. message.Header!, .. message.Body.Span];
        (bytes[0], bytes[KindOffset], bytes[IdLengthOffset]) = (Format, (byte)message.Kind, (byte)id.Length);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(DueOffset), dueAt.UtcTicks);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(HeaderLengthOffset), checked((ushort)message.Header.Length));
        return bytes;
    }

    /// <summary>Reads the due time from bytes that <see cref="Encode"/> has produced.</summary>
    public static long DueTicksOf(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64BigEndian(bytes[DueOffset..]);

    /// <summary>
    /// Reads the message from bytes that <see cref="Encode"/> has produced; null if they are malformed.
    /// </summary>
    public static (PayloadKind Kind, byte[] Header, byte[] Body)? TryDecode(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not ([Format, ..] and { Length: >= IdOffset })) return null;
        var (header, body) = (HeaderOffsetIn(bytes), BodyOffsetIn(bytes));
        return body > bytes.Length ? null
            : ((PayloadKind)bytes[KindOffset], bytes[header..body].ToArray(), bytes[body..].ToArray());
    }

    private static int HeaderOffsetIn(ReadOnlySpan<byte> bytes) => IdOffset + bytes[IdLengthOffset];

    private static int BodyOffsetIn(ReadOnlySpan<byte> bytes) =>
        HeaderOffsetIn(bytes) + BinaryPrimitives.ReadUInt16BigEndian(bytes[HeaderLengthOffset..]);

    /// <summary>Returns null if the value is malformed or has a later format.</summary>
    public static ScheduledMessage? TryRead(FloodMessage record)
    {
        if (record.Encoded.Span is not ([Format, ..] and { Length: >= IdOffset })) return null;
        var message = new ScheduledMessage(record);
        if ((ulong)message.DueTicks > (ulong)DateTime.MaxValue.Ticks || !Enum.IsDefined(message.Kind)
            || message.BodyOffset > record.Encoded.Length) return null;
        var header = message.Header.Span;
        return MessageHeader.Validate(header) is null && !MessageHeader.TopicOf(header).IsEmpty
            && MessageHeader.KeyOf(header).IsEmpty && !ReservedTopics.Has(header) ? message : null;
    }
}

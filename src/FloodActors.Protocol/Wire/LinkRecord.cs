using System.Numerics;

namespace FloodActors.Wire;

/// <summary>
/// The type of a record in a link's stream. The numbers are part of the wire format; values below 16 are shared with
/// <see cref="PayloadKind"/>. Ordered records (see <see cref="RecordTypeExtensions.IsOrdered"/>) follow the sender's
/// log order, and the others take effect on arrival. The ids, want, prune and graft records implement Plumtree.
/// </summary>
internal enum RecordType : byte
{
    /// <summary>An application message with its payload, sent in the order of the sender's log.</summary>
    Message = 0,

    /// <summary>
    /// IHAVE: announces messages that the receiver probably gets over another link. The receiver requests any that do
    /// not arrive.
    /// <para>Each entry has 17 bytes: the id, and the message size rounded up to a power of two.</para>
    /// </summary>
    Ids = 16,

    /// <summary>
    /// Announces messages that were in the log when the link was established. The receiver immediately requests those
    /// that it lacks.
    /// </summary>
    Offer = 17,

    /// <summary>
    /// IWANT: requests messages by their 16-byte ids. Answered with the messages or with <see cref="Gone"/>.
    /// </summary>
    Want = 18,

    /// <summary>Tells the requester that the listed messages cannot be sent, because they have left the log.</summary>
    Gone = 19,

    /// <summary>
    /// PRUNE: asks the receiver to send only message ids (lazy push) for the listed publishing nodes, because their
    /// messages arrive over another link first. Each node is identified by its 8-byte incarnation (process id).
    /// </summary>
    Prune = 20,

    /// <summary>
    /// GRAFT: asks the receiver to send full messages (eager push) again for the listed publishing nodes, because
    /// another link was lost.
    /// </summary>
    Graft = 21,

    /// <summary>
    /// A message that the receiver requested with a <c>Want</c> record. It is sent immediately, not in log order.
    /// </summary>
    Answer = 22,

    /// <summary>
    /// A value for the replicated key-value map, recognized by the key in its header. Keyed values are not part of the
    /// log.
    /// </summary>
    Keyed = 23,

    /// <summary>
    /// A message that is forwarded while the sender is still holding it back for a causal predecessor. Its id is
    /// announced later, to establish the order.
    /// <para>Forwarding the payload early avoids delays and circular waits between nodes.</para>
    /// </summary>
    Early = 24,

    /// <summary>
    /// Marks the end of the initial sync. It is sent in log order, after the synced messages.
    /// <para>
    /// The first byte states whether the sender has itself caught up. If it has not, the record is sent again once it
    /// has.
    /// </para>
    /// <para>
    /// An optional 8 bytes count the keyed values and tombstones that the sender had received but not kept when the
    /// link was established. If that count has grown since the previous link, all keys are sent to that node again.
    /// </para>
    /// <para>
    /// Any further bytes are the 8-byte ids of the logs whose nodes worked after the sender had left. The record is
    /// sent again without them once the sender has their work.
    /// </para>
    /// </summary>
    CaughtUp = 25,

    /// <summary>
    /// Asks the receiver to resume sending its log from the sender's last replication checkpoint. Used between nodes
    /// with stores; see <see cref="WireReplicationCheckpoint"/> and <see cref="ClockReading"/>.
    /// </summary>
    Place = 26,

    /// <summary>
    /// A replication checkpoint in the sender's log, which the receiver saves so that it can resume there. It is sent
    /// after all messages that precede the checkpoint.
    /// </summary>
    Mark = 27,

    /// <summary>
    /// Asks which of the messages sent so far the receiver has stored. The receiver answers once all earlier records
    /// are durable. See <see cref="DurabilityRequestCodec"/>.
    /// </summary>
    Sync = 28,

    /// <summary>The response to <see cref="Sync"/>.</summary>
    Synced = 29,

    /// <summary>The 16-byte ids of keyed values that the sender already has and does not need.</summary>
    Have = 30,

    /// <summary>
    /// Warns that messages may be missing from the stream, or carries the sender's version vector. It is sent in log
    /// order. See <see cref="VersionVectorProgressRecord"/>.
    /// </summary>
    Progress = 31,

    /// <summary>
    /// Tells the receiver when the sender started and which messages it has, so that the receiver can choose where to
    /// begin. It is sent once on each link. See <see cref="Wire.CatchUpRequest"/>.
    /// </summary>
    CatchUpRequest = 56,

    /// <summary>
    /// A message for one node, outside the log. It is sent in log order. See <see cref="AddressedRecord"/>.
    /// </summary>
    Addressed = 32,

    /// <summary>An <see cref="Addressed"/> record on a relayed path. See <see cref="AddressedDeadline"/>.</summary>
    AddressedWithDeadline = 52,

    /// <summary>
    /// PRUNE and GRAFT for keyed values between nearby nodes. Each entry has 9 bytes: a publishing node's incarnation,
    /// and 1 if the receiver should only announce that node's values or 0 if it should send them.
    /// </summary>
    ValueRoutes = 48,

    /// <summary>
    /// Asks the receiver to pace its publishers. The first byte is the number of links that the request may cross,
    /// including this one; 0 withdraws the request. See <c>PauseRequests</c>.
    /// </summary>
    Pause = 60,

    /// <summary>
    /// Lists the nodes that are starved of CPU time or bandwidth, and replaces the previous list. Each entry has 9
    /// bytes: a node's incarnation, and the number of links that the entry may cross, including this one. That number
    /// is 0 if the node is not at risk of a loss.
    /// </summary>
    Starved = 61,

    /// <summary>A digest of the sender's key table, or a request for one. See <see cref="KeyDigestRecord"/>.</summary>
    KeyDigest = 49,

    /// <summary>
    /// The end of the next message's header; see <see cref="MessageHeader.OverflowOf"/>. As a record of its own, it can
    /// span frames and does not count towards <c>max-message-size</c>. Only the record writer and reader see it.
    /// </summary>
    HeaderExtension = 50,

    /// <summary>
    /// Sent by a leaving node: for each origin, the 16-byte id of the first message that its subscribers have not
    /// handled. The receiver sends the node's next run everything from there. A later record replaces an earlier one.
    /// An id of zero means that the next run must also get a loss notice.
    /// </summary>
    Unhandled = 62,

    /// <summary>
    /// Sent by a leaving node without a store: where its subscribers have stopped. The receiver keeps the bytes unread.
    /// </summary>
    SubscriberPositions = 57,

    /// <summary>Returns <see cref="SubscriberPositions"/> to the node's next run, before any log message.</summary>
    PreviousPositions = 58,

    /// <summary>
    /// Sent ahead of the backlog by a leaving node whose last messages may be lost with it. The body is a
    /// <see cref="VersionVectorProgressRecord"/> whose only entry is the sender's own.
    /// </summary>
    LastNumber = 59,

    /// <summary>
    /// The <see cref="MessageAge"/> of the log messages that follow on this link, as 4 big-endian bytes. Used between
    /// nodes with stores. The value is 0 until the first such record.
    /// </summary>
    Age = 51,

    /// <summary>
    /// The sender's rules about which topics it stores. It precedes <see cref="Place"/>, and is left out if the sender
    /// stores every topic. See <see cref="StoreRulesCodec"/>.
    /// </summary>
    StoreRules = 53,
}

internal static class RecordTypeExtensions
{
    /// <summary>True if records of this type follow the order of the sender's log.</summary>
    public static bool IsOrdered(this RecordType type) =>
        type is RecordType.Message or RecordType.Ids or RecordType.Offer or RecordType.CaughtUp or RecordType.Mark
            or RecordType.Addressed or RecordType.AddressedWithDeadline or RecordType.Sync or RecordType.Progress;
}

/// <summary>An outgoing record: a message, or the body of a control record.</summary>
internal readonly record struct LinkRecord(RecordType Type, FloodMessage? Message, ReadOnlyMemory<byte> Control)
{
    /// <summary>The size of an entry of a <see cref="RecordType.Starved"/> record.</summary>
    public const int StarvedNodeSize = sizeof(ulong) + 1;

    /// <summary>The maximum number of ids in one record.</summary>
    public const int MaxIds = 2880;

    public LinkRecord(FloodMessage message, RecordType type = RecordType.Message) : this(type, message, default)
    {
    }

    /// <summary>A lower bound for the milliseconds since the message was appended.</summary>
    public int AgeMs { get; init; }

    /// <summary>
    /// The size in bytes of one entry in a message id announcement (IHAVE): the id, and one byte for the message's
    /// approximate size.
    /// </summary>
    public const int AnnouncementSize = MessageId.Size + 1;

    /// <summary>The size in bytes of one entry in a <see cref="RecordType.ValueRoutes"/> record.</summary>
    public const int ValueRouteSize = sizeof(ulong) + 1;

    /// <summary>
    /// The bytes that flow control adds to the size of each buffered message or announced message id.
    /// </summary>
    public const int EntryOverheadBytes = 64;

    /// <summary>
    /// Writes a message's id and approximate size as one announcement (IHAVE) entry of <see cref="AnnouncementSize"/>
    /// bytes.
    /// </summary>
    public static void WriteAnnouncement(FloodMessage message, Span<byte> destination) =>
        WriteAnnouncement(message.Id, message.Encoded.Length + (message.Header?.Length ?? 0), destination);

    /// <inheritdoc cref="WriteAnnouncement(FloodMessage, Span{byte})"/>
    /// <param name="id">The message id.</param>
    /// <param name="size">The size of the payload and header in bytes; a slight overestimate is harmless.</param>
    /// <param name="destination">The buffer to write to.</param>
    public static void WriteAnnouncement(in MessageId id, int size, Span<byte> destination)
    {
        id.WriteTo(destination);
        destination[MessageId.Size] = (byte)(BitOperations.Log2((uint)(size + EntryOverheadBytes) - 1) + 1);
    }

    /// <summary>The number of bytes that the record counts against the link's flow-control window.</summary>
    public int Size =>
        8 + (Message is null ? Control.Length : Message.Encoded.Length + (Message.Header?.Length ?? 0));
}

/// <summary>
/// A received record that has not yet been processed. Its id has been computed, but its contents are untrusted.
/// </summary>
/// <remarks>Entries are filled in place, because copying a struct this large costs as much as parsing it.</remarks>
internal record struct ReceivedRecord(
    RecordType Type, MessageId Id, PayloadKind Kind, int Hops, ReadOnlyMemory<byte> Body)
{
    private long _time; // the age, until FixPublishTime replaces it with the publish time
    private bool _isFixed;
    private uint _age; // a field of a primitive type fits into the struct's padding

    /// <inheritdoc cref="FloodMessage.Number"/>
    public long Number { get; set; }

    /// <inheritdoc cref="FloodMessage.IsLate"/>
    public bool IsLate { get; set; }

    /// <inheritdoc cref="FloodMessage.AgeOnArrival"/>
    public MessageAge Age
    {
        readonly get => new(_age);
        set => _age = value.Encoded;
    }

    /// <summary>
    /// True if <see cref="Body"/> can be retained. Otherwise it is a slice of a frame and must be copied if the message
    /// is new.
    /// </summary>
    public bool OwnsBody { get; set; }

    /// <summary>
    /// True if <see cref="Author"/> was allocated for this record, because it is the first message from that publishing
    /// node on the link. The memory of that object then counts towards this message's size.
    /// </summary>
    public bool BringsOrigin { get; set; }

    /// <summary>The node that published the message. Not set for control records.</summary>
    public Origin Author { get; set; } = null!;

    /// <summary>
    /// The message's header, which holds metadata such as its topic and key. It is copied out of the frame if the
    /// message is not a duplicate.
    /// </summary>
    public ReadOnlyMemory<byte> Header { get; set; }

    /// <summary>
    /// Sets the milliseconds since the message was published, as stated by the sending peer. See
    /// <see cref="LinkRecord.AgeMs"/>.
    /// </summary>
    public void SetAge(int ageMs) => _time = ageMs;

    /// <summary>Returns the message's <see cref="FloodMessage.PublishedAtMs"/>.</summary>
    public readonly long PublishedAtMs(long uptimeMs) => _isFixed ? _time : uptimeMs - _time;

    /// <summary>
    /// Converts the message's age into a fixed publish time. Called when the message is held back, so that the waiting
    /// time adds to its age.
    /// </summary>
    public void FixPublishTime(long uptimeMs) => (_time, _isFixed) = (PublishedAtMs(uptimeMs), true);

    /// <summary>
    /// True if the record carries a log message, whether it was sent in log order, on request or ahead of its causal
    /// predecessors.
    /// </summary>
    public readonly bool IsMessage => Type is RecordType.Message or RecordType.Answer or RecordType.Early;

    /// <summary>True if the record follows the order of the sender's log.</summary>
    public readonly bool IsOrdered => Type.IsOrdered();

    /// <summary>True if the record announces message ids.</summary>
    public readonly bool IsAnnouncement => Type is RecordType.Ids or RecordType.Offer;

    /// <summary>The number of announced ids.</summary>
    public readonly int IdCount => Body.Length / LinkRecord.AnnouncementSize;

    /// <summary>Returns an announced id and an upper bound for the size of its message.</summary>
    public readonly MessageId IdAt(int index, out int size)
    {
        var announcement = Body.Span.Slice(index * LinkRecord.AnnouncementSize, LinkRecord.AnnouncementSize);
        size = 1 << Math.Min((int)announcement[MessageId.Size], 30);
        return MessageId.Read(announcement);
    }
}

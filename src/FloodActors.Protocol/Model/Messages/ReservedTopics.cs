namespace FloodActors;

/// <summary>The limits for one kind of record in a reserved topic. Rates apply to each origin.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="IsKeyed">Whether the limits are for keyed values and tombstones, or for log records.</param>
/// <param name="MaxBytes">The maximum payload size.</param>
/// <param name="RecordsPerSecond">The maximum number of records that a node may append in a second.</param>
/// <param name="BytesPerSecond">The maximum payload volume that a node may append in a second.</param>
internal sealed record ReservedTopicLimits(
    string Topic, bool IsKeyed, int MaxBytes, int RecordsPerSecond, int BytesPerSecond);

/// <summary>
/// Defines the topics that are reserved for the library's own packages. Their names start with <see cref="Prefix"/>,
/// and subscribers to all topics do not receive them.
/// <para>
/// The topics in <see cref="Known"/> are exempt from the application's validator and key quota, and have their own
/// limits instead.
/// </para>
/// </summary>
/// <remarks>
/// <para>To add a topic, add a row to <see cref="Known"/>. An older release treats the new topic like an application's
/// topic, but never penalizes a peer when the validator rejects such a message. Nodes of both releases therefore stay
/// linked.</para><para>A limit may be raised but not lowered, and must cover what stores still hold.</para>
/// </remarks>
internal static class ReservedTopics
{
    /// <summary>The prefix of reserved topic names.</summary>
    public const string Prefix = "$flood.";

    /// <summary>The topic of the messages that wait for their due time. It has a key quota of its own.</summary>
    public const string Scheduled = "$flood.scheduled";

    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;

    /// <summary>The reserved topics that this release uses.</summary>
    public static readonly IReadOnlyList<ReservedTopicLimits> Known =
    [
        new("$flood.shared", IsKeyed: false, 256 * KiB, RecordsPerSecond: 10_000, BytesPerSecond: 8 * MiB),
        new("$flood.shared", IsKeyed: true, 2 * MiB, RecordsPerSecond: 20_000, BytesPerSecond: 32 * MiB),
        new("$flood.postponed", IsKeyed: false, 16 * MiB, RecordsPerSecond: 10_000, BytesPerSecond: 32 * MiB),
        new("$flood.votes", IsKeyed: true, 64 * KiB, RecordsPerSecond: 10_000, BytesPerSecond: 8 * MiB),
        new("$flood.nodes", IsKeyed: true, MiB, RecordsPerSecond: 2_000, BytesPerSecond: 16 * MiB),
        new("$flood.letters", IsKeyed: true, 512 * KiB, RecordsPerSecond: 10_000, BytesPerSecond: 16 * MiB),
        new("$flood.members", IsKeyed: true, KiB, RecordsPerSecond: 2_000, BytesPerSecond: MiB),
        new("$flood.freed", IsKeyed: true, KiB, RecordsPerSecond: 2_000, BytesPerSecond: MiB),
        new(Scheduled, IsKeyed: true, 256 * MiB, RecordsPerSecond: 1_000_000, BytesPerSecond: 512 * MiB),
    ];

    /// <summary>True if the header's topic is <see cref="Scheduled"/>.</summary>
    public static bool IsScheduled(ReadOnlySpan<byte> header) =>
        System.Text.Ascii.Equals(MessageHeader.TopicOf(header), Scheduled);

    /// <summary>True if a name in the key table belongs to the topic <see cref="Scheduled"/>.</summary>
    public static bool IsScheduledKey(ReadOnlySpan<byte> name) => name.StartsWith("\u0010$flood.scheduled"u8);

    /// <summary>True if the message belongs to a reserved topic, whether or not this release uses it.</summary>
    /// <param name="header">The message's header.</param>
    public static bool Has(ReadOnlySpan<byte> header) => MessageHeader.TopicOf(header).StartsWith("$flood."u8);

    /// <summary>True if the message belongs to a reserved topic that this release uses.</summary>
    /// <param name="header">The message's header.</param>
    public static bool IsKnown(ReadOnlySpan<byte> header) =>
        Has(header) && (LimitsOf(header, isKeyed: true) ?? LimitsOf(header, isKeyed: false)) is not null;

    /// <summary>Returns the limits for a kind of record in the message's topic, or null if there are none.</summary>
    public static ReservedTopicLimits? LimitsOf(ReadOnlySpan<byte> header, bool isKeyed)
    {
        var topic = MessageHeader.TopicOf(header);
        for (var i = 0; i < Known.Count; i++)
            if (Known[i].IsKeyed == isKeyed && System.Text.Ascii.Equals(topic, Known[i].Topic)) return Known[i];
        return null;
    }
}

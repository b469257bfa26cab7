namespace FloodActors.Storage;

/// <summary>
/// The storage engine that persists a node's state. Calls block on I/O, so the node never makes them directly: its
/// driver runs them and passes back a <see cref="StoreResponse"/>.
/// </summary>
/// <remarks>
/// One writer and one reader may run concurrently. A call that throws <see cref="StoreIOException"/> has had no effect
/// and can be retried.
/// </remarks>
internal interface IMessageStore : IDisposable
{
    /// <summary>The name shown to users: the file path.</summary>
    string Name { get; }

    /// <summary>
    /// Loads the stored state. Call once, before the first write.
    /// <para>
    /// A store opened with <see cref="StoreOpenOptions.ReadOnly"/> may be loaded repeatedly. It returns only the
    /// current <see cref="StoreExtentAndSize"/>, the newest messages and the node name.
    /// </para>
    /// </summary>
    RecoveredState Load();

    /// <summary>Writes the batch atomically.</summary>
    StoreExtentAndSize Write(WriteBatch writeBatch);

    /// <summary>Reads a range of the log.</summary>
    LogRangePage Read(LogRangeQuery query);

    /// <summary>Writes a consistent snapshot to a new file without blocking readers or the writer.</summary>
    void CopyTo(string path);

    /// <summary>
    /// Checks integrity and returns a short description of each defect; empty if the whole store is readable.
    /// </summary>
    IReadOnlyList<string> Check();
}

/// <summary>Options for opening a store.</summary>
/// <param name="Path">The database file.</param>
internal sealed record StoreOpenOptions(string Path)
{
    /// <summary>
    /// Opens the store for inspection, possibly while a node writes to it. Nothing is created, locked or changed, and
    /// the write options are ignored.
    /// </summary>
    public bool ReadOnly { get; init; }

    /// <summary>The configured node name; empty if there is none.</summary>
    public string NodeName { get; init; } = "";

    /// <summary>
    /// How message ids are assigned (by sequence number or by content hash), encoded as the same byte as in the link
    /// handshake.
    /// </summary>
    public byte IdMode { get; init; }

    /// <summary>
    /// Limits the newest messages loaded at startup: at most <see cref="Recent"/> messages and
    /// <see cref="RecentBytes"/> bytes, but at least one message.
    /// </summary>
    public int Recent { get; init; } = 1;

    /// <inheritdoc cref="Recent"/>
    public long RecentBytes { get; init; }

    /// <summary>
    /// With <c>message-id = content</c>: how many recent message ids to load into the deduplication cache.
    /// </summary>
    public int Ids { get; init; }

    /// <summary>
    /// With <c>message-id = sequence</c>: the maximum number of publishing nodes whose sequence numbers are stored. The
    /// least recently active nodes are dropped.
    /// </summary>
    public int Origins { get; init; } = int.MaxValue;

    /// <summary>
    /// The maximum number of compact records to store for tombstones that were evicted from the key-value map. The
    /// oldest are dropped.
    /// </summary>
    public int MaxEvictedTombstones { get; init; } = int.MaxValue;

    /// <summary>The retention period. See <see cref="RetentionClock"/>.</summary>
    public TimeSpan KeepFor { get; init; } = TimeSpan.MaxValue;

    /// <summary>The retention period for messages that a durable subscription or a group has not handled.</summary>
    public TimeSpan KeepUnhandled { get; init; } = TimeSpan.MaxValue;

    /// <summary>The size beyond which messages are deleted; see <see cref="Retention.MessageNeed"/>.</summary>
    public long KeepBytes { get; init; } = long.MaxValue;

    /// <summary>Per-topic rules that shorten retention.</summary>
    public TopicRules Topics { get; init; } = TopicRules.None;

    /// <summary>Decodes payloads when a message is read.</summary>
    public IPayloadDecoder? Decoder { get; init; }
}

/// <summary>The state of the store after a write.</summary>
/// <param name="First">
/// The start of the log; the next position if the store is empty. Before it, the store has only the kept messages,
/// which a consumer group or a durable subscription still needs.
/// </param>
/// <param name="OldestTicks">
/// The value of <see cref="StoreStats.Oldest"/> in UTC ticks; 0 if the store is empty.
/// </param>
/// <param name="Bytes">The size of the store.</param>
internal readonly record struct StoreExtentAndSize(long First, long OldestTicks, long Bytes)
{
    /// <summary>
    /// The size of SQLite's write-ahead log, which grows while a long-running reader blocks WAL checkpoints.
    /// </summary>
    public long WalBytes { get; init; }

    /// <summary>The position of the oldest kept message, and the number of kept messages.</summary>
    public (long From, long Count) Kept { get; init; }

    /// <summary>The position of the oldest stored message, kept or not.</summary>
    public long Oldest => Kept.Count > 0 ? Kept.From : First;

    /// <summary>
    /// The number of messages after <see cref="First"/> that were evicted from memory while store writes were failing.
    /// </summary>
    public long Missing { get; init; }

    /// <summary>
    /// The number of log positions after <see cref="First"/> that hold no message because of a rule in
    /// <c>flood.topics</c>. These messages do not count as lost.
    /// </summary>
    public long Unstored { get; init; }

    /// <summary>
    /// A sample that relates message counts to log positions: about <c>Count</c> messages are stored from position
    /// <c>From</c> on.
    /// <para>It is needed because per-topic rules leave uneven gaps in the stored log.</para>
    /// </summary>
    public (long Count, long From) Newest { get; init; }

    /// <summary>
    /// For each durable subscription, how many messages the last write deleted before the subscription had handled
    /// them.
    /// </summary>
    public IReadOnlyList<SubscriptionMissedMessageCount>? Missed { get; init; }

    /// <summary>
    /// True if retention has more to delete than one write allows. Another write should follow soon, even without new
    /// data.
    /// </summary>
    public bool HasMoreToDelete { get; init; }

    /// <summary>Returns the number of stored messages, given the next log position.</summary>
    public long CountBefore(long next) => next - First - Missing - Unstored + Kept.Count;
}

/// <summary>A store operation failed.</summary>
/// <param name="reason">A sentence for users that names the file and the remedy.</param>
/// <param name="inner">The cause.</param>
internal sealed class StoreIOException(string reason, Exception? inner = null) : Exception(reason, inner);

using FloodActors.Deduplication;

namespace FloodActors.Storage;

/// <summary>The state loaded from the store at startup.</summary>
/// <param name="Log">
/// The log id, a random number that survives restarts. Positions are meaningful only within one log.
/// </param>
/// <param name="State">The extent and size of the store.</param>
/// <param name="Next">The position of the next message.</param>
internal sealed record RecoveredState(ulong Log, StoreExtentAndSize State, long Next)
{
    /// <summary>The node name; empty if none was configured.</summary>
    public string Node { get; init; } = "";

    /// <summary>When the last message was received, in UTC ticks. New messages get later timestamps.</summary>
    public long LastTicks { get; init; }

    /// <summary>The newest messages, in order and contiguous up to <see cref="Next"/>.</summary>
    public IReadOnlyList<FloodMessage> Recent { get; init; } = [];

    /// <summary>
    /// With <c>message-id = content</c>: the ids of the messages before <see cref="Recent"/>, oldest first, used to
    /// refill the deduplication cache.
    /// </summary>
    public IReadOnlyList<MessageId> Ids { get; init; } = [];

    /// <summary>The contents of the per-topic buffers before <see cref="Recent"/>, in order.</summary>
    public IReadOnlyList<FloodMessage> Older { get; init; } = [];

    /// <summary>The ids most recently evicted from the per-topic buffers, oldest first.</summary>
    public IReadOnlyList<MessageId> OlderIds { get; init; } = [];

    /// <summary>
    /// With <c>message-id = sequence</c>: the sequence numbers seen from each publishing node, least recently active
    /// node first.
    /// </summary>
    public IReadOnlyList<OriginSequenceRanges> Origins { get; init; } = [];

    /// <summary>The latest value or tombstone of each key, in change order.</summary>
    public IReadOnlyList<StoredKeyedValue> Keys { get; init; } = [];

    /// <inheritdoc cref="Storage.KeyVersionWatermarks"/>
    public KeyVersionWatermarks KeyWatermarks { get; init; }

    /// <summary>Compact records of the tombstones that were evicted from the key-value map, oldest first.</summary>
    public IReadOnlyList<EvictedTombstone> EvictedTombstones { get; init; } = [];

    /// <summary>
    /// The log's epochs in order. Each epoch identifies one run of the node and the first position that it wrote.
    /// </summary>
    public IReadOnlyList<LogEpoch> Epochs { get; init; } = [];

    /// <summary>How far this node had read in each peer's log, so that replication can resume there.</summary>
    public IReadOnlyList<ReplicationCheckpoint> Checkpoints { get; init; } = [];

    /// <summary>The committed offsets of the durable subscriptions.</summary>
    public IReadOnlyList<SubscriptionOffset> Subscribers { get; init; } = [];

    /// <summary>The dead-letter metadata; <see cref="DeadLetterPage.Metadata"/> is never null.</summary>
    public DeadLetterPage DeadLetters { get; init; } = new([], []);

    /// <summary>Messages deleted before a subscription handled them, not yet reported to the subscription.</summary>
    public IReadOnlyList<SubscriptionMissedMessageCount> Missed { get; init; } = [];

    /// <summary>Some messages before this position were never stored because writes were failing.</summary>
    public long LostBefore { get; init; }

    /// <summary>
    /// The last saved version vector (the highest message number seen from each publishing node), or null. See
    /// <see cref="WriteBatch.Progress"/>.
    /// </summary>
    public byte[]? Progress { get; init; }

    /// <inheritdoc cref="WriteBatch.ResumePoints"/>
    public byte[]? ResumePoints { get; init; }

    /// <summary>
    /// The number of messages from each publishing node that follow <see cref="Progress"/> but precede
    /// <see cref="Recent"/>. Such messages exist if <c>flood.capacity</c> was lowered.
    /// </summary>
    public IReadOnlyDictionary<ulong, long> UnloadedSinceProgress { get; init; } = new Dictionary<ulong, long>();

    /// <summary>The last saved <see cref="WriteBatch.PeerPositions"/>, or null.</summary>
    public byte[]? PeerPositions { get; init; }

    /// <summary>The last saved <see cref="WriteBatch.Departure"/>.</summary>
    public DepartureRecord Departure { get; init; } = DepartureRecord.None;

    /// <summary>The last saved <see cref="WriteBatch.AgeClock"/>, or null.</summary>
    public byte[]? AgeClock { get; init; }

    /// <summary>The store's <see cref="RetentionClock"/>, which dates the messages of an earlier build.</summary>
    public byte[]? RetentionClockSnapshot { get; init; }

    /// <summary>The last saved <see cref="WriteBatch.SummarySnapshot"/>, or null.</summary>
    public byte[]? SummarySnapshot { get; init; }

    /// <summary>With <c>message-id = content</c>: the result of <see cref="LogSummary.Load"/>.</summary>
    public LogSummary? Summary { get; init; }

    /// <summary>
    /// The read error that left <see cref="UnloadedSinceProgress"/> or <see cref="Summary"/> incomplete, or null.
    /// </summary>
    public string? CountFailure { get; init; }
}

/// <summary>The changes since the last write to the store, which the store applies atomically.</summary>
internal sealed record WriteBatch
{
    /// <summary>When the batch was submitted.</summary>
    public MonotonicAndWallTime At { get; init; }

    /// <summary>
    /// The position of the batch's first message.
    /// <para>
    /// It is after the end of the stored log if messages were lost. It is before that end if the response to the last
    /// write was lost; the store then skips the messages that it already has.
    /// </para>
    /// </summary>
    public long From { get; init; }

    /// <summary>
    /// True if the batch includes all pending changes. Otherwise offsets, checkpoints and sequence ranges may be left
    /// for a later write.
    /// </summary>
    public bool IsFull { get; init; } = true;

    /// <summary>The messages in log order. Any missing positions belong to topics that are not stored.</summary>
    public IReadOnlyList<FloodMessage> Messages { get; init; } = [];

    /// <summary>
    /// The number of positions directly before <see cref="From"/> that were skipped because their topics are not
    /// stored. Any other positions between the end of the stored log and <see cref="From"/> are lost messages.
    /// </summary>
    public long Unstored { get; init; }

    /// <summary>
    /// The end of the log, including messages of topics that are not stored. A restarted node continues from this
    /// position.
    /// <para>Set only if there are such topics. Equals <see cref="From"/> if the batch has no messages.</para>
    /// </summary>
    public long End { get; init; }

    /// <summary>
    /// Identifies the current run of the node and its first log position. The store saves it with the first messages of
    /// that run.
    /// </summary>
    public LogEpoch Epoch { get; init; }

    /// <summary>Keys with a new value or tombstone.</summary>
    public IReadOnlyList<StoredKeyedValue> Keys { get; init; } = [];

    /// <summary>True if <see cref="Keys"/> replaces all stored keys.</summary>
    public bool ReplacesAllKeys { get; init; }

    /// <summary>The keys to delete. See <see cref="StoredKeyedValue.Name"/>.</summary>
    public IReadOnlyList<byte[]> DeletedKeys { get; init; } = [];

    /// <inheritdoc cref="Storage.KeyVersionWatermarks"/>
    public KeyVersionWatermarks KeyWatermarks { get; init; }

    /// <summary>
    /// Compact records of the tombstones evicted from the key-value map since the last write. Their keys are in
    /// <see cref="DeletedKeys"/>.
    /// </summary>
    public IReadOnlyList<EvictedTombstone> EvictedTombstones { get; init; } = [];

    /// <summary>
    /// With <c>message-id = sequence</c>: all sequence numbers seen from each node that published one of the batch's
    /// messages.
    /// </summary>
    public IReadOnlyList<OriginSequenceRanges> Origins { get; init; } = [];

    /// <summary>
    /// This node's read positions in peers' logs that have advanced since the last write. The store may drop the least
    /// recently updated ones.
    /// </summary>
    public IReadOnlyList<ReplicationCheckpoint> Checkpoints { get; init; } = [];

    /// <summary>Subscription offsets that have advanced.</summary>
    public IReadOnlyList<SubscriptionOffset> Subscribers { get; init; } = [];

    /// <summary>Additions to and removals from the dead-letter queues, in order.</summary>
    public IReadOnlyList<DeadLetterEntry> DeadLetters { get; init; } = [];

    /// <summary>User commands for the dead-letter queues, applied after <see cref="DeadLetters"/>.</summary>
    public IReadOnlyList<DeadLetterCommand> DeadLetterCommands { get; init; } = [];

    /// <summary>If true, the write returns only after this batch and all earlier batches have been fsynced.</summary>
    public bool RequiresSync { get; init; }

    /// <summary>
    /// A snapshot of the node's version vector (the highest message number seen from each publishing node), or null to
    /// keep the stored snapshot.
    /// </summary>
    public byte[]? Progress { get; init; }

    /// <summary>The encoded points at which non-durable subscribers stopped at a graceful shutdown, or null.</summary>
    public byte[]? ResumePoints { get; init; }

    /// <summary>A snapshot of the positions of the peers without a store, or null to keep the stored one.</summary>
    public byte[]? PeerPositions { get; init; }

    /// <summary>The members that worked after this node, or null to keep the stored record.</summary>
    public DepartureRecord? Departure { get; init; }

    /// <summary>A snapshot of the <see cref="MessageAgeClock"/>, or null to keep the stored one.</summary>
    public byte[]? AgeClock { get; init; }

    /// <summary>A snapshot of the <see cref="LogSummary"/>, or null to keep the stored one.</summary>
    public byte[]? SummarySnapshot { get; init; }

    /// <summary>
    /// Every consumer group that needs a message before this position has an offset in the store. From this position
    /// on, retention ignores <see cref="FloodMessage.AgeOnArrival"/>, because an old job can arrive before its group.
    /// </summary>
    public long OffsetsCoverEnd { get; init; }

    /// <summary>
    /// True while the node may have messages of a group that has no offset yet: a group has just appeared, or a copy of
    /// a peer's store has yet to bring its groups. Retention then spares the messages that arrive meanwhile.
    /// </summary>
    public bool AwaitsGroups { get; init; }

    /// <summary>What each group still needs after its offset, or null to keep the last report.</summary>
    public IReadOnlyDictionary<(string Topic, string Group), UnfinishedPositions>? Unfinished { get; init; }

    public bool IsEmpty => Progress is null && ResumePoints is null && PeerPositions is null && Departure is null
        && Messages.Count + Keys.Count + DeletedKeys.Count + EvictedTombstones.Count + Origins.Count
        + Checkpoints.Count + Subscribers.Count + DeadLetters.Count + DeadLetterCommands.Count == 0;
}

/// <summary>The latest value or tombstone of a key.</summary>
/// <param name="Name">The topic's length (1 byte), followed by the topic and the key in UTF-8.</param>
/// <param name="Change">The unique local change number.</param>
/// <param name="Message">The value, which has no log position.</param>
internal readonly record struct StoredKeyedValue(byte[] Name, long Change, FloodMessage Message);

/// <summary>The compact record of a tombstone evicted from the key table.</summary>
/// <param name="Key">The hash of the key.</param>
/// <param name="Version">The tombstone's version.</param>
/// <param name="Author">The node that removed the key.</param>
internal readonly record struct EvictedTombstone(MessageId Key, long Version, Origin Author);

/// <summary>The counters and highest versions of the key-value map that must survive a restart.</summary>
/// <param name="Changes">The latest change number.</param>
/// <param name="EvictedUpTo">The highest version of an evicted tombstone.</param>
/// <param name="FarEvictedUpTo">The highest version of an evicted tombstone whose timestamp lies far in the
/// future.</param>
/// <param name="Highest">The highest version issued by this node.</param>
internal readonly record struct KeyVersionWatermarks(long Changes, long EvictedUpTo, long FarEvictedUpTo, long Highest);

/// <summary>With <c>message-id = sequence</c>: the sequence numbers seen from one publishing node.</summary>
/// <param name="Origin">The publishing node's incarnation, a random id for one run of its process.</param>
/// <param name="Numbers">One or more intervals, in order.</param>
internal readonly record struct OriginSequenceRanges(ulong Origin, IReadOnlyList<NumberInterval> Numbers);

/// <summary>This node's position in a peer's log.</summary>
/// <param name="Log">The log id.</param>
/// <param name="Epoch">The epoch of the message before the position. See <see cref="LogEpoch"/>.</param>
/// <param name="Position">All earlier messages have been processed.</param>
internal readonly record struct ReplicationCheckpoint(ulong Log, ulong Epoch, long Position);

/// <summary>A period in which one run (incarnation) of a node wrote to its log.</summary>
/// <remarks>
/// A log that was truncated or restored from a backup reuses positions for different messages. Epochs identify the
/// point of divergence, like Kafka's leader epochs.
/// </remarks>
/// <param name="Id">The node's incarnation.</param>
/// <param name="First">The position of the epoch's first message.</param>
internal readonly record struct LogEpoch(ulong Id, long First);

/// <summary>The committed offset of a durable subscription.</summary>
/// <param name="Name">The subscription name.</param>
/// <param name="Topic">The subscribed topic; null for all topics.</param>
/// <param name="Position">All earlier messages have been handled.</param>
/// <param name="KeyChange">Key changes up to this number have been handled.</param>
/// <param name="UsedTicks">When the subscription was last active, in UTC ticks; 0 deletes the subscription.</param>
internal readonly record struct SubscriptionOffset(
    string Name, string? Topic, long Position, long KeyChange, long UsedTicks)
{
    public bool IsAt(in SubscriptionOffset other) => Position == other.Position && KeyChange == other.KeyChange;
}

/// <summary>Messages that were deleted before a durable subscription handled them.</summary>
/// <param name="Name">The subscription name.</param>
/// <param name="Topic">The subscribed topic; null for all topics.</param>
/// <param name="Count">The number of messages that the subscription would have received.</param>
internal readonly record struct SubscriptionMissedMessageCount(string Name, string? Topic, long Count)
{
    /// <summary>Whether the store has kept some of the messages as dead letters.</summary>
    public bool HasDeadLetters { get; init; }
}

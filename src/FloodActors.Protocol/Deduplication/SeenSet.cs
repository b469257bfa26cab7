using FloodActors.Wire;

namespace FloodActors.Deduplication;

/// <summary>
/// The deduplication set (seen cache). Records which messages a node has accepted, so that each is delivered once, and
/// the positions of the messages that are still in the log. <see cref="ContentDeduplicator"/> handles content hashes,
/// and <see cref="SequenceDeduplicator"/> handles ids made of an origin and a sequence number.
/// </summary>
/// <remarks>
/// Messages in the log are never evicted, regardless of the limits. Not thread-safe: one actor owns the set.
/// </remarks>
internal abstract class SeenSet
{
    /// <summary>The position of a message that is unknown or not in the log.</summary>
    public const long NoPosition = -1;

    /// <summary>The peer index to pass for a message that did not come from a peer.</summary>
    public const int NoSender = -1;

    /// <summary>Creates the deduplication set that the settings specify.</summary>
    /// <param name="settings">Validated settings.</param>
    /// <param name="incarnation">The random id of this node's current run, which identifies its own messages.</param>
    /// <param name="salt">A random value unknown to peers; see <see cref="SaltedMessageIdHasher"/>.</param>
    /// <param name="disableExpiry">
    /// True to disable expiry by age, because peers with a store can announce messages of any age.
    /// </param>
    public static SeenSet Create(FloodSettings settings, ulong incarnation, ulong salt, bool disableExpiry = false)
    {
        var age = disableExpiry ? long.MaxValue >> 1 : (long)settings.SeenMaxAge.TotalMilliseconds;
        if (settings.MessageId == MessageIdMode.Sequence)
            return new SequenceDeduplicator(incarnation, settings.SeenMaxOrigins, settings.SeenMaxIntervals, age, salt);
        if (disableExpiry && TopicRules.Of(settings) is { HasUnstoredTopics: true } topics)
            return new UnstoredTopicDeduplicator(settings.SeenMaxCount, age, salt, topics);
        var recentCount = RecentCountOf(settings, hasStore: disableExpiry);
        return recentCount < settings.SeenMaxCount
            ? new NonceDeduplicator(settings.SeenMaxCount, age, salt, recentCount)
            : new ContentDeduplicator(settings.SeenMaxCount, age, salt);
    }

    /// <summary>Returns how many of the newest messages with a nonce must keep their ids.</summary>
    private static int RecentCountOf(FloodSettings settings, bool hasStore)
    {
        // Stores and topic buffers announce ids of any age. SHA-256 promises that a peer cannot suppress any message.
        if (hasStore || TopicRules.Of(settings).BufferRules.Count > 0 || settings.ContentHash == ContentHash.Sha256)
            return int.MaxValue;
        // Cover a full log of the smallest such messages, on this node or on a peer with the default max-lag.
        const int MinAccountedSize = FloodMessage.Overhead + 32;
        return settings.Capacity + (int)(Math.Max(settings.MaxLag, new FloodSettings().MaxLag) / MinAccountedSize);
    }

    /// <summary>
    /// The number of entries: message ids with <c>message-id = content</c>, or origins with <c>message-id =
    /// sequence</c>.
    /// </summary>
    public abstract int Count { get; }

    /// <summary>An estimate of the memory that the set takes for individual messages, in bytes.</summary>
    public virtual long AllocatedBytes => 0;

    /// <summary>
    /// Lowers <c>seen.max-count</c> to what fits in the memory that is already allocated. Returns the new limit, or
    /// null if the limit is unchanged.
    /// </summary>
    public virtual int? StopGrowing() => null;

    /// <summary>Frees the <see cref="AllocatedBytes"/> after the node has stopped.</summary>
    public virtual void Clear()
    {
    }

    /// <summary>
    /// Looks up an id, and adds it if it is new. A known id is refreshed without allocating, which restarts its age.
    /// </summary>
    /// <param name="id">The message id.</param>
    /// <param name="position">
    /// The log position of a new message, kept until <see cref="OnRemovedFromLog"/>; or <see cref="NoPosition"/>.
    /// </param>
    /// <param name="now">
    /// Monotonic time in milliseconds, not negative. An earlier time than the latest is ignored.
    /// </param>
    /// <param name="senderSlot">The index of the sending peer, or <see cref="NoSender"/> for a local append. A message
    /// from a previously unknown publishing node counts against this peer's quota.</param>
    /// <param name="known">
    /// The recorded position of a known message that is still in the log; otherwise <see cref="NoPosition"/>.
    /// </param>
    public abstract DeduplicationResult TryAdd(
        in MessageId id, long position, long now, int senderSlot, out long known);

    /// <summary>Looks up the id of a local message, and adds it if it is new.</summary>
    public DeduplicationResult TryAdd(in MessageId id, long position, long now, out long known) =>
        TryAdd(id, position, now, NoSender, out known);

    /// <summary>Notes the nonce or the topic of a new message that has entered the log.</summary>
    public virtual void OnAppended(FloodMessage message)
    {
    }

    /// <summary>True if this known content id belongs to a message that the node's store leaves out.</summary>
    public virtual bool IsUnstored(in MessageId id) => false;

    /// <summary>
    /// Forgets an unstored message that has left the log, so that it can be appended again. Returns false for any other
    /// id.
    /// </summary>
    public virtual bool TryForgetUnstored(in MessageId id) => false;

    /// <summary>
    /// Adds a received message's id again if the set remembers the message only by its nonce. Call this before deciding
    /// whether the message is new.
    /// </summary>
    public virtual void RestoreIfReleased(in ReceivedRecord entry, long now)
    {
    }

    /// <summary>
    /// Resets the count of publishing nodes (origins) that a removed peer introduced, so that another peer can reuse
    /// its index.
    /// </summary>
    public virtual void ReleaseSender(int senderSlot)
    {
    }

    /// <summary>
    /// True if each id consists of the publishing node's id and a sequence number, instead of a hash.
    /// </summary>
    public virtual bool UsesSequenceIds => false;

    /// <summary>Returns the sequence numbers seen from a publishing node. Empty when ids are content hashes.</summary>
    public virtual NumberInterval[] NumbersOf(ulong origin) => [];

    /// <summary>Restores the sequence numbers that were seen before a restart. Sequence ids only.</summary>
    public virtual void Restore(ulong origin, IReadOnlyList<NumberInterval> numbers)
    {
    }

    /// <summary>Registers a message that was reloaded into the log after a restart.</summary>
    public virtual void Restore(in MessageId id, long position) => TryAdd(id, position, 0, out _);

    /// <summary>
    /// Advances the clock that ages the ids. Without this call, a message that leaves the log after an idle period
    /// would start ageing from an outdated time.
    /// </summary>
    public void Advance(long now) => Contains(default, now, out _);

    /// <summary>Returns true and refreshes the id if it is known. Never adds the id.</summary>
    public abstract bool Contains(in MessageId id, long now, out long known);

    /// <summary>Like <see cref="Contains"/>, but also refreshes an id that was seen in the same clock tick.</summary>
    public virtual bool KeepAlive(in MessageId id, long now) => Contains(id, now, out _);

    /// <summary>
    /// The number of ids that count as seen although they never arrived. This happens when an origin has too many gaps
    /// in its sequence numbers and one is closed. Never decreases.
    /// </summary>
    public virtual long ClosedGapIds => 0;

    /// <summary>
    /// The number of publishing nodes (origins) that were evicted from the full table. Their messages are no longer
    /// recognized as duplicates. Adding one message evicts at most one origin.
    /// </summary>
    public long ForgottenOrigins { get; protected set; }

    /// <summary>The id of the publishing node that was most recently evicted from the table.</summary>
    public ulong LastForgotten { get; protected set; }

    /// <summary>
    /// Records that a message was removed from the log. Its id is still remembered, without a position, and starts
    /// ageing from the latest time passed to this set.
    /// <para>Has no effect if the id is not in the log.</para>
    /// </summary>
    public abstract void OnRemovedFromLog(in MessageId id);
}

/// <summary>The result of adding an id to a <see cref="SeenSet"/>.</summary>
internal enum DeduplicationResult : byte
{
    /// <summary>The id was new and has been added.</summary>
    New,

    /// <summary>The id was already known.</summary>
    Duplicate,

    /// <summary>The id was not added, because its publishing node is new and the table of such nodes is full.</summary>
    Full,

    /// <summary>
    /// The id was not added, because its publishing node is new and the sending peer has already used up its share of
    /// the table of such nodes.
    /// </summary>
    PeerQuotaFull,

    /// <summary>Not added: the sequence number is implausibly high.</summary>
    TooFarAhead,
}

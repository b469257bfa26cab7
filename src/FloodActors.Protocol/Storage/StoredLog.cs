using FloodActors.Log;

namespace FloodActors.Storage;

/// <summary>
/// The part of the log that is in the store, which reaches further back than the in-memory log. Lagging readers queue
/// range reads here, and the driver executes them and passes back the pages.
/// </summary>
/// <remarks>A node without a store has an empty instance, so readers need no special case.</remarks>
internal sealed class StoredLog
{
    private readonly FloodLog _memory;
    private readonly List<PendingRangeRead> _pending = [];
    private IReadOnlyList<LogEpoch> _epochs = [];

    private StoredLog(FloodLog memory) => _memory = memory;

    /// <summary>The log id; 0 if the node has no store.</summary>
    public ulong Log { get; private init; }

    /// <summary>True if the node has a store.</summary>
    public bool HasStore => Log != 0;

    /// <summary>The extent and size of the store, as reported by its last write.</summary>
    public StoreExtentAndSize State { get; set; }

    /// <inheritdoc cref="StoreExtentAndSize.First"/>
    public long First => State.First;

    /// <inheritdoc cref="StoreExtentAndSize.Oldest"/>
    public long Oldest => State.Oldest;

    /// <summary>
    /// Every message before this log position has been written to the store, or belongs to a topic that is configured
    /// not to be stored.
    /// </summary>
    public long Stored { get; set; }

    /// <summary>The end of the log as recorded in the store.</summary>
    public long End { get; set; }

    /// <summary>
    /// The number of messages after <see cref="Stored"/> that were evicted from memory but are not lost, because their
    /// topics are not stored. Non-zero only while writes are failing.
    /// </summary>
    public long UnstoredEvicted { get; set; }

    /// <summary>
    /// The log position up to which the store has been fsynced. Messages between this position and <see cref="Stored"/>
    /// may be lost in a power failure.
    /// </summary>
    public long Durable { get; set; }

    /// <summary>
    /// True while store writes are failing. Nothing waits for the store then, and unwritten messages may be evicted
    /// from memory.
    /// </summary>
    public bool HasFailed => Failure is not null;

    /// <summary>The reason for the write failure; null while writes succeed.</summary>
    public string? Failure { get; set; }

    /// <summary>True if the latest read has failed.</summary>
    public bool IsUnreadable { get; set; }

    /// <summary>The publish times of the stored messages.</summary>
    public PublishTimeIndex PublishTimes { get; private init; } = new(0);

    /// <summary>The ages of the messages, as stated to other stores.</summary>
    public MessageAgeClock Ages { get; private init; } = new(stored: null);

    /// <summary>Null without a store, and with sequence ids, which a node does not forget.</summary>
    public LogSummary? Summary { get; private init; }

    /// <inheritdoc cref="WriteBatch.OffsetsCoverEnd"/>
    public long OffsetsCoverEnd { get; set; }

    /// <summary>The value of <see cref="Keys.KeyMap.GroupChanges"/> up to which every group has an offset.</summary>
    public long CoveredGroupChanges { get; set; }

    /// <summary>
    /// The position up to which messages may be delivered to durable subscribers. A message is delivered only after it
    /// has been written, unless writes are failing.
    /// <para>
    /// Otherwise, after a crash, a subscriber could have handled messages that are missing from the log, and would
    /// receive them again out of order.
    /// </para>
    /// </summary>
    public long DeliverableEnd => HasFailed ? long.MaxValue : Stored;

    /// <summary>Messages from this position on must stay in memory until they are written.</summary>
    public long NeededFrom => HasStore && !HasFailed ? Stored : long.MaxValue;

    /// <summary>
    /// The queued store reads, which the node passes to its driver for execution. The list is cleared when they have
    /// been passed on.
    /// </summary>
    public List<PendingRangeRead> PendingReads => _pending;

    /// <summary>Identifies the current run of the node and the first log position that this run writes.</summary>
    public LogEpoch Epoch => _epochs[^1];

    public static StoredLog Of(RecoveredState? stored, Origin self, FloodLog memory) => stored is null
        ? new StoredLog(memory)
        : new StoredLog(memory)
        {
            Log = stored.Log, State = stored.State, Stored = stored.Next, End = stored.Next,
            PublishTimes = new PublishTimeIndex(stored.Next),
            Ages = new MessageAgeClock(stored), Summary = stored.Summary,
            _epochs = [.. stored.Epochs, new LogEpoch(self.Incarnation, stored.Next)],
        };

    /// <summary>Sets the publish times of messages that were read from the store.</summary>
    public void SetPublishTimes(IReadOnlyList<FloodMessage> messages, long uptimeMs)
    {
        PublishTimes.Apply(messages, uptimeMs);
        // The index is exact for recent messages, but makes the old messages of a long run look recent.
        foreach (var message in messages.Where(message => message.Position >= Epoch.First))
            message.PublishedAtMs = Math.Min(message.PublishedAtMs, uptimeMs + 1 - (Ages.SecondsOf(message) * 1000));
    }

    public void RequestRead(PendingRangeRead request) => _pending.Add(request);

    /// <summary>Returns true if the position has been evicted from memory and must be read from the store.</summary>
    public bool Serves(long position) => HasStore && position < _memory.First;

    /// <summary>
    /// Returns the number of positions in a range that have been evicted from memory; 0 without a store.
    /// </summary>
    public long CountBetween(long from, long to) => HasStore ? Math.Max(0, Math.Min(_memory.First, to) - from) : 0;

    /// <summary>
    /// Returns the position at which a reader resumes. Without a store, evicted messages are lost, except those still
    /// in per-topic buffers.
    /// </summary>
    public long ResumePosition(long position) =>
        HasStore || _memory.TopicBuffers is not null ? position : Math.Max(position, _memory.First);

    /// <summary>Advances <see cref="Stored"/> past messages of topics that are configured not to be stored.</summary>
    public void SkipUnstored(TopicRules topics)
    {
        if (!HasStore || !topics.HasUnstoredTopics) return;
        while (_memory.Holds(Stored) && topics.IsUnstored(_memory[Stored].Header)) Stored++;
    }

    /// <summary>
    /// Removes a false gap from a page that was read past the end of the stored log. The store reports those positions
    /// as missing, but the node knows that they belong to topics that are not stored.
    /// </summary>
    public LogRangePage? Complete(PendingRangeRead request, LogRangePage? page) =>
        page is not null && page.From > request.From && request.From >= End && request.From < Stored
            ? new LogRangePage(request.From, Math.Min(request.Before, Stored)) : page;

    /// <summary>
    /// Returns how many log positions the newest <c>messages</c> stored messages span. The span is larger than the
    /// count if some topics are not stored.
    /// <para>The result is never too high, because older ids may have left the peer's deduplication window.</para>
    /// </summary>
    public long SpanOf(long messages) =>
        State.Unstored > 0 && messages >= State.Newest.Count
            ? Math.Max(messages, Stored - State.Newest.From) : messages;

    /// <summary>
    /// Returns the id of the node run (epoch) that wrote the message before a log position, or 0 if unknown.
    /// </summary>
    public ulong EpochAt(long position)
    {
        for (var i = _epochs.Count - 1; i >= 0; i--)
            if (_epochs[i].First < position) return _epochs[i].Id;
        return 0;
    }

    /// <summary>
    /// Returns the position from which a peer with the given checkpoint can resume, or null if the checkpoint's epoch
    /// is unknown.
    /// <para>This is <c>position</c>, unless the log was truncated and the next epoch begins earlier.</para>
    /// </summary>
    public long? CommonPrefixEnd(ulong epoch, long position)
    {
        for (var i = _epochs.Count - 1; i >= 0; i--)
            if (_epochs[i].Id == epoch)
                return i + 1 < _epochs.Count ? Math.Min(position, _epochs[i + 1].First) : position;
        return null;
    }
}

/// <summary>An outstanding read of a log range.</summary>
/// <param name="From">The first position.</param>
/// <param name="Before">The exclusive end.</param>
/// <param name="OnPage">Receives the page, or null if the read failed.</param>
internal sealed record PendingRangeRead(long From, long Before, Action<PendingRangeRead, LogRangePage?> OnPage)
    : LogRangeQuery(From, Before);

/// <summary>
/// Reads the stored log page by page for a peer or subscriber that needs messages which are no longer in memory.
/// </summary>
internal sealed class StoredLogReader(StoredLog storedLog, SharedNodeContext shared)
{
    /// <summary>The delay before a failed read is retried.</summary>
    internal const long RetryMs = 1000;

    private PendingRangeRead? _pending;
    private LogRangePage? _page;
    private long _from; // requested start of the page
    private long _before; // start of the in-memory log when the page was requested
    private long _notBefore;

    /// <summary>The number of consecutive reads that have failed.</summary>
    public int Failures { get; private set; }

    /// <inheritdoc cref="LogRangeQuery.IdsOnly"/>
    public bool IdsOnly { get; init; }

    /// <inheritdoc cref="LogRangeQuery.Topic"/>
    public byte[]? Topic { get; init; }

    /// <inheritdoc cref="LogRangeQuery.LossesFrom"/>
    public long LossesFrom { get; init; }

    /// <inheritdoc cref="LogRangeQuery.Subscription"/>
    public (string Name, string? Topic)? Subscription { get; init; }

    /// <summary>
    /// The position at which the reader switches from the store to the in-memory log, after the current or pending
    /// page. <c>long.MaxValue</c> if another page must be read first.
    /// </summary>
    public long End => _pending is not null || _page?.Next >= _before ? _before : long.MaxValue;

    /// <summary>
    /// Returns the page that contains the position, or the next page if the store lacks that position. Returns null and
    /// requests the page if it is not loaded.
    /// </summary>
    /// <param name="position">The position to read.</param>
    /// <param name="before">The start of the in-memory log.</param>
    public LogRangePage? At(long position, long before)
    {
        if (_page is { } page && position >= _from && position < page.Next) return page;
        _page = null;
        if (_pending is not null || shared.Now < _notBefore) return null;
        _before = before;
        storedLog.RequestRead(_pending = new PendingRangeRead(position, before, OnPage)
        {
            IdsOnly = IdsOnly, Topic = Topic, Subscription = Subscription, LossesFrom = LossesFrom,
        });
        return null;
    }

    private void OnPage(PendingRangeRead request, LogRangePage? page)
    {
        (_pending, _page, _from) = (null, page, request.From);
        Failures = page is null ? Failures + 1 : 0;
        if (page is null) _notBefore = shared.Now + RetryMs;
    }
}

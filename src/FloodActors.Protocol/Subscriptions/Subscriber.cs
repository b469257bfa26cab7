using System.Text;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// The delivery state of one subscriber: its position in the log and its pending request for a batch. A slow subscriber
/// has no queue of log messages; it just falls behind in the shared log, as a slow peer does.
/// </summary>
/// <param name="driver">Delivers the batches; null for a subscriber that is read by pulling.</param>
/// <param name="wantsDrops">Whether the subscriber is also notified of messages that leave the log.</param>
internal sealed class Subscriber(ISubscriberDriver? driver, bool wantsDrops) : ILogReader
{
    /// <summary>A subscriber that spends this long on one message is stalled.</summary>
    internal const long StallTimeoutMs = 60_000;

    string ILogReader.Description => Name is not null ? $"the subscriber '{Name}'"
        : Topic is not null ? $"a subscriber of the topic '{Encoding.UTF8.GetString(Topic.Name)}'"
        : "a subscriber of all topics";

    private SubscriberBatchDemand? _latest;
    private long _demandCount;
    private SubscriberBatchDemand? _currentBatch; // the batch that a durable subscriber is handling
    private long _since; // when handling of the current message began
    private long _deliveredUpTo;
    private long _handled;
    private long _keysHandled;
    private long _keysDelivered;
    private bool _wasStopped;
    private FloodMessage? _current; // the current message at the last check
    private long _polledVersion;
    private int _maxBatchSize;
    private bool _isStallReported;
    private long _dropBytes;

    /// <summary>The name of a durable subscription, or null. See <see cref="DurableSubscriptions"/>.</summary>
    public string? Name { get; init; }

    /// <summary>The wildcard pattern that selects the subscriber's topics, or null.</summary>
    public string? Pattern { get; init; }

    public SubscriptionDescription Description { get; set; } = new();

    /// <summary>Knows the acknowledged messages that the application has not finished, or null.</summary>
    public IUnfinishedMessages? Unfinished { get; set; }

    /// <summary>What the subscriber takes over from the previous run; null if it has no description.</summary>
    public RestartClaim? Claim { get; set; }

    public bool WasWarnedOfHistory { get; set; }

    public bool WasWarnedOfUnreadable { get; set; }

    /// <summary>
    /// True if the latest batch has a loss notice or a message from <see cref="Overflow"/>. The next run cannot repeat
    /// those from <see cref="BatchStart"/>.
    /// </summary>
    public bool IsBatchUnrepeatable { get; set; }

    /// <summary>With an identity: the position and key change at which the latest batch began.</summary>
    public (long Position, long KeyChange)? BatchStart { get; set; }

    /// <summary>The dead letters being redelivered ahead of new messages, or null.</summary>
    public DeadLetterReader? Redelivery { get; set; }

    /// <summary>
    /// True if the store did not know the subscription when it started, and so may have deleted its messages without
    /// counting them.
    /// </summary>
    public bool IsNew { get; set; }

    /// <summary>
    /// For a durable topic subscription: the number of log positions that were missing from the store when it reached
    /// them. Its offset does not advance until the store reports how many of them belonged to its topic.
    /// </summary>
    public long Gap { get; set; }

    /// <summary>
    /// The number of missed messages that the store has counted and the subscriber has not been notified of.
    /// </summary>
    public long Missed { get; set; }

    /// <summary>The dead-lettered keys being redelivered, each with its value's change number.</summary>
    public Dictionary<KeyEntry, long>? RedeliveredKeys { get; set; }

    /// <summary>The per-topic offsets from before the subscription covered all topics, or null.</summary>
    public PreviousTopicOffsets? PreviousOffsets { get; set; }

    /// <summary>
    /// The log position and key change number at which the requested replay of existing messages ends. The subscriber
    /// is notified when it gets there.
    /// </summary>
    public (long Position, long KeyChange)? ReplayEnd { get; set; }

    /// <summary>The topic or pattern, or null for all topics. A topic subscriber receives no events.</summary>
    public SubscribedTopic? Topic
    {
        get;
        set
        {
            field = value;
            if (Name is not null) Key = (Name, value?.ExactName is { } topic ? Encoding.UTF8.GetString(topic) : null);
        }
    }

    /// <summary>The key under which a durable subscription's offset is stored. A pattern has no topic.</summary>
    public (string Name, string? Topic) Key { get; private set; }

    /// <summary>The batch that a durable subscriber is handling, or null.</summary>
    public SubscriberBatchDemand? CurrentBatch => _currentBatch;

    /// <summary>The index in the list of topic subscribers with a backlog, or -1 if the subscriber is idle.</summary>
    public int AwakeIndex { get; set; } = -1;

    /// <summary>For a busy topic subscriber: the oldest log position that it needed when it became busy.</summary>
    public long NeededWhileBusy { get; set; }

    /// <summary>Orders the busy subscribers that need the same position.</summary>
    public long BusyOrder { get; set; }

    /// <summary>The subscriber's undelivered messages that have left the log, by position, or null.</summary>
    public PriorityQueue<FloodMessage, long>? Overflow { get; set; }

    /// <summary>The accounted size of <see cref="Overflow"/>.</summary>
    public long OverflowBytes { get; set; }

    /// <summary>
    /// For a topic subscriber: the accounted size of its undelivered messages, not counting replayed history.
    /// </summary>
    public long BacklogBytes { get; set; }

    /// <summary>The number of messages that have been put into the subscriber's batches.</summary>
    public long DeliveredMessages { get; private set; }

    public long DeliveredBatches { get; private set; }

    /// <summary>
    /// For a single-topic subscriber: a counter that increases whenever there is something new to deliver.
    /// </summary>
    public long Version { get; set; }

    /// <summary>True after the subscriber has unsubscribed.</summary>
    public bool HasEnded { get; set; }

    /// <summary>The position of the next message to deliver.</summary>
    public long Next { get; set; }

    /// <summary>
    /// Reads the stored log; null until the subscriber needs messages that have been evicted from memory.
    /// </summary>
    public StoredLogReader? StoreReader { get; set; }

    /// <summary>The log position of the next evicted message that the subscriber must be notified of.</summary>
    public long NextDrop { get; set; }

    /// <summary>The number of the next event to deliver.</summary>
    public long NextEvent { get; set; }

    /// <summary>
    /// When replaying from per-topic buffers: the log position before which messages are read from those buffers
    /// instead of the shared log.
    /// </summary>
    public long DataEnd { get; set; }

    /// <summary>With per-topic buffers: the evicted messages that the subscriber must still be notified of.</summary>
    public Queue<FloodMessage>? Drops { get; private set; }

    /// <summary>
    /// True if the subscriber is notified when messages leave the log. Only then are such messages retained for it.
    /// </summary>
    public bool WantsDrops => wantsDrops && Topic is null;

    /// <summary>The keys whose latest value must still be delivered; null until first needed.</summary>
    public DirtyKeyQueue? DirtyKeys { get; set; }

    /// <summary>
    /// True if the next delivered item should be a keyed value. Keyed values and log messages take turns, so that
    /// neither starves.
    /// </summary>
    public bool KeysNext { get; set; }

    /// <summary>
    /// The number of items (messages or events) that the subscriber has requested and not yet received.
    /// </summary>
    public int RequestedCount { get; set; }

    /// <summary>
    /// The subscriber's pending request, into which the next batch is put; null if it has not requested a batch.
    /// </summary>
    public SubscriberBatchDemand? Demand { get; private set; }

    /// <summary>A value that changes whenever the subscriber finishes a batch or, with callbacks, a message.</summary>
    public (long Batches, long Handled) Progress => (_demandCount, _latest?.Handled ?? 0);

    /// <inheritdoc cref="SubscriberBatchDemand.HandlerMs"/>
    public long? HandlerMs => _latest?.HandlerMs;

    /// <summary>
    /// The number of messages, eviction notifications and events that the subscriber skipped and has not been told of
    /// yet.
    /// </summary>
    public long Skipped { get; set; }

    /// <summary>
    /// For a durable subscription, the number of messages that were recently reported as deleted from the store, and
    /// the position after the last of them. The report is final only once the committed offset reaches that position.
    /// </summary>
    public (long Count, long End) ReportedGaps { get; set; }

    /// <summary>
    /// The number of messages that the node itself never received, to be reported to the subscriber in the next
    /// <see cref="MessagesMissed"/> event; 0 if none.
    /// </summary>
    public long MissedByNode { get; set; }

    /// <summary>
    /// The part of <see cref="Skipped"/> and <see cref="MissedByNode"/> that is no loss if the subscriber is new.
    /// </summary>
    public long UncertainLoss { get; set; }

    /// <summary>
    /// Queues a notification that a message was evicted from the log. Returns the number of older notifications
    /// discarded to stay within the limit.
    /// </summary>
    /// <param name="message">The dropped message.</param>
    /// <param name="maxBytes">The limit on the queue's accounted size.</param>
    public int AddDrop(FloodMessage message, long maxBytes)
    {
        (Drops ??= new Queue<FloodMessage>()).Enqueue(message);
        _dropBytes += message.AccountedSize;
        var missed = 0;
        for (; _dropBytes > maxBytes && Drops.Count > 1; missed++) DequeueDrop();
        return missed;
    }

    /// <summary>Dequeues the next evicted message that the subscriber must be notified of.</summary>
    public FloodMessage DequeueDrop()
    {
        var message = Drops!.Dequeue();
        _dropBytes -= message.AccountedSize;
        return message;
    }

    /// <summary>True if an earlier run has handled the message, and the subscriber does not want it again.</summary>
    public bool HasHandled(FloodMessage message) => PreviousOffsets?.IsHandled(message)
        ?? (Claim?.HasHandled(message) == true);

    public void OnDelivered(FloodMessage message)
    {
        DeliveredMessages++;
        if (message.Position >= 0) RemoveFromBacklog(message);
    }

    public void RemoveFromBacklog(FloodMessage message) =>
        BacklogBytes = Math.Max(0, BacklogBytes - message.AccountedSize);

    /// <summary>Resumes from a committed offset.</summary>
    public void BeginAt(in SubscriptionOffset offset) =>
        (Next, _handled, _keysHandled) = (offset.Position, offset.Position, offset.KeyChange);

    /// <summary>The current offset of a durable subscription.</summary>
    /// <param name="end">The end of the log.</param>
    /// <param name="keyChanges">The latest key change number.</param>
    public SubscriptionOffset CurrentOffset(long end, long keyChanges)
    {
        // The offset does not pass missed messages until the subscriber has been notified of them.
        if (_currentBatch is null && !_wasStopped && Skipped + Gap + MissedByNode == 0)
        {
            // A single-topic subscriber without a backlog can commit the end of the log, because all messages after its
            // position belong to other topics.
            _handled = Topic is not null && AwakeIndex < 0 ? end : Next;
            _keysHandled = DirtyKeys?.SentUpTo(keyChanges) ?? keyChanges;
        }
        var handled = Math.Max(_handled, _currentBatch?.Handled ?? 0);
        return new SubscriptionOffset(Key.Name, Key.Topic, handled, _keysHandled, 0);
    }

    /// <summary>
    /// Registers the subscriber's request for another batch. Returns the batch that a durable subscriber has just
    /// finished, so that its offset can be recorded.
    /// </summary>
    /// <param name="demand">The object that receives the next batch.</param>
    /// <param name="maxBatchSize">The maximum batch size, or null to keep the previous one.</param>
    public SubscriberBatchDemand? OnDemand(SubscriberBatchDemand demand, int? maxBatchSize = null)
    {
        _maxBatchSize = maxBatchSize ?? _maxBatchSize;
        (Demand, RequestedCount, _latest) = (demand, _maxBatchSize, demand);
        _demandCount++;
        if (_currentBatch is not { } handled) return null;
        // If the subscriber was stopped within the batch, the rest is redelivered.
        _wasStopped = handled.MustStop;
        _handled = _wasStopped ? Math.Max(_handled, handled.Handled) : _deliveredUpTo;
        if (!_wasStopped) _keysHandled = _keysDelivered;
        _currentBatch = null;
        return handled;
    }

    /// <summary>
    /// Asks the subscriber's driver whether it is ready for a batch, unless a request for one is already registered.
    /// </summary>
    /// <param name="version">See <see cref="ISubscriberDriver.PollDemand"/>; null to repeat the previous value.</param>
    public SubscriberBatchDemand? PollDemand(long? version = null)
    {
        _polledVersion = version ?? _polledVersion;
        return Demand is null ? driver?.PollDemand(_polledVersion) : null;
    }

    /// <summary>Records that a durable subscriber starts to handle a batch.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="keyChanges">The latest key change number.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public void Begin(SubscriberBatchDemand batch, long keyChanges, long now)
    {
        batch.Begin();
        (_currentBatch, _deliveredUpTo, _keysDelivered) = (batch, Next, DirtyKeys?.SentUpTo(keyChanges) ?? keyChanges);
        (_current, _since, _isStallReported) = (null, now, false);
    }

    /// <summary>
    /// Passes a filled batch to the subscriber's driver, which uses up the subscriber's pending request.
    /// </summary>
    public void Deliver(SubscriberBatchDemand demand)
    {
        Demand = null;
        DeliveredBatches++;
        driver!.Deliver(demand);
    }

    /// <summary>The milliseconds spent on the current message, or 0 if the subscriber is idle.</summary>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public long MsOnCurrentMessage(long now)
    {
        if (_currentBatch is null) return 0;
        if (_currentBatch.Current is var current && !ReferenceEquals(current, _current))
            (_current, _since, _isStallReported) = (current, now, false);
        return now - _since;
    }

    /// <summary>Returns true, once for each message, if the subscriber is stalled.</summary>
    public bool ShouldReportStall(long now)
    {
        // A subscriber that reports no current message, such as an actor, handles a whole batch at a time, so it gets
        // ten times as long before it counts as stalled.
        if (MsOnCurrentMessage(now) < (_current is null ? 10 * StallTimeoutMs : StallTimeoutMs) || _isStallReported)
            return false;
        return _isStallReported = true;
    }

    /// <summary>Asks the subscriber to stop after its current message.</summary>
    public void Stop() => _currentBatch?.Stop();
}

/// <summary>
/// One item delivered to a subscriber: a new message, a notification that a message was evicted from the log, or an
/// event.
/// </summary>
internal readonly record struct SubscriberDeliveryItem(FloodMessage? Message, FloodEvent? Event, bool IsDrop)
{
    /// <summary>
    /// True if the message, or an earlier value of its key, is in the dead-letter queue. The result of handling it must
    /// be recorded in <see cref="SubscriberBatchDemand.DeadLetterUpdates"/>.
    /// </summary>
    public bool WasDeadLettered { get; init; }

    /// <summary>True for a loss notice about the node's previous run only, which live subscriptions omit.</summary>
    public bool PredatesStart { get; init; }

    /// <summary>True for a notice of <see cref="Subscriber.UncertainLoss"/> only, which the node has logged.</summary>
    public bool IsUncertain { get; init; }
}

/// <summary>An internal event that marks the end of a subscriber's replay. Users never see it.</summary>
internal sealed record ReplayCompleted : FloodEvent
{
    public static ReplayCompleted Instance { get; } = new();
}

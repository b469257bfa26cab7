using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Tracks the local subscribers and decides what each receives next. Subscribers read the shared log from their own
/// positions, and each has a conflating queue of keys. A topic subscriber sleeps until its topic has something new.
/// </summary>
internal sealed partial class Subscribers
{
    /// <summary>
    /// The kinds of dead letter that are redelivered when a subscription starts: all except confirmed poison messages.
    /// </summary>
    private static readonly DeadLetterCause[] s_redeliveredAtStart =
        [DeadLetterCause.Unreadable, DeadLetterCause.Doubted, DeadLetterCause.Asked];

    private readonly FloodLog _log;
    private readonly StoredLog _storedLog;
    private readonly KeyMap _keys;
    private readonly SharedNodeContext _shared;
    private readonly List<Subscriber> _allTopicSubscribers = []; // subscribers to all topics
    private readonly SubscribedTopicTable _topics;
    private KeyEntry[]? _byChange; // all keys by change number, cached until the next change

    /// <summary>Creates an empty set of subscribers.</summary>
    /// <param name="log">The in-memory log.</param>
    /// <param name="storedLog">The stored log.</param>
    /// <param name="keys">The latest keyed values.</param>
    /// <param name="shared">The current time, counters and events.</param>
    /// <param name="maxNames">The maximum number of durable subscriptions.</param>
    public Subscribers(FloodLog log, StoredLog storedLog, KeyMap keys, SharedNodeContext shared, int maxNames)
    {
        (_log, _storedLog, _keys, _shared) = (log, storedLog, keys, shared);
        Durable = new DurableSubscriptions(storedLog, log, keys, shared, maxNames, Redeliver, MarkReady);
        _topics = new SubscribedTopicTable(log);
        Positions = new RestartPositions(log, storedLog, keys, shared, _topics);
        HistoryWarning = new HistoryBacklogWarning(this, shared);
    }

    public int Count { get; private set; }

    /// <summary>Called for every new message and keyed value, whatever its topic. It must not block or throw.</summary>
    public Action<FloodMessage>? Observer { get; set; }

    /// <summary>Counts every new message and keyed value. It must not block or throw.</summary>
    public Action<FloodMessage>? CountMessage { get; set; }

    /// <summary>
    /// True if any subscriber is notified when messages are dropped from the recent history (<c>data</c>).
    /// </summary>
    public bool WantDrops => _allTopicSubscribers.Exists(static subscriber => subscriber.WantsDrops);

    /// <summary>The durable subscriptions.</summary>
    public DurableSubscriptions Durable { get; }

    /// <summary>The positions of the non-durable subscribers across restarts.</summary>
    public RestartPositions Positions { get; }

    public HistoryBacklogWarning HistoryWarning { get; }

    /// <summary>
    /// True if a durable subscriber is ready for a batch but must wait for new messages to be written to the store.
    /// </summary>
    public bool AnyAwaitsStore =>
        !_storedLog.HasFailed && (AnyReady(AwaitsStore) || _allTopicSubscribers.Exists(AwaitsStore));

    /// <summary>The oldest log position that any subscriber needs.</summary>
    public long Slowest
    {
        get
        {
            var slowest = long.MaxValue;
            foreach (var subscriber in _allTopicSubscribers) slowest = Math.Min(slowest, NeededBy(subscriber));
            while (_busy.Min is { } oldest && oldest.NeededWhileBusy != NeededByTopicSubscriber(oldest))
                MarkReady(oldest);
            foreach (var subscriber in Ready) slowest = Math.Min(slowest, NeededByTopicSubscriber(subscriber));
            return Math.Min(slowest, _busy.Min?.NeededWhileBusy ?? long.MaxValue);
        }
    }

    /// <summary>
    /// The subscribers that may keep messages from being evicted, each with the oldest log position that it needs.
    /// </summary>
    public IEnumerable<(Subscriber Subscriber, long Needed)> Needs
    {
        get
        {
            foreach (var subscriber in _allTopicSubscribers.Concat(_awake))
            {
                SkipOtherTopics(subscriber);
                yield return (subscriber, NeededBy(subscriber));
            }
        }
    }

    /// <summary>True if any subscriber has skipped messages and has not been told yet.</summary>
    public bool HasUnreportedSkips
    {
        get
        {
            // An idle topic subscriber has been told of all skipped messages, and a busy one is told when it asks.
            return _allTopicSubscribers.Exists(subscriber => subscriber.Skipped > 0)
                || AnyReady(subscriber => subscriber.Skipped > 0);
        }
    }

    /// <summary>
    /// Returns the oldest log position that must be retained for a subscriber. A subscriber that is notified of
    /// evictions does not hold on to messages that are still in the recent history. Only new appends evict those
    /// messages, so waiting for their notifications would block appends forever.
    /// </summary>
    private long NeededBy(Subscriber subscriber)
    {
        var next = _log.TopicBuffers is not null ? NeededInRing(subscriber)
            // A subscriber that reads from the store needs nothing in memory.
            : subscriber.Next < _log.First && _storedLog.Serves(subscriber.Next) ? long.MaxValue : subscriber.Next;
        return subscriber.WantsDrops && subscriber.NextDrop < _log.DataStart
            ? Math.Min(next, subscriber.NextDrop) : next;
    }

    /// <summary>
    /// Adds a subscriber. By default it receives only new messages; with <paramref name="replay"/> it starts at the
    /// oldest message of the recent history (<c>data</c>). A topic restricts it to that topic.
    /// </summary>
    public Subscriber Add(bool wantsDrops, bool replay, string? topic = null) =>
        Add(new Subscriber(driver: null, wantsDrops), replay, topic);

    /// <inheritdoc cref="Add(bool, bool, string?)"/>
    public Subscriber Add(Subscriber subscriber, bool replay, string? topic)
    {
        subscriber.Topic = (subscriber.Pattern ?? topic) is { } name
            ? _topics.Watch(name, subscriber.Pattern is not null) : null;
        // With per-topic buffers, eviction notifications come from the subscriber's Drops queue, so the NextDrop
        // position is not used.
        subscriber.NextDrop = _log.TopicBuffers is null ? _log.DataStart : long.MaxValue;
        subscriber.NextEvent = _shared.Events.Next;
        Count++;
        _shared.PendingWork |= PendingWork.RecomputeRetention;
        if (subscriber.Topic is null) _allTopicSubscribers.Add(subscriber);
        else subscriber.Topic.Subscribers.Add(subscriber);
        if (subscriber.Name is not null) return BeginAtOffset(subscriber, replay);
        subscriber.Next = replay ? _log.DataFirst : _log.Next;
        if (!replay) return subscriber;
        if (_log.TopicBuffers is not null) subscriber.DataEnd = _log.DataStart;
        Wake(subscriber, _log.DataFirst);
        var values = _keys.Where(entry => !entry.IsRemoved && subscriber.Topic?.Has(entry.Message) != false);
        foreach (var entry in values.OrderBy(entry => entry.Change)) QueueKey(subscriber, entry);
        return subscriber;
    }

    public void Remove(Subscriber subscriber)
    {
        if (subscriber.HasEnded) return;
        OnStopped(subscriber);
        subscriber.HasEnded = true;
        Count--;
        if (subscriber.Name is not null) Durable.End(subscriber);
        Sleep(subscriber);
        if (subscriber.Topic is not { } topic)
        {
            _allTopicSubscribers.Remove(subscriber);
            return;
        }
        topic.Subscribers.Remove(subscriber);
        _topics.UnwatchIfUnused(topic);
    }

    /// <summary>Marks the subscribers of a new message's topic as having a backlog, so that they are served.</summary>
    public void OnMessage(FloodMessage message)
    {
        CountMessage?.Invoke(message);
        Observer?.Invoke(message);
        Positions.MarkUnhandled(_topics.WholeLog, message);
        if (message.Header is null) return;
        foreach (var topic in _topics.Matching(message))
        {
            foreach (var subscriber in topic.Subscribers)
            {
                Wake(subscriber, message.Position);
                subscriber.BacklogBytes += message.AccountedSize;
                if (subscriber.Next <= topic.Last) continue;
                // The subscriber needed nothing from the log, and now needs this message.
                subscriber.Next = message.Position;
                MarkReady(subscriber);
            }
            Positions.MarkUnhandled(topic, message);
            topic.Last = message.Position;
            topic.Backlog.Add(message.Position);
        }
    }

    /// <summary>The number of key changes that have been queued for subscribers.</summary>
    public long KeyChangeCount { get; private set; }

    /// <summary>Queues a key's new value or tombstone.</summary>
    public void OnChanged(KeyEntry entry)
    {
        CountMessage?.Invoke(entry.Message);
        Observer?.Invoke(entry.Message);
        _byChange = null;
        KeyChangeCount++;
        foreach (var subscriber in _allTopicSubscribers) QueueKey(subscriber, entry);
        foreach (var topic in _topics.Matching(entry.Message))
            foreach (var subscriber in topic.Subscribers) QueueKey(subscriber, entry);
    }

    /// <summary>Removes an evicted tombstone from all subscribers' queues.</summary>
    public void OnForgotten(KeyEntry tombstone)
    {
        _byChange = null;
        foreach (var subscriber in _allTopicSubscribers) DequeueKey(subscriber, tombstone);
        foreach (var topic in _topics.Matching(tombstone.Message))
            foreach (var subscriber in topic.Subscribers) DequeueKey(subscriber, tombstone);
    }

    /// <inheritdoc cref="SubscribedTopicTable.ReleaseIndex"/>
    public void ReleaseTopicIndex() => _topics.ReleaseIndex();

    private bool AwaitsStore(Subscriber subscriber) => subscriber is { Name: not null, Demand: not null }
        && (subscriber.Next < _log.Next || subscriber.DirtyKeys?.Count > 0);

    private Subscriber BeginAtOffset(Subscriber subscriber, bool replay)
    {
        var isNew = !Durable.Knows(subscriber);
        var offset = Durable.Begin(subscriber, replay);
        Wake(subscriber, offset.Position);
        subscriber.BeginAt(offset);
        if (!isNew && offset.Position <= LastMissedAt) QueueMissed(subscriber, 1);
        if (offset.KeyChange < _keys.Changes) QueueKeysSince(subscriber, offset.KeyChange, isNew);
        Redeliver(subscriber, s_redeliveredAtStart);
        return subscriber;
    }

    /// <summary>Starts redelivery of a durable subscriber's dead letters that have these causes.</summary>
    private void Redeliver(Subscriber subscriber, DeadLetterCause[] causes)
    {
        if (subscriber.Redelivery is not null) causes = s_redeliveredAtStart;
        subscriber.Redelivery = Durable.DeadLetters.Read(subscriber.Key, causes);
        // For a key, only the latest value is redelivered.
        foreach (var (topic, key) in Durable.DeadLetters.KeysOf(subscriber.Key, causes).ToList())
        {
            if (_keys.EntryOf(topic, key) is not { } entry)
                Durable.DeadLetters.Drop(subscriber.Key, DeadLetterKey.Of(topic, key));
            else if ((subscriber.DirtyKeys ??= new DirtyKeyQueue()).TryMarkDirty(entry, _keys.Changes))
                (subscriber.RedeliveredKeys ??= [])[entry] = entry.Change;
        }
        Wake(subscriber, _log.Next);
    }

    /// <summary>Queues the keys that have changed since a change number.</summary>
    private void QueueKeysSince(Subscriber subscriber, long change, bool isNew)
    {
        // Sort once for all subscribers that start together, as they do at application startup.
        _byChange ??= [.. _keys.OrderBy(entry => entry.Change)];
        var first = _byChange.Length;
        while (first > 0 && _byChange[first - 1].Change > change) first--;
        foreach (var entry in _byChange.AsSpan(first))
        {
            // Skip tombstones only for a new subscription. An existing one may have seen the value, even if its offset
            // does not show that.
            if (entry.IsRemoved && isNew) continue;
            if (subscriber.Topic?.Has(entry.Message) != false)
                (subscriber.DirtyKeys ??= new DirtyKeyQueue()).TryMarkDirty(entry, entry.Change);
        }
    }

    private void QueueKey(Subscriber subscriber, KeyEntry entry)
    {
        subscriber.Description.OnKeyChanged?.Invoke(entry.Message);
        Wake(subscriber, _log.Next);
        if ((subscriber.DirtyKeys ??= new DirtyKeyQueue()).Add(entry, _keys.Changes))
            _shared.Counters.SparedSubscribers++;
    }

    private void DequeueKey(Subscriber subscriber, KeyEntry tombstone)
    {
        if (subscriber.DirtyKeys?.Remove(tombstone, isConflated: true) == true) _shared.Counters.SparedSubscribers++;
        // A dead-lettered earlier value of the key will not be redelivered either.
        if (subscriber.Name is null || !Durable.DeadLetters.Has(subscriber.Key, tombstone.Message)) return;
        Durable.DeadLetters.Drop(subscriber.Key, DeadLetterKey.Of(tombstone.Message));
        subscriber.RedeliveredKeys?.Remove(tombstone);
    }
}

using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Manages durable subscriptions. Each resumes from its committed offset, even after a restart, and receives every
/// message at least once and in order.
/// </summary>
/// <remarks>
/// There may be tens of thousands of subscriptions, most of them idle, so no operation visits all of them for a
/// message. Each write updates the offsets of the busy subscriptions and of a few idle ones.
/// </remarks>
internal sealed partial class DurableSubscriptions
{
    /// <summary>
    /// The key change number of a consumer group's offset. A group handles no keyed values, and a durable subscription
    /// that takes over the name overwrites the number.
    /// </summary>
    public const long GroupKeyChange = -1;

    /// <summary>The number of idle subscriptions whose offsets are checked at each write.</summary>
    private const int IdleUpdatesPerWrite = 64;

    /// <summary>An idle subscription's offset is updated once it is this many messages or key changes behind.</summary>
    private const long IdleLagThreshold = 1000;

    /// <summary>Busy subscribers are polled at this rate at most, however many unrelated messages arrive.</summary>
    private const int BusyPollsPerMs = 64;

    private readonly StoredLog _storedLog;
    private readonly FloodLog _log;
    private readonly KeyMap _keys;
    private readonly SharedNodeContext _shared;
    private readonly int _maxCount;
    private readonly Action<Subscriber> _onReady;
    private readonly Dictionary<(string Name, string? Topic), SubscriptionOffset> _offsets = [];
    private readonly HashSet<(string Name, string? Topic)> _unsaved = [];
    private readonly Dictionary<(string Name, string? Topic), Subscriber> _active = [];
    private readonly HashSet<Subscriber> _busy = [];
    // The committed offsets that were loaded from the store at startup, grouped by subscription name.
    private Dictionary<string, List<SubscriptionOffset>> _offsetsAtStartup = [];
    private readonly Queue<Subscriber> _idleUpdateQueue = new(); // all active subscribers
    private long _nextBusyPollAt;
    private long _fullAt = -1; // the start of the stored log when eviction last found no candidate

    /// <summary>Creates an empty set of subscriptions.</summary>
    /// <param name="storedLog">The stored log.</param>
    /// <param name="log">The in-memory log.</param>
    /// <param name="keys">The latest keyed values.</param>
    /// <param name="shared">The current time and the events.</param>
    /// <param name="maxCount">The maximum number of subscriptions.</param>
    /// <param name="redeliver">Redelivers an active subscriber's dead letters that have the given causes.</param>
    /// <param name="onReady">Called when polling finds that a subscriber has finished its batch.</param>
    public DurableSubscriptions(
        StoredLog storedLog, FloodLog log, KeyMap keys, SharedNodeContext shared, int maxCount,
        Action<Subscriber, DeadLetterCause[]> redeliver, Action<Subscriber> onReady)
    {
        _onReady = onReady;
        (_storedLog, _log, _keys, _shared, _maxCount) = (storedLog, log, keys, shared, maxCount);
        DeadLetters = new DeadLetterQueues(storedLog, shared, Raise, (key, causes) =>
        {
            if (_active.TryGetValue(key, out var subscriber)) redeliver(subscriber, causes);
        });
    }

    /// <summary>The topics that have an offset.</summary>
    public AwaitedTopics Topics { get; } = new();

    /// <summary>The subscriptions' dead-letter queues.</summary>
    public DeadLetterQueues DeadLetters { get; }

    /// <summary>The active subscribers.</summary>
    public IReadOnlyCollection<Subscriber> Active => _active.Values;

    /// <summary>The last recorded offset of every subscription, active or not.</summary>
    public IReadOnlyCollection<SubscriptionOffset> Offsets => _offsets.Values;

    /// <summary>True if any subscriber is handling a batch.</summary>
    public bool AreBusy => _busy.Count > 0;

    /// <summary>Records the progress of busy subscribers. Returns true if there are changes to store.</summary>
    public bool CollectUnsaved()
    {
        RecordBusyOffsets();
        // A subscriber that found messages missing from the store also needs a write, because only the result of a
        // write says how many of them belonged to its topic.
        return _unsaved.Count + DeadLetters.Unsaved.Count + DeadLetters.Commands.Count + _withGaps.Count > 0;
    }

    public void Restore(RecoveredState stored)
    {
        foreach (var offset in stored.Subscribers) _offsets[(offset.Name, offset.Topic)] = offset;
        foreach (var key in _offsets.Keys) Topics.Add(key);
        _offsetsAtStartup = stored.Subscribers.GroupBy(offset => offset.Name)
            .ToDictionary(of => of.Key, of => of.ToList());
        foreach (var (name, topic, count) in stored.Missed) _missed[(name, topic)] = count;
        _lostBefore = stored.LostBefore;
        DeadLetters.Restore(stored.DeadLetters);
    }

    /// <summary>The active subscriber with this name and topic, or null.</summary>
    public Subscriber? Find(string name, string? topic) => _active.GetValueOrDefault((name, topic));

    /// <summary>
    /// The arrival time of a subscription's oldest unhandled message in UTC ticks, or null if there is none.
    /// </summary>
    /// <param name="offset">The recorded offset.</param>
    /// <param name="position">The current position.</param>
    public long? OldestUnhandledTicks(in SubscriptionOffset offset, long position)
    {
        if (Find(offset.Name, offset.Topic)?.CurrentBatch?.Current is { } current) return current.ReceivedTicks;
        if (position >= _log.Next) return null;
        if (_log.Holds(position)) return _log[position].ReceivedTicks;
        // The oldest unhandled message is only in the store, so estimate its arrival time: it cannot have arrived
        // before the subscription was last active.
        return Math.Max(_storedLog.State.OldestTicks, offset.UsedTicks);
    }

    /// <summary>Returns the reason why a durable subscription cannot be started, or null if it can.</summary>
    public string? CheckSubscribe(string name, string? topic, bool isLimited = true)
    {
        if (!_storedLog.HasStore)
            return $"The subscriber '{name}' needs a store to keep its offset: set flood.store.path.";
        if (topic is not null && _keys.Topics.WhyNotStored(topic) is { } reason)
            return $"The subscriber '{name}' cannot resume from its offset: {reason}.";
        if (_active.ContainsKey((name, topic)))
            return $"The subscriber '{name}' is already active on this node: end it first, or choose another name.";
        return !isLimited || _offsets.ContainsKey((name, topic)) || _offsets.Count < _maxCount || TryEvictStale()
            ? null
            : $"Cannot add '{name}': this node already has {_maxCount} durable subscriptions. Raise "
                + "flood.listener.max-names, or delete unused ones with flood.Store.DeleteSubscriptionAsync.";
    }

    /// <summary>True for the offset of a consumer group, with or without a member on this node.</summary>
    public static bool IsOfGroup(string name, long keyChange) =>
        keyChange == GroupKeyChange || name.StartsWith(ConsumerGroupKeyFormat.OffsetPrefix, StringComparison.Ordinal);

    /// <summary>True if a member of a consumer group was the last to use this name.</summary>
    public bool IsGroup(string name, string? topic) =>
        !_active.ContainsKey((name, topic)) && _offsets.GetValueOrDefault((name, topic)).KeyChange == GroupKeyChange;

    /// <summary>The recorded offset of a subscription or group; 0 if there is none.</summary>
    public long PositionOf(string name, string? topic, long ifUnknown = 0) =>
        _offsets.TryGetValue((name, topic), out var offset) ? offset.Position : ifUnknown;

    /// <summary>True if the subscription has a recorded offset.</summary>
    public bool Knows(Subscriber subscriber) => _offsets.ContainsKey(subscriber.Key);

    /// <summary>Activates a subscription at its committed offset, or at the requested start if it is new.</summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="replay">Whether a new subscription starts at the oldest available message.</param>
    public SubscriptionOffset Begin(Subscriber subscriber, bool replay)
    {
        var (name, topic) = subscriber.Key;
        _active.Add(subscriber.Key, subscriber);
        Topics.Add(subscriber.Key, subscriber.Topic?.Name);
        _idleUpdateQueue.Enqueue(subscriber);
        if (_missed.Remove(subscriber.Key, out var missed)) subscriber.Missed = missed;
        if (_offsets.TryGetValue(subscriber.Key, out var offset))
        {
            // Clear the mark of a consumer group that used this name before.
            var keyChange = Math.Max(offset.KeyChange, 0);
            return offset with { Position = Math.Min(offset.Position, _log.Next), KeyChange = keyChange };
        }
        subscriber.IsNew = true;
        offset = !replay && _offsetsAtStartup.ContainsKey(name)
            ? OffsetAfterTopicChange(subscriber)
            : new SubscriptionOffset(
                name, topic, replay ? _storedLog.First : _log.Next, replay ? 0 : _keys.Changes, UsedTicks: 0);
        _offsets.Add(subscriber.Key, offset);
        _unsaved.Add(subscriber.Key);
        return offset;
    }

    /// <summary>Moves the offset of a new subscription back to its requested start.</summary>
    public void OnRewound(Subscriber subscriber, SubscriptionStartPoint start)
    {
        var offset = _offsets[subscriber.Key];
        offset = offset with { Position = subscriber.Next, KeyChange = Math.Min(offset.KeyChange, start.KeyChange) };
        subscriber.BeginAt(_offsets[subscriber.Key] = offset);
    }

    /// <summary>Deactivates a subscription and keeps its offset.</summary>
    public void End(Subscriber subscriber)
    {
        RecordOffset(subscriber);
        _busy.Remove(subscriber);
        _withGaps.Remove(subscriber);
        _active.Remove(subscriber.Key);
        // Keep the number of missed messages until the committed offset has passed the gap, because the subscriber may
        // have stopped before it handled SubscriberLagged.
        var missed = subscriber.Missed + Math.Max(subscriber.Skipped, UncommittedMissed(subscriber));
        if (missed > 0) _missed[subscriber.Key] = missed;
    }

    /// <summary>Stops all subscribers and records their offsets, because the node is stopping.</summary>
    public void End()
    {
        foreach (var subscriber in _active.Values)
        {
            subscriber.Stop();
            RecordOffset(subscriber);
        }
    }

    /// <summary>Records that a subscriber starts to handle a batch.</summary>
    public void OnDelivered(Subscriber subscriber, SubscriberBatchDemand batch)
    {
        _busy.Add(subscriber);
        subscriber.Begin(batch, _keys.Changes, _shared.Now);
    }

    /// <summary>Records that a subscriber has handled a batch.</summary>
    public void OnHandled(Subscriber subscriber, SubscriberBatchDemand batch)
    {
        DeadLetters.Apply(subscriber, batch);
        _busy.Remove(subscriber);
        RecordOffset(subscriber);
    }

    /// <summary>Commits an offset for a consumer group or an offline subscription.</summary>
    /// <returns>An error message, or null on success.</returns>
    public string? SetOffset(string name, string? topic, long position, bool isGroup = false)
    {
        if (!_storedLog.HasStore) return CheckSubscribe(name, topic);
        if (position < 0 || position > _log.Next)
            return $"There is no position {position}: the next message will have position {_log.Next}.";
        if (_active.ContainsKey((name, topic))) return $"The subscriber '{name}' is active: end it first.";
        if (!_offsets.TryGetValue((name, topic), out var offset))
        {
            // The limit on names must not leave a group's messages unprotected.
            if (CheckSubscribe(name, topic, isLimited: !IsOfGroup(name, 0)) is { } refusal) return refusal;
            Topics.Add((name, topic));
            offset = new SubscriptionOffset(name, topic, 0, _keys.Changes, 0);
        }
        _offsets[(name, topic)] =
            offset with { Position = position, KeyChange = isGroup ? GroupKeyChange : offset.KeyChange };
        _unsaved.Add((name, topic));
        return null;
    }

    /// <summary>Deletes an offline subscription. Returns false if it is active or unknown.</summary>
    public bool Forget(string name, string? topic)
    {
        if (_active.ContainsKey((name, topic)) || !_offsets.Remove((name, topic))) return false;
        _unsaved.Add((name, topic));
        Topics.Remove((name, topic));
        if (_offsetsAtStartup.TryGetValue(name, out var before))
        {
            before.RemoveAll(offset => offset.Topic == topic);
            if (before.Count == 0) _offsetsAtStartup.Remove(name);
        }
        DeadLetters.Forget((name, topic));
        return true;
    }

    /// <summary>Reports stalled subscribers, and runs the periodic work of the dead-letter queues.</summary>
    public void Tick()
    {
        foreach (var subscriber in _busy)
        {
            if (!subscriber.ShouldReportStall(_shared.Now)) continue;
            Raise(new SubscriberStuck(subscriber.Name!, subscriber.Key.Topic)
            {
                Message = subscriber.CurrentBatch!.Current, Reason = subscriber.CurrentBatch.LastError?.ForOperators,
            });
        }
        DeadLetters.Tick();
    }

    /// <summary>The offsets to write to the store.</summary>
    /// <param name="ticks">The local time in UTC ticks.</param>
    public SubscriptionOffset[] Unsaved(long ticks)
    {
        RecordBusyOffsets();
        UpdateIdleOffsets();
        return
        [
            .. _unsaved.Select(key => _offsets.TryGetValue(key, out var offset)
                ? offset with { UsedTicks = ticks } : new SubscriptionOffset(key.Name, key.Topic, 0, 0, UsedTicks: 0)),
        ];
    }

    /// <summary>Marks the offsets and dead letters of a batch as stored.</summary>
    public void OnSaved(WriteBatch writeBatch)
    {
        foreach (var saved in writeBatch.Subscribers)
        {
            var key = (saved.Name, saved.Topic);
            var isKnown = _offsets.TryGetValue(key, out var offset);
            if (isKnown ? offset.IsAt(saved) : saved.UsedTicks == 0) _unsaved.Remove(key);
            if (isKnown) _offsets[key] = offset with { UsedTicks = saved.UsedTicks };
        }
        DeadLetters.OnSaved(writeBatch);
    }

    private void Raise(FloodEvent @event, bool isForLog = true)
    {
        _shared.Events.Raise(@event, _log.Next);
        if (isForLog) _shared.LogEvent(@event);
    }

    /// <summary>
    /// Chooses the start offset for a subscriber whose topics have changed since the last run. Topics that it had
    /// before resume from their own offsets. New topics start at the subscriber's latest offset, so that they include
    /// the messages that have arrived since then.
    /// </summary>
    private SubscriptionOffset OffsetAfterTopicChange(Subscriber subscriber)
    {
        var (name, topic) = subscriber.Key;
        var before = _offsetsAtStartup[name];
        var keyChange = before.Min(offset => offset.KeyChange);
        var last = ClampToStored(before.Max(offset => offset.Position));
        if (topic is not null)
        {
            var all = before.Find(offset => offset.Topic is null);
            return new SubscriptionOffset(
                name, topic, all.Name is null ? last : ClampToStored(all.Position), keyChange, UsedTicks: 0);
        }
        subscriber.PreviousOffsets = new PreviousTopicOffsets(
            before.ToDictionary(offset => offset.Topic!, offset => offset.Position), last);
        return new SubscriptionOffset(
            name, null, ClampToStored(before.Min(offset => offset.Position)), keyChange, UsedTicks: 0);

        long ClampToStored(long position) => Math.Max(position, _storedLog.First);
    }

    private void RecordBusyOffsets()
    {
        if (_shared.Now < _nextBusyPollAt) return;
        _nextBusyPollAt = _shared.Now + (_busy.Count / BusyPollsPerMs);
        // A subscriber that has finished is removed from the set, which HashSet allows during enumeration.
        foreach (var subscriber in _busy)
        {
            if (subscriber.PollDemand() is { } demand && subscriber.OnDemand(demand) is { } handled)
            {
                OnHandled(subscriber, handled);
                _onReady(subscriber);
            }
            else if (subscriber.Demand is null) RecordOffset(subscriber);
        }
    }

    private void RecordOffset(Subscriber subscriber)
    {
        // Read the offset before the dead-letter updates, so that every dead letter that the offset has passed is
        // recorded.
        var offset = subscriber.CurrentOffset(_log.Next, _keys.Changes);
        if (subscriber.CurrentBatch is { } delivered) DeadLetters.Apply(subscriber, delivered);
        // Clear the store's count of messages deleted before delivery, because the subscriber is past the deleted range
        // and had in fact read them.
        if (subscriber.Gap == 0 && offset.Position >= _storedLog.First) subscriber.Missed = 0;
        var isKnown = _offsets.TryGetValue(subscriber.Key, out var before);
        subscriber.IsNew &= before.UsedTicks == 0 || offset.Position < _storedLog.First;
        if (isKnown && before.IsAt(offset)) return;
        _offsets[subscriber.Key] = offset with { UsedTicks = before.UsedTicks };
        _unsaved.Add(subscriber.Key);
    }

    /// <summary>
    /// Advances the offsets of a few idle subscribers past messages of other topics. Otherwise they would have to scan
    /// all those messages after a restart.
    /// </summary>
    private void UpdateIdleOffsets()
    {
        for (var count = Math.Min(IdleUpdatesPerWrite, _idleUpdateQueue.Count); count > 0; count--)
        {
            var subscriber = _idleUpdateQueue.Dequeue();
            if (subscriber.HasEnded) continue;
            _idleUpdateQueue.Enqueue(subscriber);
            var recorded = _offsets[subscriber.Key];
            if (_log.Next - recorded.Position >= IdleLagThreshold
                || _keys.Changes - recorded.KeyChange >= IdleLagThreshold) RecordOffset(subscriber);
        }
    }

    /// <summary>
    /// Makes space for a new subscription by deleting the least recently used offline ones whose next message is
    /// already gone. Returns true if any were deleted.
    /// </summary>
    private bool TryEvictStale()
    {
        if (_fullAt == _storedLog.First) return false;
        var gone = _offsets.Values
            .Where(offset => !_active.ContainsKey((offset.Name, offset.Topic))
                && !IsOfGroup(offset.Name, offset.KeyChange)
                && (offset.Position < _storedLog.Oldest || _missed.ContainsKey((offset.Name, offset.Topic))))
            .OrderBy(offset => offset.UsedTicks).Take(1 + (_maxCount / 64)).ToList();
        foreach (var offset in gone) Forget(offset.Name, offset.Topic);
        if (gone.Count == 0) _fullAt = _storedLog.First;
        return gone.Count > 0;
    }
}

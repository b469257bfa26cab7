using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// The in-memory index of each durable subscription's dead-letter queue. The messages themselves are in the store. A
/// message is dead-lettered in the same write that commits the offset past it.
/// </summary>
/// <param name="storedLog">Reads the dead-lettered messages.</param>
/// <param name="shared">The current time and the logger.</param>
/// <param name="raise">Raises an event. The flag says whether to log it.</param>
/// <param name="redeliver">Redelivers a subscription's dead letters that have the given causes.</param>
internal sealed class DeadLetterQueues(
    StoredLog storedLog, SharedNodeContext shared, Action<FloodEvent, bool> raise,
    Action<(string Name, string? Topic), DeadLetterCause[]> redeliver)
{
    /// <summary>A subscription with this many dead letters receives no new messages until it has fewer.</summary>
    internal const int MaxPerSubscription = 10_000;

    /// <summary>
    /// No durable subscription receives new messages while this many bytes of dead letters are waiting to be written to
    /// the store.
    /// </summary>
    internal const long MaxUnsavedBytes = 16 << 20;

    /// <summary>The interval for polling the store for retry requests from external tools.</summary>
    internal const long PollIntervalMs = 2000;

    /// <summary>
    /// The backoff for redelivering a suspected poison message, for which either the message or the subscriber may be
    /// at fault. It doubles from <see cref="MinRedeliveryDelayMs"/> up to <see cref="MaxRedeliveryDelayMs"/>.
    /// </summary>
    internal const long MinRedeliveryDelayMs = 30_000;

    /// <inheritdoc cref="MinRedeliveryDelayMs"/>
    internal const long MaxRedeliveryDelayMs = 3_600_000;

    /// <summary>
    /// The first synthetic log position. A dead letter that was never in this node's log gets such a position.
    /// </summary>
    internal const long SyntheticPositions = 1L << 62;

    private static readonly DeadLetterCause[] SuspectedCauses = [DeadLetterCause.Doubted];
    private static readonly DeadLetterCause[] RequestedCauses = [DeadLetterCause.Asked];

    private readonly Dictionary<(string Name, string? Topic), Dictionary<DeadLetterKey, DeadLetterCause>> _all = [];
    private readonly Dictionary<(string Name, string? Topic), (long At, long Wait)> _redeliveries = [];
    private readonly List<DeadLetterEntry> _unsaved = [];
    private readonly List<DeadLetterCommand> _commands = [];
    // The redeliveries that started before all of the subscription's dead letters were in the store. Each must be
    // repeated after the next write.
    private readonly Dictionary<(string Name, string? Topic), DeadLetterCause[]> _repeatAfterWrite = [];
    private long _unsavedBytes;
    private long _commandsSeen;
    private long _pollAt;
    private bool _isPolling;
    private bool _hasStoreAdded; // the store has added dead letters, which an empty index may lack
    private bool _wasSaved; // entries were written since the current poll started

    /// <summary>The entries that are not yet in the store.</summary>
    public IReadOnlyList<DeadLetterEntry> Unsaved => _unsaved;

    /// <summary>The retry and discard commands that are not yet in the store.</summary>
    public IReadOnlyList<DeadLetterCommand> Commands => _commands;

    /// <summary>The subscriptions that have dead letters.</summary>
    public IEnumerable<(string Name, string? Topic)> Names => _all.Keys;

    /// <summary>Names a message in a warning, so that an operator can find it.</summary>
    public static string Describe(FloodMessage message) => message.Position switch
    {
        < 0 => $"the value {message.Id} of the key {message.Key}",
        < SyntheticPositions => $"the message {message.Id} at position {message.Position}",
        _ => $"the message {message.Id}",
    };

    public void Restore(DeadLetterPage stored)
    {
        _commandsSeen = stored.CommandCount;
        _all.Clear();
        foreach (var (name, topic, which, cause) in stored.Metadata!) UpdateIndex((name, topic), which, cause);
        foreach (var aside in _unsaved) UpdateIndex((aside.Name, aside.Topic), aside.Which, aside.Cause);
    }

    /// <summary>The number of a subscription's dead letters.</summary>
    public int CountOf((string Name, string? Topic) subscriber) =>
        _all.TryGetValue(subscriber, out var aside) ? aside.Count : 0;

    /// <summary>A subscription's dead letters and their causes.</summary>
    public IReadOnlyDictionary<DeadLetterKey, DeadLetterCause> Of((string Name, string? Topic) subscriber) =>
        _all.GetValueOrDefault(subscriber, []);

    /// <summary>True if delivery to a subscription is paused because there are too many dead letters.</summary>
    public bool MustPause(Subscriber subscriber) =>
        _unsavedBytes >= MaxUnsavedBytes || CountOf(subscriber.Key) >= MaxPerSubscription;

    /// <summary>True if the subscription has dead-lettered this message or an earlier value of its key.</summary>
    public bool Has((string Name, string? Topic) subscriber, FloodMessage message) =>
        _all.TryGetValue(subscriber, out var aside) && aside.ContainsKey(DeadLetterKey.Of(message));

    /// <summary>
    /// Returns a reader for a subscription's dead-lettered log messages with these causes, or null if there are none.
    /// </summary>
    public DeadLetterReader? Read((string Name, string? Topic) subscriber, DeadLetterCause[] causes)
    {
        if (!_all.TryGetValue(subscriber, out var aside)
            || !aside.Any(one => one.Key.IsLogMessage && causes.Contains(one.Value))) return null;
        if (HasUnsaved(subscriber)) _repeatAfterWrite[subscriber] = causes;
        return new DeadLetterReader(storedLog, shared, subscriber, causes);
    }

    /// <summary>The topics and keys of a subscription's dead-lettered values with these causes.</summary>
    public IEnumerable<(string Topic, string Key)> KeysOf(
        (string Name, string? Topic) subscriber, DeadLetterCause[] causes) =>
        _all.GetValueOrDefault(subscriber, []).Where(one => !one.Key.IsLogMessage && causes.Contains(one.Value))
            .Select(one => one.Key.TopicAndKey);

    /// <summary>Applies the dead-letter updates that a subscriber recorded in its batch.</summary>
    public void Apply(Subscriber subscriber, SubscriberBatchDemand batch)
    {
        while (batch.DeadLetterUpdates.TryDequeue(out var update))
        {
            if (update.IsPostponement) CopyPostponed(subscriber.Key, update.Message, state: "");
            else Apply(subscriber.Key, update, isLogged: TryWarnOfUnreadable(subscriber, update));
        }
    }

    /// <summary>Applies one dead-letter update.</summary>
    public void Apply((string Name, string? Topic) subscriber, DeadLetterUpdate update, bool isLogged = false)
    {
        var wasFull = CountOf(subscriber) >= MaxPerSubscription;
        var (message, cause, reason, attempts) = update;
        if (cause != DeadLetterCause.None && !Has(subscriber, message))
        {
            // Log only the first dead letter of an empty queue, because there may be thousands.
            var isFirst = CountOf(subscriber) == 0;
            var summary = DeadLetterReason.Split(reason).Reason;
            raise(new MessageSetAside(subscriber.Name, subscriber.Topic, message, summary), isFirst && !isLogged);
        }
        Add(new DeadLetterEntry(subscriber.Name, subscriber.Topic, DeadLetterKey.Of(message), cause)
        {
            Message = cause == DeadLetterCause.None ? null : message, Reason = reason, Attempts = attempts,
            OnStored = update.OnStored, NewAttempts = update.NewAttempts, LastFailureTicks = update.LastFailureTicks,
            Ticks = update.Ticks,
        });
        if (wasFull || CountOf(subscriber) < MaxPerSubscription) return;
        var full = new SubscriberStuck(subscriber.Name, subscriber.Topic)
        {
            Message = message,
            Reason = $"Its dead-letter queue is full ({MaxPerSubscription} messages). Retry or discard some.",
        };
        raise(full, true);
    }

    /// <summary>Adds one of a group's <see cref="PostponedCopies"/>. Returns false while writes are behind.</summary>
    public bool TryCopyPostponed((string Name, string? Topic) group, FloodMessage message, string state)
    {
        if (_unsavedBytes >= MaxUnsavedBytes / 2) return false;
        CopyPostponed(group, message, state);
        return true;
    }

    /// <summary>Removes a dead-lettered value whose key no longer exists.</summary>
    public void Drop((string Name, string? Topic) subscriber, DeadLetterKey key) =>
        Add(new DeadLetterEntry(subscriber.Name, subscriber.Topic, key, DeadLetterCause.None));

    /// <summary>
    /// Removes a subscription's current dead letters. Dead letters added afterwards are kept, even if the removal and
    /// the addition reach the store in the same write.
    /// </summary>
    public void Forget((string Name, string? Topic) subscriber)
    {
        foreach (var which in _all.GetValueOrDefault(subscriber, []).Keys.ToList())
            Add(new DeadLetterEntry(subscriber.Name, subscriber.Topic, which, DeadLetterCause.None));
    }

    /// <summary>Queues a user's retry or discard command.</summary>
    public void Add(DeadLetterCommand command) => _commands.Add(command);

    /// <summary>Notes that retention has dead-lettered messages, which the next poll then finds.</summary>
    public void OnAddedByStore() => _hasStoreAdded = true;

    /// <summary>Removes the entries and commands that have been written to the store.</summary>
    public void OnSaved(WriteBatch writeBatch)
    {
        _unsavedBytes -= _unsaved.Take(writeBatch.DeadLetters.Count)
            .Sum(aside => (long)(aside.Message?.AccountedSize ?? 0));
        foreach (var stored in writeBatch.DeadLetters) stored.OnStored?.Invoke();
        _unsaved.RemoveRange(0, writeBatch.DeadLetters.Count);
        _wasSaved |= writeBatch.DeadLetters.Count > 0;
        _commands.RemoveRange(0, writeBatch.DeadLetterCommands.Count);
        if (writeBatch.DeadLetterCommands.Count > 0) _pollAt = 0;
        foreach (var (subscriber, causes) in _repeatAfterWrite.ToList())
            if (!HasUnsaved(subscriber) && _repeatAfterWrite.Remove(subscriber)) redeliver(subscriber, causes);
    }

    /// <summary>Redelivers suspected poison messages that are due, and polls the store for retry requests.</summary>
    public void Tick()
    {
        foreach (var (subscriber, (at, wait)) in _redeliveries.Count > 0 ? _redeliveries.ToArray() : [])
        {
            if (shared.Now < at) continue;
            if (_all.TryGetValue(subscriber, out var aside) && aside.ContainsValue(DeadLetterCause.Doubted))
            {
                _redeliveries[subscriber] = (shared.Now + wait, Math.Min(2 * wait, MaxRedeliveryDelayMs));
                redeliver(subscriber, SuspectedCauses);
            }
            else
            {
                _redeliveries.Remove(subscriber);
            }
        }
        if (_isPolling || shared.Now < _pollAt || (_all.Count == 0 && !_hasStoreAdded)) return;
        (_isPolling, _wasSaved) = (true, false);
        storedLog.RequestRead(
            new PendingRangeRead(
                _commandsSeen, long.MaxValue, OnPollResult) { DeadLetters = new DeadLetterQuery(null, null) });
    }

    private void CopyPostponed((string Name, string? Topic) owner, FloodMessage message, string state) => Add(
        new DeadLetterEntry(
            PostponedCopies.Prefix + owner.Name, owner.Topic, DeadLetterKey.Of(message), DeadLetterCause.Failed)
        {
            Message = message, Reason = state,
        });

    private bool HasUnsaved((string Name, string? Topic) subscriber) =>
        _unsaved.Exists(aside => (aside.Name, aside.Topic) == subscriber && aside.Cause != DeadLetterCause.None);

    private void OnPollResult(PendingRangeRead asked, LogRangePage? page)
    {
        // Discard the result and poll again if a write finished meanwhile. The result may lack the written entries,
        // which have already left the unsaved list.
        (_isPolling, _pollAt) = (false, _wasSaved ? shared.Now : shared.Now + PollIntervalMs);
        if (_wasSaved) return;
        if (page?.DeadLetters is not { Metadata: { } notes } stored) return;
        Restore(stored);
        foreach (var subscriber in notes.Where(note => note.Cause == DeadLetterCause.Asked)
            .Select(note => (note.Name, note.Topic)).Distinct())
            redeliver(subscriber, RequestedCauses);
    }

    private void Add(DeadLetterEntry aside)
    {
        _unsaved.Add(aside);
        _unsavedBytes += aside.Message?.AccountedSize ?? 0;
        UpdateIndex((aside.Name, aside.Topic), aside.Which, aside.Cause);
    }

    /// <summary>Logs the first message that a subscriber cannot read, even if it has other dead letters.</summary>
    private bool TryWarnOfUnreadable(Subscriber subscriber, DeadLetterUpdate update)
    {
        if (update is not { Cause: DeadLetterCause.Unreadable, Message: { Topic: { } topic } message }
            || subscriber is not { WasWarnedOfUnreadable: false, Unfinished: { } handler })
            return false;
        subscriber.WasWarnedOfUnreadable = true;
        shared.LogWarning(
            $"The subscriber '{subscriber.Key.Name}' of the topic '{topic}' moved {Describe(message)} to its "
            + $"dead-letter queue (see 'flood dead-letters'): {update.Reason.TrimEnd('.')}. Further occurrences are "
            + $"published as events and not logged. Handler: {handler.DisplayName}");
        return true;
    }

    private void UpdateIndex((string Name, string? Topic) subscriber, DeadLetterKey which, DeadLetterCause cause)
    {
        if (!_all.TryGetValue(subscriber, out var aside))
        {
            if (cause == DeadLetterCause.None || PostponedCopies.IsName(subscriber.Name)) return;
            _all.Add(subscriber, aside = []);
        }
        if (cause == DeadLetterCause.Doubted)
            _redeliveries.TryAdd(subscriber, (shared.Now + MinRedeliveryDelayMs, 2 * MinRedeliveryDelayMs));
        if (cause != DeadLetterCause.None) aside[which] = cause;
        else if (aside.Remove(which) && aside.Count == 0) _all.Remove(subscriber);
    }
}

namespace FloodActors.Keys;

/// <summary>
/// Orders the scheduled messages by their due times, and decides which to publish next and when one is finished. See
/// docs/internals/scheduling.md.
/// </summary>
/// <param name="quota">The key quota of the scheduled messages.</param>
/// <param name="topics">The node's topic rules.</param>
internal sealed class ScheduleIndex(KeyQuota quota, TopicRules topics)
{
    /// <summary>The number of waiting messages from which a node refuses to schedule more.</summary>
    public const int MaxCount = 200_000;

    /// <summary>The highest <see cref="LimitBytes"/>.</summary>
    public const long MaxBytes = 256 << 20;

    /// <summary>How many tombstones stay in the key table. Older ones become <see cref="EvictedTombstones"/>.</summary>
    public const int MaxTombstones = 10_000;

    /// <summary>The <see cref="Usage"/> above which the schedule is nearly full.</summary>
    public const double NearlyFull = 0.9;

    internal const int MaxBatchCount = MaxTombstones;

    /// <summary>The delay after a rejected or unconfirmed publish. It exceeds the default peer timeout.</summary>
    internal const long RetryMs = 10_000;

    internal const int MaxBatchBytes = 4 << 20;

    private static readonly TimeSpan OverdueThreshold = TimeSpan.FromMinutes(1);

    private readonly Dictionary<KeyEntry, ScheduledMessage> _messages = [];
    private readonly Dictionary<MessageId, ScheduledMessage> _jobs = []; // those of _messages that have a JobId
    private readonly SortedSet<ScheduledMessage> _waiting = new(OrderBy(message => message.DueTicks));
    private readonly SortedSet<ScheduledMessage> _retries = new(OrderBy(message => message.RetryAt!.Value));
    private readonly HashSet<KeyEntry> _unreadable = [];

    // The due messages of each topic whose backlog was full, in the order of _waiting. No set is empty.
    private readonly Dictionary<string, SortedSet<ScheduledMessage>> _blocked = [];

    /// <summary>Called for the first value or tombstone, and when a new message is the next to become due.</summary>
    public Action? Changed { get; set; }

    /// <summary>True once the node has held a value or a tombstone.</summary>
    public bool IsUsed { get; private set; }

    /// <summary>The earliest due time of the messages without a failed attempt, in UTC ticks.</summary>
    public long NextDueTicks => _waiting.Min?.DueTicks ?? long.MaxValue;

    /// <summary>
    /// The accounted size from which this node refuses to schedule more. It does not apply to the messages that come
    /// from a peer or from the store, because those have been accepted.
    /// </summary>
    public long LimitBytes { get; private set; } = MaxBytes;

    /// <summary>The share of <see cref="MaxCount"/> or <see cref="LimitBytes"/> in use, whichever is larger.</summary>
    public double Usage =>
        Math.Min(1, Math.Max((double)quota.LiveCount / MaxCount, (double)quota.LiveBytes / LimitBytes));

    public bool IsFull => Usage >= 1;

    /// <summary>True while a message waits for another attempt on this node.</summary>
    public bool HasRetries => _retries.Count > 0;

    /// <summary>
    /// True while another published message may wait for a peer's copy. Such messages must not fill the schedule, and
    /// their retries must fit into one batch.
    /// </summary>
    public bool HasRoomToKeep => _retries.Count < MaxBatchCount && Usage <= NearlyFull;

    /// <summary>All messages, in no order.</summary>
    public IReadOnlyCollection<ScheduledMessage> Messages => _messages.Values;

    /// <summary>
    /// Limits the schedule to a quarter of the heap. A small message takes half as much again as its accounted size,
    /// and the log, the application and the garbage collector need the rest.
    /// </summary>
    public void FitToHeap(long heapLimitBytes) => LimitBytes = Math.Min(MaxBytes, heapLimitBytes / 4);

    /// <summary>States the limits, and what an operator can do about them.</summary>
    public string DescribeLimits() => $"{MaxCount} messages or {LimitBytes >> 20} MiB"
        + (LimitBytes < MaxBytes ? ", a quarter of the heap limit: raise the process's memory limit, " : ": ")
        + "cancel some messages, or schedule them closer to their due time";

    public ScheduledMessage? FindJob(MessageId id) => _jobs.GetValueOrDefault(id);

    public ScheduledMessage? Find(KeyEntry entry) => _messages.GetValueOrDefault(entry);

    /// <summary>
    /// Delays the publication of a due message by <see cref="RetryMs"/>. The delay does not count as a failed attempt.
    /// </summary>
    public void Withhold(ScheduledMessage message, long now)
    {
        if (!Dequeue(message)) return; // replaced or cancelled meanwhile
        message.RetryAt = now + RetryMs;
        _retries.Add(message);
    }

    public void OnChanged(KeyEntry entry)
    {
        if (_messages.Remove(entry, out var replaced)) Dequeue(replaced);
        replaced?.IsSuperseded = true;
        if (replaced?.JobId is { } replacedJob) _jobs.Remove(replacedJob);
        _unreadable.Remove(entry);
        var message = entry.IsRemoved ? null : ScheduledMessage.TryRead(entry.Message);
        var mustNotify = !IsUsed || message?.DueTicks < NextDueTicks;
        IsUsed = true;
        if (message is not null) _waiting.Add(_messages[entry] = message);
        else if (!entry.IsRemoved) _unreadable.Add(entry);
        if (message?.JobId is { } job) _jobs[job] = message;
        if (mustNotify) Changed?.Invoke();
    }

    /// <summary>Returns the next messages to publish. Retries come last, so that they delay no other message.</summary>
    /// <param name="at">The current time.</param>
    /// <param name="isFull">Tells whether a message's topic is still full. If it is null, none is.</param>
    public List<ScheduledMessage> NextBatch(MonotonicAndWallTime at, Predicate<ScheduledMessage>? isFull = null)
    {
        var due = _waiting.TakeWhile(message => message.DueTicks <= at.WallTicks);
        if (_blocked.Count > 0)
            foreach (var message in due.Where(message => _blocked.ContainsKey(message.Topic)).ToList())
            {
                _waiting.Remove(message);
                Block(message, _blocked[message.Topic].Min!.Error);
            }
        var (batch, bytes) = (new List<ScheduledMessage>(), 0L);
        foreach (var message in _blocked.Values
            .Where(queue => isFull?.Invoke(queue.Min!) != true)
            .SelectMany(queue => queue).Concat(due)
            .Concat(_retries.TakeWhile(message => message.RetryAt <= at.Now)))
        {
            batch.Add(message);
            bytes += message.Record.Encoded.Length;
            if (batch.Count == MaxBatchCount || bytes >= MaxBatchBytes) break;
        }
        return batch;
    }

    /// <summary>Returns true if a published message may be removed, and otherwise schedules another attempt.</summary>
    /// <remarks>
    /// Where other stores exist, one of them must have the message, because the removal deletes their copies of the
    /// schedule's entry. The local store suffices once the index has no room to keep the message.
    /// </remarks>
    public bool OnPublished(ScheduledMessage message, AppendResult result, int requiredPeers, long now)
    {
        if (result is Appended { PeerDisks: > 0 }) return true;
        if (result is Appended { IsOnDisk: true } && (requiredPeers == 0 || !HasRoomToKeep)) return true;
        if (!Dequeue(message)) return false; // replaced or cancelled meanwhile
        if (result is Rejected { Rejection: (RejectReason.BacklogFull, var why) })
        {
            Block(message, why);
            return false;
        }
        (message.RetryAt, message.Error) = (now + RetryMs, (result as Rejected)?.Rejection.Message);
        message.IsStoredHere = result is Appended { IsOnDisk: true };
        if (result is Appended) message.UnconfirmedCount++;
        _retries.Add(message);
        return false;
    }

    /// <summary>Returns how long the oldest due message has waited, or zero.</summary>
    public TimeSpan OverdueBy(long wallTicks)
    {
        var oldest = _retries.Aggregate(wallTicks, (ticks, message) => Math.Min(ticks, message.OverdueFromTicks));
        foreach (var queue in _blocked.Values.Append(_waiting))
            foreach (var message in queue)
            {
                if (message.DueTicks >= oldest) break;
                oldest = Math.Min(oldest, message.OverdueFromTicks);
            }
        return TimeSpan.FromTicks(wallTicks - oldest);
    }

    /// <summary>Counts the messages that this run of the node has added after a key change.</summary>
    public int CountAddedAfter(long change) =>
        _messages.Keys.Count(entry => entry.Change > change && !entry.IsRestored);

    /// <summary>Describes a message that needs an operator, or returns null.</summary>
    public string? DescribeProblem(long wallTicks)
    {
        if (_blocked.Values.FirstOrDefault()?.Min is { } blocked)
            return $"the scheduled message {NameOf(blocked)} is due, and waits for room: {blocked.Error}";
        if (_retries.FirstOrDefault(message => message.Error is not null) is { } rejected)
            return $"the scheduled message {NameOf(rejected)} is rejected: {rejected.Error}";
        if (_retries.Select(DescribeUnconfirmed).FirstOrDefault(text => text is not null) is { } unconfirmed)
            return $"the scheduled message {unconfirmed}";
        if (_waiting.Min is { } next && wallTicks - next.OverdueFromTicks >= OverdueThreshold.Ticks)
            return $"the scheduled message {NameOf(next)} has been due since {next.DueAt:u}; " + (
                topics.WhyNotStored(next.Topic) is { } why
                    ? $"the scheduler keeps a published message until a second node has stored it, and here {why}"
                : "check the log and the clock of the node that runs the scheduler");
        return _unreadable.Count == 0 ? null
            : $"scheduled messages that are damaged or from a later release: {_unreadable.Count}";
    }

    /// <summary>
    /// Names a message that is kept for want of a copy, and says what to do. Returns null until the second attempt has
    /// failed, because a peer that restarts often misses the first.
    /// </summary>
    public string? DescribeUnconfirmed(ScheduledMessage message) => message.UnconfirmedCount < 2 ? null
        : $"{NameOf(message)} has been published, and stays in the schedule because no peer has stored it: link a "
            + "node that stores the topic, or cancel the message. A store that has gone is awaited for an hour, or for "
            + "flood.alone-after"
            + (topics.WhyNotStored(message.Topic) is { } why ? $". On this node, {why}" : "");

    private static string NameOf(ScheduledMessage message) => $"'{message.Id}' of the topic '{message.Topic}'";

    /// <summary>Messages with the same time keep the order of their versions, which is that of the calls.</summary>
    private static Comparer<ScheduledMessage> OrderBy(Func<ScheduledMessage, long> time) =>
        Comparer<ScheduledMessage>.Create((x, y) =>
        {
            var (left, right) = (x.Record, y.Record);
            var order = (time(x), left.Id.Low, left.Id.High).CompareTo((time(y), right.Id.Low, right.Id.High));
            return order != 0 ? order : left.Header.AsSpan().SequenceCompareTo(right.Header);
        });

    /// <summary>Keeps a due message until its topic has room. The topic's later messages queue behind it.</summary>
    private void Block(ScheduledMessage message, string? why)
    {
        (message.RetryAt, message.Error) = (null, why);
        if (!_blocked.TryGetValue(message.Topic, out var queue))
            _blocked[message.Topic] = queue = new(_waiting.Comparer);
        queue.Add(message);
    }

    /// <summary>Removes a message from the queue that holds it. Returns false if none does.</summary>
    private bool Dequeue(ScheduledMessage message)
    {
        if (message.RetryAt is not null) return _retries.Remove(message);
        if (_waiting.Remove(message)) return true;
        if (!_blocked.TryGetValue(message.Topic, out var queue) || !queue.Remove(message)) return false;
        if (queue.Count == 0) _blocked.Remove(message.Topic);
        return true;
    }
}

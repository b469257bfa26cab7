namespace FloodActors.Keys;

/// <summary>
/// Orders the scheduled messages by their due times, and decides which to publish next and when one is finished. See
/// docs/internals/scheduling.md.
/// </summary>
internal sealed class ScheduleIndex
{
    /// <summary>The number of waiting messages from which a node refuses to schedule more.</summary>
    public const int MaxCount = 200_000;

    /// <summary>The limit on the accounted size of the waiting messages.</summary>
    public const long MaxBytes = 256 << 20;

    /// <summary>How many tombstones stay in the key table. Older ones become <see cref="EvictedTombstones"/>.</summary>
    public const int MaxTombstones = 10_000;

    internal const int MaxBatchCount = MaxTombstones;

    /// <summary>The delay after a rejected or unconfirmed publish. It exceeds the default peer timeout.</summary>
    internal const long RetryMs = 10_000;

    internal const int MaxBatchBytes = 4 << 20;

    private static readonly TimeSpan OverdueThreshold = TimeSpan.FromMinutes(1);

    private readonly Dictionary<KeyEntry, ScheduledMessage> _messages = [];
    private readonly SortedSet<ScheduledMessage> _waiting = new(OrderBy(message => message.DueTicks));
    private readonly SortedSet<ScheduledMessage> _retries = new(OrderBy(message => message.RetryAt!.Value));
    private readonly HashSet<KeyEntry> _unreadable = [];

    /// <summary>Called for the first value or tombstone, and when a new message is the next to become due.</summary>
    public Action? Changed { get; set; }

    /// <summary>True once the node has held a value or a tombstone.</summary>
    public bool IsUsed { get; private set; }

    /// <summary>The earliest due time of the messages without a failed attempt, in UTC ticks.</summary>
    public long NextDueTicks => _waiting.Min?.DueTicks ?? long.MaxValue;

    /// <summary>All messages, in no order.</summary>
    public IReadOnlyCollection<ScheduledMessage> Messages => _messages.Values;

    public void OnChanged(KeyEntry entry)
    {
        if (_messages.Remove(entry, out var replaced)) QueueOf(replaced).Remove(replaced);
        replaced?.IsSuperseded = true;
        _unreadable.Remove(entry);
        var message = entry.IsRemoved ? null : ScheduledMessage.TryRead(entry.Message);
        var mustNotify = !IsUsed || message?.DueTicks < NextDueTicks;
        IsUsed = true;
        if (message is not null) _waiting.Add(_messages[entry] = message);
        else if (!entry.IsRemoved) _unreadable.Add(entry);
        if (mustNotify) Changed?.Invoke();
    }

    /// <summary>Returns the next messages to publish. Retries come last, so that they delay no other message.</summary>
    public List<ScheduledMessage> NextBatch(MonotonicAndWallTime at)
    {
        var (batch, bytes) = (new List<ScheduledMessage>(), 0L);
        foreach (var message in _waiting.TakeWhile(message => message.DueTicks <= at.WallTicks)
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
    /// The first attempt needs the peer's copy, because the removal can reach a peer before the message does. A
    /// repeat needs only one store, so that a peer which never stores the message cannot keep it here for ever.
    /// </remarks>
    public bool OnPublished(ScheduledMessage message, AppendResult result, int requiredPeers, long now)
    {
        var isRepeat = message is { RetryAt: not null, Error: null };
        if (result is Appended { IsOnDisk: true } appended && (isRepeat || appended.PeerDisks >= requiredPeers))
            return true;
        if (!QueueOf(message).Remove(message)) return false; // replaced or cancelled meanwhile
        (message.RetryAt, message.Error) = (now + RetryMs, (result as Rejected)?.Rejection.Message);
        _retries.Add(message);
        return false;
    }

    /// <summary>Describes what needs an operator, or returns null.</summary>
    public string? DescribeProblem(long wallTicks)
    {
        if (_retries.FirstOrDefault(message => message.Error is not null) is { } rejected)
            return $"the scheduled message '{rejected.Id}' of the topic '{rejected.Topic}' is rejected: "
                + rejected.Error;
        if (_waiting.Min is { } next
            && wallTicks - Math.Max(next.DueTicks, next.Record.ReceivedTicks) >= OverdueThreshold.Ticks)
            return $"the scheduled message '{next.Id}' of the topic '{next.Topic}' has been due since {next.DueAt:u}; "
                + "check the log and the clock of the node that runs the scheduler";
        return _unreadable.Count == 0 ? null
            : $"scheduled messages that are damaged or from a later release: {_unreadable.Count}";
    }

    /// <summary>Messages with the same time keep the order of their versions, which is that of the calls.</summary>
    private static Comparer<ScheduledMessage> OrderBy(Func<ScheduledMessage, long> time) =>
        Comparer<ScheduledMessage>.Create((x, y) =>
        {
            var (left, right) = (x.Record, y.Record);
            var order = (time(x), left.Id.Low, left.Id.High).CompareTo((time(y), right.Id.Low, right.Id.High));
            return order != 0 ? order : left.Header.AsSpan().SequenceCompareTo(right.Header);
        });

    private SortedSet<ScheduledMessage> QueueOf(ScheduledMessage message) =>
        message.RetryAt is null ? _waiting : _retries;
}

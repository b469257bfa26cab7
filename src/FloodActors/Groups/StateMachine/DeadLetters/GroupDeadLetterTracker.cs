using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Tracks a consumer group's dead-letter queue on one member. Dead-lettering a message has three steps. A member
/// announces the decision in the log. Each member copies the message into the dead-letter table of its node's store,
/// where the CLI finds it. The message and its payload are then replicated to all nodes as a key-value entry. Retention
/// may not delete the message from the log until that entry exists.
/// </summary>
internal sealed partial class GroupDeadLetterTracker(GroupContext context)
{
    public const string OwnerLacksMessage = "The owner of the message's partition did not have it in its store.";

    /// <summary>
    /// How long this member waits for another member to replicate its own change to a dead letter. After that, this
    /// member replicates the change instead.
    /// </summary>
    private const long ReplicationTurnMs = 2_000;

    private const long ReplicationRetryMs = 10_000;
    private const long SweepIntervalMs = 250;

    private readonly Dictionary<MessageId, TrackedDeadLetter> _entries = [];
    // Entries that still need a write, or an answer from the driver.
    private readonly HashSet<TrackedDeadLetter> _unsettled = [];
    private readonly Dictionary<MessageId, long> _obsoleteValues = []; // keyed values to remove, and when
    private long _nextSweepAt = long.MinValue;

    /// <summary>The number of dead-lettered messages that have a copy in this node's store.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Whether the dead-letter queue has reached its capacity, so that no further message can be dead-lettered. This is
    /// always false if <c>KeptDeadLetters</c> is set, because the group then evicts its oldest dead letters instead.
    /// </summary>
    public bool IsFull => context.Policy.KeptDeadLetters is null
        && _entries.Count >= context.Timeouts.MaxDeadLetters && DeadCount >= context.Timeouts.MaxDeadLetters;

    /// <summary>
    /// The number of dead-lettered messages that are still not replicated after a refusal and another attempt. An
    /// attempt that only waits behind others is no refusal.
    /// </summary>
    public int UnreplicatedCount =>
        _unsettled.Count(entry => entry is { IsReplicated: false, WasRefused: true, ReplicationAttempts: > 1 });

    /// <summary>
    /// Whether a dead letter is being written to this node's store, or still awaits its first replication attempt.
    /// </summary>
    public bool HasPendingWrites => _unsettled.Any(entry => entry.IsCopying
        || entry is { IsDead: true, HasCopy: true, IsReplicated: false, ReplicationAttempts: 0 });

    public IEnumerable<MessageId> Ids =>
        _entries.Values.Where(entry => entry is { IsDead: true, HasCopy: true }).Select(entry => entry.Id);

    private int DeadCount { get; set; }

    /// <summary>
    /// The oldest log position that holds an unreplicated dead letter or an open retry request. A restarted member must
    /// read the log from there.
    /// </summary>
    public long OldestNeededPosition() => _unsettled.Where(entry => entry is { IsDead: true, IsReplicated: false })
        .Select(entry => entry.Position ?? long.MaxValue).Concat(_requests.Values.Select(request => request.Position))
        .DefaultIfEmpty(long.MaxValue).Min();

    public bool Contains(MessageId id) => _entries.TryGetValue(id, out var entry) && entry.IsDead;

    /// <summary>The attempts that a dead letter has had so far; 0 for any other message.</summary>
    public int AttemptsOf(MessageId id) => _entries.TryGetValue(id, out var entry) && entry.IsDead ? entry.Attempts : 0;

    public bool HasCopyOf(MessageId id) => _entries.TryGetValue(id, out var entry) && entry.HasCopy;

    /// <summary>
    /// Returns the oldest dead letters, which the caller must evict so that only <paramref name="count"/> remain. Dead
    /// letters whose retry has been requested are not returned, so more than that number may remain.
    /// </summary>
    public List<MessageId> FindOldestBeyond(int count) => DeadCount <= count ? [] :
    [
        .. _entries.Values.Where(entry => entry.IsDead).OrderBy(entry => (entry.SinceUnixMs, entry.Position))
            .Take(DeadCount - count).Select(entry => entry.Id).Where(id => !_requestsByMessage.ContainsKey(id)),
    ];

    /// <summary>
    /// Loads an entry from the node's local dead-letter table. In a table that an earlier build wrote, the entry may
    /// be a message that is still being retried, or a dead letter that was never replicated.
    /// </summary>
    public void Restore(
        MessageId id, string reason, int attempts, long? position, ulong? keyHash, long? sinceUnixMs = null)
    {
        var entry = GetOrAdd(id);
        entry.SinceUnixMs = sinceUnixMs ?? entry.SinceUnixMs;
        (entry.Reason, entry.Attempts, entry.Position, entry.KeyHash) = (reason, attempts, position, keyHash);
        (entry.HasCopy, entry.IsCopyCurrent, entry.NeedsClassification) = (true, true, true);
    }

    public void OnDeadLettered(WorkDeadLettered record, bool isOwn)
    {
        if (!isOwn && record.Attempts < AttemptsOf(record.Id)) return;
        var entry = GetOrAdd(record.Id);
        // Keep the original failure reason if this record only says that the partition's owner lacks the message.
        if (!entry.IsDead || record.Reason != OwnerLacksMessage) Describe(entry, record.Reason, record.Attempts);
        entry.SuspectedAt = record.IsSuspected ? context.Now : null;
        entry.ReplicateAt = context.Now + (isOwn ? 0 : ReplicationTurnMs);
        if (isOwn) (entry.IsValueStale, entry.ReplicationAttempts, entry.HasFailedHere) = (true, 0, true);
        MarkDead(entry);
        Copy(entry);
    }

    /// <summary>
    /// Records the position and payload of a dead-lettered message that was found while reading the log.
    /// </summary>
    public void OnMessageFound(in LogEntry found)
    {
        var entry = _entries[found.Id];
        if (!entry.IsDead) MarkDead(entry);
        (entry.Position, entry.SequenceId) = (found.Position, found.SequenceId);
        if (!entry.HasCopy) entry.Payload ??= found.Payload;
        Copy(entry);
    }

    public void OnValue(ReplicatedDeadLetter value, string reason, int attempts, object payload)
    {
        var id = value.Id;
        if (context.Finished.Match(id, value.SequenceId))
        {
            ReportFinished(id);
            OnFinished(id, isOwn: false);
            _obsoleteValues[id] = context.Now + ReplicationTurnMs;
            return;
        }
        var entry = GetOrAdd(id);
        entry.SinceUnixMs = value.SinceUnixMs ?? entry.SinceUnixMs;
        entry.IsValueBehind = !entry.IsValueStale && attempts < AttemptsOf(id);
        if (entry.IsValueBehind)
        {
            entry.ReplicateAt = Math.Max(entry.ReplicateAt, context.Now + ReplicationTurnMs);
        }
        else if (!entry.IsValueStale)
        {
            entry.SuspectedAt = value.IsSuspected ? entry.SuspectedAt ?? context.Now : null;
            // The values of a large queue omit the exception details. Keep the details that this member already has.
            if (attempts != entry.Attempts || reason != DeadLetterReason.WithoutException(entry.Reason))
                Describe(entry, reason, attempts);
        }
        if (entry.SequenceId == id) entry.SequenceId = value.SequenceId;
        (entry.IsReplicated, entry.WasRefused) = (true, false);
        MarkDead(entry);
        if (!entry.HasCopy) entry.Payload ??= payload;
        Copy(entry);
    }

    public void OnReplicationRefused(MessageId id)
    {
        if (_entries.TryGetValue(id, out var entry)) entry.WasRefused = true;
    }

    public void OnValueRemoved(MessageId id)
    {
        _obsoleteValues.Remove(id);
        if (!_entries.TryGetValue(id, out var entry) || !entry.IsReplicated) return;
        // Wait before replicating the dead letter again. The removal of its replicated entry usually means that another
        // member has handled or discarded the message, and that the record saying so is about to arrive.
        (entry.IsReplicated, entry.ReplicateAt, entry.ReplicationAttempts) =
            (false, context.Now + ReplicationRetryMs, 0);
        _unsettled.Add(entry);
    }

    public void OnCopied(MessageId id, ulong? keyHash)
    {
        if (!_entries.TryGetValue(id, out var entry)) return;
        if (entry is { IsDead: true, HasCopy: false }) Count++;
        (entry.IsCopying, entry.HasCopy, entry.KeyHash, entry.Payload) = (false, true, keyHash, null);
        Copy(entry);
        if (entry.IsValueStale) Replicate(entry);
        CheckRetrySoon(id);
    }

    public void OnCopyFailed(MessageId id, bool isMissing)
    {
        if (!_entries.TryGetValue(id, out var entry)) return;
        (entry.IsCopying, entry.IsCopyCurrent) = (false, false);
        if (isMissing) entry.Position = null;
    }

    public void OnFinished(MessageId id, bool isOwn)
    {
        if (_requests.Count > 0) OnRequestOrMessageFinished(id);
        if (_entries.Count == 0 || !_entries.TryGetValue(id, out var entry)) return;
        if (entry.SequenceId.Low != 0) context.Finished.Add(entry.SequenceId);
        ReportFinished(id);
        Remove(entry);
        if (entry.HasCopy || entry.IsCopying) context.Driver.DeleteDeadLetterCopy(id);
        if (!entry.IsReplicated) return;
        if (isOwn) context.Driver.RemoveReplicatedDeadLetter(id);
        else _obsoleteValues[id] = context.Now + ReplicationTurnMs;
    }

    public void RemoveFinished()
    {
        var finished = _entries.Values.Where(entry => context.Finished.Match(entry.Id, entry.SequenceId))
            .Select(entry => entry.Id).Concat(_requests.Keys.Where(context.Finished.Contains));
        foreach (var id in finished.ToList()) OnFinished(id, isOwn: false);
    }

    /// <summary>Performs the pending copies, replications and removals.</summary>
    /// <param name="admittedUpTo">The log position before which every message has been queued or skipped.</param>
    public void Tick(long admittedUpTo)
    {
        if (context.Now < _nextSweepAt || _unsettled.Count + _obsoleteValues.Count == 0) return;
        _nextSweepAt = context.Now + SweepIntervalMs;
        foreach (var (id, at) in _obsoleteValues)
            if (context.Now >= at && _obsoleteValues.Remove(id)) context.Driver.RemoveReplicatedDeadLetter(id);
        foreach (var entry in _unsettled.ToList())
        {
            if (entry.NeedsClassification && !(entry.Position >= admittedUpTo))
            {
                // The store's dead-letter table can list messages that are still being retried. An entry restored
                // from it is a real dead letter only if its message is neither finished nor queued for delivery.
                entry.NeedsClassification = false;
                if (context.Finished.Contains(entry.Id)) OnFinished(entry.Id, isOwn: true);
                else if (context.Queues.Find(entry.Id) is null) MarkDead(entry);
                if (!_entries.ContainsKey(entry.Id)) continue;
            }
            Copy(entry);
            Replicate(entry);
            if (entry is { IsCopyCurrent: true, IsCopying: false, NeedsClassification: false, IsValueStale: false }
                && !entry.IsValueBehind && (entry.IsReplicated || !entry.IsDead)) _unsettled.Remove(entry);
            // Forget a dead letter whose payload never arrived. If the message arrives later, it is delivered again.
            else if (entry is { HasCopy: false, IsCopying: false, Position: null, Payload: null }
                && admittedUpTo >= entry.SeenAtPosition && context.Now - entry.CreatedAt >= context.Timeouts.StallMs)
                Remove(entry);
        }
    }

    /// <summary>
    /// The current end of the log. The message of a newly created entry can only be at or before this position.
    /// </summary>
    public long Head { get; set; }

    /// <summary>
    /// Makes all checkpoints list a finished dead letter under its id, if they have only its sequence id. The members'
    /// dead-letter tables hold no sequence ids, so a copy there would otherwise bring the dead letter back.
    /// </summary>
    private void ReportFinished(MessageId id)
    {
        if (!context.Finished.Add(id)) return;
        context.Records.AddCompleted(id);
        if (context.Queues.Find(id) is { } item) context.Queues.Close(item);
    }

    private TrackedDeadLetter GetOrAdd(MessageId id)
    {
        if (!_entries.TryGetValue(id, out var entry))
            _entries[id] = entry = new(id, context.Now, Head) { SinceUnixMs = context.Driver.UnixTimeMs };
        _unsettled.Add(entry);
        return entry;
    }

    private void Remove(TrackedDeadLetter entry)
    {
        _entries.Remove(entry.Id);
        _unsettled.Remove(entry);
        if (entry.IsDead) DeadCount--;
        if (entry is { IsDead: true, HasCopy: true }) Count--;
    }

    private static void Describe(TrackedDeadLetter entry, string reason, int attempts)
    {
        entry.IsCopyCurrent &= entry.Reason == reason && entry.Attempts == attempts;
        (entry.Reason, entry.Attempts) = (reason, attempts);
    }

    private void MarkDead(TrackedDeadLetter entry)
    {
        if (!entry.IsDead) (DeadCount, Count) = (DeadCount + 1, Count + (entry.HasCopy ? 1 : 0));
        (entry.IsDead, entry.NeedsClassification) = (true, false);
        _unsettled.Add(entry);
        CheckRetrySoon(entry.Id);
        if (context.Queues.Find(entry.Id) is not { IsDeadLetterRetry: false } item) return;
        (entry.Position, entry.SequenceId) = (item.LogPosition, item.SequenceId);
        if (!entry.HasCopy) entry.Payload ??= item.Payload;
        context.Queues.Close(item);
    }

    private void Copy(TrackedDeadLetter entry)
    {
        if (entry.IsCopyCurrent || entry.IsCopying || entry is { HasCopy: false, Payload: null, Position: null })
            return;
        (entry.IsCopying, entry.IsCopyCurrent) = (true, true);
        context.Driver.CopyDeadLetter(
            new DeadLetterWriteRequest(entry.Id, entry.Reason, entry.Attempts, entry.Payload, entry.Position)
            {
                HasFailedHere = entry.HasFailedHere,
            });
    }

    private void Replicate(TrackedDeadLetter entry)
    {
        if (entry is not { IsDead: true, HasCopy: true, IsCopyCurrent: true, IsCopying: false }
            || entry is { IsReplicated: true, IsValueStale: false, IsValueBehind: false }
            || context.Now < entry.ReplicateAt) return;
        (entry.IsValueStale, entry.IsValueBehind, entry.ReplicateAt) = (false, false, context.Now + ReplicationRetryMs);
        entry.ReplicationAttempts++;
        context.Driver.ReplicateDeadLetter(new(entry.Id, entry.SequenceId, entry.SuspectedAt is not null));
    }

    private sealed class TrackedDeadLetter(MessageId id, long createdAt, long seenAtPosition)
    {
        public MessageId Id { get; } = id;

        /// <inheritdoc cref="ReplicatedDeadLetter.SequenceId"/>
        public MessageId SequenceId { get; set; } = id;

        public long CreatedAt { get; } = createdAt;

        public long SeenAtPosition { get; } = seenAtPosition;

        /// <summary>
        /// When the message was first dead-lettered. The time comes from this node's dead-letter table, or from the
        /// copy of the dead letter that is replicated between nodes. If neither has supplied a time, this is when this
        /// member began to track the message.
        /// </summary>
        public long SinceUnixMs { get; set; }

        public string Reason { get; set; } = "";

        public int Attempts { get; set; }

        /// <summary>The attempts before an operator's last retry, which restarts the automatic backoff.</summary>
        public int AttemptsBeforeRequest { get; set; }

        /// <summary>
        /// True if the message is dead-lettered. False if it is listed as failing but is still being retried.
        /// </summary>
        public bool IsDead { get; set; }

        /// <inheritdoc cref="DeadLetterWriteRequest.HasFailedHere"/>
        public bool HasFailedHere { get; set; }

        /// <summary>When this member learnt of the last failure; null unless it is retried automatically.</summary>
        public long? SuspectedAt { get; set; }

        /// <summary>
        /// Whether the entry was restored from the local table, and it is not yet known whether its message is
        /// dead-lettered or still being retried.
        /// </summary>
        public bool NeedsClassification { get; set; }

        /// <summary>The message's payload, held in memory until it has been written to this node's store.</summary>
        public object? Payload { get; set; }

        public long? Position { get; set; }

        public ulong? KeyHash { get; set; }

        public bool HasCopy { get; set; }

        public bool IsCopying { get; set; }

        /// <summary>
        /// Whether the local table has the current failure reason and attempt count, or a write of them is in progress.
        /// </summary>
        public bool IsCopyCurrent { get; set; }

        public bool IsReplicated { get; set; }

        /// <summary>Whether a limit has kept the dead letter from being replicated.</summary>
        public bool WasRefused { get; set; }

        /// <summary>
        /// Whether the replicated dead letter must be rewritten, because this member has a newer failure reason.
        /// </summary>
        public bool IsValueStale { get; set; }

        /// <summary>
        /// Whether the replicated dead letter counts fewer attempts than this member knows of. The last writer wins,
        /// even if it has missed a failure, so this member rewrites the value unless a current one arrives first.
        /// </summary>
        public bool IsValueBehind { get; set; }

        public long ReplicateAt { get; set; } = long.MinValue;

        public int ReplicationAttempts { get; set; }
    }
}

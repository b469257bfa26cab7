using FloodActors.Storage;

namespace FloodActors.Together.Groups;

/// <summary>
/// Lets postponed messages outlive log retention, and tracks when the group's messages are due. Every member copies a
/// postponed message, and the others of its ordering key, within its node's store. If the delay exceeds retention, the
/// owner also replicates the message as a keyed value, so that members with new stores get it without the log.
/// </summary>
/// <remarks>
/// Keyed values have a small quota and no order, so messages beyond the quota or with an ordering key have no replica.
/// They stay in the log for as long as retention allows. An owner that still lacks one dead-letters it when asked.
/// When the space for copies is full, the owner dead-letters each further message that the log will not keep.
/// </remarks>
internal sealed class PostponedMessageKeeper(
    GroupContext context, DeliveryAttemptTracker attempts, GroupDeadLetterTracker deadLetters,
    UnfinishedMessageLoader intake, RetryOrDeadLetterDecider decider)
{
    private const long SweepIntervalMs = 1_000;
    private const long SaveRetryMs = 5_000;
    private const long HandoverMs = 2_000;
    private const int MaxPendingSaves = 20_000;

    private const string NoRoomForCopy = "The space for postponed messages is full, so retention could have deleted "
        + "this message before it was due. Raise flood.store.keep-bytes, and retry the message.";

    private readonly Dictionary<MessageId, Copy> _copies = [];
    private readonly Dictionary<MessageId, (LogEntry Entry, AttemptRecord Attempt)> _replicas = [];
    private long _nextSweepAt = long.MinValue;
    private long _refusedAt = long.MinValue / 2;
    private int _pendingSaves;
    private long? _handoverEndsAt;

    /// <inheritdoc cref="GroupStatus.DueUnixMs"/>
    public long? DueUnixMs { get; private set; }

    /// <summary>The position from which the log is needed; null if every unfinished message needs it.</summary>
    public long? RetainFrom { get; private set; }

    /// <summary>Whether the store has recently refused a copy.</summary>
    public bool IsRefused => context.Now - _refusedAt < 2 * SaveRetryMs;

    /// <summary>Whether a message waits on this member for a delay that the handler requested.</summary>
    public bool IsAnyWaiting => context.Queues.Items.Any(
        item => item.State == WorkItemState.Delayed && attempts.Find(item.Id)?.State == AttemptState.Ended);

    private IPostponedMessageStore? Store => context.Driver.PostponedStore;

    /// <summary>Queues a message from its copy. Called at startup in log order, before the log is read.</summary>
    public void Restore(in LogEntry entry, AttemptRecord attempt)
    {
        _copies[entry.Id] = new Copy(entry.SequenceId) { Attempt = attempt, IsSaved = true };
        Admit(entry, attempt);
    }

    public void OnSaved(MessageId id, bool isSaved)
    {
        _pendingSaves--;
        if (!isSaved) _refusedAt = context.Now;
        if (!_copies.TryGetValue(id, out var copy)) return;
        if (isSaved) copy.IsSaved = true;
        else copy.Attempt = null;
    }

    public void OnReplica(in LogEntry entry, AttemptRecord attempt) => _replicas[entry.Id] = (entry, attempt);

    public void OnReplicaRemoved(MessageId id) => _replicas.Remove(id);

    /// <summary>Ends a message's delay early, unless the message has been delayed again since.</summary>
    public void Expedite(WorkItem item, long retryAt)
    {
        if (item.RetryAt == retryAt) context.Queues.Expedite(item);
    }

    /// <summary>Updates the copies, the replicas and the due times.</summary>
    /// <param name="view">The current partition assignment.</param>
    /// <param name="isFinal">Whether the member is about to stop, and so cannot wait for the next interval.</param>
    public void Tick(View? view, bool isFinal = false)
    {
        if ((context.Now < _nextSweepAt && !isFinal)
            || (!attempts.HasPostponed && _copies.Count + _replicas.Count == 0)) return;
        // A sweep visits every queued message, so a member that has read far ahead sweeps less often.
        _nextSweepAt = context.Now + (SweepIntervalMs * (1 + (context.Queues.Count / 100_000)));
        var isSettled = !intake.IsSyncing && !intake.IsReplaying;
        foreach (var (id, copy) in _copies)
            if (HasEnded(id, copy.SequenceId) && _copies.Remove(id)) Store!.Delete(id);
        foreach (var (id, (entry, attempt)) in _replicas)
        {
            if (HasEnded(id, entry.SequenceId) && _replicas.Remove(id)) Store!.RemoveReplica(id);
            else if (isSettled && !deadLetters.Contains(id) && context.Queues.Find(id) is null)
            {
                Admit(entry with { Position = intake.AdmittedUpTo }, attempt);
                // The payload cannot be read from the store until it has been copied.
                if (context.Queues.Find(id) is { Payload: null } item) context.Queues.KeepPayload(item, entry);
            }
        }
        DueUnixMs = intake.PendingSinceUnixMs;
        var (oldestNeeded, isAnyReleased) = (Math.Min(intake.AdmittedUpTo, deadLetters.OldestNeededPosition()), false);
        if (isSettled && Store is { IsFull: true })
        {
            foreach (var first in context.Queues.Items.Where(item => item.Previous is null).ToList())
                DeadLetterUncopied(first);
        }
        foreach (var item in context.Queues.Items)
        {
            if (item.Previous is null or { IsClosed: true }) SweepOrderingKey(item);
            if (NeedsLog(item)) oldestNeeded = Math.Min(oldestNeeded, item.Position);
            else isAnyReleased = true;
        }
        RetainFrom = isAnyReleased ? oldestNeeded : null;
        if (view is not null && isSettled) Share(view);
    }

    /// <summary>
    /// Asks the new owners of a leaving member's partitions about the messages that only copies hold. Returns true
    /// while the member must stay, to supply the dead letters of those that an owner lacks. An owner that has a message
    /// does not reply, so the wait has a fixed limit.
    /// </summary>
    public bool ContinueHandover(View view)
    {
        if (context.Now >= (_handoverEndsAt ??= context.Now + HandoverMs)) return false;
        Share(view);
        return _copies.Keys.Any(id => context.Queues.Find(id) is { } item && IsOnlyInCopies(item));
    }

    /// <summary>Whether a message that only copies hold is long past its due time, so its owner may lack it.</summary>
    public bool IsOverdue(WorkItem item) =>
        !NeedsLog(item) && context.Driver.UnixTimeMs - item.DueUnixMs >= context.Timeouts.StallMs;

    private void Admit(in LogEntry entry, AttemptRecord attempt)
    {
        if (attempt.DelayMs > 0 && attempts.Find(entry.Id) is null) attempts.OnRecord(attempt);
        intake.Admit(entry);
    }

    private bool HasEnded(MessageId id, MessageId sequenceId) =>
        context.Finished.Match(id, sequenceId) || (deadLetters.Contains(id) && deadLetters.HasCopyOf(id));

    // The offset passes a message shortly before retention would delete it, which would otherwise report a loss.
    private bool NeedsLog(WorkItem item) => _copies.GetValueOrDefault(item.Id) is not { IsSaved: true }
        || !(_replicas.ContainsKey(item.Id) || item.Position < Store!.LogStart
            || context.Driver.UnixTimeMs - item.ReceivedUnixMs >= context.Timeouts.KeepUnhandledMs * 0.75);

    private bool IsOnlyInCopies(WorkItem item) => !NeedsLog(item) && !_replicas.ContainsKey(item.Id);

    /// <summary>Dead-letters the messages of one ordering key that have no copy and would outlast the log.</summary>
    private void DeadLetterUncopied(WorkItem first)
    {
        if (first is not { State: WorkItemState.Delayed, IsDeadLetterRetry: false } || !context.Queues.MayStart(first)
            || attempts.Find(first.Id) is not { Postponement.RetryAtUnixMs: var dueUnixMs } history
            || dueUnixMs <= context.Driver.UnixTimeMs) return;
        var isFarOff = dueUnixMs - context.Driver.UnixTimeMs >= context.Timeouts.KeepForMs;
        var retentionMs = Math.Max(context.Timeouts.KeepForMs, context.Timeouts.KeepUnhandledMs);
        for (WorkItem? item = first, next; item is not null; item = next)
        {
            next = item.Next;
            if (_copies.GetValueOrDefault(item.Id) is { IsSaved: true } or { Attempt: not null }
                || _replicas.ContainsKey(item.Id)) continue;
            // A message that has left the log can be saved only from memory.
            var isAtRisk = item.Position < Store!.LogStart ? item.Payload is not null
                : isFarOff || dueUnixMs - item.ReceivedUnixMs >= retentionMs;
            if (!isAtRisk) continue;
            var count = item == first ? history.Count : 0;
            if (!decider.TryDeadLetter(item, NoRoomForCopy, count, error: null, mayBeOutage: false)) return;
            if (item != first) continue;
            // The later messages of the key no longer wait for this one.
            for (; next is not null; next = next.Next) next.DueUnixMs = context.Driver.UnixTimeMs;
            return;
        }
    }

    private void SweepOrderingKey(WorkItem first)
    {
        var (blockedUntil, isPostponed) = (0L, false);
        for (var item = first; item is not null; item = item.Next)
        {
            var history = attempts.Find(item.Id);
            blockedUntil = Math.Max(blockedUntil, history?.Postponement?.RetryAtUnixMs ?? 0);
            item.DueUnixMs = Math.Max(item.DueUnixMs, blockedUntil);
            DueUnixMs = Math.Min(DueUnixMs!.Value, item.DueUnixMs);
            isPostponed |= history?.PostponedMs >= PostponedCopies.MinDelayMs;
        }
        // The dead-letter queue already has a copy of each message that is retried from it.
        if (!isPostponed || first.IsDeadLetterRetry || Store is null || context.Now - _refusedAt < SaveRetryMs) return;
        for (var item = first; item is not null && _pendingSaves < MaxPendingSaves; item = item.Next)
        {
            var attempt = attempts.Find(item.Id)?.Postponement ?? new(item.Id, 0, AttemptState.Ended, crashes: 0);
            if (!_copies.TryGetValue(item.Id, out var copy)) _copies[item.Id] = copy = new Copy(item.SequenceId);
            if (copy.Attempt is { } saved && (saved == attempt || attempt.DelayMs < PostponedCopies.MinDelayMs))
                continue;
            (copy.Attempt, copy.SharedWith) = (attempt, null);
            _pendingSaves++;
            Store.Save(item, attempt, after: item == first ? null : item.Previous!.Id);
        }
    }

    /// <summary>Replicates this member's messages, and asks each new owner about those that the log may lack.</summary>
    private void Share(View view)
    {
        var queries = new List<(ulong Owner, MessageId Id)>();
        foreach (var (id, copy) in _copies)
        {
            if (context.Queues.Find(id) is not { } item || copy.Attempt is not { } attempt) continue;
            var owner = view.OwnerOf(item.Partition).Id;
            if (copy.SharedWith == owner) continue;
            if (owner != context.Self.Id)
            {
                if (!IsOnlyInCopies(item)) continue;
                queries.Add((owner, id));
            }
            else if (!item.IsOrdered && _replicas.GetValueOrDefault(id).Attempt != attempt)
            {
                if (item.DueUnixMs - item.ReceivedUnixMs < context.Timeouts.KeepForMs && NeedsLog(item)) continue;
                Store!.Replicate(item, attempt);
            }
            copy.SharedWith = owner;
        }
        foreach (var owner in queries.GroupBy(query => query.Owner, query => query.Id))
            foreach (var ids in owner.Chunk(GroupRecordBatcher.MaxBatch))
                context.Outbox.Send(new OverdueMessagesQuery(owner.Key, ids));
    }

    private sealed class Copy(MessageId sequenceId)
    {
        public MessageId SequenceId { get; } = sequenceId;

        /// <summary>The state that is saved or being saved; null if the copy must be written.</summary>
        public AttemptRecord? Attempt { get; set; }

        public bool IsSaved { get; set; }

        /// <summary>The owner for which <see cref="Share"/> has already handled the message.</summary>
        public ulong? SharedWith { get; set; }
    }
}

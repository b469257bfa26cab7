using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Lets postponed messages outlive log retention, and tracks when the group's messages are due. Every member copies a
/// postponed message, and those that wait behind it, within its node's store. If the delay exceeds <c>keep-for</c>, the
/// owner also replicates each as a keyed value, its mirror, so that members with new stores get it without the log.
/// </summary>
/// <remarks>
/// <para>Keyed values have no order, so the mirrors of an ordering key carry a <see cref="WorkItem.Rank"/>. They also
/// have a small quota. The owner relocates each message beyond it to the end of the log before <c>keep-for</c> ends.
/// If retention still deletes such a message, an owner that lacks it dead-letters it when asked.</para>
/// <para>When the space for copies is full, the owner dead-letters each further message that will have passed
/// <c>keep-unhandled</c> when it is due, or that has left the log but is in memory.</para>
/// </remarks>
internal sealed partial class PostponedMessageKeeper(
    GroupContext context, DeliveryAttemptTracker attempts, GroupDeadLetterTracker deadLetters,
    UnfinishedMessageLoader loader, AttemptLifecycle lifecycle)
{
    private const long SweepIntervalMs = 1_000;
    private const long SaveRetryMs = 5_000;
    private const long ReplicateRetryMs = 15_000;
    private const long HandoverMs = 2_000;
    private const int MaxPendingSaves = 20_000;

    /// <summary>A new mirror waits this long for those of lower ranks, because a sync has no order.</summary>
    private const long EarlierRankWaitMs = 2_000;

    /// <summary>The part of a retention period after which a member acts, so that it is ahead of retention.</summary>
    private const double RetentionMargin = 0.75;

    private const string NoRoomForCopy = "The space for postponed messages is full, so retention could have deleted "
        + "this message before it was due. Raise flood.store.keep-bytes, and retry the message.";

    private readonly Dictionary<MessageId, Copy> _copies = [];
    private readonly Dictionary<MessageId, (LogEntry Entry, AttemptRecord Attempt)> _mirrors = [];
    private readonly HashSet<MessageId> _unplacedMirrors = [];
    private long _nextSweepAt = long.MinValue;
    private long _nextReplicateRetryAt = long.MinValue;
    private long _refusedAt = long.MinValue / 2;
    private int _pendingSaves;
    private long? _handoverEndsAt;

    /// <inheritdoc cref="GroupStatus.DueUnixMs"/>
    public long? DueUnixMs { get; private set; }

    /// <summary>The position from which the log is needed; null if every unfinished message needs it.</summary>
    public long? RetainFrom { get; private set; }

    /// <summary>Whether the store has recently refused a copy.</summary>
    public bool IsRefused => context.Now - _refusedAt < 2 * SaveRetryMs;

    private IPostponedMessageStore? Store => context.Driver.PostponedStore;

    /// <summary>
    /// Whether every queued message waits for a requested delay that lasts beyond the given time, on any member, or
    /// waits behind such a message.
    /// </summary>
    public bool AreAllDueAfter(long durationMs) => context.Queues.Items.All(item => item.Previous is not null
        || (attempts.Find(item.Id) is { State: AttemptState.Ended, Postponement: not null } history
            && (item.State == WorkItemState.Delayed ? item.RetryAt : history.InheritedRetryAt) - context.Now
                > durationMs));

    /// <summary>Queues a message from its copy. Called at startup in log order, before the log is read.</summary>
    public void Restore(in LogEntry entry, AttemptRecord attempt)
    {
        _copies[entry.Id] = new Copy(entry.SequenceId) { Attempt = attempt, Rank = entry.Rank, IsSaved = true };
        Admit(entry, attempt);
        if (entry.Rank > 0) context.Queues.SetRank(context.Queues.Find(entry.Id)!, entry.Rank);
    }

    public void OnSaved(MessageId id, bool isSaved)
    {
        _pendingSaves--;
        if (!isSaved) _refusedAt = context.Now;
        if (!_copies.TryGetValue(id, out var copy)) return;
        if (isSaved) copy.IsSaved = true;
        else copy.Attempt = null;
    }

    /// <summary>Receives a mirror that any member has written.</summary>
    public void OnReplica(in LogEntry entry, AttemptRecord attempt)
    {
        _mirrors[entry.Id] = (entry, attempt);
        if (entry.Rank > 0) _unplacedMirrors.Add(entry.Id);
    }

    /// <summary>Forgets a mirror that was removed or has expired.</summary>
    public void OnReplicaRemoved(MessageId id)
    {
        _mirrors.Remove(id);
        // Mirror an unfinished message again. Its mirror expires early if the message ahead of it is postponed again.
        _copies.GetValueOrDefault(id)?.SharedWith = null;
    }

    /// <summary>Queues new mirrors ahead of the later messages of their keys. Called before any call starts.</summary>
    public void PlaceOrderedMirrors()
    {
        foreach (var id in _unplacedMirrors)
            if (_mirrors.TryGetValue(id, out var mirror)) AdmitMirror(mirror.Entry, mirror.Attempt);
        _unplacedMirrors.Clear();
    }

    /// <summary>Ends a message's delay early, unless the message has been delayed again since.</summary>
    public void Expedite(WorkItem item, long retryAt)
    {
        if (item.RetryAt == retryAt) context.Queues.Expedite(item);
    }

    /// <summary>Updates the copies, the mirrors and the due times.</summary>
    /// <param name="view">The current partition assignment.</param>
    /// <param name="isFinal">Whether the member is about to stop, and so cannot wait for the next interval.</param>
    public void Tick(View? view, bool isFinal = false)
    {
        if ((context.Now < _nextSweepAt && !isFinal)
            || (!attempts.HasPostponed && _copies.Count + _mirrors.Count == 0)) return;
        // A member that has read far ahead sweeps less often, because a sweep visits every queued message.
        _nextSweepAt = context.Now + (SweepIntervalMs * (1 + (context.Queues.Count / 100_000)));
        var isSettled = !loader.IsSyncing && !loader.IsReplaying;
        foreach (var (id, copy) in _copies)
            if (HasEnded(id, copy.SequenceId) && _copies.Remove(id)) Store!.Delete(id);
        foreach (var (id, (entry, attempt)) in _mirrors)
        {
            if (HasEnded(id, entry.SequenceId) && _mirrors.Remove(id)) Store!.RemoveReplica(id);
            else if (isSettled) AdmitMirror(entry, attempt);
        }
        DueUnixMs = loader.PendingSinceUnixMs;
        var (oldestNeeded, isAnyReleased) = (Math.Min(loader.AdmittedUpTo, context.OldestCancellation()), false);
        var lacksRoom = isSettled && Store is { IsFull: true };
        foreach (var item in context.Queues.Items)
        {
            if (item.Previous is null or { IsClosed: true }) SweepOrderingKey(item, lacksRoom);
            var needsLog = NeedsLog(item);
            if (needsLog) oldestNeeded = Math.Min(oldestNeeded, item.LogPosition);
            isAnyReleased |= !needsLog || item.Relocation is not null;
        }
        RetainFrom = isAnyReleased ? Math.Min(oldestNeeded, deadLetters.OldestNeededPosition()) : null;
        if (view is null || !isSettled) return;
        Share(view);
        if (!isFinal) Relocate(view);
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

    /// <summary>
    /// Whether a message is long past its due time, and its owner may lack it. That applies if only copies hold the
    /// message, or a relocation.
    /// </summary>
    public bool IsOverdue(WorkItem item) => (!NeedsLog(item) || item.Relocation is not null)
        && context.Driver.UnixTimeMs - item.DueUnixMs >= context.Timeouts.StallMs;

    /// <summary>Whether a member without a copy of the message may lack it.</summary>
    public bool IsOnlyInCopies(WorkItem item) => !NeedsLog(item) && !_mirrors.ContainsKey(item.Id);

    private void Admit(in LogEntry entry, AttemptRecord attempt)
    {
        if (attempt.DelayMs > 0 && attempts.Find(entry.Id) is null) attempts.OnRecord(attempt);
        loader.Admit(entry);
    }

    private void AdmitMirror(in LogEntry entry, AttemptRecord attempt)
    {
        if (context.Finished.Match(entry.Id, entry.SequenceId) || deadLetters.Contains(entry.Id)) return;
        var isNew = context.Queues.Find(entry.Id) is null;
        if (isNew) Admit(entry with { Position = loader.AdmittedUpTo }, attempt);
        var item = context.Queues.Find(entry.Id)!;
        // Keep the payload in memory, because the store does not have it until it has been copied.
        if (isNew && item.Payload is null) context.Queues.KeepPayload(item, entry);
        if (entry.Rank > 0) context.Queues.SetRank(item, entry.Rank);
        if (!isNew || entry.Rank <= 1 || attempts.Find(entry.Id) is not null) return;
        attempts.OnRecord(attempt);
        attempts.GetOrAdd(entry.Id).InheritedRetryAt = context.Now + EarlierRankWaitMs;
    }

    private bool HasEnded(MessageId id, MessageId sequenceId) =>
        context.Finished.Match(id, sequenceId) || (deadLetters.Contains(id) && deadLetters.HasCopyOf(id));

    // The offset passes a message shortly before retention would delete it, which would otherwise report a loss.
    private bool NeedsLog(WorkItem item) => _copies.GetValueOrDefault(item.Id) is not { IsSaved: true }
        || !(_mirrors.ContainsKey(item.Id) || item.LogPosition < Store!.LogStart
            || context.Driver.UnixTimeMs - (item.Relocation?.ReceivedUnixMs ?? item.ReceivedUnixMs)
                >= context.Timeouts.KeepUnhandledMs * RetentionMargin);

    /// <summary>Whether a message has no copy, and the log will not keep it until it is due.</summary>
    private bool OutlastsLog(WorkItem item, long dueUnixMs)
    {
        var (remainingMs, timeouts) = (dueUnixMs - context.Driver.UnixTimeMs, context.Timeouts);
        if (remainingMs <= 0 || _mirrors.ContainsKey(item.Id)
            || _copies.GetValueOrDefault(item.Id) is { IsSaved: true } or { Attempt: not null }) return false;
        // A message that has left the log can be saved only from memory.
        if (item.LogPosition < Store!.LogStart) return item.Payload is not null;
        return dueUnixMs - item.ReceivedUnixMs >= Math.Max(timeouts.KeepForMs, timeouts.KeepUnhandledMs);
    }

    /// <summary>Updates the due times of one ordering key's messages, and copies or dead-letters them.</summary>
    private void SweepOrderingKey(WorkItem first, bool lacksRoom)
    {
        var mayDeadLetter = lacksRoom && first is { State: WorkItemState.Delayed, IsDeadLetterRetry: false }
            && context.Queues.MayStart(first);
        var (blockedUntil, postponedMs) = (0L, 0.0);
        for (WorkItem? item = first, next; item is not null; item = next)
        {
            next = item.Next;
            var history = attempts.Find(item.Id);
            var dueUnixMs = Math.Max(blockedUntil, history?.Postponement?.RetryAtUnixMs ?? 0);
            if (mayDeadLetter && !first.IsClosed && OutlastsLog(item, dueUnixMs)
                && lifecycle.TryDeadLetter(item, NoRoomForCopy, history?.Count ?? 0, error: null, mayBeOutage: false))
                continue;
            // After the first message has become a dead letter, the others no longer wait for it.
            item.DueUnixMs = Math.Max(first.IsClosed ? context.Driver.UnixTimeMs : item.DueUnixMs, dueUnixMs);
            (blockedUntil, DueUnixMs) = (dueUnixMs, Math.Min(DueUnixMs!.Value, item.DueUnixMs));
            postponedMs = Math.Max(postponedMs, history?.PostponedMs ?? 0);
        }
        // A retried dead letter gets no copy, because the dead-letter queue already has one.
        if (postponedMs == 0 || first.IsDeadLetterRetry || first.IsClosed || Store is null
            || context.Now - _refusedAt < SaveRetryMs) return;
        var end = postponedMs < PostponedCopies.MinDelayMs ? first.Next : null;
        for (var item = first; item is not null && item != end && _pendingSaves < MaxPendingSaves; item = item.Next)
        {
            var attempt = attempts.Find(item.Id)?.Postponement ?? new(item.Id, 0, AttemptState.Ended, crashes: 0);
            if (!_copies.TryGetValue(item.Id, out var copy)) _copies[item.Id] = copy = new Copy(item.SequenceId);
            if (copy.Attempt is { } saved && copy.Rank == item.Rank
                && (saved == attempt || attempt.DelayMs < PostponedCopies.MinDelayMs)) continue;
            (copy.Attempt, copy.Rank, copy.SharedWith) = (attempt, item.Rank, null);
            _pendingSaves++;
            Store.Save(item, attempt, after: item == first ? null : item.Previous!.Id);
        }
    }

    /// <summary>Replicates this member's messages, and asks each new owner about those that the log may lack.</summary>
    private void Share(View view)
    {
        var queries = new List<(ulong Owner, MessageId Id)>();
        // Retry refused mirrors periodically. All groups share the quota, so room can appear at any time.
        var retriesMirrors = context.Now >= _nextReplicateRetryAt;
        if (retriesMirrors) _nextReplicateRetryAt = context.Now + ReplicateRetryMs;
        foreach (var (id, copy) in _copies)
        {
            if (context.Queues.Find(id) is not { } item || copy.Attempt is not { } attempt) continue;
            var owner = view.OwnerOf(item.Partition).Id;
            if (copy.SharedWith == owner && !(retriesMirrors && owner == context.Self.Id)) continue;
            if (owner != context.Self.Id)
            {
                if (!IsOnlyInCopies(item)) continue;
                queries.Add((owner, id));
            }
            else if (_mirrors.GetValueOrDefault(id).Attempt != attempt)
            {
                if (item.DueUnixMs - item.ReceivedUnixMs < context.Timeouts.KeepForMs && NeedsLog(item)) continue;
                // Only the front of a key's list has mirrors, so a mirror precedes every message that has none.
                if (item.Previous is { } previous && !_mirrors.ContainsKey(previous.Id)) continue;
                AssignRank(item);
                Store!.Replicate(item, attempt);
            }
            copy.SharedWith = owner;
        }
        foreach (var owner in queries.GroupBy(query => query.Owner, query => query.Id))
            foreach (var ids in owner.Chunk(GroupRecordBatcher.MaxBatch))
                context.Records.Send(new OverdueMessagesQuery(owner.Key, ids));
    }

    private static void AssignRank(WorkItem item)
    {
        if (item is { IsOrdered: true, Rank: 0 }) item.Rank = (item.Previous?.Rank ?? 0) + 1;
    }

    private sealed class Copy(MessageId sequenceId)
    {
        public MessageId SequenceId { get; } = sequenceId;

        /// <summary>The state that is saved or being saved; null if the copy must be written.</summary>
        public AttemptRecord? Attempt { get; set; }

        /// <summary>The <see cref="WorkItem.Rank"/> that is saved or being saved.</summary>
        public int Rank { get; set; }

        public bool IsSaved { get; set; }

        public bool IsTooLargeToRelocate { get; set; }

        /// <summary>The earliest time of the next attempt to relocate the message.</summary>
        public long RelocateAt { get; set; } = long.MinValue;

        /// <summary>The owner for which <see cref="Share"/> has already handled the message.</summary>
        public ulong? SharedWith { get; set; }
    }
}

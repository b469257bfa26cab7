using FloodActors.Durability;
using FloodActors.Log;
using FloodActors.Scheduling;
using FloodActors.Storage;

namespace FloodActors.Nodes;

/// <summary>Schedules store writes, and completes the appends that wait for durability.</summary>
/// <remarks>
/// This is group commit: one write is in flight at a time and the next accumulates meanwhile, so batches grow with the
/// load.
/// </remarks>
/// <param name="node">The node.</param>
/// <param name="hasOtherNodes">Returns whether the node dials or expects other nodes.</param>
internal sealed class StoreWriteScheduler(NodeServices node, Func<bool> hasOtherNodes)
{
    /// <summary>The normal interval between writes.</summary>
    internal const long WriteIntervalMs = 200;

    /// <summary>The interval between writes while a durable subscriber waits for them.</summary>
    internal const long ShortWriteIntervalMs = 10;

    private static readonly FloodRejection Failed = new(
        RejectReason.StoreFailed,
        "Store writes are failing on this node, and flood.store.on-failure is refuse: see the event StoreFailed.");

    /// <summary>
    /// Once the unwritten changes reach this many bytes, they are written without waiting for the write interval.
    /// </summary>
    internal const long ImmediateWriteBytes = 1 << 20;

    /// <summary>
    /// The interval for committing subscriber offsets. Messages handled in the last second may be redelivered.
    /// </summary>
    internal const long OffsetCommitIntervalMs = 800;

    /// <summary>
    /// The fsync interval, which bounds what a power cut can lose when no append waits for durability.
    /// </summary>
    internal const long SyncIntervalMs = 1000;

    /// <summary>The write interval of an idle node, which lets the store apply retention.</summary>
    internal const long IdleWriteIntervalMs = 60_000;

    /// <summary>The delay before a failed write is retried.</summary>
    internal const long RetryMs = 1000;

    // An extra timer for a store write that is due before the node's next periodic tick.
    private readonly Deadline _writeDeadline = node.State.Deadlines.AddPrecise();
    private readonly List<AppendAwaitingDurability> _waiters = [];
    private readonly ExpectedPeerCopyCounter? _expectedPeers = node.Settings.AloneAfter > TimeSpan.Zero
        ? new ExpectedPeerCopyCounter((long)node.Settings.AloneAfter.TotalMilliseconds) : null;
    private WriteBatch? _writing;
    private long _overdueEnd = long.MinValue; // the position after the latest message that no peer confirmed in time
    private long _beganAt = -WriteIntervalMs;
    private long _syncedAt = -SyncIntervalMs;
    private long _fullWriteAt = -OffsetCommitIntervalMs;
    private long _retryAt;
    private long _nextTimeoutAt = long.MaxValue; // the earliest timeout of the waiting appends
    private long _copyAcksSeen;
    private bool _mayComplete;
    // How far the log and the keyed values had been written at the last check. The initial value matches no real
    // position, because data found in the store at startup is not durable until it has been fsynced.
    private (long Position, long KeyChange) _stored = (-1, -1);
    private bool _hasMoreToDelete = true; // the retention limits may have been lowered since the last run
    private bool _hasUnsyncedOffsets = true; // offsets are unsynced, possibly from an earlier incarnation

    /// <summary>
    /// True if a local append or a peer's <c>Sync</c> request is waiting for data to be fsynced to the store.
    /// </summary>
    public bool IsAwaited => _waiters.Count > 0 || node.Durability.Local.HasPendingSyncs;

    /// <summary>True if everything that can be stored has been written.</summary>
    public bool IsDone =>
        !node.State.StoredLog.HasStore || node.State.StoredLog.HasFailed
            || (_writing is null && node.Durability.WriteBuffer.IsEmpty);

    /// <summary>The number of messages that are not yet stored.</summary>
    public long UnstoredCount => node.State.Log.Next - node.State.StoredLog.Stored;

    /// <summary>The number of appends that wait for durability.</summary>
    public int Count => _waiters.Count;

    /// <summary>
    /// Completes an append once the message reaches the requested durability level, or the wait times out.
    /// </summary>
    public void CompleteWhenDurable(in AppendRequest request, Appended appended)
    {
        var until = request.Until!.Value;
        if (until.NeedsLinkedStore && !HasResponsiveStore()) until = DurabilityLevel.OnDisk;
        var (log, keys) = (node.State.Log, node.State.Keys);
        var (now, timeoutMs) = (node.At.Now, (long)until.Timeout.TotalMilliseconds);
        var peerTimeoutMs = (long?)until.PeerTimeout?.TotalMilliseconds ?? timeoutMs;
        _nextTimeoutAt = Math.Min(_nextTimeoutAt, now + peerTimeoutMs);
        var isUnstored = keys.Topics.IsUnstored(request.Header);
        _mayComplete |= !appended.IsNew || isUnstored || node.State.StoredLog.HasFailed;
        var message = new PendingPeerCopies(appended.Id, log.Next, request.HasKey ? keys.Changes : 0)
        {
            Size = request.Body.Length, IsKeyed = request.HasKey, IsDuplicate = !appended.IsNew && !request.HasKey,
            Header = request.Header, IsUnstored = isUnstored, EndsWhenRefused = until.EndsWhenRefused,
            RequiredCopies = until.Peers, OverdueAt = now + PeerCopySelector.WaitMsFor(peerTimeoutMs),
        };
        if (until.Peers > 0)
        {
            node.Durability.PeerCopies.Await(message);
            if (request.HasKey) node.State.ExpediteKeys();
        }
        _waiters.Add(new(request.Completion!, appended, message, now + timeoutMs, now + peerTimeoutMs));
        node.State.Shared.PendingWork |= PendingWork.Save;
    }

    /// <summary>Starts a write if one is due, and any reads that lagging readers need.</summary>
    public void Poll()
    {
        Write();
        Read();
    }

    private void Write()
    {
        var (state, now) = (node.State, node.At.Now);
        _writeDeadline.At = DeadlineRegistry.Never;
        if (_expectedPeers?.Observe(node.Links.UpCount, now) == true) _mayComplete = true;
        if (_waiters.Count > 0
            && (_mayComplete || _copyAcksSeen != node.Durability.PeerCopies.ResponseCount || now >= _nextTimeoutAt))
            CompleteWaiters();
        UpdateStoreBackpressure();
        if (!state.StoredLog.HasStore || _writing is not null) return;
        SkipUnstored();
        if (now < _retryAt) return;
        // Written data can still be lost in a power cut until it is synced.
        var isTime = now - _syncedAt >= SyncIntervalMs;
        var mustSync = (_hasUnsyncedOffsets && isTime)
            || (node.Durability.Local.Durable != (state.Log.Next, state.Keys.Changes) && (IsAwaited || isTime));
        // Write even without new data: a write applies retention, and detects that a failed store has recovered.
        var isWhole = now - _fullWriteAt >= OffsetCommitIntervalMs || node.IsLeaving
            || node.Durability.WriteBuffer.NeedsFullBatch;
        var isEmpty = isWhole ? node.Durability.WriteBuffer.IsEmpty : !node.Durability.WriteBuffer.HasUrgentChanges;
        if (isEmpty && !mustSync && !state.StoredLog.HasFailed && !_hasMoreToDelete
            && now - _beganAt < IdleWriteIntervalMs) return;
        var isUrgent = IsAwaited || node.IsLeaving || node.Durability.WriteBuffer.Bytes >= ImmediateWriteBytes;
        var dueAt = _beganAt + (state.Subscribers.AnyAwaitsStore ? ShortWriteIntervalMs : WriteIntervalMs);
        if (!isUrgent && now < dueAt)
        {
            if (dueAt < _beganAt + WriteIntervalMs) _writeDeadline.At = dueAt;
            return;
        }
        _beganAt = now;
        if (mustSync) _syncedAt = now;
        if (isWhole) _fullWriteAt = now;
        _writing = node.Durability.WriteBuffer.BuildBatch(node.At, isWhole) with
        {
            RequiresSync = mustSync,
            AwaitsGroups =
                state.Keys.GroupChanges != state.StoredLog.CoveredGroupChanges || state.StoreCopy.SyncedLogEnd == 0,
            Unfinished = state.Backlogs.Unfinished,
            AgeClock = state.StoredLog.Ages.TakeSnapshot(state.Shared.UptimeMs, isFinal: false),
        };
        node.Driver.Write(_writing);
    }

    /// <summary>
    /// Starts the queued store reads for messages that lagging readers need but that have been evicted from memory.
    /// </summary>
    public void Read()
    {
        var asked = node.State.StoredLog.PendingReads;
        foreach (var range in asked) node.Driver.Read(range);
        asked.Clear();
    }

    /// <summary>Handles the result of a store operation.</summary>
    public void On(StoreResponse answer)
    {
        switch (answer)
        {
            case StoreResponse.Written written: OnWritten(written.State); break;
            case StoreResponse.Failed failed: OnFailed(failed.Reason); break;
            case StoreResponse.Read read:
                node.State.StoredLog.IsUnreadable = read.Page is null;
                node.State.StoredLog.SetPublishTimes(read.Page?.Messages ?? [], node.State.Shared.UptimeMs);
                read.Request.OnPage(read.Request, node.State.StoredLog.Complete(read.Request, read.Page));
                break;
        }
        // Messages from peers may have been held back while the store was behind.
        var before = node.State.Log.Next;
        UpdateStoreBackpressure();
        node.State.Orderer.Continue(node.At);
        node.ReportReceivedFrom(before);
    }

    /// <summary>
    /// Returns the subscribers' resume points, the messages' ages, and the unwritten changes of a node that stops
    /// abruptly. The node does not learn whether the batch was written.
    /// </summary>
    public WriteBatch? FinalBatch()
    {
        if (!node.State.StoredLog.HasStore) return null;
        node.State.StoredLog.Ages.Tick(node.At, node.State.Log.Next);
        var points = node.State.Subscribers.EncodeResumePoints();
        return node.Durability.WriteBuffer.BuildBatch(node.At, isFull: true) with
        {
            ResumePoints = points, AwaitsGroups = true,
            SummarySnapshot = node.State.StoredLog.Summary?.TakeSnapshot(node.State.Log.Next, isFinal: true),
            AgeClock = node.State.StoredLog.Ages.TakeSnapshot(node.State.Shared.UptimeMs, isFinal: true),
        };
    }

    /// <summary>Fails all waiting appends because the node has stopped.</summary>
    public void FailAll(string why)
    {
        foreach (var waiter in _waiters) waiter.Answer.Abort(why);
        _waiters.Clear();
    }

    private void OnWritten(StoreExtentAndSize disk)
    {
        if (_writing is not { } written) return;
        _writing = null;
        var state = node.State;
        var missed = node.Durability.WriteBuffer.Lost;
        if (missed > 0)
        {
            node.Durability.Local.OnLost(node.Durability.WriteBuffer.LostBefore);
            state.Subscribers.Durable.OnLost(node.Durability.WriteBuffer.LostBefore);
        }
        node.Durability.WriteBuffer.OnSaved(written);
        _stored = (state.StoredLog.Stored, state.Keys.Unsaved.SavedUpTo);
        state.StoredLog.State = disk;
        state.Subscribers.Durable.OnDeleted(disk.Missed);
        _hasMoreToDelete = disk.HasMoreToDelete;
        if (state.StoredLog.HasFailed)
        {
            state.StoredLog.Failure = null;
            node.AppendRejection = null;
            // Report the messages that were never stored, including those that left memory during this write. From now
            // on, messages stay in memory until they are stored again.
            node.Raise(new StoreRecovered(missed + Math.Max(0, state.Log.First - state.StoredLog.Stored)));
        }
        _hasUnsyncedOffsets = !written.RequiresSync
            && (_hasUnsyncedOffsets || written.Subscribers.Count > 0);
        if (!written.RequiresSync) return;
        _mayComplete = true;
        // Advance the durable log position only once the store holds the epoch (the record that this run of the node
        // wrote to the log), because peers' replication checkpoints refer to that epoch.
        state.StoredLog.Durable = node.Durability.WriteBuffer.HasStored
            ? state.StoredLog.End : state.StoredLog.Epoch.First;
        node.Durability.Local.OnDurable(state.StoredLog.Stored, written.KeyWatermarks.Changes);
    }

    /// <summary>
    /// Handles a write that stored nothing. The write is retried, and the node continues in memory meanwhile.
    /// </summary>
    private void OnFailed(string reason)
    {
        if (_writing is null) return;
        (_writing, _mayComplete) = (null, true);
        _retryAt = node.At.Now + RetryMs;
        var storedLog = node.State.StoredLog;
        var isFirstFailure = !storedLog.HasFailed;
        storedLog.Failure = reason;
        if (node.Settings.StoreOnFailure == StoreFailurePolicy.Refuse) node.AppendRejection = Failed;
        if (isFirstFailure) node.Raise(new StoreFailed(reason));
    }

    /// <summary>
    /// Advances the stored position past messages that are configured not to be stored. The durable position passes
    /// them too, but <see cref="UnstoredMessageSet"/> keeps them from being confirmed.
    /// </summary>
    private void SkipUnstored()
    {
        var state = node.State;
        node.Durability.WriteBuffer.SkipUnstored();
        var stored = (state.StoredLog.Stored, state.Keys.Unsaved.SavedUpTo);
        if (stored != _stored && node.Durability.Local.Durable == _stored)
            node.Durability.Local.OnDurable(stored.Stored, stored.SavedUpTo);
        _stored = stored;
    }

    /// <summary>
    /// Whether a linked store may confirm a new message in time. A frozen peer, or one that is copying the store, has
    /// not even received the last overdue message. Without this test, it would delay every call by the whole timeout.
    /// </summary>
    private bool HasResponsiveStore()
    {
        foreach (var link in node.Links.All)
            if (link.Peer is { LogId: not 0 } peer && peer.Cursor.Acked >= _overdueEnd) return true;
        return false;
    }

    private void UpdateStoreBackpressure() => node.State.Orderer.IsPausedForStore = node.State.Retention.IsStoreBehind;

    /// <summary>Completes the waiting appends that have become durable or have timed out.</summary>
    private void CompleteWaiters()
    {
        (_mayComplete, _copyAcksSeen, _nextTimeoutAt) =
            (false, node.Durability.PeerCopies.ResponseCount, long.MaxValue);
        if (_waiters.RemoveAll(TryComplete) > 0) node.Durability.PeerCopies.RemoveCompleted();
        // On a node without a store, the scheduler only completes waiting appends, so it need not run when none remain.
        if (_waiters.Count == 0 && !node.State.StoredLog.HasStore) node.State.Shared.PendingWork &= ~PendingWork.Save;
    }

    private bool TryComplete(AppendAwaitingDurability waiter)
    {
        // Complete the append immediately while store writes are failing, instead of waiting for its timeout.
        var isOver = node.At.Now >= waiter.TimeoutAt || node.State.StoredLog.HasFailed;
        var (message, safe) = (waiter.Message, node.Durability.Local.Durable);
        var isHere = !message.IsUnstored && safe.Position >= message.Position && safe.KeyChange >= message.KeyChange
            && (!message.IsDuplicate || node.Durability.Local.Has(message.Id));
        var peers = message.CopyCount;
        var isRefused = message.EndsWhenRefused && message.IsRefusedByAll(node.State.Peers);
        var peersAwaitedUntil = peers >= message.RequiredCopies || isRefused
            ? long.MinValue : _expectedPeers?.ExpectsMoreUntil(peers, hasOtherNodes()) ?? long.MaxValue;
        peersAwaitedUntil = Math.Min(peersAwaitedUntil, waiter.PeerTimeoutAt);
        var awaitsPeers = node.At.Now < peersAwaitedUntil;
        if (((!isHere && !message.IsUnstored) || awaitsPeers) && !isOver)
        {
            _nextTimeoutAt = Math.Min(_nextTimeoutAt, waiter.TimeoutAt);
            if (awaitsPeers) _nextTimeoutAt = Math.Min(_nextTimeoutAt, peersAwaitedUntil);
            return false;
        }
        if (peers == 0 && node.At.Now >= waiter.PeerTimeoutAt
            && message is { RequiredCopies: > 0, IsKeyed: false, IsDuplicate: false })
            _overdueEnd = Math.Max(_overdueEnd, message.Position);
        message.IsCompleted = true;
        waiter.Answer.Complete(waiter.Appended with { IsOnDisk = isHere, PeerDisks = peers });
        return true;
    }

    /// <summary>An append that waits for durability.</summary>
    /// <param name="Answer">The caller's completion.</param>
    /// <param name="Appended">The result, without its durability fields.</param>
    /// <param name="Message">The message to be stored.</param>
    /// <param name="TimeoutAt">The timeout, in milliseconds of the monotonic clock.</param>
    /// <param name="PeerTimeoutAt">The time after which the append waits only for this node's store.</param>
    private sealed record AppendAwaitingDurability(
        ICompletion<AppendResult> Answer, Appended Appended, PendingPeerCopies Message, long TimeoutAt,
        long PeerTimeoutAt);
}

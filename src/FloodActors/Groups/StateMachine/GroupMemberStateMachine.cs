using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// The state machine of one member of a consumer group or singleton task. It makes every decision: joining, recovery,
/// ownership, scheduling, time-outs, retries, dead-lettering and stall reports. It has no clock, threads or sockets.
/// <c>GroupRunner</c> drives it in production, and the group simulator drives it under virtual time.
/// </summary>
/// <remarks>
/// The class is not thread-safe. The driver first passes the current time to <see cref="Advance"/>, then calls any
/// number of input methods, and then calls <see cref="Tick"/>. If there is no input, the driver still calls
/// <c>Advance</c> and <c>Tick</c> once <see cref="NextTickInMs"/> has elapsed. While handler calls run, it also calls
/// <see cref="SuperviseCalls"/> from a thread that the application cannot block.
/// </remarks>
internal sealed partial class GroupMemberStateMachine
{
    private const long BusyTickMs = 20;
    private const long IdleTickMs = 250;
    private const long RetainIntervalMs = 5_000;

    /// <summary>
    /// After this many failures to store the partition assignment, the member withdraws so that the others continue
    /// without it.
    /// </summary>
    private const int MaxViewFlushFailures = 3;

    private const long ViewFlushRetryMs = 1_000;

    private readonly GroupContext _context;
    private readonly GroupFailureDetector _detector;
    private readonly GroupCoordinator _coordinator;
    private readonly DeliveryAttemptTracker _attempts;
    private readonly GroupDeadLetterTracker _deadLetters;
    private readonly MessageOutcomeRecorder _outcomes;
    private readonly UnfinishedMessageLoader _loader;
    private readonly HandlerCircuitBreaker _breaker;
    private readonly SingletonFailureTracker _singleton;
    private readonly HandlerCallScheduler _calls;
    private readonly JobCanceller _canceller;
    private readonly WorkSharer _sharer;
    private readonly CheckpointPublisher _checkpoints;
    private readonly GroupStatusReporter _status;
    private readonly Func<bool> _hasReplacement;
    private readonly Func<ulong, bool> _mayOwnPartitions;
    private readonly Func<MessageId, bool> _isRunning;
    private long _joinWaitBeganAt;
    private (string? Rule, bool IsActive, GroupPause? Pause) _advertised;
    private (long Ticket, ViewId View)? _viewFlush;
    private ViewId? _storedView;
    private long _viewFlushAt = long.MinValue;
    private int _viewFlushFailures;
    private long _advancedAt;
    private long _retainedFrom = -1;
    private long _nextRetainAt = long.MinValue;
    private long? _abandonAt;
    private bool _hasWrittenFinalCheckpoint;

    public GroupMemberStateMachine(
        Member self, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, IGroupDriver driver,
        long now)
    {
        _context = new GroupContext(self, definition, policy, timeouts, driver) { Now = now };
        _joinWaitBeganAt = _advancedAt = _lastLinkedAt = _nextOverdueCheckAt = now;
        _detector = new GroupFailureDetector(_context);
        _coordinator = new GroupCoordinator(_context, _detector);
        _attempts = new DeliveryAttemptTracker(_context);
        _deadLetters = new GroupDeadLetterTracker(_context);
        _outcomes = new MessageOutcomeRecorder(_context, _deadLetters, _attempts);
        _loader = new UnfinishedMessageLoader(_context, TryDismiss);
        _breaker = new HandlerCircuitBreaker(_context, _attempts);
        _singleton = new SingletonFailureTracker(_context, _breaker);
        var lifecycle = new AttemptLifecycle(_context, _outcomes, _deadLetters, _attempts, _breaker);
        _calls = new HandlerCallScheduler(_context, _coordinator, _attempts, _breaker, lifecycle);
        _canceller = new JobCanceller(_context, _coordinator, _loader, _calls, lifecycle, _deadLetters);
        _checkpoints = new CheckpointPublisher(_context, _outcomes, _detector);
        Postponed = new PostponedMessageKeeper(_context, _attempts, _deadLetters, _loader, lifecycle);
        _sharer = new WorkSharer(_context, _detector, _coordinator, _loader, _calls, _breaker, _attempts, Postponed);
        _status = new GroupStatusReporter(
            _context, _detector, _coordinator, _loader, _calls, _breaker, _deadLetters, Postponed, _singleton);
        (_hasReplacement, _isRunning) = (_coordinator.HasReplacement, _calls.IsRunning);
        _mayOwnPartitions = _coordinator.MayOwnPartitions;
        // A singleton task (one that runs on one member at a time) is modelled as a single message in partition 0 that
        // is never finished.
        if (definition.IsSingleton) _context.Queues.Add(new WorkItem(default, long.MaxValue, keyHash: 0));
    }

    /// <summary>Takes the inputs that concern postponed messages.</summary>
    public PostponedMessageKeeper Postponed { get; }

    public bool HasJoined => _coordinator.HasJoined;

    /// <summary>Whether the member has left the group and has passed its last writes to the driver.</summary>
    public bool IsStopped => _status.IsStopped;

    /// <inheritdoc cref="GroupFailureDetector.HasMembersBeyondPresence"/>
    public bool HasMembersBeyondPresence => _detector.HasMembersBeyondPresence;

    public View? View => _coordinator.View;

    /// <summary>The position of the next message that the member expects in <see cref="OnLogEntry"/>.</summary>
    public long Head => _loader.Head;

    /// <summary>
    /// The log position from which a restarted member reads. It is written into every record; see
    /// <see cref="GroupMessageDto.ResumePosition"/>.
    /// </summary>
    public long ResumePosition => _checkpoints.ResumePosition;

    /// <summary>
    /// The log position of the current partition assignment. It is written into every record; see
    /// <see cref="GroupMessageDto.ViewPosition"/>.
    /// </summary>
    public long ViewPosition { get; private set; } = -1;

    /// <summary>
    /// The range of the log that the driver must read and pass to <see cref="OnBacklog"/>; null if the member needs no
    /// further messages now.
    /// </summary>
    public (long From, long Before, int MaxCount)? BacklogRequest =>
        _loader.BacklogRequest is { } from ? (from, _loader.Head, _loader.BacklogBatchSize) : null;

    /// <summary>Whether the member would keep messages that the driver passes to <see cref="OnPayloads"/>.</summary>
    public bool HasRoomForPayloads => _loader.HasRoomForPayloads;

    /// <inheritdoc cref="MemberTypePolicy.PassedOver"/>
    public long PassedOver => _context.Types.PassedOver;

    /// <inheritdoc cref="HandlerCallScheduler.Handled"/>
    public long Handled => _calls.Handled;

    /// <inheritdoc cref="HandlerCallScheduler.Failed"/>
    public long Failed => _calls.Failed;

    /// <summary>The operator's pause, which the driver adds to the member's advertisement.</summary>
    public GroupPause? Pause => _context.Pause;

    public GroupStatus Status => _status.Snapshot();

    /// <summary>The dead-lettered messages of which the node has a copy.</summary>
    public IEnumerable<MessageId> DeadLetterIds => _deadLetters.Ids;

    public long NextTickInMs
    {
        get
        {
            var isBusy = _context.Records.HasPending || _coordinator.IsWaiting || _coordinator.HasLeft;
            var untilRetry = _context.Queues.NextRetryAt - _context.Now ?? long.MaxValue;
            var untilSharing = _sharer.NextCheckAt - _context.Now ?? long.MaxValue;
            return Math.Clamp(Math.Min(untilRetry, untilSharing), 1, isBusy ? BusyTickMs : IdleTickMs);
        }
    }

    private long RetainPosition => Postponed.RetainFrom ?? ResumePosition;

    private bool HasOwnWork => _context.Queues.WithWork.Overlaps(_coordinator.Owned);

    /// <summary>
    /// Whether a handler slot is free, and a message further on in the log might fill it. With a quorum, a member
    /// without work has no lease, and so no startable partition.
    /// </summary>
    private bool IsStarved => _loader.Pending > 0 && _calls.HasRoom && !_calls.HasReadyWork && !_breaker.IsOpen
        && !_context.IsPaused && !(HasOwnWork ? _context.Queues.Startable : _coordinator.Owned).IsEmpty();

    /// <summary>Whether no call runs, and every unfinished message is paused or postponed beyond a time.</summary>
    public bool IsIdleFor(long durationMs) => _calls.Count == 0 && !_deadLetters.HasPendingWrites
        && (_context.IsPaused || (_loader.Pending == 0 && Postponed.AreAllDueAfter(durationMs)));

    /// <summary>
    /// Lets each failed message be retried at once, and closes the circuit breaker so that delivery resumes. A message
    /// whose handler has asked for a delay keeps that delay.
    /// </summary>
    public void SkipBackoff()
    {
        if (_breaker.IsOpen) _breaker.OnIdle();
        foreach (var item in _context.Queues.Items)
            if (_attempts.Find(item.Id) is { State: AttemptState.Failed }) _context.Queues.Expedite(item);
    }

    public void Advance(long now)
    {
        AdvanceClock(now);
        var gap = _context.Now - _advancedAt;
        _advancedAt = _context.Now;
        if (gap < _context.Timeouts.FreezeMs) return;
        _joinWaitBeganAt = _lastLinkedAt = _context.Now;
        _detector.RestartTimeouts();
        _coordinator.OnThawed(gap);
    }

    /// <summary>
    /// Cancels the calls whose lease or timeout has expired, even if the driver's inputs are stalled, as they are when
    /// the thread pool is starved. Nothing starts here, and <see cref="Advance"/> still treats the gap as a freeze.
    /// </summary>
    public void SuperviseCalls(long now)
    {
        AdvanceClock(now);
        _calls.Supervise();
        // Without a quorum there is no lease, but the other members take a singleton task over after this much silence.
        if (_context.Definition.IsSingleton && now - _advancedAt >= _context.Timeouts.HeartbeatTimeoutMs
            && _coordinator.HasReplacement())
            _calls.CancelAll();
    }

    public void Tick()
    {
        if (IsStopped) return;
        if (_detector.Tick(HasJoined)) _coordinator.OnReachableChanged();
        _loader.Tick(IsStarved);
        _coordinator.Tick(_loader.IsSyncing);
        if (HasJoined)
        {
            if (_coordinator.Quorum is not null) StoreView();
            if (!_loader.IsSyncing && !_loader.IsReplaying) TickDeadLetters();
            if (!_coordinator.HasLeft) TickFailures();
            if (!_coordinator.HasLeft && _context.Types.Tick(_mayOwnPartitions)) _coordinator.OnStandby();
            Postponed.PlaceOrderedMirrors();
            _canceller.Tick();
            _calls.Tick();
            _sharer.Tick();
            Postponed.Tick(View);
            Advertise();
        }
        _context.Records.Tick();
        _status.Tick();
        if (_coordinator.HasLeft) TickLeaving();
        else if (HasJoined) TickCheckpoint();
    }

    /// <summary>
    /// Begins to leave the group. No new handler calls start, and the member stops when the running calls have ended.
    /// </summary>
    public void Leave()
    {
        if (!_coordinator.HasLeft) _coordinator.Leave();
    }

    /// <summary>Leaves the group and cancels the running calls, when the shutdown deadline has passed.</summary>
    public void CancelCalls()
    {
        Leave();
        _calls.CancelAll();
        _abandonAt ??= _context.Now + _context.Timeouts.HandoverGraceMs;
    }

    /// <summary>
    /// Returns whether a delayed call may still start, for example after a process freeze. If it may not, the driver
    /// must end the call as failed without invoking the handler.
    /// </summary>
    public bool ConfirmStart(MessageHandlerInvocation call) => _calls.ConfirmStart(call);

    public void OnCallEnded(MessageHandlerInvocation call, HandlerCallResult result)
    {
        if (_context.Definition.IsSingleton) _singleton.OnRoundEnded(call, result.Outcome);
        _calls.OnCallEnded(call, result);
    }

    public void OnFlushed(long ticket, bool isDurable)
    {
        _calls.OnFlushed(ticket);
        if (_viewFlush is not { } flush || flush.Ticket != ticket) return;
        (_viewFlush, _viewFlushFailures) = (null, isDurable ? 0 : _viewFlushFailures + 1);
        _status.IsStoreFailing = _viewFlushFailures >= MaxViewFlushFailures;
        if (isDurable) _coordinator.Quorum!.OnViewStored((_storedView = flush.View).Value);
        else _viewFlushAt = _context.Now + ViewFlushRetryMs;
    }

    public void RetryDeadLetters(IEnumerable<MessageId> ids) => _deadLetters.RequestRetry(ids);

    public void DiscardDeadLetters(IEnumerable<MessageId> ids)
    {
        foreach (var id in ids.Where(_deadLetters.HasCopyOf).ToList())
            _outcomes.Complete(id, id, new(MessageOutcomeKind.Discarded));
        _context.Records.SendPending();
    }

    private void AdvanceClock(long now)
    {
        if (now - _context.Now >= _context.Timeouts.FreezeMs) _calls.OnThawed(now - _context.Now);
        (_context.Now, _context.NowUnixMs) = (Math.Max(now, _context.Now), _context.Driver.UnixTimeMs);
    }

    /// <summary>
    /// Flushes the current partition assignment to the store. A member of the quorum may grant leases on partitions
    /// only after the flush, because a restart must not take it back to an older assignment.
    /// </summary>
    private void StoreView()
    {
        if (View is not { } view || view.Id == _storedView || _viewFlush?.View == view.Id
            || _context.Now < _viewFlushAt)
            return;
        _viewFlush = (_context.Records.Flush(), view.Id);
    }

    private void TickDeadLetters()
    {
        _deadLetters.Tick(
            _loader.Pending == 0 && _loader.AdmittedUpTo >= _loader.Head ? long.MaxValue : _loader.AdmittedUpTo);
        if (View is not { } view || _coordinator.HasLeft) return;
        if (_context.Policy.RetriesDeadLettersAfterSuccess && !_context.IsPaused)
            _deadLetters.RetrySuspects(_coordinator.Owned);
        _deadLetters.AdmitRetries(_loader.ConfirmedEnd, view, _isRunning);
        if (!_context.IsPaused) QueryOverdue(view);
    }

    private void TickFailures()
    {
        if (_context.IsPaused) _breaker.OnPaused();
        else if (_calls.Count == 0 && !HasOwnWork) _breaker.OnIdle();
        var areCallsStuck = _calls.IsStuck && (_context.IsOnStandby || _calls.HasReadyWork);
        if (_breaker.Tick(_hasReplacement, areCallsStuck, _calls.FailingForMs) && _context.IsOnStandby)
            _coordinator.OnStandby();
        if (_context.Definition.IsSingleton && View is { } view)
            _singleton.Tick(view.OwnerOf(0).Id, _calls.Oldest);
    }

    private void Advertise()
    {
        var definition = _context.Definition;
        var rule = _status.IsStoreFailing ? null
            : _context.DeclinesPartitions ? definition.StandbyRule : definition.Rule;
        if ((rule, _coordinator.IsActive, Pause) == _advertised) return;
        _advertised = (rule, _coordinator.IsActive, Pause);
        _context.Driver.Advertise(rule, _coordinator.IsActive);
    }

    private void TickCheckpoint()
    {
        if (_checkpoints.IsDue)
        {
            // Trim the set of finished message ids only when the backlog is empty. A message that is still to be loaded
            // from the log may be finished, and would be delivered again if its id were forgotten.
            if (_loader is { Pending: 0, IsSyncing: false, IsReplaying: false })
                _context.Finished.Ranges.Trim();
            _checkpoints.Write(Status, OldestNeededPosition(), isFinal: false, HasOwnWork);
        }
        if (_context.Now < _nextRetainAt || RetainPosition == _retainedFrom || _context.Definition.IsSingleton) return;
        (_retainedFrom, _nextRetainAt) = (RetainPosition, _context.Now + RetainIntervalMs);
        _context.Driver.RetainFrom(RetainPosition);
    }

    private void TickLeaving()
    {
        var isOverdue = _context.Now >= _abandonAt;
        if (_checkpoints.IsWriting || (!isOverdue && (_calls.Count > 0 || _deadLetters.HasPendingWrites))) return;
        if (HasJoined && !_hasWrittenFinalCheckpoint)
        {
            _hasWrittenFinalCheckpoint = true;
            Postponed.Tick(View, isFinal: true);
            _context.Records.SendPending();
            _checkpoints.Write(Status with { State = GroupState.Stopped }, OldestNeededPosition(), isFinal: true);
            return;
        }
        if (!isOverdue && View is { } view && _coordinator.HasReplacement() && Postponed.ContinueHandover(view)) return;
        _status.IsStopped = true;
        if (!HasJoined) return;
        if (!_context.Definition.IsSingleton) _context.Driver.RetainFrom(RetainPosition);
        // The flush writes a last log record, which stores the position from which a restarted member reads.
        _context.Records.Flush();
    }

    private long OldestNeededPosition()
    {
        var oldest = Math.Min(_loader.AdmittedUpTo, _deadLetters.OldestNeededPosition());
        foreach (var item in _context.Queues.Items) oldest = Math.Min(oldest, item.Position);
        return Math.Min(oldest, _context.OldestCancellation());
    }
}

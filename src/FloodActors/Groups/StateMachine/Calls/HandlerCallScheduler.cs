using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Decides when handler calls start, time out and are cancelled. <see cref="AttemptLifecycle"/> carries out the steps
/// before and after each call.
/// </summary>
internal sealed class HandlerCallScheduler(
    GroupContext context, GroupCoordinator coordinator, DeliveryAttemptTracker attempts, HandlerCircuitBreaker breaker,
    AttemptLifecycle lifecycle)
{
    /// <summary>
    /// No more calls start once the abandoned calls (timed out but still running) reach this multiple of the
    /// concurrency limit.
    /// </summary>
    private const int MaxAbandonedFactor = 4;

    private readonly List<MessageHandlerInvocation> _calls = []; // in the order in which they started
    private readonly List<MessageHandlerInvocation> _scratch = [];
    private readonly List<MessageHandlerInvocation> _abandoned = [];
    private long _sequence;
    private long _newestSuccess; // the sequence numbers of calls
    private long _newestUnsuccessful;
    private long _lastEndedAt;
    private long _supervisedAt = long.MinValue;

    public int Count => _calls.Count;

    /// <summary>The number of calls that have been started so far.</summary>
    public long Started => _sequence;

    /// <summary>The calls that have handled a message. The rounds of a singleton task do not count.</summary>
    public long Handled { get; private set; }

    /// <summary>The calls that have failed at a message or timed out.</summary>
    public long Failed { get; private set; }

    /// <summary>
    /// Whether the handler has failed, rejected or postponed a message, and no call that started later has succeeded.
    /// </summary>
    public bool IsTurningWorkAway => _newestUnsuccessful > _newestSuccess;

    /// <summary>
    /// The number of abandoned calls: calls that still run, but that the member no longer waits for, because they
    /// ignored their timeout or their job's cancellation. It is always 0 if the handler is an actor.
    /// </summary>
    public int AbandonedCount => context.Policy.CallsQueueInMailbox ? 0 : _abandoned.Count;

    /// <summary>
    /// A call that still runs although its job has been cancelled, and that the member no longer waits for; null if
    /// there is none.
    /// </summary>
    public MessageHandlerInvocation? IgnoringCancellation => _abandoned.Find(call => call.JobCancelledAt is not null);

    public MessageHandlerInvocation? Oldest => _calls.Count > 0 ? _calls[0] : null;

    public bool HasRoom =>
        _calls.Count < context.Policy.MaxConcurrency && !(Oldest?.RunsAlone ?? false) && !HasTooManyAbandoned;

    /// <summary>
    /// Whether no further handler call can start, and none has started or ended for twice <c>StallMs</c>. Calls that
    /// are within a configured timeout are not stuck, however long they take.
    /// </summary>
    public bool IsStuck => !HasRoom && !context.Definition.IsSingleton
        && (context.Policy.HandlerTimeoutMs is null || HasTooManyAbandoned)
        && context.Now - Math.Max(_lastEndedAt, _calls.Count > 0 ? _calls[^1].StartedAt : _lastEndedAt)
            >= 2 * context.Timeouts.StallMs;

    public bool HasReadyWork =>
        !context.IsPaused && (Queues.PeekFirstAttempt() ?? Queues.PeekRetry()) is not null;

    /// <summary>The suspected poison message that runs alone, or that waits for the running calls to end.</summary>
    public WorkItem? Isolated => Oldest is { RunsAlone: true } alone ? alone.Item
        : Oldest is not null && !breaker.IsOpen && NextReady() is { } next
            && attempts.Find(next.Id)?.WasInterrupted == true ? next : null;

    /// <summary>
    /// How long every handler call has failed; null if the last one succeeded. The time of the calls that are still
    /// running does not count, because they may succeed.
    /// </summary>
    public long? FailingForMs => (Oldest?.StartedAt ?? context.Now) - breaker.FailingSince;

    private bool HasTooManyAbandoned => AbandonedCount >= (long)MaxAbandonedFactor * context.Policy.MaxConcurrency;

    private PendingWorkQueues Queues => context.Queues;

    /// <summary>
    /// The calls whose messages a job status or a job list shows as running. These are the calls that the member waits
    /// for, and the calls that it no longer waits for but whose job has been cancelled. Calls whose messages are
    /// already finished or dead-lettered are left out.
    /// </summary>
    public IEnumerable<MessageHandlerInvocation> Running =>
        _calls.Concat(_abandoned.Where(call => call.JobCancelledAt is not null)).Where(call => !call.Item.IsClosed);

    public bool IsRunning(MessageId id) => _calls.Exists(call => call.Item.Id == id);

    /// <summary>
    /// Whether a cancelled message may still succeed, because a handler call for it has not ended. That call runs on
    /// this member, or on a reachable member that has reported that its handler ignores the cancellation.
    /// </summary>
    public bool MaySucceed(MessageId id) => IsRunning(id) || IsAbandoned(id)
        || (context.Cancellations.GetValueOrDefault(id).IgnoredBy is { } member && coordinator.CanReach(member));

    public void Tick()
    {
        if (_calls.Count > 0) Supervise();
        Queues.ReleaseDue(context.Now);
        var needsFlush = false;
        while (HasRoom && !context.Types.IsYielding && NextReady() is { } item)
        {
            if (context.Cancellations.ContainsKey(item.Id))
            {
                CancelWaiting(item);
                continue;
            }
            var history = attempts.Find(item.Id);
            if (history?.WasInterrupted == true && _calls.Count > 0) break;
            Queues.MarkInFlight(item);
            if (history is not null && lifecycle.TryRefuse(item, history, out var retryAt))
            {
                Release(item, retryAt);
                continue;
            }
            if (breaker.IsOpen) breaker.OnProbe(item.IsRetry);
            needsFlush |= Begin(item, history);
        }
        if (!needsFlush) return;
        var ticket = context.Records.Flush();
        foreach (var call in _calls)
            if (call.AwaitedFlush == 0) call.AwaitedFlush = ticket;
    }

    /// <summary>
    /// Starts the calls that were waiting for their attempt records to be flushed. They start even if the flush failed,
    /// because a failing store must not stop delivery.
    /// </summary>
    public void OnFlushed(long ticket)
    {
        foreach (var call in _calls.FindAll(call => call.AwaitedFlush == ticket))
        {
            call.AwaitedFlush = null;
            if (ConfirmStart(call)) Start(call);
            else End(call, new HandlerCallResult(HandlerCallOutcome.Failed));
        }
    }

    /// <summary>
    /// Returns whether a call whose start was delayed may still start. If not, it counts as cancelled.
    /// </summary>
    public bool ConfirmStart(MessageHandlerInvocation call)
    {
        call.IsCancelled |= call.Item.IsClosed || !Queues.MayStart(call.Item) || context.IsPaused
            || coordinator.Quorum?.Startable(context.Now).Contains(call.Item.Partition) == false;
        return !call.IsCancelled;
    }

    public void OnCallEnded(MessageHandlerInvocation call, HandlerCallResult result)
    {
        RestartLaterClocks(call);
        _lastEndedAt = context.Now;
        if (!context.Definition.IsSingleton && !result.IsDeclined) CountOutcome(call, result.Outcome);
        if (!call.IsAbandoned)
        {
            End(call, result);
            return;
        }
        _abandoned.Remove(call);
        if (result.Outcome == HandlerCallOutcome.Succeeded) lifecycle.OnLateSuccess(call);
        // The member stops waiting for (abandons) a call that ignores its timeout or its job's cancellation. This call
        // did not time out, so its job was cancelled, and the call has now ended without success. Record the message as
        // cancelled. That is safe even if another member now owns the message's partition, because no member attempts a
        // cancelled message again.
        else if (call is { TimedOutAt: null, Item.IsClosed: false } && !MaySucceed(call.Item.Id))
            lifecycle.OnCancelled(call.Item, call, result.Error);
    }

    /// <summary>Cancels all running calls, when the shutdown deadline has passed.</summary>
    public void CancelAll() => InterruptAll("this member is stopping");

    /// <summary>Fires the cancellation token of each handler call for a message whose job has been cancelled.</summary>
    public void CancelJob(MessageId id)
    {
        foreach (var call in _calls.Concat(_abandoned).Where(call => call.Item.Id == id))
        {
            (call.JobCancelledAt, call.IsCancelled) = (context.Now, true);
            // Call the driver even if a timeout or a shutdown has already fired the call's cancellation token. The
            // driver also notes that the job is cancelled, so that the handler's context.IsJobCancelled() returns true.
            if (call.AwaitedFlush is null) context.Driver.Cancel(call);
        }
    }

    /// <summary>
    /// Records a queued message as cancelled, after a request to cancel it. If an earlier handler call for the message
    /// still runs and may yet succeed, the message is instead delayed and checked again later.
    /// </summary>
    public void CancelWaiting(WorkItem item)
    {
        if (!MaySucceed(item.Id))
        {
            lifecycle.OnCancelled(item);
            return;
        }
        var checkAt = lifecycle.AwaitAbandonedCall(item);
        if (item.State != WorkItemState.Delayed) Queues.Delay(item, checkAt);
    }

    /// <summary>Extends the timeouts of running calls by the time for which the process was frozen.</summary>
    public void OnThawed(long gapMs)
    {
        foreach (var call in _calls) call.ClockStartedAt += gapMs;
    }

    /// <summary>Cancels the calls that have lost their partition or timed out, and abandons overdue ones.</summary>
    public void Supervise()
    {
        var (now, hasLostOwnership) = (context.Now, coordinator.HasLostOwnership);
        // This runs after every input, so skip the scan of all calls if nothing can have changed for any of them.
        if (now == _supervisedAt && !hasLostOwnership && !Queues.IsRunningClosed && !context.Definition.IsSingleton)
            return;
        _supervisedAt = now;
        if (hasLostOwnership) InterruptAll("this member has lost its partitions");
        _scratch.AddRange(_calls);
        foreach (var call in _scratch)
        {
            var partition = call.Item.Partition;
            // Cancel a singleton task's handler call when the task is paused or moves to another member, because the
            // call may never end by itself.
            var mustYield = context.Definition.IsSingleton
                && (context.IsPaused || !coordinator.Owned.Contains(partition)
                    || coordinator.IsSuperseded(partition));
            if (mustYield || call.Item.IsClosed) Cancel(call);
            if (call.AwaitedFlush is not null) continue;
            if (call is { TimedOutAt: null, JobCancelledAt: null }
                && now - call.ClockStartedAt >= context.Policy.HandlerTimeoutMs)
            {
                call.TimedOutAt = now;
                Cancel(call);
                RestartLaterClocks(call);
            }
            var grace = context.Policy.CallsQueueInMailbox ? 0 : context.Timeouts.CancellationGraceMs;
            if (!(now - call.TimedOutAt >= grace || now - call.JobCancelledAt >= context.Timeouts.CancellationGraceMs))
                continue;
            call.IsAbandoned = true;
            _abandoned.Add(call);
            if (call.TimedOutAt is null) context.Records.Send(new CancellationIgnored(call.Item.Id));
            End(call, new HandlerCallResult(HandlerCallOutcome.Failed, call.LastError));
        }
        _scratch.Clear();
    }

    private bool IsAbandoned(MessageId id) => _abandoned.Count > 0 && _abandoned.Exists(call => call.Item.Id == id);

    private void CountOutcome(MessageHandlerInvocation call, HandlerCallOutcome outcome)
    {
        if (outcome == HandlerCallOutcome.Succeeded) _newestSuccess = Math.Max(_newestSuccess, call.Sequence);
        else if (call is { JobCancelledAt: not null, TimedOutAt: null }) return;
        if (outcome is HandlerCallOutcome.Failed or HandlerCallOutcome.Rejected or HandlerCallOutcome.Postponed)
            _newestUnsuccessful = Math.Max(_newestUnsuccessful, call.Sequence);
        if (outcome == HandlerCallOutcome.Postponed) return;
        if (outcome == HandlerCallOutcome.Succeeded) Handled++;
        else if (!call.IsCancelled || call.TimedOutAt is not null) Failed++;
    }

    private WorkItem? NextReady()
    {
        if (context.IsPaused) return null;
        var (first, retry) = (Queues.PeekFirstAttempt(), Queues.PeekRetry());
        if (!breaker.IsOpen) return retry is null || first?.Position < retry.Position ? first : retry;
        if (first is not null && breaker.MayProbe(isRetry: false)) return breaker.ChooseProbe();
        if (first is not null && breaker.Allows(first)) return first;
        return retry is not null && breaker.MayProbe(isRetry: true) ? retry : null;
    }

    /// <summary>
    /// Creates a call and starts it. Returns true if the start is deferred until the attempt record has been flushed.
    /// </summary>
    private bool Begin(WorkItem item, AttemptHistory? history)
    {
        var call = lifecycle.Begin(item, history, coordinator.FencingTokenFor(item.Partition), ++_sequence);
        _calls.Add(call);
        if (call.IsRecorded) call.AwaitedFlush = 0;
        else Start(call);
        return call.IsRecorded;
    }

    private void Start(MessageHandlerInvocation call)
    {
        call.StartedAt = call.ClockStartedAt = context.Now;
        context.Driver.Start(call);
    }

    /// <summary>
    /// Cancels all handler calls, and logs their messages' ids with the reason, such as a shutdown. An interrupted call
    /// does not count towards its message's limit of attempts.
    /// </summary>
    private void InterruptAll(string reason)
    {
        if (!context.Definition.IsSingleton && InterruptionText.Of(_calls, reason) is { } text)
            context.Report(GroupDiagnosticEventKind.Interrupted, text);
        foreach (var call in _calls) Cancel(call);
    }

    private void Cancel(MessageHandlerInvocation call)
    {
        if (call.IsCancelled) return;
        call.IsCancelled = true;
        if (call.AwaitedFlush is null) context.Driver.Cancel(call);
    }

    private void RestartLaterClocks(MessageHandlerInvocation ended)
    {
        if (!context.Policy.CallsQueueInMailbox) return;
        // A call's timeout is not restarted if the handler actor has thrown on it, because its message has left the
        // mailbox.
        foreach (var call in _calls)
            if (call.Sequence > ended.Sequence && call.LastError is null) call.ClockStartedAt = context.Now;
    }

    private void End(MessageHandlerInvocation call, HandlerCallResult result)
    {
        _calls.Remove(call);
        Release(call.Item, lifecycle.End(call, result, maySucceedLate: IsAbandoned(call.Item.Id)));
    }

    private void Release(WorkItem item, long? retryAt)
    {
        item.IsRetry |= retryAt is not null && attempts.Find(item.Id) is not { Count: 0 };
        if (retryAt is { } at) attempts.Find(item.Id)?.NextTryUnixMs = context.Driver.UnixTimeMs + (at - context.Now);
        Queues.Release(item, retryAt);
        coordinator.OnCallEnded(item);
    }
}

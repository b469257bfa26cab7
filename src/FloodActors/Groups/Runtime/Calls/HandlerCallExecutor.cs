using System.Diagnostics;
using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Runs a group member's handler calls on dedicated threads, and cancels them. <see cref="AttemptLifecycle"/> makes the
/// decisions before and after each call, and this class reads the message and invokes the handler.
/// </summary>
internal sealed class HandlerCallExecutor(
    Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupHandler handler, MemberGate gate,
    MemberLogReader reader, GroupTelemetry telemetry, ILoggingAdapter log)
{
    /// <summary>
    /// If a handler call starts at least this long after the member requested it, the executor first asks the member to
    /// confirm the call, because the message's partition may have moved to another member meanwhile.
    /// </summary>
    private const long DelayedStartMs = 500;

    /// <summary>
    /// When a singleton task is paused, <see cref="Cancel"/> has another thread cancel the running call's token, and
    /// waits at most this long for that. The pause is thus confirmed to the operator only after the task has been told
    /// to stop. The member's lock is held during the wait.
    /// </summary>
    private const int CancellationWaitMs = 5_000;

    private static readonly AsyncLocal<MessageHandlerInvocation?> CurrentCall = new();

    // An actor's calls start one at a time, so that they reach its mailbox in order. Null for other handlers.
    private readonly Queue<Action>? _orderedStarts = policy.CallsQueueInMailbox ? new() : null;
    private readonly HashSet<MessageHandlerInvocation> _running = []; // guarded by the member's lock
    private readonly OutboxFences _fences = flood.Services.Fences;
    private readonly bool _isRecurringJob = handler.JobSchedule is not null;
    private readonly GroupNameDto _group = new(definition.Name, definition.Topic);
    private CallSupervisor? _supervisor;

    /// <summary>Whether the current code is running inside one of this member's handler calls.</summary>
    public bool IsInsideHandler
    {
        get
        {
            var current = CurrentCall.Value;
            lock (gate.Lock)
                return (_running.Count > 0 && handler.IsCurrent) || (current is not null && _running.Contains(current));
        }
    }

    /// <summary>Starts a call. The caller holds the member's lock.</summary>
    public void Start(MessageHandlerInvocation call)
    {
        call.DriverState = new CancellationTokenSource();
        _running.Add(call);
        if (_orderedStarts is null) HandlerThreadPool.Handlers.Post(() => Run(call));
        else HandlerThreadPool.Handlers.PostInOrder(_orderedStarts, () => Run(call));
        (_supervisor ??= new(gate, _running)).RequestSupervision();
    }

    /// <summary>Cancels a call. The caller holds the member's lock.</summary>
    public void Cancel(MessageHandlerInvocation call)
    {
        if (call.JobCancelledAt is not null) CancelledJobTokens.Add(SourceOf(call).Token);
        PostCancellation(call);
        // The member confirms a pause next, so the round's token must have fired by then. The handle is set before the
        // token's callbacks run, so this never waits for the application's code.
        if (!definition.IsSingleton || gate.Member.Pause is null) return;
        if (!SourceOf(call).Token.WaitHandle.WaitOne(CancellationWaitMs))
            log.Warning("The pause is confirmed although the task's cancellation still waits for its thread");
    }

    /// <summary>
    /// Cancels the handler calls that are still running when the member ends. The caller holds the member's lock.
    /// </summary>
    public void CancelAll()
    {
        if (!definition.IsSingleton && InterruptionText.Of(_running, "this member has ended") is { } text)
            log.Warning("{Text}", text);
        foreach (var call in _running) PostCancellation(call);
    }

    private static CancellationTokenSource SourceOf(MessageHandlerInvocation call) =>
        (CancellationTokenSource)call.DriverState!;

    /// <summary>Runs on a dedicated thread, without the member's lock.</summary>
    private void Run(MessageHandlerInvocation call)
    {
        if (!gate.IsClosed) _ = gate.Guard(RunAsync(call));
        else CancelledJobTokens.Remove(SourceOf(call).Token);
    }

    private async Task RunAsync(MessageHandlerInvocation call)
    {
        var (cancellation, started) = (SourceOf(call).Token, Stopwatch.GetTimestamp());
        HandlerCallResult result = default;
        // Read a test's clock before the call, because the test may advance it as soon as the handler has run.
        var testTime = gate.TestDelays?.Now;
        try
        {
            // Block on reading the message instead of awaiting it. The handler then starts on this dedicated thread,
            // and an actor handler receives its messages in order.
            var message = definition.IsSingleton ? null
                : call.Payload as FloodMessage ?? reader.ReadPayloadAsync(call.Item).GetAwaiter().GetResult();
            result = message is null && !definition.IsSingleton
                ? new HandlerCallResult(HandlerCallOutcome.Missing)
                : FindRefusal(message) ?? await InvokeAsync(message, call, cancellation).ConfigureAwait(false);
        }
        catch (FloodStoreException e)
        {
            result = new HandlerCallResult(HandlerCallOutcome.StoreFailed, e);
        }
        gate.Enter(member =>
        {
            _running.Remove(call);
            member.OnCallEnded(call, result);
            if (testTime is { } start && result.Error is RetryAfterException retry)
                gate.TestDelays!.Add(call.Item, PostponedCopies.DueAt(start, retry.Delay));
        });
        if (call.JobCancelledAt is not null) CancelledJobTokens.Remove(cancellation);
        // A timeout also cancels the token, but is a failure of the handler.
        var isCancelled = cancellation.IsCancellationRequested && call.TimedOutAt is null;
        if (!result.IsDeclined) telemetry.OnCallEnded(result.Outcome, isCancelled, Stopwatch.GetElapsedTime(started));
    }

    /// <summary>
    /// Asks the node's <see cref="IOutboxFence"/>s whether the handler may be called for a message, and returns null if
    /// so. Otherwise it returns the result to report instead of calling the handler: <c>Withheld</c> if another flood
    /// may be in charge of the message's outbox, or <c>Obsolete</c> if the message was already handled or cancelled.
    /// The method may block on a database query.
    /// </summary>
    private HandlerCallResult? FindRefusal(FloodMessage? message)
    {
        if (message is null || _fences.IsEmpty) return null;
        var verdict = _isRecurringJob && _fences.OfRecurringJobs!.IsExcluded ? FenceVerdict.Withhold
            : _fences.CheckAsync(MessageHeader.KeptRowOf(message.Header), new(_group, message.Appended))
                .AsTask().GetAwaiter().GetResult();
        return verdict == FenceVerdict.Deliver ? null
            : new(verdict == FenceVerdict.Withhold ? HandlerCallOutcome.Withheld : HandlerCallOutcome.Obsolete);
    }

    private async Task<HandlerCallResult> InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation)
    {
        try
        {
            if (message is not null && (call.Route ??= handler.RouteOf(message)).IsSibling)
                return new HandlerCallResult(HandlerCallOutcome.Sibling);
            var isConfirmed = Environment.TickCount64 - call.StartedAt < DelayedStartMs;
            if (!isConfirmed) gate.Enter(member => isConfirmed = member.ConfirmStart(call));
            if (!isConfirmed) return new HandlerCallResult(HandlerCallOutcome.Failed);
            CurrentCall.Value = call;
            await flood.CallHandlerAsync(
                message, call.Attempt, telemetry.SpanTags,
                static state => state.Handler.InvokeAsync(state.message, state.call, state.cancellation),
                (Handler: handler, message, call, cancellation)).ConfigureAwait(false);
            return new HandlerCallResult(HandlerCallOutcome.Succeeded);
        }
        // The handler is the application's code, and may throw anything.
        catch (Exception e)
        {
            return AttemptLifecycle.ResultOf(e, hasMessage: message is not null);
        }
    }

    /// <summary>
    /// Fires a call's token on a dedicated thread. <c>CancelAsync</c> would run its callbacks on the thread pool.
    /// </summary>
    private void PostCancellation(MessageHandlerInvocation call) => HandlerThreadPool.Cancellations.Post(() =>
    {
        try
        {
            SourceOf(call).Cancel();
        }
        catch (AggregateException e)
        {
            log.Error(e, "A callback on a handler's cancellation token has thrown an exception");
        }
    });
}

using System.Globalization;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Decides how each attempt at a message, or each run of a singleton task, starts and what its outcome means.
/// </summary>
/// <remarks>
/// The <see cref="HandlerCallScheduler"/> chooses a message, and takes it through these steps:
/// <list type="number">
/// <item><see cref="TryRefuse"/> dead-letters or delays the message if its history allows no attempt now.</item>
/// <item>
/// <see cref="Begin"/> creates the handler call. If the previous owner of the message's partition has crashed, the
/// attempt is recorded before the handler runs, so that a message which kills its process runs out of attempts.
/// </item>
/// <item>
/// The handler runs until it returns, or until the scheduler stops waiting for it (abandons the call). In production,
/// <c>HandlerCallExecutor</c> invokes the handler, through a <c>HandlerPipeline</c> if it is a hosted handler class.
/// </item>
/// <item><see cref="ResultOf"/> says what an exception of the handler means.</item>
/// <item><see cref="End"/> finishes, cancels, postpones, retries or dead-letters the message.</item>
/// </list>
/// </remarks>
internal sealed class AttemptLifecycle(
    GroupContext context, MessageOutcomeRecorder outcomes, GroupDeadLetterTracker deadLetters,
    DeliveryAttemptTracker attempts, HandlerCircuitBreaker breaker)
{
    /// <summary>A message that kills this many processes is dead-lettered, even with unlimited attempts.</summary>
    private const int MaxCrashes = 3;

    private const int MaxReasonLength = 2_000;

    /// <summary>
    /// The delay between two rounds of a singleton task, so that rounds that return at once do not spin a core.
    /// </summary>
    private const long SingletonRoundGapMs = 100;

    private const long StoreRetryMs = 1_000;

    private const long WithheldRetryMs = 2_000;

    /// <summary>
    /// The interval at which a message is checked again in two cases: while it waits for a member that has a handler
    /// for its type, and while it waits for an abandoned call to end. A call is abandoned when the member has stopped
    /// waiting for it, although the handler is still running.
    /// </summary>
    private const long HoldMs = 5_000;

    private DeliveryPolicy Policy => context.Policy;

    /// <summary>
    /// Dead-letters a message that must not be attempted again, or delays it if the dead-letter queue is full. Also
    /// delays a message for the rest of a retry delay that began on another member.
    /// </summary>
    public bool TryRefuse(WorkItem item, AttemptHistory history, out long? retryAt)
    {
        retryAt = null;
        if (history.State == AttemptState.StartedAlone)
            (history.Crashes, history.State) = (history.Crashes + 1, AttemptState.Started);
        var isExhausted = history.Count >= Policy.MaxAttempts;
        // Blame a crash on the message only if no other message was running at the time.
        var isRefused = history.WasInterrupted
            ? history.Crashes >= (isExhausted ? 1 : Policy.MaxAttempts is null ? MaxCrashes : int.MaxValue)
            : isExhausted;
        if (!isRefused)
        {
            (retryAt, history.InheritedRetryAt) = (history.InheritedRetryAt, null);
            return retryAt > context.Now;
        }
        var reason = history.WasInterrupted
            ? "The process died while it was handling this message."
            : history.Reason ?? "The attempts failed on another member; see its log.";
        if (!TryDeadLetter(item, reason, history.Count, error: null, mayBeOutage: !history.WasInterrupted))
            retryAt = context.Now + StoreRetryMs;
        return true;
    }

    /// <summary>
    /// Creates a handler call. If the message may have crashed a process before, the attempt is recorded in the log
    /// before the handler runs. A crash leaves no record of its own, so the attempt would otherwise not be counted.
    /// </summary>
    public MessageHandlerInvocation Begin(WorkItem item, AttemptHistory? history, long fencingToken, long sequence)
    {
        var runsAlone = history?.WasInterrupted == true;
        var call = new MessageHandlerInvocation(item, (history?.Count ?? 0) + 1, fencingToken)
        {
            IsRecorded = runsAlone || attempts.TakeRecordedStart(item), RunsAlone = runsAlone, Sequence = sequence,
            StartedAt = context.Now,
        };
        if (!call.IsRecorded) return call;
        history = attempts.GetOrAdd(item.Id);
        (history.Count, history.State) = (call.Attempt, runsAlone ? AttemptState.StartedAlone : AttemptState.Started);
        attempts.Publish(item.Id, history);
        return call;
    }

    /// <summary>
    /// Maps a handler's exception to a result. A singleton task has no message to dead-letter, so its
    /// <see cref="DeadLetterException"/> is an ordinary failure.
    /// </summary>
    public static HandlerCallResult ResultOf(Exception error, bool hasMessage) => error switch
    {
        RetryAfterException retry => new(HandlerCallOutcome.Postponed, error, (long)retry.Delay.TotalMilliseconds),
        DeadLetterException when hasMessage => new(HandlerCallOutcome.Rejected, error),
        UnreadableMessageException or UndecodablePayloadException => new(HandlerCallOutcome.Unreadable, error),
        _ => new(HandlerCallOutcome.Failed, error),
    };

    /// <summary>Returns the time of the next attempt, or null if the message needs no delay.</summary>
    /// <param name="call">The call, which has ended or is abandoned.</param>
    /// <param name="result">The call's result.</param>
    /// <param name="maySucceedLate">
    /// Whether this call, or an earlier one for the message, was abandoned but is still running.
    /// </param>
    public long? End(MessageHandlerInvocation call, HandlerCallResult result, bool maySucceedLate)
    {
        var item = call.Item;
        if (result.Outcome == HandlerCallOutcome.Succeeded) return OnSuccess(call);
        if (item.IsClosed) return null;
        if (context.Cancellations.ContainsKey(item.Id))
            return maySucceedLate ? AwaitAbandonedCall(item) : OnCancelled(item, call, result.Error);
        if (result.Outcome == HandlerCallOutcome.Missing) return OnMissing(item);
        if (result.Outcome == HandlerCallOutcome.Obsolete) return OnObsolete(item);
        if (result.Outcome == HandlerCallOutcome.Withheld) return OnWithheld(call);
        item.Route ??= call.Route;
        if (context.Types.TryHold(item)) return OnInconclusive(call, result) ?? context.Now + HoldMs;
        if (result.Outcome == HandlerCallOutcome.Sibling) return OnSibling(item);
        if (result.Outcome == HandlerCallOutcome.StoreFailed || (call.IsCancelled && call.TimedOutAt is null))
            return OnInconclusive(call, result);
        if (!result.CountsAsAttempt) return OnPostponed(call, result.RetryAfterMs);
        if (call.IsAbandoned && !context.Definition.IsSingleton)
            context.Driver.OnJobFailed(
                item.Id, item.Payload, $"{ReasonOf(call, result)} It has ignored its cancellation token.");
        // A failed message that will be replaced before its retry is not retried. Treat its failure as if the handler
        // had thrown DeadLetterException (Rejected), which dead-letters the message at once, and does not count towards
        // opening the circuit breaker.
        return OnFailure(
            call, IsSuperseded(call, result) ? result with { Outcome = HandlerCallOutcome.Rejected } : result);
    }

    /// <summary>
    /// Whether a message that replaces the failed one, such as a recurring job's next occurrence, is due before the
    /// failed one's retry. The result is false for an abandoned call, whose handler is still running. That handler may
    /// yet succeed, and dead-lettering its message would let the replacement run at the same time.
    /// </summary>
    private bool IsSuperseded(MessageHandlerInvocation call, HandlerCallResult result) =>
        !call.IsAbandoned && Policy.TimeUntilSuperseded?.Invoke(call)?.TotalMilliseconds
            <= (result.Outcome == HandlerCallOutcome.Postponed ? result.RetryAfterMs : DelayMs(call.Attempt));

    /// <summary>Counts a failed attempt, and then dead-letters the message or delays its next attempt.</summary>
    private long? OnFailure(MessageHandlerInvocation call, HandlerCallResult result)
    {
        var (item, history) = (call.Item, attempts.GetOrAdd(call.Item.Id));
        var reason = ReasonOf(call, result);
        var lastError = DeadLetterReason.Describe(reason, result.Error);
        var isRequested = result.Outcome is HandlerCallOutcome.Postponed or HandlerCallOutcome.Rejected;
        var isFirstFailureHere = !history.HasFailedHere;
        // Reset a singleton's backoff if the round ran for a while before it failed.
        var hasRecovered = context.Definition.IsSingleton && context.Now - call.StartedAt > DelayMs(history.Count + 1);
        (history.Count, history.Reason) = (hasRecovered ? 1 : Math.Max(history.Count, call.Attempt), lastError);
        (history.State, history.HasFailedHere) = (isRequested ? AttemptState.Ended : AttemptState.Failed, true);
        // An undecodable message is no sign of an outage, and a type that no member knows is no fault of this member.
        var isUnreadable = result is
            { Outcome: HandlerCallOutcome.Unreadable, Error: not UnreadableMessageException { IsCodecFailure: true } };
        if (!isRequested && !isUnreadable) breaker.OnFailure(item.Id, history, reason, result.Error);
        if (isUnreadable && (item.Route?.UnhandledType is not { } type || context.Types.IsReceivedElsewhere(type)))
            breaker.OnLocalFailure(item.Id, history, reason, result.Error);

        history.LastError = reason;
        DeliveryAttemptTracker.Describe(history, DeadLetterReason.DescribeInLines(reason, result.Error));
        var delay = result.Outcome == HandlerCallOutcome.Postponed ? result.RetryAfterMs : DelayMs(history.Count);
        if (!context.Definition.IsSingleton)
        {
            // With unlimited attempts, the count does not matter. Only a requested or long delay is worth a record.
            if (call.IsRecorded || isFirstFailureHere || Policy.MaxAttempts is not null || isRequested
                || delay > context.Timeouts.StallMs)
                attempts.Publish(item.Id, history, delay, hasFailed: true);
            var mayBeOutage = result.Outcome is HandlerCallOutcome.Failed or HandlerCallOutcome.Postponed;
            // An automatic retry of a dead letter has a single attempt.
            var isOnlyAttempt = deadLetters.AutomaticRetryOf(item.Id) is not null;
            if ((isOnlyAttempt || result.Outcome == HandlerCallOutcome.Rejected || history.Count >= Policy.MaxAttempts)
                && TryDeadLetter(item, reason, history.Count, result.Error, mayBeOutage, context.Now - call.StartedAt))
                return null;
        }
        if (result.Outcome != HandlerCallOutcome.Postponed && !isUnreadable)
        {
            var subject = context.Definition.IsSingleton ? "the task" : $"message {item.Id}";
            context.Report(
                GroupDiagnosticEventKind.AttemptFailed,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Attempt {history.Count} of {subject} failed; retrying in {delay / 1000.0} s: {reason}"),
                result.Error);
        }
        return context.Now + delay;
    }

    /// <summary>
    /// Completes the message of a call that succeeded after it was abandoned, so that the message does not run again.
    /// </summary>
    public void OnLateSuccess(MessageHandlerInvocation call) => OnSuccess(call);

    /// <summary>
    /// Finishes a cancelled message. The cancellation counts neither as a success nor as a failure of the handler.
    /// </summary>
    /// <param name="item">The message.</param>
    /// <param name="call">The call that the cancellation has ended; null if the message was waiting.</param>
    /// <param name="error">The call's exception, which is logged unless it only reports the cancellation.</param>
    public long? OnCancelled(WorkItem item, MessageHandlerInvocation? call = null, Exception? error = null)
    {
        context.Driver.OnJobCancelled(item.Id, item.Payload);
        outcomes.Complete(item.Id, item.SequenceId, new(MessageOutcomeKind.Cancelled, context.Now - call?.StartedAt));
        var thrown = error is null or OperationCanceledException ? ""
            : $". Its handler threw {error.GetType().Name}: {DeadLetterReason.Describe(error)}";
        context.Report(GroupDiagnosticEventKind.JobCancelled, $"Message {item.Id} is cancelled{thrown}");
        return null;
    }

    /// <summary>
    /// Handles a cancelled message whose handler is still running, although the member has abandoned the call. The
    /// message stays unfinished, because the call can still succeed, but later messages with the same ordering key no
    /// longer wait for it. Returns the time at which to check the message again.
    /// </summary>
    public long AwaitAbandonedCall(WorkItem item)
    {
        context.Queues.Unblock(item);
        return context.Now + HoldMs;
    }

    private long? OnSuccess(MessageHandlerInvocation call)
    {
        var item = call.Item;
        breaker.OnSuccess(item.Position, call.StartedAt);
        if (item.IsRetry) breaker.OnRecovered();
        deadLetters.OnSuccess(call.StartedAt);
        if (context.Definition.IsSingleton)
        {
            attempts.Remove(item.Id);
            return context.Now + SingletonRoundGapMs;
        }
        outcomes.Complete(item.Id, item.SequenceId, new(MessageOutcomeKind.Succeeded, context.Now - call.StartedAt));
        return null;
    }

    /// <summary>Delays a message without spending an attempt. The record lets the delay survive a handover.</summary>
    private long OnPostponed(MessageHandlerInvocation call, long delayMs)
    {
        var history = attempts.GetOrAdd(call.Item.Id);
        (history.Count, history.State) = (call.Attempt - 1, AttemptState.Ended);
        if (!context.Definition.IsSingleton) attempts.Publish(call.Item.Id, history, delayMs);
        return context.Now + Math.Max(delayMs, 1);
    }

    /// <summary>A sibling is neither a success nor a failure, because it says nothing about an outage.</summary>
    private long? OnSibling(WorkItem item)
    {
        var reason = item.IsHeld ? MemberTypePolicy.SuccessorStopped : context.Types.Conflict;
        if (!item.IsHeld && context.Types.TryPassOver(item.Route))
            outcomes.Complete(item.Id, item.SequenceId, new(MessageOutcomeKind.PassedOver));
        else if (!TryDeadLetter(item, reason!, count: 1, error: null, mayBeOutage: false))
            return context.Now + StoreRetryMs;
        return null;
    }

    /// <summary>
    /// Handles a call that never reached the handler, because another flood may hold the lease on the message's outbox.
    /// The attempt is not counted, and the message is tried again later. If the previous attempt ended in a crash
    /// (<c>RunsAlone</c>), the history keeps saying so. After a crash, the restarted process withholds the message
    /// until the dead process's lease expires, so clearing that state here would keep crashes from ever being counted.
    /// </summary>
    private long OnWithheld(MessageHandlerInvocation call)
    {
        if (TryUndoStart(call, call.RunsAlone ? AttemptState.Started : AttemptState.Ended) && !call.RunsAlone)
            attempts.ReturnRecordedStart(call.Item);
        return context.Now + WithheldRetryMs;
    }

    /// <summary>
    /// Finishes a message without calling the handler. The message's outbox row has been deleted, which means that
    /// another flood that shares the outbox's database has handled or cancelled the message. This member does not know
    /// which, so it records no outcome.
    /// </summary>
    private long? OnObsolete(WorkItem item)
    {
        outcomes.Complete(item.Id, item.SequenceId, outcome: null);
        return null;
    }

    private long? OnMissing(WorkItem item)
    {
        if (item.IsDeadLetterRetry)
        {
            deadLetters.DeclineRetry(item);
            return null;
        }
        context.Report(
            GroupDiagnosticEventKind.MessageLost,
            $"Retention deleted message {item.Id} at position {item.Position} before it was handled. It is lost unless "
            + "another member still has it. Raise or remove flood.store.keep-unhandled");
        outcomes.DeadLetter(item.Id, GroupDeadLetterTracker.OwnerLacksMessage, attempts: 1);
        return null;
    }

    /// <summary>The call was cancelled, or never reached the handler. It does not count as an attempt.</summary>
    private long? OnInconclusive(MessageHandlerInvocation call, HandlerCallResult result)
    {
        TryUndoStart(call, AttemptState.Ended);
        if (result.Outcome != HandlerCallOutcome.StoreFailed) return null;
        context.Report(
            GroupDiagnosticEventKind.AttemptFailed, $"Message {call.Item.Id} cannot be read from the store; retrying",
            result.Error);
        return context.Now + StoreRetryMs;
    }

    /// <summary>
    /// Reverts the attempt count that <see cref="Begin"/> has recorded in advance for a call, so that the call does not
    /// count as an attempt. Returns false if nothing was recorded in advance.
    /// </summary>
    private bool TryUndoStart(MessageHandlerInvocation call, AttemptState state)
    {
        if (!call.IsRecorded || attempts.Find(call.Item.Id) is not { } history) return false;
        (history.Count, history.State) = (call.Attempt - 1, state);
        attempts.Publish(call.Item.Id, history);
        return true;
    }

    /// <summary>Dead-letters a message. Returns false if the dead-letter queue is full.</summary>
    public bool TryDeadLetter(
        WorkItem item, string reason, int count, Exception? error, bool mayBeOutage, long? durationMs = null)
    {
        if (!item.IsDeadLetterRetry && Policy.KeptDeadLetters is { } kept) Evict(kept);
        if (deadLetters.IsFull && !item.IsDeadLetterRetry) return false;
        var retry = deadLetters.AutomaticRetryOf(item.Id);
        count += deadLetters.AttemptsOf(item.Id);
        var isSuspected = Policy.RetriesDeadLettersAfterSuccess && mayBeOutage && retry != RetryTrigger.Success;
        var text = $"Message {item.Id} is dead-lettered after {Plural.Count(count, "attempt")}: {reason}";
        context.Driver.Report(new(GroupDiagnosticEventKind.DeadLettered, text, error)
        {
            RepeatsWarning = item.Route?.UnhandledType is not null && error is UnreadableMessageException,
        });
        outcomes.DeadLetter(
            item.Id, DeadLetterReason.Encode(reason, error), Math.Max(count, 1), isSuspected, durationMs);
        return true;
    }

    /// <summary>Discards the oldest dead letters, so that the queue has room for one more.</summary>
    private void Evict(int kept)
    {
        if (deadLetters.FindOldestBeyond(kept - 1) is not [var oldest, ..] evicted) return;
        var text = $"The job keeps only its newest {kept} dead letters, so it discards {evicted.Count}, beginning "
            + $"with message {oldest}. Raise MaxDeadLetters to keep more";
        context.Driver.Report(new(GroupDiagnosticEventKind.DeadLetterEvicted, text) { Count = evicted.Count });
        foreach (var id in evicted) outcomes.Complete(id, id, new(MessageOutcomeKind.Discarded));
    }

    private long DelayMs(int failedAttempts) => (long)Policy.Backoff.DelayAfter(failedAttempts).TotalMilliseconds;

    private string ReasonOf(MessageHandlerInvocation call, HandlerCallResult result)
    {
        var reason = result.Reason;
        if (call.TimedOutAt is not null)
        {
            var limit = TimeSpan.FromMilliseconds(Policy.HandlerTimeoutMs!.Value);
            reason = !Policy.CallsQueueInMailbox ? $"The handler did not finish within {limit}."
                : result.Error is { } error ? $"The actor threw {error.GetType().Name} and did not reply: {reason}"
                : $"The actor did not reply within {limit}.";
        }
        return GroupMessageCodec.Truncate(reason, MaxReasonLength);
    }
}

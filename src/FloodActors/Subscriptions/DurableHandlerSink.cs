using Akka.Actor;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// Calls the handler of a durable subscription, one message at a time. Each message is retried until it succeeds or
/// moves to the dead-letter queue, as <see cref="HandlerRetryState"/> decides, so no message is skipped.
/// </summary>
internal sealed class DurableHandlerSink : SubscriberDeliverySink
{
    private const int TestClockPollMs = 20;

    /// <summary>A thousand years, which keeps every due time within the calendar.</summary>
    private const long MaxDelayMs = 365_000 * TimeSpan.MillisecondsPerDay;

    private readonly HandlerRetryState _retry;
    private HandlerInvoker _invoker;
    private volatile RequestedDelay? _delay; // null once the wait has ended
    private volatile TaskCompletionSource? _backoffSkipped;
    private bool _isCopied; // the store has been asked to copy the current message

    public DurableHandlerSink(HandlerInvoker invoker, SubscriptionFilter filter)
    {
        (_invoker, Filter) = (invoker, filter);
        _retry = new(Options.MaxAttempts, BackoffOf(Options), Options.RetryDeadLettersAfterSuccess);
    }

    /// <summary>Opens the on-disk attempt counter for a message. Set before delivery starts.</summary>
    public Func<FloodMessage, bool, DeliveryAttemptJournal.MessageAttemptCounter> Journal { get; set; } = null!;

    /// <summary>Counts a call that postponed its message.</summary>
    public Action? OnPostponed { get; set; }

    public override IActorRef? Watched => _invoker.Source as IActorRef;

    public override object Handler => _invoker.Source;

    private SubscriptionOptions Options => Filter!.Options;

    /// <summary>Whether delivery waits for a requested delay that outlasts the given time. Thread-safe.</summary>
    public bool IsPostponedBeyond(TimeSpan time) => _delay is { } delay && delay.DueAt - DateTime.UtcNow > time
        && !(_invoker.TestClock?.GetUtcNow() >= delay.DueByTestClock);

    /// <summary>Ends the current backoff, if there is one. Thread-safe.</summary>
    public void SkipBackoff() => _backoffSkipped?.TrySetResult();

    public override void TransferTo(SubscriberDeliverySink owner)
    {
        base.TransferTo(owner);
        _invoker = ((DurableHandlerSink)owner)._invoker;
        _retry.SetPolicy(Options.MaxAttempts, BackoffOf(Options), Options.RetryDeadLettersAfterSuccess);
    }

    public override void OnEvent(FloodEvent @event) => Filter!.OnEvent(@event);

    // A filtered message must not reach the retry logic, which would count it as a success and conclude that a failing
    // handler has recovered.
    protected override void OnFilteredOut(SubscriberDeliveryItem notice, bool isSibling) =>
        _retry.Skip(notice, Batch, isSibling);

    protected override void Deliver(SubscriberDeliveryItem notice, FloodMessage message) => Await(HandleAsync(notice));

    private async Task HandleAsync(SubscriberDeliveryItem notice)
    {
        var batch = Batch;
        _retry.Begin(notice, batch);
        _isCopied = false;
        DeliveryAttemptJournal.MessageAttemptCounter? entry = null;
        while (_retry.Next is { } message)
        {
            BeginCall();
            if (!ReferenceEquals(entry?.Message, message))
            {
                entry?.Remove();
                entry = Journal(message, _retry.IsRedelivery);
                if (entry.RemainingDelayMs is { } delayMs)
                {
                    _retry.ResumeAfterFailure(entry.Attempts, delayMs);
                    // The journal does not record who chose the delay, but no backoff has these values.
                    if (entry.Attempts == 0 || delayMs > _retry.NextWaitMs)
                        OnDelayRequested(message, TimeSpan.FromMilliseconds(delayMs), testTime: null);
                }
                // Dead-letter the message if it used up its attempts before the process restarted. Keep its attempt
                // count on disk until the dead letter is stored, because another crash would otherwise reset the count.
                else if (entry.Attempts > 0 && _retry.ResumeAfterCrash(batch, entry.Attempts, onStored: entry.Remove))
                {
                    entry = null;
                    continue;
                }
            }
            if (await StopsBeforeNextCallAsync().ConfigureAwait(false)) break;
            _delay = null;
            if (Options.MaxAttempts is not null) entry.RecordStart(_retry.Attempts + 1);
            // Read a test's clock before the call, because the test may advance it as soon as the handler has run.
            var testTime = _invoker.TestClock?.GetUtcNow();
            try
            {
                await _invoker.InvokeAsync(WithDecodedObject(message), _retry.Attempts + 1).ConfigureAwait(false);
                _retry.Succeeded(batch);
                HandledMessages++;
            }
            catch (Exception e) when (e is UnreadableMessageException or UndecodablePayloadException)
            {
                _retry.CannotRead(batch, e.Message);
                ReportUndecodable(message, e.Message);
            }
            catch (RetryAfterException e) when (!e.CountsAsAttempt)
            {
                _retry.Postponed(batch, FailureText.Of(e), ToMilliseconds(e.Delay));
                entry.RecordFailure(_retry.Attempts, _retry.WaitMs);
                OnDelayRequested(message, e.Delay, testTime);
                OnPostponed?.Invoke();
            }
            catch (DeadLetterException e)
            {
                _retry.FailedPermanently(batch, e.Message, e);
                OnFailed(e, message, isDeadLettered: true);
            }
            // The handler is application code and may throw any exception.
            catch (Exception e)
            {
                // End the subscription, so that a cancelled handler call is not retried. Nothing else stops delivery
                // when the node ends without a graceful shutdown.
                if (_invoker.IsAborted) _ = Close();
                // Before counting a cancellation as a failed attempt, wait to see whether the subscription stops. An
                // application that is shutting down often cancels its handlers just before it unsubscribes.
                var isCancelled = e is OperationCanceledException;
                if (await StopsDuringBackoffAsync(isCancelled ? _retry.NextWaitMs : 0).ConfigureAwait(false)) break;
                long? retryAfterMs = e is RetryAfterException retry ? ToMilliseconds(retry.Delay) : null;
                var isDeadLettered = _retry.Failed(batch, e.Message ?? "", hasWaited: isCancelled, retryAfterMs, e);
                if (!isDeadLettered) entry.RecordFailure(_retry.Attempts, _retry.WaitMs);
                if (!isDeadLettered && e is RetryAfterException requested)
                    OnDelayRequested(message, requested.Delay, testTime);
                OnFailed(e, message, isDeadLettered);
            }
        }
        WasAbandoned = _retry is { Next: not null, IsRetryingSuspect: false };
        if (WasAbandoned && (_retry.Attempts > 0 || entry?.RemainingDelayMs > 0)) entry?.Suspend(_retry.Attempts);
        else entry?.Remove();
    }

    private static Func<int, long> BackoffOf(SubscriptionOptions options) =>
        failures => ToMilliseconds(options.Backoff.DelayAfter(failures));

    private static long ToMilliseconds(TimeSpan delay) => (long)Math.Min(delay.TotalMilliseconds, MaxDelayMs);

    private void OnFailed(Exception e, FloodMessage message, bool isDeadLettered)
    {
        // The position lets an operator find the message with `flood log --from`. Keyed values have no position.
        var which = message.Position >= 0 ? $"{message.Id} at position {message.Position}" : $"{message.Id}";
        var consequence = isDeadLettered
            ? $"{which} was moved to the dead-letter queue"
            : $"attempt {_retry.Attempts} with {which}, the next one in {_retry.WaitMs / 1000.0:0.#} s";
        OnFailure(e, consequence, message);
    }

    /// <summary>Records when the message is due, and has the store copy it.</summary>
    private void OnDelayRequested(FloodMessage message, TimeSpan delay, DateTimeOffset? testTime)
    {
        var dueAt = DateTime.UtcNow.AddMilliseconds(_retry.WaitMs);
        _delay = new(dueAt, testTime is { } start ? PostponedCopies.DueAt(start, delay) : null);
        Batch.DueTicks = dueAt.Ticks;
        // Dead letters and keyed values already outlive retention.
        if (_isCopied || _retry.IsRedelivery || message.Position < 0) return;
        _isCopied = true;
        Batch.DeadLetterUpdates.Enqueue(new(message, DeadLetterCause.Failed, "", 0) { IsPostponement = true });
    }

    private async Task<bool> StopsBeforeNextCallAsync()
    {
        if (_delay is not { } delay) return await StopsDuringBackoffAsync(_retry.WaitMs).ConfigureAwait(false);
        if (delay.DueByTestClock is null) return await StopsWithinAsync(_retry.WaitMs).ConfigureAwait(false);
        while (!await StopsWithinAsync(TestClockPollMs).ConfigureAwait(false))
        {
            if (IsPostponedBeyond(TimeSpan.Zero)) continue;
            Batch.DueTicks = DateTime.UtcNow.Ticks;
            return false;
        }
        return true;
    }

    private Task<bool> StopsDuringBackoffAsync(long waitMs)
    {
        if (waitMs == 0) return StopsWithinAsync(waitMs);
        _backoffSkipped = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return StopsWithinAsync(waitMs, _backoffSkipped.Task);
    }

    private async Task<bool> StopsWithinAsync(long waitMs, Task? skipped = null)
    {
        var stopping = Stopping;
        // Stopping completes asynchronously, so check IsClosed too.
        if (IsClosed || stopping.IsCompleted) return true;
        var ending = skipped is null ? stopping : Task.WhenAny(stopping, skipped);
        // One timer cannot cover more than 24 days.
        for (; waitMs > 0; waitMs -= int.MaxValue)
        {
            var timer = Task.Delay((int)Math.Min(waitMs, int.MaxValue));
            if (await Task.WhenAny(timer, ending).ConfigureAwait(false) == ending) return stopping.IsCompleted;
        }
        return false;
    }

    private sealed record RequestedDelay(DateTime DueAt, DateTimeOffset? DueByTestClock);
}

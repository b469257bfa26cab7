namespace FloodActors.Subscriptions;

/// <summary>Decodes a message and passes it to the application. Every form of handler is adapted to this one.</summary>
/// <exception cref="UnreadableMessageException">The message cannot be decoded.</exception>
internal delegate Task MessageHandler(FloodMessage message, int attempt, CancellationToken cancellation);

/// <summary>
/// Calls a subscription's handler, one call at a time, in the publisher's trace. The handler's token fires on time-out,
/// on <see cref="Abort"/> and when the node ends.
/// </summary>
/// <remarks>
/// A call only records its deadline. One timer checks the running call about once per timeout, so a handler that
/// completes synchronously costs no timer operation, lock or allocation here.
/// </remarks>
/// <param name="flood">The node.</param>
/// <param name="handler">The adapted handler.</param>
/// <param name="source">The application's delegate or actor, which names the handler in the log.</param>
internal sealed class HandlerInvoker(Flood flood, MessageHandler handler, object source)
{
    /// <summary>How long a handler may take to react to its cancellation token before it is abandoned.</summary>
    public static readonly TimeSpan CancellationGrace = TimeSpan.FromSeconds(1);

    private const long Idle = 0;
    private const long Expired = -1;

    private readonly Lock _gate = new();
    private CancellationTokenSource _cancellation = new(); // reused until it fires
    private volatile bool _isAborted;
    private long _deadline; // of the running call, by Environment.TickCount64; otherwise Idle or Expired
    private int _isTimerArmed;
    private Timer? _timer;

    /// <summary>The time limit of one call, or null.</summary>
    public TimeSpan? Timeout { get; init; }

    public object Source => source;

    /// <inheritdoc cref="Flood.TestClock"/>
    public TimeProvider? TestClock { get; } = flood.TestClock;

    /// <summary>True if the subscription is stopping and has cancelled its handler.</summary>
    public bool IsAborted => _isAborted;

    /// <summary>Cancels the call in progress and all later calls.</summary>
    public void Abort()
    {
        lock (_gate)
        {
            _isAborted = true;
            // Cancel asynchronously, because the callbacks registered on the token are application code and must not
            // run under the lock.
            _ = _cancellation.CancelAsync();
        }
    }

    /// <exception cref="TimeoutException">The handler did not complete in time.</exception>
    /// <exception cref="OperationCanceledException">The call was aborted.</exception>
    public Task InvokeAsync(FloodMessage message, int attempt) => flood.CallHandlerAsync(
        message, attempt, groupTags: null, static call => call.Invoker.CallAsync(call.message, call.attempt),
        (Invoker: this, message, attempt));

    private async Task CallAsync(FloodMessage message, int attempt)
    {
        var token = _cancellation.Token;
        if (Timeout is { } limit)
        {
            var limitMs = (long)Math.Ceiling(limit.TotalMilliseconds);
            Interlocked.Exchange(ref _deadline, Environment.TickCount64 + limitMs);
            ArmTimer(limitMs);
        }
        try
        {
            var call = handler(message, attempt, token);
            if (!call.IsCompleted) await WaitAsync(call, token).ConfigureAwait(false);
            await call.ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (token.IsCancellationRequested && !_isAborted)
        {
            throw new TimeoutException(
                $"The handler did not complete the message {message.Id} of the topic '{message.Topic}' within "
                    + $"{Timeout}. Raise HandlerTimeout if it needs longer.",
                e);
        }
        finally
        {
            ResetToken();
        }
    }

    /// <summary>Removes the callbacks that the handler left on its token, or replaces a token that has fired.</summary>
    private void ResetToken()
    {
        var hasExpired = Timeout is not null && Interlocked.Exchange(ref _deadline, Idle) == Expired;
        if (!hasExpired && _cancellation.TryReset()) return;
        lock (_gate)
            if (!_isAborted) _cancellation = new CancellationTokenSource();
    }

    // No deadline is missed: a call writes _deadline and then reads _isTimerArmed, while the timer writes _isTimerArmed
    // and then reads _deadline.
    private void ArmTimer(long dueMs)
    {
        if (Volatile.Read(ref _isTimerArmed) != 0 || Interlocked.Exchange(ref _isTimerArmed, 1) != 0) return;
        // The timer must keep neither an ended subscription nor the first call's context alive.
        using (ExecutionContext.SuppressFlow())
            _timer ??= new Timer(
                static invoker => (((WeakReference)invoker!).Target as HandlerInvoker)?.CheckDeadline(),
                new WeakReference(this), dueTime: -1, period: -1);
        _timer.Change(dueMs, period: -1);
    }

    private void CheckDeadline()
    {
        lock (_gate)
        {
            Interlocked.Exchange(ref _isTimerArmed, 0);
            var deadline = Interlocked.Read(ref _deadline);
            if (deadline is Idle or Expired) return;
            if (deadline - Environment.TickCount64 is > 0 and var remainingMs) ArmTimer(remainingMs);
            else if (Interlocked.CompareExchange(ref _deadline, Expired, deadline) == deadline)
                _ = _cancellation.CancelAsync();
        }
    }

    private async Task WaitAsync(Task call, CancellationToken token)
    {
        // Wait on a task that also completes on cancellation. Otherwise the continuation of WhenAny would stay attached
        // to the long-lived Completion task and leak.
        var first = await Task.WhenAny(call.WaitAsync(token), flood.Completion).ConfigureAwait(false);
        if (first == flood.Completion) Abort();
        else await first.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await call.WaitAsync(CancellationGrace, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!call.IsCompleted) throw new OperationCanceledException(token);
    }
}

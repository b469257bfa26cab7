using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Event;
using FloodActors.Presence;

namespace FloodActors.Queries;

/// <summary>
/// Runs the application's responder for one query name, with at most <c>flood.max-concurrent-queries</c> calls at once.
/// Further requests wait in FIFO order, for as long as <see cref="QueryWaitPolicy"/> allows.
/// </summary>
/// <remarks>
/// Each name has its own limit and queue. With a shared queue, a slow responder would delay all others, and a responder
/// that asks another one could wait for a turn that its own calls hold.
/// </remarks>
/// <param name="flood">The flood.</param>
/// <param name="answer">Maps a request to its answer.</param>
/// <param name="waitingBytes">The total size of the node's queues, which share one memory limit.</param>
internal sealed class QueryResponder(
    Flood flood, Func<DirectMessage, Task<EmbeddedValue>> answer, StrongBox<long> waitingBytes)
{
    /// <summary>The failure of a request whose responder has been removed.</summary>
    public const string Removed = "The node no longer answers this query.";

    private const int MaxWaitingBytes = 32 << 20;

    /// <summary>The accounted size of a waiting request without its body.</summary>
    private const int RequestOverheadBytes = 2048;

    /// <summary>A timer can fire early by one tick of the system's clock.</summary>
    private const int TimerToleranceMs = 16;

    private const long WarningIntervalMs = 60_000;

    private readonly SemaphoreSlim _turns = new(flood.Settings.MaxConcurrentQueries);
    private readonly QueryWaitPolicy _policy = new(flood.Settings.MaxConcurrentQueries, () => Environment.TickCount64);
    private readonly ResponderCallQueue _calls = new(item => ThreadPool.UnsafeQueueUserWorkItem(item, false));
    private readonly CancellationTokenSource _stopped = new();
    private long _nextWarningAt;

    /// <summary>Fails the waiting requests. Running calls continue.</summary>
    public void Stop() => _stopped.Cancel();

    /// <summary>Returns the answer as JSON, or null if the request's timeout ended before its turn.</summary>
    /// <param name="request">The request.</param>
    /// <param name="arrivedAt">
    /// The <see cref="Stopwatch"/> timestamp at which the request reached the node. The wait includes the time since,
    /// because a responder that uses all CPU time makes its requests queue in the thread pool.
    /// </param>
    /// <exception cref="InvalidOperationException">
    /// The responder is overloaded or has stopped. The application's responder may throw any exception.
    /// </exception>
    public async Task<EmbeddedValue?> AnswerAsync(DirectMessage request, long arrivedAt)
    {
        var hasTurn = await TakeTurnAsync(request, arrivedAt).ConfigureAwait(false);
        // Always yield, so that a responder that blocks before its first await does not delay other messages.
        if (hasTurn) await _calls;
        var waitedMs = MillisecondsSince(arrivedAt);
        if (hasTurn && _policy.TryStart(waitedMs, request.TimeoutMs))
        {
            try
            {
                return await answer(request).ConfigureAwait(false);
            }
            finally
            {
                _policy.OnFinished(waitedMs, MillisecondsSince(arrivedAt) - waitedMs, request.TimeoutMs);
                _turns.Release();
            }
        }
        _policy.OnRefused(waitedMs, request.TimeoutMs);
        if (hasTurn) _turns.Release();
        Warn(request, "it could not have finished within its timeout after its wait in the queue");
        if (waitedMs >= request.TimeoutMs - TimerToleranceMs) return null;
        throw new InvalidOperationException(
            $"The responder is overloaded, so the query was not started after a wait of {(long)waitedMs} ms. Send "
            + "fewer queries, make the responder faster, or raise flood.max-concurrent-queries "
            + $"({flood.Settings.MaxConcurrentQueries}) on that node.");
    }

    private static double MillisecondsSince(long timestamp) => Stopwatch.GetElapsedTime(timestamp).TotalMilliseconds;

    private async Task<bool> TakeTurnAsync(DirectMessage request, long arrivedAt)
    {
        if (await _turns.WaitAsync(0).ConfigureAwait(false)) return true;
        var bytes = RequestOverheadBytes + (request.Body?.Length ?? 0);
        try
        {
            if (Interlocked.Add(ref waitingBytes.Value, bytes) > MaxWaitingBytes)
            {
                Warn(request, "the node's query queues are full");
                throw new InvalidOperationException(
                    $"The node is already answering {flood.Settings.MaxConcurrentQueries} queries, and its queue is "
                    + "full. Send fewer queries at once, or raise flood.max-concurrent-queries on that node.");
            }
            return await WaitInQueueAsync(request, arrivedAt).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Add(ref waitingBytes.Value, -bytes);
        }
    }

    /// <summary>Waits until the policy's limit, which rises if an overload ends during the wait.</summary>
    private async Task<bool> WaitInQueueAsync(DirectMessage request, long arrivedAt)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(_stopped.Token);
        var turn = _turns.WaitAsync(wait.Token);
        while (!turn.IsCompleted
            && _policy.MaxWaitMs(request.TimeoutMs) - MillisecondsSince(arrivedAt) is >= 1 and var remainingMs)
            await turn.WaitAsync(TimeSpan.FromMilliseconds(Math.Min(remainingMs, int.MaxValue)))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!turn.IsCompleted) await wait.CancelAsync().ConfigureAwait(false);
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // On a busy thread pool, the semaphore can be acquired after the stop, so check again. The permit need not be
        // released, because a stopped responder starts no more calls.
        return _stopped.IsCancellationRequested
            ? throw new InvalidOperationException(Removed) : turn.IsCompletedSuccessfully;
    }

    private void Warn(DirectMessage request, string reason)
    {
        var (now, due) = (Environment.TickCount64, Volatile.Read(ref _nextWarningAt));
        if (now < due || Interlocked.CompareExchange(ref _nextWarningAt, now + WarningIntervalMs, due) != due) return;
        BackgroundWork.LogOf(flood).Warning(
            "The query '{Query}' was not answered, because {Reason}. Make the responders faster, or raise "
                + "flood.max-concurrent-queries ({Limit}). This warning appears at most once a minute",
            request.Name, reason, flood.Settings.MaxConcurrentQueries);
    }
}

using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Event;
using FloodActors.Together.Presence;

namespace FloodActors.Together.ScatterGather;

/// <summary>
/// Runs the application's responder for one query name, with at most <c>flood.max-concurrent-queries</c> calls at once.
/// Further requests wait in FIFO order, each until its timeout.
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

    private const long WarningIntervalMs = 60_000;

    private readonly SemaphoreSlim _turns = new(flood.Settings.MaxConcurrentQueries);
    private readonly CancellationTokenSource _stopped = new();
    private long _nextWarningAt;

    /// <summary>Fails the waiting requests. Running calls continue.</summary>
    public void Stop() => _stopped.Cancel();

    /// <summary>Returns the answer as JSON, or null if the request's timeout ended before its turn.</summary>
    /// <exception cref="InvalidOperationException">
    /// The queue is full, or the responder has stopped. The application's responder may throw any exception.
    /// </exception>
    public async Task<EmbeddedValue?> AnswerAsync(DirectMessage request)
    {
        // Always yield, so that a responder that blocks before its first await does not delay other messages.
        if (!await TakeTurnAsync(request).ConfigureAwait(ConfigureAwaitOptions.ForceYielding)) return null;
        try
        {
            return await answer(request).ConfigureAwait(false);
        }
        finally
        {
            _turns.Release();
        }
    }

    private async Task<bool> TakeTurnAsync(DirectMessage request)
    {
        if (await _turns.WaitAsync(0).ConfigureAwait(false)) return true;
        var (start, bytes) = (Stopwatch.GetTimestamp(), RequestOverheadBytes + (request.Body?.Length ?? 0));
        try
        {
            if (Interlocked.Add(ref waitingBytes.Value, bytes) > MaxWaitingBytes)
            {
                Warn(request, "the node's query queues are full");
                throw new InvalidOperationException(
                    $"The node is already answering {flood.Settings.MaxConcurrentQueries} queries, and its queue is "
                    + "full. Send fewer queries at once, or raise flood.max-concurrent-queries on that node.");
            }
            var timeoutMs = (int)Math.Min(request.TimeoutMs, int.MaxValue);
            if (await _turns.WaitAsync(timeoutMs, _stopped.Token).ConfigureAwait(false))
            {
                // A turn can overtake the timer or the cancellation on a busy thread pool.
                var isInTime = Stopwatch.GetElapsedTime(start).TotalMilliseconds < timeoutMs;
                if (isInTime && !_stopped.IsCancellationRequested) return true;
                _turns.Release();
            }
            _stopped.Token.ThrowIfCancellationRequested();
            Warn(request, "its timeout ended in the queue");
            return false;
        }
        catch (OperationCanceledException e)
        {
            throw new InvalidOperationException(Removed, e);
        }
        finally
        {
            Interlocked.Add(ref waitingBytes.Value, -bytes);
        }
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

using Akka.Event;

namespace FloodActors;

/// <content>Reports long waits for peers, and ends them when the application stops.</content>
public sealed partial class Flood
{
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a pending wait may continue after the application has begun to stop. Without this time, a request that
    /// is in progress would fail even if the node can answer at once.
    /// </summary>
    private static readonly TimeSpan StopGrace = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();

    /// <summary>How long a publish, or a call that is made during shutdown, may wait for peers.</summary>
    private TimeSpan ShutdownGrace => Settings.LeaveTimeout > StopGrace ? Settings.LeaveTimeout : StopGrace;

    /// <summary>
    /// Reports that the application has begun to stop. Calls that wait for peers then throw
    /// <see cref="OperationCanceledException"/>, so that they cannot hold up the shutdown. The node keeps running.
    /// FloodActors.Hosting calls this method.
    /// </summary>
    internal void NotifyStopping() => _stopping.Cancel();

    /// <summary>Reports that the application has an outbox, so that the node does not wait for a newer store.</summary>
    internal void NotifyOutbox() => Tell((node, at) => node.OnOutbox(at));

    /// <summary>
    /// Awaits a task that needs the initial sync. Logs a warning if the wait is long, and ends the wait after
    /// <see cref="NotifyStopping"/>.
    /// </summary>
    /// <param name="wait">The task. It is not cancelled when the wait ends.</param>
    /// <param name="waiter">Names the waiting call in the log, as in <c>the map 'flags'</c>.</param>
    /// <exception cref="OperationCanceledException">The application is stopping.</exception>
    internal Task AwaitInitialSyncAsync(Task wait, string waiter) =>
        AwaitPeersAsync(wait, waiter, () => Tell((node, _) =>
        {
            if (node.Expected.StoreCopy.Status is not null) return; // the node logs the state of the copy
            Log.Warning(
                "Flood '{Flood}': {Waiter} has waited {Seconds} s for the initial sync. {Advice}",
                Name, waiter, LongWait.TotalSeconds,
                node.Expected.StaleStore.Status is { } stale
                    ? $"The node is unready: {stale}" : AdviceForSync(node.Expected.DescribeWait()));
        }));

    private static string AdviceForSync(string? waitReason) => waitReason is not null
        ? $"Other replicas may have the data, and {waitReason}. Check the replicas and the addresses of that name"
        : "Check that the peers are running and reachable. To let this node continue without a peer, set "
            + "flood.alone-after, for example to 10s. Do not set it if the seed is a DNS name for all replicas; check "
            + "that name's addresses instead";

    /// <summary>
    /// Awaits an append that peers may delay, through backpressure or a durability level. After
    /// <see cref="NotifyStopping"/>, the append has <c>leave-timeout</c> to complete, so that healthy peers can still
    /// confirm the messages of the requests in progress.
    /// </summary>
    /// <exception cref="OperationCanceledException">The application is stopping.</exception>
    internal async Task<AppendResult> AwaitAppendAsync(Task<AppendResult> append)
    {
        await ((Task)append).WaitAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!append.IsCompleted)
            await EndWaitAsync(append, ShutdownGrace, "a publish, which may still take effect,").ConfigureAwait(false);
        return await append.ConfigureAwait(false);
    }

    internal async Task AwaitPeersAsync(Task wait, string waiter, Action? onLongWait = null)
    {
        // A call that is made during shutdown is deliberate, for example to send a last message, so it gets more time.
        var grace = _stopping.IsCancellationRequested ? ShutdownGrace : StopGrace;
        var ended = wait.WaitAsync(_stopping.Token);
        await ended.WaitAsync(LongWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ended.IsCompleted) onLongWait?.Invoke();
        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await EndWaitAsync(wait, grace, waiter).ConfigureAwait(false);
    }

    private async Task EndWaitAsync(Task wait, TimeSpan grace, string waiter)
    {
        await wait.WaitAsync(grace).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!wait.IsCompleted)
        {
            // The abandoned task fails when the node ends. Observe that, so that it raises no UnobservedTaskException.
            _ = wait.ContinueWith(abandoned => abandoned.Exception, TaskScheduler.Default);
            throw new OperationCanceledException(
                $"Flood '{Name}': {UntrustedTextSanitizer.Escape(waiter)} no longer waits for peers, because the "
                + "application is stopping.");
        }
        await wait.ConfigureAwait(false);
    }
}

using FloodActors.Nodes;

namespace FloodActors.Actors;

/// <summary>
/// Holds publishers back while the node pauses them. The gate opens on its own timer, so a node that is blocked or has
/// ended cannot keep it closed.
/// </summary>
internal sealed class PublisherGate
{
    private TaskCompletionSource? _opened;
    private long _waitMs; // the duration of the latest pause, or its limit for one call

    /// <summary>Completes when the current pause ends. The task never fails.</summary>
    public Task Opened => Volatile.Read(ref _opened)?.Task ?? Task.CompletedTask;

    private Timer Timer => field ??= new Timer(_ => Open());

    /// <summary>
    /// Waits until the gate opens, but no longer than the latest pause, which other publishers may keep extending. The
    /// task fails at that limit, and on cancellation.
    /// </summary>
    public Task WaitOnePauseAsync(CancellationToken cancellation) => Volatile.Read(ref _opened) is { } opened
        ? opened.Task.WaitAsync(TimeSpan.FromMilliseconds(Volatile.Read(ref _waitMs)), cancellation)
        : Task.CompletedTask;

    /// <summary>
    /// Waits until the gate opens. After <see cref="DelayCallsFor"/> or a brief pause, the wait lasts at most
    /// <see cref="FlowController.BriefPauseMs"/>, even if the node extends the pause. The task never fails.
    /// </summary>
    public Task WaitAsync()
    {
        var (opened, waitMs) = (Opened, Volatile.Read(ref _waitMs));
        return opened.IsCompleted || waitMs > FlowController.BriefPauseMs
            ? opened : Task.WhenAny(opened, Task.Delay((int)waitMs));
    }

    /// <summary>Replaces the current pause; 0 opens the gate. Only the node's actor calls this method.</summary>
    public void CloseFor(long durationMs) => Close(durationMs, waitMs: durationMs);

    /// <summary>Like <see cref="CloseFor"/>, but each call waits only briefly, and held callers are released.</summary>
    public void DelayCallsFor(long durationMs)
    {
        if (_waitMs > FlowController.BriefPauseMs) CloseFor(0);
        Close(durationMs, Math.Min(durationMs, FlowController.BriefPauseMs));
    }

    private void Close(long durationMs, long waitMs)
    {
        Volatile.Write(ref _waitMs, waitMs);
        if (durationMs == 0) Open();
        else _opened ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Timer.Change(durationMs == 0 ? Timeout.Infinite : durationMs, Timeout.Infinite);
    }

    private void Open() => Interlocked.Exchange(ref _opened, null)?.SetResult();
}

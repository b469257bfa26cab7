using FloodActors.Nodes;

namespace FloodActors.Actors;

/// <summary>
/// Holds publishers back while the node pauses them. The gate opens on its own timer, so a node that is blocked or has
/// ended cannot keep it closed.
/// </summary>
internal sealed class PublisherGate
{
    private TaskCompletionSource? _opened;
    private long _durationMs;

    /// <summary>Completes when the current pause ends. The task never fails.</summary>
    public Task Opened => Volatile.Read(ref _opened)?.Task ?? Task.CompletedTask;

    private Timer Timer => field ??= new Timer(_ => Open());

    /// <summary>
    /// Waits until the gate opens, but no longer than the latest pause, which other publishers may keep extending. The
    /// task fails at that limit, and on cancellation.
    /// </summary>
    public Task WaitOnePauseAsync(CancellationToken cancellation) => Volatile.Read(ref _opened) is { } opened
        ? opened.Task.WaitAsync(TimeSpan.FromMilliseconds(Volatile.Read(ref _durationMs)), cancellation)
        : Task.CompletedTask;

    /// <summary>
    /// Waits until the gate opens, or for one pause if that is brief (see <see cref="FlowController.BriefPauseMs"/>).
    /// The task never fails.
    /// </summary>
    public Task WaitAsync()
    {
        var (opened, durationMs) = (Opened, Volatile.Read(ref _durationMs));
        return opened.IsCompleted || durationMs > FlowController.BriefPauseMs
            ? opened : Task.WhenAny(opened, Task.Delay((int)durationMs));
    }

    /// <summary>Replaces the current pause; 0 opens the gate. Only the node's actor calls this method.</summary>
    public void CloseFor(long durationMs)
    {
        Volatile.Write(ref _durationMs, durationMs);
        if (durationMs == 0) Open();
        else _opened ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Timer.Change(durationMs == 0 ? Timeout.Infinite : durationMs, Timeout.Infinite);
    }

    private void Open() => Interlocked.Exchange(ref _opened, null)?.SetResult();
}

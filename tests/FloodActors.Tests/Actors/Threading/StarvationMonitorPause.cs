using System.Reflection;
using FloodActors.Actors;

namespace FloodActors.Tests.Actors;

/// <summary>
/// Holds the lock of the executor's starvation monitor. The monitor could otherwise take a descheduled thread for a
/// blocked one and move its queued work to the pool, which changes the thread and the order of that work.
/// </summary>
/// <remarks>
/// A pool thread needs the same lock before it runs its first actor. End the pause before waiting for other threads.
/// </remarks>
internal sealed class StarvationMonitorPause : IDisposable
{
    private static readonly object MonitorLock = typeof(LifoSlotActorExecutor)
        .GetNestedType("StarvationMonitor", BindingFlags.NonPublic)!
        .GetField("AllSlots", BindingFlags.Static | BindingFlags.NonPublic)!.GetValue(null)!;

    private readonly TaskCompletionSource _begun = new();
    private readonly TaskCompletionSource _ended = new();

    /// <summary>Call from the running work item, before it schedules further work.</summary>
    public void Begin()
    {
        // The lock has its own thread, so that any thread can end the pause.
        new Thread(Hold) { IsBackground = true }.Start();
        _begun.Task.Wait();
    }

    public void End() => _ended.TrySetResult();

    public void Dispose() => End();

    private void Hold()
    {
        lock (MonitorLock)
        {
            _begun.SetResult();
            _ended.Task.Wait();
        }
    }
}

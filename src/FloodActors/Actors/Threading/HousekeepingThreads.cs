using System.Collections.Concurrent;
using Akka.Dispatch;
using static FloodActors.Actors.LifoSlotActorExecutor;

namespace FloodActors.Actors;

/// <summary>
/// Runs periodic timers, and the actors that they wake, with one wake-up for each tick. Passing the actors to the
/// thread pool would wake several more threads.
/// <para>
/// An actor can block, for example in an application's validator, and links must still send their pings. So two threads
/// take the ticks in turn. While one of them is inside an actor, the other passes all actors to the pool.
/// </para>
/// <para>
/// The actors also go to the pool while it has queued work. A process with a starved pool cannot run its handlers, so
/// its links must fall silent, and other members then take over its jobs.
/// </para>
/// </summary>
internal sealed class HousekeepingThreads(TimerHeap timers)
{
    private readonly ConcurrentQueue<IRunnable> _woken = new();
    private int _busyThreads;
    private int _stoppedThreads;

    public void Start()
    {
        StarvationMonitor.AddPoller();
        for (var i = 0; i < 2; i++) new Thread(Run) { IsBackground = true, Name = "flood ticks" }.UnsafeStart();
    }

    private void Run()
    {
        while (timers.WaitForNextTick())
        {
            StarvationMonitor.Poll();
            foreach (var actor in CollectWoken(timers.RunDue)) _woken.Enqueue(actor);
            RunWoken(here: Interlocked.Increment(ref _busyThreads) == 1 && ThreadPool.PendingWorkItemCount == 0);
            Interlocked.Decrement(ref _busyThreads);
        }
        // The other thread may be blocked, so the first one to stop hands everything back.
        if (Interlocked.Increment(ref _stoppedThreads) == 1) StarvationMonitor.RemovePoller();
        RunWoken(here: false);
    }

    private void RunWoken(bool here)
    {
        while (_woken.TryDequeue(out var actor))
        {
            if (here) RunHere(actor);
            else ThreadPool.UnsafeQueueUserWorkItem(RunHere, actor, preferLocal: false);
        }
    }
}

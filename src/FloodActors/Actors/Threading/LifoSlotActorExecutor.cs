using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;

namespace FloodActors.Actors;

/// <summary>
/// Configures an executor that runs a node's actors on the .NET thread pool with a LIFO slot, like the schedulers of Go
/// (<c>runnext</c>) and Tokio.
/// <para>
/// The most recently woken actor runs next on the current thread. A frame therefore passes from link to node to
/// subscriber without a thread switch, while its data is still in the core's cache. An actor that is displaced from the
/// slot runs after the newer actor; if it is displaced again, it goes to the pool. Forwarding to a single peer thus
/// stays on one thread, and larger workloads spread across cores.
/// </para>
/// <para>
/// An actor of another flood in the same process is queued in FIFO order
/// (<see cref="LifoSlotActorExecutor.TellOtherFlood"/>). With LIFO order, a message would traverse the nodes
/// depth-first instead of spreading.
/// </para>
/// </summary>
/// <remarks>
/// <c>may-block = on</c> is for actors that call application code. Such an actor still runs on the thread that woke it,
/// but runs last, and every actor that it wakes goes to the pool. Blocking code therefore occupies one pool thread and
/// stalls none of the node's actors.
/// </remarks>
internal sealed class HandOverExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <summary>The configuration path of the dispatcher for a node's own actors.</summary>
    public const string ConfigPath = "flood.dispatcher";

    /// <inheritdoc/>
    public override ExecutorService Produce(string id) =>
        new LifoSlotActorExecutor(id, Config.GetBoolean("may-block", false));
}

internal sealed class LifoSlotActorExecutor(string id, bool mayBlock) : ExecutorService(id)
{
    /// <summary>
    /// The maximum number of consecutive actor runs before the thread returns to the pool, where other work may be
    /// waiting.
    /// </summary>
    private const int MaxConsecutiveRuns = 16;

    [ThreadStatic] private static PerThreadActorQueue? s_slots;
    [ThreadStatic] private static bool s_isToOtherFlood;
    [ThreadStatic] private static bool s_useDedicatedThread;
    [ThreadStatic] private static ActorBatchWorkItem? s_batch;

    /// <summary>
    /// True if the timer that looks for actors queued behind a blocked thread is running. Tests read this property.
    /// </summary>
    internal static bool IsCheckScheduled => StarvationMonitor.IsScheduled;

    /// <summary>
    /// Sends a message to an actor of another flood. If that actor is in this process, it is scheduled behind all
    /// queued work.
    /// </summary>
    public static void TellOtherFlood(ICanTell other, object message, IActorRef sender)
    {
        s_isToOtherFlood = true;
        try
        {
            other.Tell(message, sender);
        }
        finally
        {
            s_isToOtherFlood = false;
        }
    }

    /// <summary>
    /// Runs work that is likely to block on one of the <see cref="DedicatedThreads"/>.
    /// <para>
    /// Blocking a pool thread could delay the whole process, because the pool adds threads slowly. Blocking a thread
    /// that polls sockets would delay its connections.
    /// </para>
    /// </summary>
    public static void ScheduleOnDedicatedThread(MessageDispatcher dispatcher, IRunnable run)
    {
        s_useDedicatedThread = true;
        try
        {
            dispatcher.Schedule(run);
        }
        finally
        {
            s_useDedicatedThread = false;
        }
    }

    /// <summary>
    /// Runs all actors that <c>wake</c> schedules on a single pool thread. Intended for actors with little work.
    /// </summary>
    public static void WakeAsBatch(Action wake)
    {
        if (s_batch is not null) wake();
        else if (CollectWoken(wake) is ActorBatchWorkItem { Count: > 0 } batch)
            ThreadPool.UnsafeQueueUserWorkItem(batch, preferLocal: false);
    }

    /// <summary>Returns the actors that <c>wake</c> schedules. The caller must run them.</summary>
    public static List<IRunnable> CollectWoken(Action wake)
    {
        var batch = s_batch = new ActorBatchWorkItem();
        try
        {
            wake();
        }
        finally
        {
            s_batch = null;
        }
        return batch;
    }

    public override void Execute(IRunnable run)
    {
        if (s_useDedicatedThread)
        {
            if (!DedicatedThreads.TryRun(run)) ToPool(run, mayBlock: true);
            return;
        }
        if (s_batch is { } batch)
        {
            batch.Add(run);
            return;
        }
        if (s_isToOtherFlood)
        {
            ThreadPool.UnsafeQueueUserWorkItem(new PoolWorkItem(run, mayBlock), preferLocal: false);
            return;
        }
        if (s_slots is not { IsOpen: true } slots)
        {
            ToPool(run, mayBlock);
            return;
        }
        var displaced = Interlocked.Exchange(ref mayBlock ? ref slots.Last : ref slots.Next, run);
        if (displaced is not null && !mayBlock) displaced = Interlocked.Exchange(ref slots.Then, displaced);
        ToPool(displaced, mayBlock);
        StarvationMonitor.ScheduleCheck();
    }

    public override void Shutdown()
    {
    }

    /// <summary>Runs work on the current thread, followed by the actors that the work wakes.</summary>
    internal static void RunHere(IRunnable run) =>
        (s_slots ??= StarvationMonitor.Watch(new PerThreadActorQueue())).Run(run);

    /// <summary>
    /// Moves application code that waits for the current thread to the pool. An actor calls this when it has more work,
    /// because a busy actor can keep the thread for hundreds of messages.
    /// </summary>
    internal static void ReleaseWaitingCallback()
    {
        if (s_slots is { Last: not null } slots && Interlocked.Exchange(ref slots.Last, null) is { } run)
            ThreadPool.UnsafeQueueUserWorkItem(new PoolWorkItem(run, mayBlock: true), preferLocal: false);
    }

    private static void ToPool(IRunnable? run, bool mayBlock)
    {
        if (run is not null) ThreadPool.UnsafeQueueUserWorkItem(new PoolWorkItem(run, mayBlock), preferLocal: true);
    }

    /// <summary>
    /// Holds the actors that one thread will run after its current actor. Actors are removed atomically, because the
    /// <see cref="StarvationMonitor"/> may remove them from another thread.
    /// </summary>
    internal sealed class PerThreadActorQueue
    {
        public IRunnable? Next;
        public IRunnable? Then;
        public IRunnable? Last;
        private volatile bool _isOpen;
        private long _runs;
        private long _runsSeen;

        public bool IsOpen => _isOpen;

        public void Run(IRunnable first)
        {
            var done = false;
            _isOpen = true;
            try
            {
                first.Run();
                for (var i = 1; i < MaxConsecutiveRuns && Pop() is { } next; i++)
                {
                    Volatile.Write(ref _runs, _runs + 1);
                    next.Run();
                }
                done = true;
            }
            finally
            {
                // Move the remaining actors to the pool. This is in a finally block so that they still run if an
                // exception escapes from a mailbox.
                _isOpen = false;
                Volatile.Write(ref _runs, _runs + 1);
                ToPool(Interlocked.Exchange(ref Next, null), mayBlock: false);
                ToPool(Interlocked.Exchange(ref Then, null), mayBlock: false);
                if (!done) ToPool(Interlocked.Exchange(ref Last, null), mayBlock: true);
            }
            Interlocked.Exchange(ref Last, null)?.Run();
        }

        /// <summary>
        /// Moves this thread's queued actors to the thread pool if the thread is blocked, that is, if it has been
        /// running the same actor since the previous check. Returns true if any actor is still queued.
        /// </summary>
        public bool Rescue()
        {
            var runs = Volatile.Read(ref _runs);
            if (_isOpen && runs == _runsSeen)
            {
                ToPool(Interlocked.Exchange(ref Next, null), mayBlock: false);
                ToPool(Interlocked.Exchange(ref Then, null), mayBlock: false);
                ToPool(Interlocked.Exchange(ref Last, null), mayBlock: true);
            }
            _runsSeen = runs;
            return Volatile.Read(ref Next) is not null || Volatile.Read(ref Then) is not null
                || Volatile.Read(ref Last) is not null;
        }

        private IRunnable? Pop() => Interlocked.Exchange(ref Next, null) ?? Interlocked.Exchange(ref Then, null);
    }

    /// <summary>
    /// Moves actors to the thread pool when the thread that they are queued on is blocked.
    /// <para>
    /// The flood's actors do not block. However, an application's task continuation may run on their thread and wait
    /// for an actor that is queued on that same thread.
    /// </para>
    /// <para>A timer checks each thread's progress every 250 ms. The timer runs only while an actor is queued.</para>
    /// </summary>
    internal static class StarvationMonitor
    {
        private const int IntervalMs = 250;
        private static readonly List<WeakReference<PerThreadActorQueue>> AllSlots = [];
        private static readonly Timer CheckTimer = new(static _ => Check());
        private static int s_scheduled;
        private static int s_pollers;
        private static long s_polledAtMs;

        public static bool IsScheduled => Volatile.Read(ref s_scheduled) != 0;

        public static PerThreadActorQueue Watch(PerThreadActorQueue slots)
        {
            lock (AllSlots) AllSlots.Add(new WeakReference<PerThreadActorQueue>(slots));
            return slots;
        }

        /// <summary>
        /// Starts the timer for the next starvation check, unless it is already running. Call this after queuing an
        /// actor.
        /// <para>
        /// A concurrent check cannot miss that actor: the check clears the "scheduled" flag before it reads the queues,
        /// and the caller queues the actor before it reads the flag.
        /// </para>
        /// </summary>
        public static void ScheduleCheck()
        {
            if (Volatile.Read(ref s_pollers) == 0 && !IsScheduled && Interlocked.Exchange(ref s_scheduled, 1) == 0)
                CheckTimer.Change(IntervalMs, Timeout.Infinite);
        }

        /// <summary>Saves the timer's wake-ups, because the caller calls <see cref="Poll"/> as often.</summary>
        public static void AddPoller() => Interlocked.Increment(ref s_pollers);

        public static void RemovePoller()
        {
            Interlocked.Decrement(ref s_pollers);
            ScheduleCheck();
        }

        /// <summary>Runs a check, unless the poller of another actor system has just run one.</summary>
        public static void Poll()
        {
            var now = Environment.TickCount64;
            var last = Volatile.Read(ref s_polledAtMs);
            if (now - last >= IntervalMs / 2 && Interlocked.CompareExchange(ref s_polledAtMs, now, last) == last)
                Check();
        }

        private static void Check()
        {
            Interlocked.Exchange(ref s_scheduled, 0);
            var waits = false;
            // Check every thread's queue of actors, and forget the queues of pool threads that have exited.
            lock (AllSlots)
            {
                AllSlots.RemoveAll(reference =>
                {
                    if (!reference.TryGetTarget(out var slots)) return true;
                    waits |= slots.Rescue();
                    return false;
                });
            }
            if (waits) ScheduleCheck();
        }
    }

    /// <summary>
    /// A group of woken actors that run one after another on a single pool thread. Each run is short, because these
    /// actors were idle until they were woken.
    /// </summary>
    private sealed class ActorBatchWorkItem : List<IRunnable>, IThreadPoolWorkItem
    {
        public void Execute()
        {
            var next = 0;
            try
            {
                while (next < Count) this[next++].Run();
            }
            finally
            {
                while (next < Count) ToPool(this[next++], mayBlock: false);
            }
        }
    }

    private sealed class PoolWorkItem(IRunnable run, bool mayBlock) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            if (mayBlock) run.Run();
            else RunHere(run);
        }
    }
}

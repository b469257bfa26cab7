using Akka.Actor;
using Akka.Event;

namespace FloodActors.Actors;

/// <summary>The timers of a <see cref="DeadlineScheduler"/>, ordered by deadline. Thread-safe.</summary>
/// <param name="clock">Reads the monotonic clock.</param>
/// <param name="resolution">The length of a tick. The timers of one tick run together, in the order of adding.</param>
/// <param name="log">Receives the exceptions of scheduled actions.</param>
internal sealed class TimerHeap(Func<TimeSpan> clock, TimeSpan resolution, ILoggingAdapter log)
{
    private const int MinCountToPurge = 1024;

    private readonly PriorityQueue<Entry, (long Tick, long Order)> _entries = new();
    private long _added;
    private int _countToPurge = MinCountToPurge;
    private long _claimedTick;
    private bool _isClosed;

    /// <summary>The number of timers, including cancelled ones that have not been removed yet.</summary>
    public int Count => _entries.Count;

    // Times are counted in ticks as doubles, so that a delay of TimeSpan.MaxValue cannot overflow.
    private double Now => clock() / resolution;

    /// <exception cref="SchedulerException">The heap is closed.</exception>
    public void Add(TimeSpan delay, TimeSpan? interval, Action action, ICancelable? cancelable)
    {
        lock (_entries)
        {
            if (_isClosed) throw new SchedulerException("The scheduler has stopped, because its system terminated.");
            var entry = new Entry(action, Now + (delay / resolution), interval / resolution, cancelable);
            Enqueue(entry);
            if (ReferenceEquals(_entries.Peek(), entry)) Monitor.PulseAll(_entries);
        }
    }

    /// <summary>Sleeps until a timer is due. Returns false if the heap is closed.</summary>
    public bool WaitForNextTimer() => WaitUntil(() => _entries.TryPeek(out _, out var due) ? due.Tick : long.MaxValue);

    /// <summary>Sleeps until the next tick that no other thread awaits. Returns false if the heap is closed.</summary>
    public bool WaitForNextTick()
    {
        long tick;
        lock (_entries) tick = _claimedTick = Math.Max(_claimedTick, (long)Now) + 1;
        return WaitUntil(() => tick);
    }

    /// <summary>Runs the timers that are due. A repeated timer skips the runs that it has missed.</summary>
    public void RunDue()
    {
        var tick = (long)Now;
        while (Take(tick) is { } entry)
        {
            if (!TryRun(entry) || entry.Interval is not { } interval) continue;
            var due = entry.Due + interval;
            if (due <= tick) due = tick + interval;
            lock (_entries) Enqueue(entry with { Due = due });
        }
    }

    /// <summary>Refuses further timers, and ends all waits.</summary>
    public void Close()
    {
        lock (_entries)
        {
            _isClosed = true;
            Monitor.PulseAll(_entries);
        }
    }

    /// <summary>Runs each timer of a closed heap once, so that nothing waits forever for a timeout.</summary>
    public void RunRemaining()
    {
        while (Take(long.MaxValue) is { } entry) TryRun(entry);
    }

    private bool WaitUntil(Func<long> tick)
    {
        lock (_entries)
        {
            while (!_isClosed && (tick() - Now) * resolution.TotalMilliseconds is > 0 and var remainingMs)
                Monitor.Wait(_entries, (int)Math.Min(Math.Ceiling(remainingMs), int.MaxValue));
            return !_isClosed;
        }
    }

    private void Enqueue(Entry entry)
    {
        // An actor with a receive timeout cancels one timer for each message, long before that timer is due.
        if (Count >= _countToPurge)
        {
            var active = _entries.UnorderedItems.Where(item => !item.Element.IsCancelled).ToList();
            _entries.Clear();
            _entries.EnqueueRange(active);
            _countToPurge = Math.Max(MinCountToPurge, 2 * active.Count);
        }
        _entries.Enqueue(entry, ((long)Math.Ceiling(entry.Due), _added++));
    }

    private Entry? Take(long tick)
    {
        lock (_entries) return _entries.TryPeek(out _, out var due) && due.Tick <= tick ? _entries.Dequeue() : null;
    }

    private bool TryRun(Entry entry)
    {
        if (entry.IsCancelled) return false;
        try
        {
            entry.Action();
            return true;
        }
        catch (Exception e)
        {
            // At termination, an action that schedules its own next run is refused, which is no fault.
            if (e is not SchedulerException) log.Error(e, "A scheduled action failed, and does not run again");
            return false;
        }
    }

    /// <summary>A timer. Its due time and its interval are in ticks.</summary>
    private sealed record Entry(Action Action, double Due, double? Interval, ICancelable? Cancelable)
    {
        public bool IsCancelled => Cancelable?.IsCancellationRequested == true;
    }
}

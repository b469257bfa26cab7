namespace FloodActors.Groups;

/// <summary>
/// A dedicated thread pool on which the handlers of all groups start. On the .NET thread pool, blocking handlers would
/// starve links, timers and group coordination. A thread is created when all others are busy, so a blocking handler
/// delays no other, and ends when idle. The threads carry no <see cref="ExecutionContext"/>, so a handler inherits
/// nothing from the code that subscribed.
/// </summary>
internal sealed class HandlerThreadPool(string name)
{
    /// <summary>
    /// While this many threads are idle, one more ends in each <see cref="ShrinkIntervalMs"/>. Idle threads take turns,
    /// so steady work would otherwise keep all the threads of a burst from timing out.
    /// </summary>
    private const int SpareThreads = 16;

    private const int ShrinkIntervalMs = 100;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    private readonly Queue<Action> _queue = new();
    private long _nextShrinkAt;
    private int _idle;
    private bool _isWaking; // a thread is on its way to the queue

    public static HandlerThreadPool Handlers { get; } = new("flood group handler");

    /// <summary>Cancellations have their own threads, so that they do not queue behind starting handlers.</summary>
    public static HandlerThreadPool Cancellations { get; } = new("flood group cancellation");

    public void Post(Action call)
    {
        lock (_queue)
        {
            _queue.Enqueue(call);
            WakeOne();
        }
    }

    /// <summary>Runs a call when the earlier calls of the same sequence have returned.</summary>
    /// <param name="sequence">Holds the running call, followed by the waiting calls.</param>
    /// <param name="call">The call.</param>
    public void PostInOrder(Queue<Action> sequence, Action call)
    {
        lock (sequence)
        {
            sequence.Enqueue(call);
            if (sequence.Count == 1) Post(() => RunInOrder(sequence, call));
        }
    }

    private static void RunInOrder(Queue<Action> sequence, Action? call)
    {
        while (call is not null)
        {
            call();
            lock (sequence)
            {
                sequence.Dequeue();
                sequence.TryPeek(out call);
            }
        }
    }

    /// <summary>
    /// Wakes or creates one thread. That thread wakes the next if more calls are queued, so a burst of non-blocking
    /// calls needs few threads.
    /// </summary>
    private void WakeOne()
    {
        if (_isWaking) return;
        if (_idle > 0) Monitor.Pulse(_queue);
        else new Thread(Work) { IsBackground = true, Name = name }.UnsafeStart();
        _isWaking = true;
    }

    private void Work()
    {
        for (var isNew = true; Take(isNew) is { } call; isNew = false) call();
    }

    private Action? Take(bool isNew)
    {
        lock (_queue)
        {
            if (isNew) _isWaking = false;
            while (_queue.Count == 0)
            {
                if (_idle >= SpareThreads && Environment.TickCount64 >= _nextShrinkAt)
                {
                    _nextShrinkAt = Environment.TickCount64 + ShrinkIntervalMs;
                    return null;
                }
                _idle++;
                var wasWoken = Monitor.Wait(_queue, IdleTimeout);
                (_idle, _isWaking) = (_idle - 1, false);
                if (!wasWoken) break;
            }
            if (_queue.TryDequeue(out var call) && _queue.Count > 0) WakeOne();
            return call;
        }
    }
}

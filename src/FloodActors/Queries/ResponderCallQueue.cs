using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace FloodActors.Queries;

/// <summary>
/// An awaitable that resumes its callers on the thread pool, and keeps at most one work item in the pool's queue. The
/// callers still run in parallel. If all of them were queued there, a responder that blocks or computes would delay the
/// work that sends its answers until they had timed out.
/// </summary>
/// <param name="schedule">Queues a work item on the thread pool.</param>
internal sealed class ResponderCallQueue(Action<IThreadPoolWorkItem> schedule) : INotifyCompletion, IThreadPoolWorkItem
{
    /// <summary>
    /// How long a work item resumes further callers, so that they do not each wait for a busy pool in turn.
    /// </summary>
    internal static readonly TimeSpan TimeSlice = TimeSpan.FromMilliseconds(30);

    private readonly Queue<Action> _callers = new();
    private bool _isScheduled;

    public bool IsCompleted => false;

    public ResponderCallQueue GetAwaiter() => this;

    public void GetResult() { }

    public void OnCompleted(Action continuation)
    {
        lock (_callers) _callers.Enqueue(continuation);
        ScheduleIfNeeded();
    }

    void IThreadPoolWorkItem.Execute()
    {
        var start = Stopwatch.GetTimestamp();
        lock (_callers) _isScheduled = false;
        do
        {
            Action? caller;
            lock (_callers)
                if (!_callers.TryDequeue(out caller)) return;
            // This caller may block, so another thread must be able to take the next one.
            ScheduleIfNeeded();
            caller();
        }
        while (Stopwatch.GetElapsedTime(start) < TimeSlice);
    }

    private void ScheduleIfNeeded()
    {
        lock (_callers)
        {
            if (_isScheduled || _callers.Count == 0) return;
            _isScheduled = true;
        }
        schedule(this);
    }
}

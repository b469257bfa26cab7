using System.Runtime.CompilerServices;

namespace FloodActors.Together.ScatterGather;

/// <summary>
/// An awaitable that resumes its callers on the thread pool, and keeps at most one of them in the pool's queue. The
/// callers still run in parallel. If all of them were queued there, a responder that blocks or computes would delay the
/// work that sends its answers until they had timed out.
/// </summary>
internal sealed class ResponderCallQueue : INotifyCompletion, IThreadPoolWorkItem
{
    private readonly Queue<Action> _callers = new();

    public bool IsCompleted => false;

    public ResponderCallQueue GetAwaiter() => this;

    public void GetResult() { }

    public void OnCompleted(Action continuation)
    {
        lock (_callers)
        {
            _callers.Enqueue(continuation);
            if (_callers.Count > 1) return;
        }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Action caller;
        bool hasMore;
        lock (_callers) (caller, hasMore) = (_callers.Dequeue(), _callers.Count > 0);
        if (hasMore) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        caller();
    }
}

namespace FloodActors.Actors;

/// <summary>
/// Lets concurrent durable appends reach the node in batches. One write to disk completes many appends, and their
/// callers usually append again at once. If the first caller woke the node, every peer would get a frame with only a
/// few messages, so the wake-up waits until the other callers have been resumed too.
/// </summary>
/// <remarks>
/// The wake-up waits only for pool threads to start the continuations, and never for a continuation to end. Appends
/// that are queued meanwhile, durable or not, wait with it. No timer is involved, so a lone append is not delayed.
/// </remarks>
/// <param name="floodName">The name of the flood, for exceptions.</param>
/// <param name="wakeNode">Makes the node process its queued appends.</param>
/// <param name="queue">Adds a work item to the end of the thread pool's queue.</param>
internal sealed class DurableAppendBatcher(string floodName, Action wakeNode, Action<IThreadPoolWorkItem> queue)
{
    /// <summary>A wake-up waits for at most this many callers, so that replication starts while more resume.</summary>
    internal const int MaxBatch = 128;

    private int _resuming; // completed appends whose callers are queued on the thread pool
    private int _isWakeDeferred;

    public Completion CreateCompletion() => new(this, floodName);

    /// <summary>Wakes the node for a new durable append: now, or when the queued callers have been resumed.</summary>
    public void RequestWake()
    {
        // No wake-up is lost: this method sets the flag before it reads the count, and OnResumed does the reverse.
        Interlocked.Exchange(ref _isWakeDeferred, 1);
        if (Volatile.Read(ref _resuming) == 0) WakeIfDeferred();
    }

    private void Resume(Completion completion)
    {
        Interlocked.Increment(ref _resuming);
        queue(completion);
    }

    private void OnResumed()
    {
        if (Interlocked.Decrement(ref _resuming) % MaxBatch == 0) WakeIfDeferred();
    }

    private void WakeIfDeferred()
    {
        if (Interlocked.Exchange(ref _isWakeDeferred, 0) != 0) wakeNode();
    }

    /// <summary>The result of a durable append. Its continuations run on the thread pool.</summary>
    internal sealed class Completion(DurableAppendBatcher batcher, string floodName)
        : TaskCompletionSource<AppendResult>, ICompletion<AppendResult>, IThreadPoolWorkItem
    {
        private AppendResult? _result;
        private string? _failure;

        public void Complete(AppendResult outcome)
        {
            _result = outcome;
            batcher.Resume(this);
        }

        public void Abort(string why)
        {
            _failure = why;
            batcher.Resume(this);
        }

        void IThreadPoolWorkItem.Execute()
        {
            batcher.OnResumed();
            if (_result is not null) TrySetResult(_result);
            else TrySetException(new ObjectDisposedException(floodName, _failure));
        }
    }
}

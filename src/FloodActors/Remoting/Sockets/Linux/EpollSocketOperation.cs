using System.Threading.Tasks.Sources;

namespace FloodActors.Remoting.Sockets.Linux;

/// <summary>
/// A reusable non-blocking socket operation in one direction, with one call in progress at a time. An operation that
/// would block is resumed by the thread that receives the readiness event.
/// </summary>
internal abstract class EpollSocketOperation : IValueTaskSource<int>, IThreadPoolWorkItem
{
    private const int Quiet = 0; // no event since the last attempt began
    private const int Ready = 1; // an event has arrived
    private const int Waiting = 2; // the next event resumes the operation

    private ManualResetValueTaskSourceCore<int> _pending;
    private volatile Exception? _end;
    private int _state;

    /// <summary>
    /// Whether to resume the operation on the thread pool instead of the epoll thread. The thread switch lets more data
    /// accumulate for one system call.
    /// </summary>
    protected virtual bool ResumesOnThreadPool => false;

    /// <summary>
    /// Records that epoll has reported the socket as ready, and resumes the operation if it is waiting.
    /// </summary>
    public void OnReady()
    {
        if (Interlocked.Exchange(ref _state, Ready) != Waiting) return;
        if (ResumesOnThreadPool) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        else Execute();
    }

    /// <summary>
    /// Fails the pending operation and all later operations with the given exception. The pending operation completes
    /// on a pool thread.
    /// </summary>
    public void End(Exception why)
    {
        _end ??= why;
        if (Interlocked.Exchange(ref _state, Ready) == Waiting)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    public void Execute()
    {
        int result;
        try
        {
            if (!TryOrWait(out result)) return;
        }
        catch (Exception e)
        {
            _pending.SetException(e);
            return;
        }
        _pending.SetResult(result);
    }

    public int GetResult(short token) => _pending.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _pending.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _pending.OnCompleted(continuation, state, token, flags);

    /// <summary>Starts an operation.</summary>
    /// <param name="wouldBlock">
    /// True if the last attempt showed that the socket will block until the next event.
    /// </param>
    protected ValueTask<int> Begin(bool wouldBlock)
    {
        _pending.Reset();
        var token = _pending.Version;
        if (wouldBlock && TryStartWaiting()) return new ValueTask<int>(this, token);
        return TryOrWait(out var result) ? new ValueTask<int>(result) : new ValueTask<int>(this, token);
    }

    /// <summary>Makes one non-blocking attempt.</summary>
    /// <returns>False if the operation would block.</returns>
    protected abstract bool Try(out int result);

    /// <returns>False if the operation is now pending. Another thread may already have resumed it.</returns>
    private bool TryOrWait(out int result)
    {
        do
        {
            // Reset the state before trying, so that a readiness event that arrives during the attempt causes another
            // attempt.
            Interlocked.Exchange(ref _state, Quiet);
            if (_end is { } why) throw why;
            if (Try(out result)) return true;
        }
        while (!TryStartWaiting());
        return false;
    }

    private bool TryStartWaiting() => Interlocked.CompareExchange(ref _state, Waiting, Quiet) == Quiet;
}

using System.Threading.Tasks.Sources;
using Akka.Dispatch;
using FloodActors.Subscriptions;

namespace FloodActors.Groups;

/// <summary>
/// An auto-reset event on which a group member waits for new log entries. The waiter continues on the given dispatcher,
/// which usually runs it on the thread that received the messages. A <see cref="SemaphoreSlim"/> would wake a pool
/// thread and create a timer for each batch.
/// </summary>
/// <remarks>
/// The waiter calls the application's codec and ordering key function. Those may block, so a
/// <see cref="CallbackScheduler"/> chooses its thread.
/// </remarks>
internal sealed class ReadLoopSignal : IValueTaskSource, IRunnable, IDisposable
{
    private readonly Lock _gate = new();
    private readonly CallbackScheduler _scheduler;
    private readonly Timer _timer;
    private ManualResetValueTaskSourceCore<bool> _completion;
    private int _intervalMs;
    private bool _isSet;
    private bool _isAwaited;

    public ReadLoopSignal(MessageDispatcher dispatcher) =>
        (_scheduler, _timer) = (new CallbackScheduler(dispatcher), new Timer(_ => Set()));

    /// <summary>Ends the current wait, or else the next one. The waiter never runs inside this call.</summary>
    public void Set()
    {
        lock (_gate)
        {
            _isSet = !_isAwaited;
            if (_isSet) return;
            _isAwaited = false;
        }
        _scheduler.Schedule(this);
    }

    /// <summary>
    /// Waits until the event is set, which a timer also does at the given interval. Only one caller may wait. The wait
    /// yields even if the event is set already, so that a busy member does not keep a thread of the node.
    /// </summary>
    public ValueTask WaitAsync(int intervalMs)
    {
        if (intervalMs != _intervalMs) _timer.Change(intervalMs, _intervalMs = intervalMs);
        _completion.Reset();
        return new ValueTask(this, _completion.Version);
    }

    public void Dispose()
    {
        _timer.Dispose();
        Set();
    }

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _completion.OnCompleted(continuation, state, token, flags);
        bool wasSet;
        lock (_gate) (wasSet, _isAwaited) = (_isSet, true);
        if (wasSet) Set();
    }

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _completion.GetStatus(token);

    void IValueTaskSource.GetResult(short token) => _completion.GetResult(token);

    public void Run()
    {
        var began = CallbackScheduler.Now;
        _completion.SetResult(true);
        _scheduler.OnRun(began, CallbackScheduler.Now);
    }

    void IThreadPoolWorkItem.Execute() => Run();
}

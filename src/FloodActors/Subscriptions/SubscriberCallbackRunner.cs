using Akka.Dispatch;

namespace FloodActors.Subscriptions;

/// <summary>
/// Runs a subscription's sink on the listener dispatcher. It requests the next batch only after the previous one has
/// been handled, so a slow subscriber falls behind in the log instead of filling a queue.
/// <para>
/// This is not an actor, because a callback that blocks forever would then prevent the actor system from terminating.
/// </para>
/// </summary>
/// <remarks>
/// When it has nothing left to deliver, the listener sets an idle flag instead of sending a request to the node. The
/// node checks that flag when it has something new. This usually saves a thread wake-up per delivery, and a message
/// costs nothing for listeners of other topics.
/// </remarks>
internal sealed class SubscriberCallbackRunner(SubscriberDeliverySink sink, MessageDispatcher dispatcher)
    : ISubscriberDriver, IRunnable
{
    private readonly CallbackScheduler _scheduler = new(dispatcher);
    private long _latestChange; // the node's change counter, used to detect new messages or events
    private int _isIdle;

    // No wake-up can be lost: the node writes _latestChange and then reads _isIdle, while the listener writes _isIdle
    // and then reads _latestChange.
    SubscriberBatchDemand? ISubscriberDriver.PollDemand(long news)
    {
        Interlocked.Exchange(ref _latestChange, news);
        return TryClearIdle() ? sink.Batch : null;
    }

    void ISubscriberDriver.Deliver(SubscriberBatchDemand demand)
    {
        sink.HasBatch = true;
        Schedule();
    }

    void IRunnable.Run()
    {
        var began = CallbackScheduler.Now;
        var unfinished = sink.Deliver();
        _scheduler.OnRun(began, CallbackScheduler.Now);
        if (unfinished is { } call)
        {
            // An asynchronous handler is still running. Deliver the rest of the batch on the callbacks' dispatcher when
            // the handler finishes, regardless of which thread completes its task.
            call.ContinueWith(
                static (_, listener) => ((SubscriberCallbackRunner)listener!).Schedule(), this, CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            return;
        }
        // Do not request another batch if the subscription has closed. The request would acknowledge the whole current
        // batch, which may have been delivered only in part.
        if (sink.IsClosed || !sink.EndBatch()) return;
        var batch = sink.Batch;
        batch.HandlerTime.Stop();
        batch.Notices.Clear();
        var deliveredChange = batch.Version;
        Interlocked.Exchange(ref _isIdle, 1);
        if ((Interlocked.Read(ref _latestChange) > deliveredChange || batch.MustStop) && TryClearIdle())
            sink.SignalDemand();
    }

    void IThreadPoolWorkItem.Execute() => ((IRunnable)this).Run();

    private void Schedule() => _scheduler.Schedule(this);

    private bool TryClearIdle() => Interlocked.Exchange(ref _isIdle, 0) != 0;
}

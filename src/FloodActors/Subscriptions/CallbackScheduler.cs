using System.Diagnostics;
using Akka.Dispatch;
using FloodActors.Actors;

namespace FloodActors.Subscriptions;

/// <summary>
/// Chooses the thread for the application code of one subscription or group member. The code normally runs on the
/// thread that received its messages. Code that blocks would delay other topics there, so it gets a dedicated thread.
/// </summary>
/// <remarks>
/// One slow run moves only the next run, because compilation may have caused it. Code that blocks a second time stays
/// away in proportion to the time lost, even if most of its runs are fast: 34 s if it has blocked for 200 ms.
/// </remarks>
internal sealed class CallbackScheduler(MessageDispatcher dispatcher)
{
    /// <summary>A run that takes at least this long has probably blocked.</summary>
    internal const int BlockingThresholdMs = 10;

    /// <summary>A busy machine can delay any run by this much, so only the excess has a lasting effect.</summary>
    private const int PreemptionMs = 30;

    private const int IsolationFactor = 200;
    private const long MaxIsolationMs = 600_000;

    private volatile bool _tookLong;
    private long _lastExcessMs; // by how much the last slow run exceeded PreemptionMs
    private long _isolatedUntil;

    /// <summary>A monotonic clock, in milliseconds, that stands still during garbage collections.</summary>
    public static long Now => (long)(Stopwatch.GetElapsedTime(0) - GC.GetTotalPauseDuration()).TotalMilliseconds;

    public void Schedule(IRunnable run)
    {
        if (IsIsolatedAt(Now)) LifoSlotActorExecutor.ScheduleOnDedicatedThread(dispatcher, run);
        else dispatcher.Schedule(run);
    }

    /// <summary>Records a run of the application's code. Both times come from <see cref="Now"/>.</summary>
    public void OnRun(long began, long ended)
    {
        _tookLong = ended - began >= BlockingThresholdMs;
        var excessMs = ended - began - PreemptionMs;
        if (excessMs < 0) return;
        var isolationMs = Math.Min(MaxIsolationMs, IsolationFactor * Math.Min(excessMs, _lastExcessMs));
        (_isolatedUntil, _lastExcessMs) = (Math.Max(_isolatedUntil, ended + isolationMs), excessMs);
    }

    internal bool IsIsolatedAt(long now) => _tookLong || now < _isolatedUntil;
}

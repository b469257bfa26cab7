using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using Akka.Remote;

namespace FloodActors.Actors;

/// <summary>
/// An Akka scheduler that sleeps until its next deadline. Akka's own scheduler wakes on every tick, so it is either
/// precise or cheap when idle, but not both.
/// <para>
/// Timers behave as in Akka: their resolution is <c>akka.scheduler.tick-duration</c>, a repeated action ends when it
/// throws, and pending timers run once when the system terminates. The slow periodic timers of the flood and of
/// Akka.Remote need no precision, and share the wake-ups of the <see cref="HousekeepingThreads"/>.
/// </para>
/// </summary>
internal sealed class DeadlineScheduler : SchedulerBase, IDateTimeOffsetNowTimeProvider, IDisposable
{
    private static readonly Stopwatch s_clock = Stopwatch.StartNew();

    private readonly TimerHeap _precise;
    private readonly TimerHeap _housekeeping;
    private readonly Thread _thread;

    public DeadlineScheduler(Config config, ILoggingAdapter log) : base(config, log)
    {
        var resolution = config.GetTimeSpan("akka.scheduler.tick-duration");
        if (resolution < TimeSpan.FromMilliseconds(1))
            throw new ConfigurationException("akka.scheduler.tick-duration must be at least 1ms.");
        _precise = new TimerHeap(() => s_clock.Elapsed, resolution, log);
        _housekeeping = new TimerHeap(() => s_clock.Elapsed, Tick.Interval, log);
        _thread = new Thread(() =>
        {
            while (_precise.WaitForNextTimer()) _precise.RunDue();
        })
        { IsBackground = true, Name = "flood timers" };
        _thread.UnsafeStart();
        new HousekeepingThreads(_housekeeping).Start();
    }

    public override TimeSpan MonotonicClock => s_clock.Elapsed;

    public override TimeSpan HighResMonotonicClock => s_clock.Elapsed;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    public void Dispose()
    {
        _housekeeping.Close();
        _precise.Close();
        var timeout = SchedulerConfig.GetTimeSpan("akka.scheduler.shutdown-timeout");
        if (Thread.CurrentThread == _thread || _thread.Join(timeout)) _precise.RunRemaining();
        else Log.Warning("The scheduler did not stop within {0}, because a scheduled action is still running", timeout);
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        InternalScheduleOnce(delay, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        InternalScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        _precise.Add(delay, interval: null, action, cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable) =>
        HeapFor((receiver as ActorRefWithCell)?.Underlying?.Props?.Type, interval)
            .Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        HeapFor(action.Target?.GetType(), interval).Add(initialDelay, interval, action, cancelable);

    private TimerHeap HeapFor(Type? owner, TimeSpan interval) => interval >= Tick.Interval
        && (owner?.Assembly == typeof(Flood).Assembly || owner?.Assembly == typeof(RemoteSettings).Assembly)
        ? _housekeeping : _precise;
}

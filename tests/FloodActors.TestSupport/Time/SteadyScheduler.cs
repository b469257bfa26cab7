using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace FloodActors.Tests;

/// <summary>
/// An Akka scheduler whose monotonic clock, which nodes use for timeouts, is the <see cref="SteadyClock"/>. A test can
/// pause and advance the monotonic clock and the wall clock of one actor system. Timers still fire in real time, so a
/// node notices the change at its next tick.
/// </summary>
public sealed class SteadyScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDisposable
{
    private const string StartPath = "akka.scheduler.start-unix-ms";

    private readonly IScheduler _timers = new HashedWheelTimerScheduler(config, log);
    private readonly Lock _gate = new();
    private (TimeSpan Monotonic, DateTimeOffset Wall)? _pausedAt;
    private TimeSpan _monotonicOffset;
    private TimeSpan _wallOffset = config.HasPath(StartPath)
        ? DateTimeOffset.FromUnixTimeMilliseconds(config.GetLong(StartPath)) - DateTimeOffset.UtcNow : default;

    public static string Hocon { get; } =
        $"akka.scheduler.implementation = \"{typeof(SteadyScheduler).AssemblyQualifiedName}\"";

    /// <summary>If true, periodic messages that are scheduled from now on are never sent.</summary>
    public bool IgnoresPeriodicMessages { get; set; }

    public override TimeSpan MonotonicClock
    {
        get
        {
            lock (_gate) return (_pausedAt?.Monotonic ?? SteadyClock.Elapsed) + _monotonicOffset;
        }
    }

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow
    {
        get
        {
            lock (_gate) return (_pausedAt?.Wall ?? _timers.Now) + _wallOffset;
        }
    }

    /// <summary>Like <see cref="Hocon"/>, with a wall clock that starts at the given time.</summary>
    public static string HoconAt(DateTimeOffset start) => $"{Hocon}\n{StartPath} = {start.ToUnixTimeMilliseconds()}";

    public static SteadyScheduler Of(ActorSystem system) => (SteadyScheduler)system.Scheduler;

    /// <summary>Stops both clocks, so that no timeout or TTL of a node expires until the test allows it.</summary>
    public void Pause()
    {
        lock (_gate) _pausedAt ??= (SteadyClock.Elapsed, _timers.Now);
    }

    /// <summary>Restarts both clocks from the times at which they stand.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            var (monotonic, wall) = _pausedAt ?? throw new InvalidOperationException("The clocks are not paused.");
            _monotonicOffset -= SteadyClock.Elapsed - monotonic;
            _wallOffset -= _timers.Now - wall;
            _pausedAt = null;
        }
    }

    /// <summary>
    /// Moves both clocks forward. A link does not count a jump of half its peer timeout or more as silence of its peer.
    /// </summary>
    public void Advance(TimeSpan by)
    {
        lock (_gate) (_monotonicOffset, _wallOffset) = (_monotonicOffset + by, _wallOffset + by);
    }

    /// <summary>Sets the wall clock forward or back, and leaves the monotonic clock unchanged.</summary>
    public void StepWallClock(TimeSpan by)
    {
        lock (_gate) _wallOffset += by;
    }

    public void Dispose() => ((IDisposable)_timers).Dispose();

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        _timers.ScheduleTellOnce(delay, receiver, message, sender, cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable)
    {
        if (IgnoresPeriodicMessages) return;
        _timers.ScheduleTellRepeatedly(initialDelay, interval, receiver, message, sender, cancelable);
    }

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        _timers.Advanced.ScheduleOnce(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        _timers.Advanced.ScheduleOnce(delay, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        _timers.Advanced.ScheduleRepeatedly(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        _timers.Advanced.ScheduleRepeatedly(initialDelay, interval, action, cancelable);
}

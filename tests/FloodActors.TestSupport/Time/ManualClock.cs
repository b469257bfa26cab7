namespace FloodActors.Tests;

/// <summary>A monotonic clock that the test advances explicitly.</summary>
public sealed class ManualClock : TimeProvider
{
    private long _ticks = TimeSpan.TicksPerDay;
    private bool _hasTimer;

    public TimeSpan Now
    {
        get => new(Volatile.Read(ref _ticks));
        set => Volatile.Write(ref _ticks, value.Ticks);
    }

    /// <summary>True once code has started to wait on this clock. The timer itself runs in real time.</summary>
    public bool HasTimer => Volatile.Read(ref _hasTimer);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Volatile.Write(ref _hasTimer, true);
        return base.CreateTimer(callback, state, dueTime, period);
    }
}

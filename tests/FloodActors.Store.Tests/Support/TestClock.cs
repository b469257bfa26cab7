namespace FloodActors.Store.Tests;

/// <summary>A manually driven monotonic clock and wall clock.</summary>
internal sealed class TestClock
{
    private long _ticks = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;
    private long _ms = 1000;

    public MonotonicAndWallTime Now => new(_ms, _ticks);

    /// <summary>Advances both clocks.</summary>
    public void Pass(TimeSpan time)
    {
        _ms += (long)time.TotalMilliseconds;
        _ticks += time.Ticks;
    }

    /// <summary>Shifts only the wall clock.</summary>
    public void Set(TimeSpan by) => _ticks += by.Ticks;

    /// <summary>Simulates a reboot, which resets the monotonic clock.</summary>
    public void Restart(TimeSpan after = default)
    {
        _ms = 50;
        _ticks += after.Ticks;
    }
}

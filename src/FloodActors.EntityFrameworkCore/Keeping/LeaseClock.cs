namespace FloodActors.EntityFrameworkCore;

/// <summary>Measures the age of what an instance has read from the outbox's database.</summary>
internal static class LeaseClock
{
    public static MonotonicAndWallTime Now => new(Environment.TickCount64, DateTime.UtcNow.Ticks);

    /// <summary>
    /// Returns the longer of the two clocks' intervals. The monotonic clock stops while the machine sleeps, and the
    /// wall clock can be set back. If the wall clock is set forward, the instance merely waits for its next read.
    /// </summary>
    public static long LongestElapsedMs(MonotonicAndWallTime from, MonotonicAndWallTime to) =>
        Math.Max(to.Now - from.Now, (to.WallTicks - from.WallTicks) / TimeSpan.TicksPerMillisecond);
}

using System.Diagnostics;

namespace FloodActors.Tests;

/// <summary>
/// A test clock that nearly stands still while the machine stalls or the thread pool is starved. With a real clock, a
/// node would time out a healthy peer whose messages were delayed by the same stall.
/// </summary>
public static class SteadyClock
{
    /// <summary>
    /// The most that the clock advances between two samples of the real time. A longer gap is a stall, because samples
    /// are normally 10 ms apart.
    /// </summary>
    private const long MaxStepTicks = 50 * TimeSpan.TicksPerMillisecond;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    private static volatile ElapsedTimeSample _last = new(0, Stopwatch.GetTimestamp());

    static SteadyClock() => _ = Run();

    public static TimeSpan Elapsed => new(_last.PassedAt(Stopwatch.GetTimestamp()));

    private static async Task Run()
    {
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            // Queue behind the pending thread pool work, as the nodes' messages do.
            await Task.Yield();
            var now = Stopwatch.GetTimestamp();
            _last = new ElapsedTimeSample(_last.PassedAt(now), now);
        }
    }

    /// <param name="Passed">The clock's elapsed ticks, without stalls, when this sample was taken.</param>
    /// <param name="At">The stopwatch timestamp of this sample.</param>
    private sealed record ElapsedTimeSample(long Passed, long At)
    {
        public long PassedAt(long now) => Passed + Math.Min(Stopwatch.GetElapsedTime(At, now).Ticks, MaxStepTicks);
    }
}

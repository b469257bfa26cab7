using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// Ticks five times a second, and less often while the process is short of CPU time. At a fixed rate, the running nodes
/// of a busy machine would starve a starting one.
/// </summary>
internal sealed class TrafficClock
{
    private const int IntervalMs = 200, MaxIntervalMs = 1_000, BackoffFactor = 10;

    private readonly Stopwatch _sinceLastCall = new();
    private long _delayMs;

    public Task TickAsync(CancellationToken cancellation = default)
    {
        var overrunMs = _sinceLastCall.ElapsedMilliseconds - _delayMs;
        _delayMs = Math.Clamp(BackoffFactor * overrunMs, IntervalMs, MaxIntervalMs);
        _sinceLastCall.Restart();
        return Task.Delay(TimeSpan.FromMilliseconds(_delayMs), cancellation);
    }
}

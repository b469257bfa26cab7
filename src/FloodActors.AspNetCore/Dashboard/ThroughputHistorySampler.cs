using System.Diagnostics;
using FloodActors.Hosting.Admin;

namespace FloodActors.AspNetCore;

/// <summary>
/// Samples the node's counters every two seconds, so that a newly opened dashboard can chart the last minutes.
/// </summary>
internal sealed class ThroughputHistorySampler : IAsyncDisposable
{
    /// <summary>The length of the history, which matches the dashboard's charts.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Queue<ThroughputSampleJson> _counts = new();
    private readonly CancellationTokenSource _end = new();
    private readonly Task _sampling;

    public ThroughputHistorySampler(Flood flood) => _sampling = SampleAsync(flood);

    /// <summary>The monotonic time in milliseconds, from which the dashboard computes rates.</summary>
    public static double NowMs => Stopwatch.GetTimestamp() * 1000.0 / Stopwatch.Frequency;

    /// <summary>Returns the samples, oldest first.</summary>
    public PageHistoryJson Read()
    {
        lock (_gate) return new([.. _counts]);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _sampling;
        _end.Dispose();
    }

    private async Task SampleAsync(Flood flood)
    {
        using var timer = new PeriodicTimer(SampleInterval);
        try
        {
            do
            {
                var (stats, published, received) = await flood.ReadThroughputAsync().WaitAsync(_end.Token);
                var (handled, failed) = await JobCounter.SampleAsync(flood).WaitAsync(_end.Token);
                lock (_gate)
                {
                    _counts.Enqueue(new(
                        NowMs, published, received, stats.Delivered, stats.Appended, stats.Forwarded, stats.Duplicates,
                        handled, failed));
                    while (_counts.Count > Length / SampleInterval) _counts.Dequeue();
                }
            }
            while (await timer.WaitForNextTickAsync(_end.Token));
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The server or the node has stopped, so sampling ends.
        }
    }
}

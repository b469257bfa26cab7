using System.Diagnostics;
using System.Text.Json;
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
    private readonly Queue<Sample> _counts = new();
    private readonly CancellationTokenSource _end = new();
    private readonly Task _sampling;

    public ThroughputHistorySampler(Flood flood) => _sampling = SampleAsync(flood);

    /// <summary>The monotonic time in milliseconds, from which the dashboard computes rates.</summary>
    public static double NowMs => Stopwatch.GetTimestamp() * 1000.0 / Stopwatch.Frequency;

    /// <summary>Writes the samples, oldest first, as the array <c>counts</c> of the current JSON object.</summary>
    public void Write(Utf8JsonWriter json)
    {
        Sample[] counts;
        lock (_gate) counts = [.. _counts];
        json.WriteStartArray("counts");
        foreach (var (at, stats, published, received, handled, failed) in counts)
        {
            json.WriteStartObject();
            json.WriteNumber("at", at);
            json.WriteNumber("published", published);
            json.WriteNumber("received", received);
            json.WriteNumber(StatsJsonFields.NameOf(nameof(stats.Delivered)), stats.Delivered);
            json.WriteNumber(StatsJsonFields.NameOf(nameof(stats.Appended)), stats.Appended);
            json.WriteNumber(StatsJsonFields.NameOf(nameof(stats.Forwarded)), stats.Forwarded);
            json.WriteNumber(StatsJsonFields.NameOf(nameof(stats.Duplicates)), stats.Duplicates);
            json.WriteNumber("handled", handled);
            json.WriteNumber("failed", failed);
            json.WriteEndObject();
        }
        json.WriteEndArray();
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
                    _counts.Enqueue(new Sample(NowMs, stats, published, received, handled, failed));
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

    private sealed record Sample(double At, FloodStats Stats, long Published, long Received, long Handled, long Failed);
}

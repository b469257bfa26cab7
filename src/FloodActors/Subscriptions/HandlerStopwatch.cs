using System.Diagnostics;

namespace FloodActors.Subscriptions;

/// <summary>Measures <see cref="SubscriberBatchDemand.HandlerMs"/> for one subscription. Thread-safe.</summary>
internal sealed class HandlerStopwatch
{
    private static readonly TimeSpan LongBatch = TimeSpan.FromMilliseconds(4);

    private readonly Stopwatch _batches = new();
    private long _decodingTicks;
    private TimeSpan _beforeBatch;

    /// <summary>True if the previous batch took long enough to be worth reading the clock for each message.</summary>
    public bool MeasuresDecoding { get; private set; }

    public long ElapsedMs
    {
        get
        {
            lock (_batches) return (_batches.Elapsed.Ticks - _decodingTicks) / TimeSpan.TicksPerMillisecond;
        }
    }

    public void Start()
    {
        lock (_batches)
        {
            (MeasuresDecoding, _beforeBatch) = (_batches.Elapsed - _beforeBatch >= LongBatch, _batches.Elapsed);
            _batches.Start();
        }
    }

    public void Stop()
    {
        lock (_batches) _batches.Stop();
    }

    /// <summary>Subtracts the time since a timestamp. Only the thread that delivers the batch calls this.</summary>
    public void ExcludeDecoding(long startedAt) => _decodingTicks += Stopwatch.GetElapsedTime(startedAt).Ticks;
}

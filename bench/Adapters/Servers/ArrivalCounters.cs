namespace AdapterBenchmarks.Servers;

/// <summary>
/// Counters in shared memory, which the receiving process writes and the sending process reads. They give the sender
/// flow control without adding traffic to the system under test.
/// </summary>
internal sealed class ArrivalCounters(string path) : IDisposable
{
    private readonly SharedCounters _counters = new(path, 2);

    /// <summary>The number of latency and throughput messages that have arrived.</summary>
    public long Received
    {
        get => Volatile.Read(ref _counters[0]);
        set => Volatile.Write(ref _counters[0], value);
    }

    /// <summary>The send timestamp of the latest connectivity check that has arrived.</summary>
    public long LatestCheck
    {
        get => Volatile.Read(ref _counters[1]);
        set => Volatile.Write(ref _counters[1], value);
    }

    public void Dispose() => _counters.Dispose();
}

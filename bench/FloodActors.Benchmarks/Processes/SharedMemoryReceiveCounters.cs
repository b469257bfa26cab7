namespace FloodActors.Benchmarks.Processes;

/// <summary>
/// Publishes, in shared memory, how many of node 0's messages each node has received. A full-speed publisher reads the
/// slowest receiver's count without using the system under test or an extra thread.
/// </summary>
internal sealed class SharedMemoryReceiveCounters(string path, int nodes) : IDisposable
{
    /// <summary>Each node gets one cache line, to avoid false sharing.</summary>
    private const int CountersPerNode = 64 / sizeof(long);

    private readonly SharedCounters _counters = new(path, nodes * CountersPerNode);

    public void Update(int node, int window, int count) =>
        Volatile.Write(ref At(node), ((long)window << 32) | (uint)count);

    /// <summary>Returns how many messages of the given measurement window the slowest receiver has received.</summary>
    public int Slowest(int window)
    {
        var slowest = int.MaxValue;
        for (var node = 1; node < nodes; node++)
        {
            var told = Volatile.Read(ref At(node));
            slowest = Math.Min(slowest, told >> 32 == window ? (int)told : 0);
        }
        return slowest;
    }

    public void Dispose() => _counters.Dispose();

    private ref long At(int node) => ref _counters[node * CountersPerNode];
}

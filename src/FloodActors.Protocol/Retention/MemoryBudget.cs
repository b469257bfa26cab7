namespace FloodActors.Retention;

/// <summary>
/// Divides memory among the nodes of a process. A node may use an equal share, or whatever the others leave if that is
/// more. Catch-up windows get only the memory that no node needs for anything else, and that the application leaves
/// free in the heap. Thread-safe.
/// </summary>
internal sealed class MemoryBudget(long totalBytes)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<object, MemoryUsage> _nodes = [];
    private MemoryUsage _sum;
    private (HeapSample Full, HeapSample Latest) _heap;
    private long _heapCeiling = long.MaxValue / 2; // how much the nodes together can use before the heap is too full

    public long TotalBytes => totalBytes;

    /// <summary>Returns the results of the last full garbage collection, and of the last one of any kind.</summary>
    public Func<(HeapSample Full, HeapSample Latest)> SampleHeap { get; init; } = static () => default;

    private long UsedBytes => _sum.NeededBytes + _sum.WindowBytes;

    public bool IsExceeded
    {
        get
        {
            lock (_gate) return UsedBytes > totalBytes;
        }
    }

    /// <summary>Records a node's current usage, and returns the most that the node may use.</summary>
    public MemoryUsage Report(object node, MemoryUsage usage)
    {
        lock (_gate)
        {
            Remove(node);
            var others = _sum;
            _nodes.Add(node, usage);
            _sum = new MemoryUsage(others.NeededBytes + usage.NeededBytes, others.WindowBytes + usage.WindowBytes);
            var forWindows = Math.Max(0, totalBytes - _sum.NeededBytes);
            return new MemoryUsage(ShareOf(totalBytes, others.NeededBytes), ShareOf(forWindows, others.WindowBytes));
        }
    }

    /// <summary>Returns by how many bytes the heap lets the windows grow; negative if they must shrink.</summary>
    public long MeasureHeadroom()
    {
        lock (_gate)
        {
            var heap = SampleHeap();
            if (heap.Full != _heap.Full) _heapCeiling = UsedBytes + heap.Full.HeadroomBytes;
            // A partial collection counts old garbage as used, including what the windows have just released. Its
            // result can therefore stop their growth, but must not shrink them.
            if (heap.Latest != _heap.Latest)
                _heapCeiling = Math.Max(Math.Min(_heapCeiling, UsedBytes), UsedBytes + heap.Latest.HeadroomBytes);
            _heap = heap;
            return _heapCeiling - UsedBytes;
        }
    }

    public void Remove(object node)
    {
        lock (_gate)
        {
            if (_nodes.Remove(node, out var usage))
                _sum = new MemoryUsage(_sum.NeededBytes - usage.NeededBytes, _sum.WindowBytes - usage.WindowBytes);
        }
    }

    private long ShareOf(long bytes, long usedByOthers) => Math.Max(bytes / _nodes.Count, bytes - usedByOthers);
}

/// <summary>The state of the process's heap after a garbage collection.</summary>
/// <param name="Collection">The number of the collection; 0 if there has been none.</param>
/// <param name="HeadroomBytes">By how much the heap may grow; negative if it is too full.</param>
internal readonly record struct HeapSample(long Collection, long HeadroomBytes);

/// <summary>A node's part of the <see cref="MemoryBudget"/>.</summary>
/// <param name="NeededBytes">Deduplication, the messages within <c>capacity</c>, and the backlogs of readers.</param>
/// <param name="WindowBytes">The messages that only the catch-up window retains.</param>
internal readonly record struct MemoryUsage(long NeededBytes, long WindowBytes);

namespace FloodActors.Retention;

/// <summary>
/// Divides memory among the nodes of a process. A node may use an equal share, or whatever the others leave if that is
/// more. Catch-up windows get only the memory that no node needs for anything else. Thread-safe.
/// </summary>
internal sealed class MemoryBudget(long totalBytes)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<object, MemoryUsage> _nodes = [];
    private MemoryUsage _sum;

    public long TotalBytes => totalBytes;

    public bool IsExceeded
    {
        get
        {
            lock (_gate) return _sum.NeededBytes + _sum.WindowBytes > totalBytes;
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

/// <summary>A node's part of the <see cref="MemoryBudget"/>.</summary>
/// <param name="NeededBytes">Deduplication, the messages within <c>capacity</c>, and the backlogs of readers.</param>
/// <param name="WindowBytes">The messages that only the catch-up window retains.</param>
internal readonly record struct MemoryUsage(long NeededBytes, long WindowBytes);

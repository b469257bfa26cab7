using FloodActors.Retention;

namespace FloodActors.Actors;

/// <summary>Connects the <see cref="MemoryBudget"/> to the garbage collector.</summary>
internal static class ProcessMemory
{
    /// <summary>
    /// Catch-up windows may fill the heap to this part of its limit. The collector needs the rest to work in.
    /// </summary>
    private const int MaxHeapPercent = 70;

    /// <summary>
    /// The budget of all floods in this process: 40% of the heap limit, or of the physical memory if there is no limit.
    /// The rest is for the application, messages in transit and uncollected garbage.
    /// </summary>
    public static MemoryBudget Budget { get; } =
        new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 5 * 2) { SampleHeap = SampleHeap };

    private static (HeapSample Full, HeapSample Latest) SampleHeap()
    {
        var (blocking, background) = (Sample(GCKind.FullBlocking), Sample(GCKind.Background));
        return (blocking.Collection > background.Collection ? blocking : background, Sample(GCKind.Any));
    }

    private static HeapSample Sample(GCKind kind)
    {
        var info = GC.GetGCMemoryInfo(kind);
        // After a background collection, the heap also has the garbage that was allocated while the collection ran.
        var usedBytes = kind == GCKind.Background ? info.PromotedBytes : info.HeapSizeBytes - info.FragmentedBytes;
        return new HeapSample(info.Index, (info.TotalAvailableMemoryBytes / 100 * MaxHeapPercent) - usedBytes);
    }
}

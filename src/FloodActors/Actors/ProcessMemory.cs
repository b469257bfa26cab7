using System.Runtime;
using FloodActors.Retention;

namespace FloodActors.Actors;

/// <summary>Connects the <see cref="MemoryBudget"/> to the garbage collector.</summary>
internal static class ProcessMemory
{
    /// <summary>
    /// A node keeps recent messages in memory for peers that reconnect. It evicts them early to keep this share of the
    /// heap limit free for the garbage collector.
    /// </summary>
    private const int ReservePercent = 30;

    /// <summary>
    /// Raises the reserve under server GC, but not beyond <see cref="MaxServerReserveBytes"/>. Server GC
    /// needs more: with limits of 96 to 288 MiB, .NET 10 was measured to throw <see cref="OutOfMemoryException"/> for
    /// small objects while a third of the heap was free.
    /// </summary>
    private const int ServerReservePercent = 45;

    private const long MaxServerReserveBytes = 256L << 20;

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
        var limitBytes = info.TotalAvailableMemoryBytes;
        return new HeapSample(info.Index, limitBytes - ReserveOf(limitBytes) - usedBytes);
    }

    private static long ReserveOf(long limitBytes) => Math.Max(
        limitBytes / 100 * ReservePercent,
        GCSettings.IsServerGC ? Math.Min(limitBytes / 100 * ServerReservePercent, MaxServerReserveBytes) : 0);
}

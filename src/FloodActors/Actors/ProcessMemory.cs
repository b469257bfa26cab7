using System.Runtime;
using FloodActors.Retention;

namespace FloodActors.Actors;

/// <summary>Connects the <see cref="MemoryBudget"/> to the garbage collector.</summary>
internal static class ProcessMemory
{
    /// <summary>
    /// The percentage of the heap limit that is kept free for the garbage collector (the reserve). A node caches recent
    /// messages in memory for peers that reconnect, and evicts those messages early if less than the reserve is free.
    /// </summary>
    private const int ReservePercent = 30;

    /// <summary>
    /// The percentage of the heap limit that is kept free under server GC, up to <see cref="MaxServerReserveBytes"/>.
    /// <see cref="ReservePercent"/> still applies if it gives more bytes. Server GC needs the larger reserve: with heap
    /// limits of 96 to 288 MiB, .NET 10 was measured to throw <see cref="OutOfMemoryException"/> for small objects
    /// while a third of the heap was free.
    /// </summary>
    private const int ServerReservePercent = 45;

    private const long MaxServerReserveBytes = 256L << 20;

    /// <summary>The heap limit, or the physical memory if there is no limit.</summary>
    public static long HeapLimitBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// The budget of all floods in this process: 40% of <see cref="HeapLimitBytes"/>. The rest is for the schedule, the
    /// application, messages in transit and uncollected garbage.
    /// </summary>
    public static MemoryBudget Budget { get; } = new(HeapLimitBytes / 5 * 2) { SampleHeap = SampleHeap };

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

using FloodActors.Retention;

namespace FloodActors.Actors;

internal static class ProcessMemory
{
    /// <summary>
    /// The budget of all floods in this process: 40% of the heap limit, or of the physical memory if there is no limit.
    /// The rest is for the application, messages in transit and uncollected garbage.
    /// </summary>
    public static MemoryBudget Budget { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 5 * 2);
}

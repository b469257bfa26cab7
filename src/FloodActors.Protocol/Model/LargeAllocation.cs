namespace FloodActors;

/// <summary>
/// Grows a node's large arrays. Under a heap limit, the garbage collector can refuse a large object although a quarter
/// of the heap is free, because it keeps that memory committed for small objects. An aggressive collection releases it.
/// </summary>
internal static class LargeAllocation
{
    /// <summary>Runs an allocation that changes nothing if it fails, and repeats it once if necessary.</summary>
    public static void Run(Action allocate)
    {
        try
        {
            allocate();
        }
        catch (OutOfMemoryException)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            allocate();
        }
    }
}

// Many tests wait for leases and retention periods, so they benefit from running in parallel.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]

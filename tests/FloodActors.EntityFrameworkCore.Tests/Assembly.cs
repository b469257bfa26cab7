// Many tests wait for leases and database servers, so they benefit from running in parallel.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]

namespace FloodActors.Simulation;

/// <summary>Adds stores, store faults, and long outages of some or all nodes.</summary>
public static partial class RandomSchedule
{
    /// <summary>
    /// Creates the random scenario for a seed and fault profile, and gives some or all nodes a persistent store.
    /// </summary>
    internal static SimulationOptions CreateWithDisks(ulong seed, Weather weather)
    {
        var (options, random) = (CreateWithoutDisks(seed, weather), new SeededRandom(seed ^ 0x6469736B73));
        var isSmall = IsSmall(seed);
        var share = random.Pick<double>([1, 1, 0.8, 0.5]);
        options = options with
        {
            Disks = Enumerable.Range(0, options.Topology.Nodes).Where(_ => random.Chance(share)).ToHashSet(),
            // Do not shrink the deduplication window. Peers rely on its configured size when they decide how many ids
            // to announce.
            SeenCount = 0,
        };
        options = weather switch
        {
            Weather.Rough => WithDiskFaults(options, random, isSmall ? 3000 : 14_000),
            Weather.Passing => WithDiskFaults(options, random, (long)options.CalmFrom!.Value.TotalMilliseconds),
            _ => options,
        };
        if (weather == Weather.Rough && options.TickInterval < Second && random.Chance(0.5))
            options = WithOutage(options, random, isSmall);
        return WithSubscribers(WithDurableAppends(options, random), new SeededRandom(seed ^ 0x6E616D6573), isSmall);
    }

    /// <summary>
    /// Whether the scenario for this seed has persistent stores. The choice has its own random generator, so that it
    /// does not change the rest of the scenario.
    /// </summary>
    private static bool HaveDisks(ulong seed) => new SeededRandom(seed ^ 0x6469736B).Chance(0.25);

    private static string DescribeDisks(SimulationOptions options) =>
        $"disks: n{string.Join(", n", options.Disks)}, keep {options.DiskKeeps}, take up to {options.DiskMicros} us";

    /// <summary>Makes some appends wait for durability.</summary>
    private static SimulationOptions WithDurableAppends(SimulationOptions options, SeededRandom random)
    {
        var share = random.Pick<double>([0, 0.05, 0.5]);
        var max = random.Next(4);
        return options with
        {
            Appends =
            [
                .. options.Appends.Select(append => append.Stream is null && options.Disks.Contains(append.Node)
                    && random.Chance(share)
                        ? append with
                        {
                            Until = DurabilityLevel.OnPeers(random.Next(max + 1)) with { Timeout = Within(random) },
                        }
                        : append),
            ],
        };
    }

    private static TimeSpan Within(SeededRandom random) => Ms(random.Pick<long>([100, 1000, 10_000]));

    private static SimulationOptions WithDiskFaults(SimulationOptions options, SeededRandom random, long until)
    {
        var faults = options.Faults.Select(fault => fault is CrashFault crash && random.Chance(0.4)
            ? new PowerCutFault(crash.At, crash.For, crash.Node, crash.Restarts) { Then = crash.Then }
            : fault).ToList();
        for (var i = random.Chance(0.5) ? 0 : random.Next(5) + 1; i > 0; i--)
        {
            var begin = random.Between(0, until - 100);
            var (at, time) = (Ms(begin), Ms(random.Between(10, until - begin)));
            var node = random.Next(options.Topology.Nodes);
            // If a fault-free period follows, no node may restart with a lost or restored store.
            faults.Add(random.Next(options.GoodFrom is null ? 9 : 7) switch
            {
                0 or 1 => new FullDiskFault(at, time, node),
                2 => new UnreadableDiskFault(at, time, node),
                3 or 4 => new SlowDiskFault(at, time, node, Ms(random.Between(10, 5000))),
                5 or 6 => new LongRunningStoreReaderFault(at, time, node),
                7 => new LostDiskFault(at, node),
                _ => new BackupRestoreFault(at, time, node),
            });
        }
        options = options with
        {
            Faults = faults,
            // Use short retention only in runs without a fault-free period. Replication checkpoints are saved only
            // every few seconds, so short retention can make a node report messages as lost that the peer has.
            DiskKeeps = options.GoodFrom is not null || random.Chance(0.7) ? int.MaxValue : random.Between(0, 100),
            DiskMicros = options.GoodFrom is null ? random.Pick<long>([500, 2000, 20_000, 300_000]) : 2000,
        };
        if (random.Chance(0.2))
            options = MapSettings(options, settings => settings with { StoreOnFailure = StoreFailurePolicy.Refuse });
        if (options.DiskKeeps < int.MaxValue || options.GoodFrom is not null || random.Chance(0.7)) return options;
        return options with { DiskKeepsFor = Ms(random.Between(500, 20_000)) };
    }

    /// <summary>Stops some or all nodes at the same time, possibly for long, while the others keep appending.</summary>
    private static SimulationOptions WithOutage(SimulationOptions options, SeededRandom random, bool isSmall)
    {
        var nodes = options.Topology.Nodes;
        var (begin, length) = isSmall
            ? (random.Between(500, random.Chance(0.7) ? 3000 : 14_000),
                random.Between(100, random.Chance(0.8) ? 1500 : 12_000))
            : (random.Between(1000, 14_000), random.Between(100, random.Chance(0.5) ? 3000 : 100_000));
        var (share, together) = (random.Pick<double>([0.2, 0.5, 1]), random.Chance(0.5));
        var faults = options.Faults.ToList();
        foreach (var node in Enumerable.Range(0, nodes).Where(_ => random.Chance(share)))
        {
            var at = Ms(together ? begin : begin + random.Between(0, 1000));
            var time = Ms(together && random.Chance(0.8) ? length : random.Between(1, length));
            faults.Add(random.Next(5) switch
            {
                0 or 1 => new PowerCutFault(at, time, node, Restarts: true),
                2 => new CrashFault(at, time, node, Restarts: true),
                3 => new FailFault(at, time, node, Restarts: true),
                _ => new LeaveFault(at, time, node, Restarts: true),
            });
        }
        // Sometimes set one node's wall clock ahead. The error lasts until that node restarts.
        if (random.Chance(0.2))
        {
            var ahead = Ms(random.Between(0, random.Chance(0.5) ? 60_000 : 10_000_000));
            faults.Add(new ClockFault(Ms(random.Between(0, begin)), random.Next(nodes), ahead));
        }
        var appends = options.Appends.ToList();
        var first = appends.Select(append => append.Content).DefaultIfEmpty().Max() + 1;
        for (var i = random.Next(isSmall ? 30 : 300); i > 0; i--)
        {
            appends.Add(new SimulatedAppend(
                Ms(begin + random.Between(0, length)), random.Next(nodes), (int)random.Between(8, 300), first++));
        }
        return options with { Faults = faults, Appends = appends };
    }
}

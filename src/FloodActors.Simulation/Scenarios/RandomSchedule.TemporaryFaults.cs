namespace FloodActors.Simulation;

/// <summary>Generates schedules with temporary faults, followed by a recovery time and a fault-free period.</summary>
public static partial class RandomSchedule
{
    /// <summary>
    /// The time allowed for recovery after the last fault. It covers detecting a lost link (<c>peer-timeout</c>) and
    /// redialling it (<c>redial.max</c> plus jitter). A retransmission on a surviving link may take equally long.
    /// </summary>
    private const long RecoverMs = 10_000;

    /// <summary>The time allowed for sending the backlog after recovery, as a multiple of the link latency.</summary>
    private const int RecoverDelays = 20;

    private static SimulationOptions WithTemporaryFaults(ulong seed)
    {
        var random = new SeededRandom(seed ^ 0x70617373);
        var isSmall = IsSmall(seed);
        var network = LosslessNetwork(random);
        var faultsEnd = random.Between(3500, isSmall ? 5000 : 9000);
        var delay = (long)(network.Latency + network.Jitter).TotalMilliseconds + 3;
        var faultFreeFrom = faultsEnd + RecoverMs + (RecoverDelays * delay);
        var options = WithVariety(
            new SimulationOptions
            {
                Topology = LargeTopology(random, (int)random.Between(2, isSmall ? 4 : 10)),
                Seed = seed,
                Settings = TypicalSettings(random) with { LeaveTimeout = 2 * Second },
                Network = network with
                {
                    Loss = random.Chance(0.5) ? 0 : random.NextDouble() * 0.05,
                    Duplication = random.Chance(0.5) ? 0 : random.NextDouble() * 0.05,
                    Reordering = random.Chance(0.5) ? 0 : random.NextDouble() * 0.05,
                },
                EncodedFrames = random.Chance(0.85),
                BothEndsDial = true,
                // The time limit must exceed the 30 seconds for which a node may buffer a message that arrived before
                // its causal predecessors.
                Limit = TimeSpan.FromSeconds(40),
                CalmFrom = Ms(faultsEnd),
                GoodFrom = Ms(faultFreeFrom),
            },
            random);
        // End this workload three seconds before the faults end, because a graceful shutdown takes up to two seconds
        // and the node then stays down for a while.
        options = WithWorkload(options, random, from: 0, time: faultsEnd - 3000, isSmall);
        var faults = options.Faults.ToList();
        for (var i = random.Next(isSmall ? 3 : 6) + 1; i > 0; i--)
            faults.Add(TemporaryFault(random, options.Topology, faultsEnd));
        for (var i = random.Chance(0.6) ? 0 : random.Next(3) + 1; i > 0; i--)
            AddClockSkew(random, options.Topology.Nodes, faultsEnd, faults);
        options = WithWorkload(options with { Faults = faults }, random, faultFreeFrom + 1100,
            random.Between(500, isSmall ? 1000 : 3000), isSmall);
        return WithLimits(options, random, mayLimitRates: false, isSmall);
    }

    private static SimulatedFault TemporaryFault(SeededRandom random, Topology topology, long faultsEnd)
    {
        var begin = random.Between(0, faultsEnd - 100);
        var (at, time) = (Ms(begin), Ms(random.Between(10, faultsEnd - begin)));
        var node = random.Next(topology.Nodes);
        var neighbour = random.Pick<int>(topology.NeighboursOf(node).ToArray());
        return random.Next(10) switch
        {
            0 or 1 => new PartitionFault(at, time,
                [.. Enumerable.Range(0, topology.Nodes).Where(_ => random.Chance(0.4))]),
            2 => new CutFault(at, time, node, neighbour, BothWays: random.Chance(0.5)),
            3 or 4 => new CrashFault(at, time, node, Restarts: true),
            5 => new FreezeFault(at, time, node),
            6 => new SlowFault(at, time, node, Ms(random.Between(1, 20))),
            7 => new LinkFailureFault(at, node, neighbour),
            8 => new FailFault(at, time, node, Restarts: true),
            _ => new SlowLinkFault(at, time, node, neighbour, Ms(random.Between(10, 300))),
        };
    }

    /// <summary>Skews a wall clock by up to half a year, until the clock is corrected or the node restarts.</summary>
    private static void AddClockSkew(SeededRandom random, int nodes, long faultsEnd, List<SimulatedFault> faults)
    {
        var node = random.Next(nodes);
        if (faults.OfType<ClockFault>().Any(clock => clock.Node == node)) return;
        var begin = random.Between(0, faultsEnd - 100);
        var by = Ms(random.Between(-180L * 24 * 3_600_000, 180L * 24 * 3_600_000));
        var restarts = faults.OfType<StopFault>().Any(stop => stop.Node == node);
        faults.Add(new ClockFault(restarts ? TimeSpan.Zero : Ms(begin), node, by));
        if (!restarts) faults.Add(new ClockFault(Ms(random.Between(begin, faultsEnd)), node, -by));
    }
}

namespace FloodActors.Simulation;

public static partial class RandomSchedule
{
    /// <summary>
    /// Whether this seed generates a scenario that stresses expiring keys (<see cref="KeyChurn"/>) instead of the usual
    /// scenario with continuous faults.
    /// </summary>
    private static bool IsKeyChurn(ulong seed) => new SeededRandom(seed ^ 0x636875726E).Chance(0.04);

    /// <summary>
    /// Combines the features of keyed values in one scenario: TTLs, explicit early expiry, small quotas that evict
    /// tombstones, distant regions, restarts with and without a store, clock jumps, and subscribers that mirror a
    /// topic's keys. The network is reliable, so that deadlines can be checked.
    /// </summary>
    internal static SimulationOptions KeyChurn(ulong seed)
    {
        var random = new SeededRandom(seed ^ 0x74746C73);
        var nodes = (int)random.Between(2, 5);
        var (time, limit) = (random.Between(2000, 5000), (int)random.Between(2, 12));
        var isDistant = random.Chance(0.6);
        var options = new SimulationOptions
        {
            Topology = random.Chance(0.5) ? Topology.Complete(nodes) : Topology.Line(nodes),
            Regions = isDistant ? 2 : 1,
            Seed = seed,
            Network = new NetworkConditions
            {
                Latency = TimeSpan.FromMicroseconds(random.Between(50, 1000)),
                BetweenRegions = isDistant ? Ms(random.Between(10, 80)) : TimeSpan.Zero,
            },
            BothEndsDial = true,
            HasTimelyExpiry = true,
            Uses =
            [
                .. Enumerable.Range(0, nodes).Select(node => new SubscribeUse(
                    Ms(random.Between(0, time)), Ms(time), node, Drops: false, Replay: false,
                    random.Chance(0.5) ? TimeSpan.Zero : Ms(random.Between(1, 400)))
                {
                    Topic = "t0",
                }),
            ],
        };
        if (new SeededRandom(seed ^ 0x636C6F636B).Chance(0.2)) return WithWrongClocks(options, random, time);
        return random.Chance(0.25)
            ? WithFullTopic(options, random, time, limit) : WithMixedChurn(options, random, time, limit);
    }

    /// <summary>
    /// Makes one node write enough keys to keep a topic at its key limit, while the other nodes leave and restart
    /// empty.
    /// </summary>
    private static SimulationOptions WithFullTopic(SimulationOptions options, SeededRandom random, long time, int limit)
    {
        var (nodes, lifetime) = (options.Topology.Nodes, random.Between(300, 1500));
        var count = (int)Math.Min(80, 2 * limit * time / lifetime);
        return options with
        {
            Settings = new FloodSettings { Topics = [$"t0: keys = {limit}"] },
            HasRoomForAllKeys = true,
            Keys =
            [
                .. Enumerable.Range(0, count).Select(i =>
                    new SimulatedKeyWrite(Ms(1000 + (time * i / count)), 0, 2 * i, 10) { Lifetime = Ms(lifetime) }),
            ],
            Faults =
            [
                .. Enumerable.Range(1, nodes - 1).Select(node => new LeaveFault(
                    Ms(random.Between(0, time / 2)), Ms(random.Between(1, 1000)), node, Restarts: true)),
            ],
        };
    }

    /// <summary>
    /// Restarts nodes from their stores with clocks that are wrong by about one TTL, some of them while cut off. Their
    /// estimated deadlines then pass both before and after the start, and peers must refute the early ones.
    /// </summary>
    private static SimulationOptions WithWrongClocks(SimulationOptions options, SeededRandom random, long time)
    {
        var nodes = options.Topology.Nodes;
        var (keys, faults) = (new List<SimulatedKeyWrite>(), new List<SimulatedFault>());
        for (var i = random.Between(3, 15); i > 0; i--)
        {
            var key = new SimulatedKeyWrite(Ms(random.Between(500, 1500)), random.Next(nodes), random.Next(10), 10)
            {
                Lifetime = random.Chance(0.2) ? TimeSpan.FromHours(1) : Ms(random.Between(1000, 2 * time)),
            };
            keys.Add(key);
            if (random.Chance(0.2))
                keys.Add(new SimulatedKeyWrite(Ms(random.Between(1500, time)), random.Next(nodes), key.Key, 0)
                {
                    Revokes = true,
                });
        }
        for (var i = random.Between(1, 4); i > 0; i--)
        {
            var (at, node) = (Ms(random.Between(1500, time)), random.Next(nodes));
            // A restart corrects the clock, so a clock that was behind makes the node overestimate its downtime.
            var error = random.Chance(0.2) ? TimeSpan.FromHours(-2) : Ms(random.Between(-2 * time, time));
            faults.Add(new ClockFault(Ms(random.Between(0, 500)), node, error));
            faults.Add(new CrashFault(at, Ms(random.Between(1, 500)), node, Restarts: true));
            if (random.Chance(0.5)) faults.Add(new PartitionFault(at, Ms(random.Between(500, 3000)), node));
        }
        var disks = Enumerable.Range(0, nodes).Where(_ => random.Chance(0.85)).ToHashSet();
        return options with
        {
            Keys = [.. keys.OrderBy(key => key.At)],
            Faults = faults,
            Disks = disks,
            HasTimelyExpiry = !faults.OfType<PartitionFault>().Any(),
            Subscribers =
                [.. disks.Where(_ => random.Chance(0.5)).Select(n => new DurableSubscriptionSpec(n, "s", "t0"))],
        };
    }

    private static SimulationOptions WithMixedChurn(
        SimulationOptions options, SeededRandom random, long time, int limit)
    {
        var nodes = options.Topology.Nodes;
        var (keys, faults) = (new List<SimulatedKeyWrite>(), new List<SimulatedFault>());
        var names = random.Chance(0.5) ? 2 * limit : 1000;
        for (var i = random.Between(10, 50); i > 0; i--)
        {
            var key = new SimulatedKeyWrite(Ms(random.Between(500, time)), random.Next(nodes), random.Next(names), 10);
            key = random.Next(10) switch
            {
                0 => key with { Size = 0 },
                1 => key with { Lifetime = TimeSpan.FromHours(1) },
                2 or 3 => key with { Lifetime = Ms(random.Between(500, time)) },
                _ => key with { Lifetime = Ms(random.Between(1, 200)) },
            };
            keys.Add(key);
            if (key.Lifetime > Second && random.Chance(0.6))
                keys.Add(new SimulatedKeyWrite(key.At + Ms(random.Between(1, 1500)), random.Next(nodes), key.Key, 0)
                {
                    Revokes = true,
                });
        }
        var stepsClocks = random.Chance(0.5);
        for (var i = random.Between(1, 6); i > 0; i--)
        {
            var (at, length, node) = (Ms(random.Between(500, time)), Ms(random.Between(1, 1500)), random.Next(nodes));
            faults.Add(random.Next(stepsClocks ? 5 : 3) switch
            {
                0 => new UnlinkFault(at, length, node, node == 0 ? 1 : node - 1),
                1 => new CrashFault(at, length, node, Restarts: true),
                2 => new LeaveFault(at, length, node, Restarts: true),
                // Setting a clock back also tests forward jumps. A restart corrects the clock, so the node then
                // overestimates its downtime.
                _ => new ClockFault(at / 2, node, random.Pick<long>([-10_000, -200, -1, 1, 200]) * Second * 36),
            });
        }
        var disks = Enumerable.Range(0, random.Chance(0.6) ? nodes : 0).Where(_ => random.Chance(0.7)).ToHashSet();
        return options with
        {
            Settings = random.Next(3) switch
            {
                0 => new FloodSettings { KeysMaxCount = limit },
                1 => new FloodSettings { KeysMaxCount = 2 * limit, Topics = [$"t0: keys = {limit}"] },
                _ => new FloodSettings(),
            },
            Keys = [.. keys.OrderBy(key => key.At)],
            Faults = faults,
            Disks = disks,
            Subscribers =
                [.. disks.Where(_ => random.Chance(0.5)).Select(n => new DurableSubscriptionSpec(n, "s", "t0"))],
        };
    }
}

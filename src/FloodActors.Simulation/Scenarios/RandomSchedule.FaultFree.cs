using FloodActors.Links;

namespace FloodActors.Simulation;

/// <summary>
/// Generates random scenarios without faults: typical settings, larger networks, links with enough capacity, graceful
/// joins and leaves, and ordinary client operations.
/// </summary>
public static partial class RandomSchedule
{
    /// <summary>The maximum number of deliveries (messages times nodes) in a schedule.</summary>
    private const int MaxDeliveries = 40_000;

    private static SimulationOptions FaultFree(ulong seed)
    {
        var random = new SeededRandom(seed ^ 0x676F6F64);
        var isSmall = IsSmall(seed);
        var nodes = (int)(isSmall ? random.Between(2, 4) : random.Chance(0.85) ? random.Between(2, 10)
            : random.Chance(0.8) ? random.Between(11, 25) : random.Between(26, 60));
        // Use a separate random generator for the following choices, so that they do not change what existing seeds
        // generate.
        var other = new SeededRandom(seed ^ 0x77696465);
        if (new SeededRandom(seed ^ 0x726567696F6E).Chance(0.01)) return BetweenRegions(seed);
        if (new SeededRandom(seed ^ 0x63726F7373).Chance(0.1)) return BetweenRegions(seed, isSmall: true);
        var options = new SimulationOptions
        {
            Topology = !isSmall && other.Chance(0.01) ? Hubs(other) : LargeTopology(random, nodes),
            Seed = seed,
            Settings = TypicalSettings(random),
            Network = LosslessNetwork(random),
            Uneven = other.Chance(0.2) ? other.NextDouble() : 0,
            EncodedFrames = random.Chance(0.85),
            // Both ends dial, so that a restarted node need not wait for its peers to redial.
            BothEndsDial = true,
            // The time limit must exceed the 30 seconds for which a node may buffer a message that arrived before its
            // causal predecessors.
            Limit = TimeSpan.FromSeconds(40),
            CalmFrom = TimeSpan.Zero,
            GoodFrom = TimeSpan.Zero,
        };
        // Raise the limit on concurrent handshakes. Links beyond it would be deferred, and miss the deadline for
        // joining.
        if (options.Topology.MaxDegree > options.Settings.MaxPendingLinks)
            options = options with { Settings = options.Settings with { MaxPendingLinks = 1000 } };
        options = WithVariety(options, random);
        options = WithWorkload(
            options, random, from: random.Chance(0.3) ? 0 : 500, random.Between(500, isSmall ? 1500 : 4000), isSmall);
        return WithLimits(options, random, mayLimitRates: true, isSmall);
    }

    /// <summary>
    /// Creates one to three hubs, each linked to many nodes that start together. With several hubs, some leaves are
    /// linked too.
    /// </summary>
    private static Topology Hubs(SeededRandom random)
    {
        var (nodes, hubs) = ((int)random.Between(66, 120), random.Next(3) + 1);
        var links = new List<TopologyLink>();
        for (var hub = nodes - hubs; hub < nodes; hub++)
            for (var node = 0; node < hub; node++) links.Add(new TopologyLink(node, hub));
        for (var node = 0; hubs > 1 && node + 1 < nodes - hubs; node += 3) links.Add(new TopologyLink(node, node + 1));
        return Topology.Of("hubs", nodes, [.. links]);
    }

    private static Topology LargeTopology(SeededRandom random, int nodes) => random.Next(9) switch
    {
        0 => Topology.Line(Math.Min(nodes, 12)),
        1 => Topology.Ring(Math.Clamp(nodes, 3, 24)),
        2 => Topology.Star(nodes),
        3 => Topology.Complete(Math.Min(nodes, 12)),
        4 => Topology.TwoClusters(Math.Clamp(nodes, 4, 20), random.Next(3) + 1),
        5 => Topology.Tree(nodes, random.Next(3) + 1 + (nodes / 12)),
        _ => Topology.RandomConnected(nodes, random.Next(2 * nodes), random.NextULong()),
    };

    private static NetworkConditions LosslessNetwork(SeededRandom random)
    {
        // Pick a latency in microseconds that is typical within a building, within a country, or between continents.
        var latency = random.Next(4) switch
        {
            0 => random.Between(50, 500),
            1 or 2 => random.Between(500, 5000),
            _ => random.Between(5000, 80_000),
        };
        return new NetworkConditions
        {
            Latency = TimeSpan.FromMicroseconds(latency),
            Jitter = random.Chance(0.5) ? TimeSpan.Zero : TimeSpan.FromMicroseconds(random.Between(0, latency / 4)),
        };
    }

    private static FloodSettings TypicalSettings(SeededRandom random) => new()
    {
        MessageId = random.Chance(0.6) ? MessageIdMode.Content : MessageIdMode.Sequence,
        ContentHash = random.Chance(0.8) ? ContentHash.XxHash128 : ContentHash.Sha256,
        Capacity = random.Pick<int>([10, 100, 100, 1000, 10_000]),
        MaxMessageSize = 1 << 20,
        MaxLag = random.Pick<long>([1 << 20, 4 << 20, 32 << 20]),
        OnLag = random.Pick<LagPolicy>([LagPolicy.Skip, LagPolicy.Skip, LagPolicy.Disconnect, LagPolicy.Wait]),
        Redundancy = random.Chance(0.7) ? 0
            : random.Chance(0.8) ? (int)random.Between(1, 16) : FloodSettings.EveryRoute,
        ListenerBatch = random.Pick<int>([1, 2, 16, 256, 256]),
        Trace = random.Chance(0.2),
    };

    /// <summary>Adds nodes with different limits.</summary>
    private static SimulationOptions WithVariety(SimulationOptions options, SeededRandom random)
    {
        var nodes = Enumerable.Range(0, options.Topology.Nodes).ToList();
        SkipUnusedDraws(random, nodes.Count);
        var differing = new Dictionary<int, FloodSettings>();
        if (random.Chance(0.25))
        {
            foreach (var node in nodes.Where(_ => random.Chance(0.4)))
            {
                differing.Add(node, options.Settings with
                {
                    Capacity = random.Pick<int>([10, 100, 1000]),
                    Window = random.Pick<int>([128 << 10, 512 << 10, 4 << 20]),
                    MaxFrame = random.Pick<int>([16_000, 60_000]),
                    Redundancy = random.Pick<int>([0, 0, 1, 3, FloodSettings.EveryRoute]),
                });
            }
        }
        return options with { NodeSettings = differing };
    }

    /// <summary>Makes draws that nothing uses. Without them, every recorded seed would give another schedule.</summary>
    private static void SkipUnusedDraws(SeededRandom random, int nodes)
    {
        if (!random.Chance(0.25)) return;
        for (var i = 0; i < nodes; i++) random.NextDouble();
    }

    /// <summary>Adds messages, keys, subscribers and graceful restarts.</summary>
    private static SimulationOptions WithWorkload(
        SimulationOptions options, SeededRandom random, long from, long time, bool isSmall)
    {
        var nodes = options.Topology.Nodes;
        var topics = random.Chance(0.6) ? 0
            : isSmall || random.Chance(0.95) ? random.Next(5) + 1 : random.Next(2000) + 1;
        var appends = PacedAppends(random, options, from, time, topics, isSmall);
        var keys = random.Chance(0.4) ? PacedKeys(random, options, from, time, isSmall) : [];
        var uses = new List<SimulatedUse>();
        for (var i = random.Next(isSmall ? 3 : 6); i > 0; i--)
        {
            var (at, node) = (Ms(random.Between(from, from + time)), random.Next(nodes));
            uses.Add(random.Next(4) switch
            {
                0 => new ConnectUse(at, 2 * Second, node),
                1 => new AwaitPeersUse(at, 2 * Second, node, random.Next(options.Topology.Degree(node)) + 1),
                _ => new FlushUse(at, 2 * Second, node),
            });
        }
        if (topics > 0 || random.Chance(0.2))
        {
            for (var i = topics > 5 ? random.Next(2000) : random.Next(isSmall ? 3 : 6); i > 0; i--)
            {
                uses.Add(new SubscribeUse(
                    Ms(random.Between(from, from + (time / 2))), Ms(random.Between(1, time)), random.Next(nodes),
                    Drops: false, random.Chance(0.5), TimeSpan.Zero)
                {
                    Topic = random.Chance(0.9) ? $"t{random.Next(Math.Max(2, topics))}" : null,
                });
            }
        }
        var faults = options.Faults.ToList();
        for (var i = random.Chance(0.6) ? 0 : random.Next(3) + 1; i > 0; i--)
        {
            faults.Add(new LeaveFault(
                Ms(random.Between(from + 300, from + 300 + time)), Ms(random.Between(1, 1500)), random.Next(nodes),
                Restarts: true));
        }
        return options with
        {
            Appends = [.. options.Appends, .. appends],
            Keys = [.. options.Keys, .. keys],
            Uses = [.. options.Uses, .. uses],
            Faults = faults,
        };
    }

    /// <summary>
    /// Generates steady, bursty or sparse appends at a rate that stays well below the links' capacity.
    /// </summary>
    private static List<SimulatedAppend> PacedAppends(
        SeededRandom random, SimulationOptions options, long from, long time, int topics, bool isSmall)
    {
        var (nodes, budget) = (options.Topology.Nodes, new TokenBucket(options, from));
        // Some schedules need many appends, so that other nodes are still appending while a node leaves.
        var count = !isSmall ? Count(random, usual: 150, max: 6000)
            : random.Chance(0.95) ? random.Between(1, 10) : random.Between(50, 250);
        count = Math.Min(count, MaxDeliveries / nodes);
        var authors = random.Next(Math.Min(nodes, 8)) + 1;
        var first = random.Next(nodes);
        var together = random.NextDouble() * 0.9;
        var largest = random.Chance(0.9) ? 200 : isSmall || random.Chance(0.8) ? 4000 : 60_000;
        var appends = new List<SimulatedAppend>();
        var at = (double)from;
        for (var content = options.Appends.Count; appends.Count < count; content++)
        {
            var size = (int)random.Between(8, random.Chance(0.1) ? largest : 200);
            if (!random.Chance(together)) at += random.NextDouble() * 2 * time / (count * (1 - together));
            at = budget.Spend(at, size);
            if (at > from + time) break;
            appends.Add(new SimulatedAppend(
                TimeSpan.FromMilliseconds(at), (first + random.Next(authors)) % nodes, size, content)
            {
                IsAwaited = random.Chance(0.3),
                Topic = topics > 0 && random.Chance(0.8) ? $"t{random.Next(topics)}" : null,
            });
        }
        return appends;
    }

    /// <summary>
    /// Picks a number of messages or keys that is usually small. Hundreds of small simulations take as long as one with
    /// thousands of messages, and find more bugs.
    /// </summary>
    private static long Count(SeededRandom random, long usual, long max) =>
        random.Chance(0.95) ? random.Between(1, usual) : random.Between(usual, random.Chance(0.2) ? max : 3 * usual);

    private static List<SimulatedKeyWrite> PacedKeys(
        SeededRandom random, SimulationOptions options, long from, long time, bool isSmall)
    {
        var (nodes, budget) = (options.Topology.Nodes, new TokenBucket(options, from));
        var count = isSmall ? random.Between(1, 8) : Count(random, usual: 60, max: 800);
        count = Math.Min(count, MaxDeliveries / 2 / nodes);
        var keys = random.Chance(0.8) ? random.Next(20) + 1 : (int)count;
        var largest = random.Chance(0.9) ? 200 : isSmall ? 4000 : 200_000;
        var values = new List<SimulatedKeyWrite>();
        var at = (double)from;
        while (values.Count < count)
        {
            var size = random.Chance(0.1) ? 0 : (int)random.Between(1, random.Chance(0.3) ? largest : 100);
            at = budget.Spend(at + (random.NextDouble() * 2 * time / count), size);
            if (at > from + time) break;
            values.Add(new SimulatedKeyWrite(
                TimeSpan.FromMilliseconds(at), random.Next(nodes), random.Next(keys), size));
        }
        return values;
    }

    /// <summary>
    /// Sometimes adds a per-publisher rate limit, which the workload may exceed, or validators that refuse a few
    /// values.
    /// </summary>
    private static SimulationOptions WithLimits(
        SimulationOptions options, SeededRandom random, bool mayLimitRates, bool isSmall)
    {
        var kind = random.Next(8);
        if (kind == 0 && mayLimitRates)
        {
            var share = random.Pick<int>([1, 1, 2, 4]);
            return options with { MostInASecond = Math.Max(1, PeakRatePerOrigin(options) / share) };
        }
        if (kind == 2 && mayLimitRates) return WithLateJoiner(options, random, isSmall);
        if (kind != 1) return options;
        // Keep refusals rare. A peer that sends more than max-rejected refused values in a minute is disconnected,
        // which would fail a fault-free run.
        var min = ((options.Appends.Count + options.Keys.Count) / 50) + 2;
        return options with
        {
            RefusesOneIn = Enumerable.Range(0, options.Topology.Nodes).Where(_ => random.Chance(0.5))
                .ToDictionary(node => node, _ => min + random.Next(10)),
        };
    }

    /// <summary>
    /// Adds a late joiner whose validator refuses half of the keys, far more than <c>max-rejected</c>. Its peers resend
    /// the keys on every rejoin, and must not be disconnected for that.
    /// </summary>
    private static SimulationOptions WithLateJoiner(SimulationOptions options, SeededRandom random, bool isSmall)
    {
        var nodes = options.Topology.Nodes;
        var count = (int)(isSmall ? random.Between(15, 30) : random.Between(250, 500));
        // Hundreds of keys take long to simulate and add little coverage.
        if (nodes > 10 || (!isSmall && random.Chance(0.8))) return options;
        var node = random.Next(nodes);
        if (isSmall) options = MapSettings(options, settings => settings with { MaxRejected = 6 });
        return options with
        {
            // Keep the number of messages without a key within max-rejected, because each one that the validator
            // refuses counts towards that limit.
            Appends = [.. options.Appends.Take(options.Settings.MaxRejected)],
            Keys = [.. Enumerable.Range(0, count).Select(key => new SimulatedKeyWrite(
                Ms(200 + (2000 * key / count)), (node + 1 + random.Next(nodes - 1)) % nodes, key, 20))],
            Faults =
            [
                new LeaveFault(Ms(100), Ms(2500), node, Restarts: true),
                new LeaveFault(Ms(5000), Ms(500), node, Restarts: true),
            ],
            RefusesOneIn = new Dictionary<int, int> { [node] = 2 },
        };
    }

    /// <summary>The maximum number of appends by one node within any second.</summary>
    private static int PeakRatePerOrigin(SimulationOptions options)
    {
        var max = 1;
        var all = options.Appends.Select(append => (append.Node, append.At))
            .Concat(options.Keys.Select(key => (key.Node, key.At)));
        foreach (var node in all.GroupBy(one => one.Node, one => one.At))
        {
            var times = node.Order().ToList();
            for (int first = 0, last = 0; last < times.Count; last++)
            {
                while (times[last] - times[first] > Second) first++;
                max = Math.Max(max, last - first + 1);
            }
        }
        return max;
    }

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>A token bucket that keeps the slowest link below saturation.</summary>
    private sealed class TokenBucket
    {
        private readonly double _from;
        private readonly double _burst; // bytes at once
        private readonly double _rate; // bytes per millisecond
        private double _spent;

        public TokenBucket(SimulationOptions options, double from)
        {
            var window = Math.Min(
                CongestionWindow.DefaultBytes, options.NodeSettings.Values.Append(options.Settings)
                    .Min(settings => settings.Window));
            var roundTrip = 2 * options.Network.MaxLatency.TotalMilliseconds;
            (_from, _burst) = (from, window / 8.0);
            _rate = Math.Min(2000, _burst / (roundTrip + 3));
        }

        /// <summary>
        /// Returns the earliest time, from <c>at</c> on, at which a message of this size can be appended.
        /// </summary>
        public double Spend(double at, int size)
        {
            // The bucket refills while idle, but holds tokens for at most one burst.
            _spent = Math.Max(_spent, ((at - _from) * _rate) - _burst) + size + 300;
            return Math.Max(at, _from + ((_spent - _burst) / _rate));
        }
    }
}

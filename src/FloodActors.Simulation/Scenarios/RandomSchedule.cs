using System.Globalization;

namespace FloodActors.Simulation;

/// <summary>
/// Generates a whole test scenario (a schedule) from a seed: a few nodes with extreme settings, a faulty network,
/// bursts of appends, every client operation, and every kind of fault. In half of the scenarios all messages fit into
/// the logs, so every node must end up with every message.
/// </summary>
public static partial class RandomSchedule
{
    /// <summary>Creates the simulation for a seed. The same seed always gives the same simulation.</summary>
    public static SimulationOptions Create(ulong seed) => Create(seed, Weather.Rough);

    private static SimulationOptions Rough(ulong seed)
    {
        var random = new SeededRandom(seed ^ 0x5C4ED01E);
        // Use a separate random generator for the following choices, so that they do not change what existing seeds
        // generate.
        var other = new SeededRandom(seed ^ 0x510911);
        var isSmall = IsSmall(seed);
        var bursts = new SeededRandom(seed ^ 0x627572737473);
        if (bursts.Chance(0.01)) return Bursts(seed, bursts);
        if (other.Chance(0.01)) return Slow(seed, other, isSmall);
        var isQuiet = !isSmall && random.Chance(0.03);
        var options = isQuiet ? Quiet(seed, random) : Busy(seed, random, isSmall);
        if (!isQuiet) options = WithSteadyTraffic(options, new SeededRandom(seed ^ 0x726F757465), isSmall);
        options = WithKeys(options, new SeededRandom(seed ^ 0x6B657973), isSmall);
        if (isSmall) options = CompressTime(MapSettings(options, Tighter), other);
        return WithRegions(
            WithValidators(options, new SeededRandom(seed ^ 0x7E2D1C75)), new SeededRandom(seed ^ 0x726567696F6E));
    }

    /// <summary>
    /// Creates the simulation for a seed and a fault profile. The profile also determines which deadlines apply.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The fault profile is not defined.</exception>
    public static SimulationOptions Create(ulong seed, Weather weather) =>
        weather == Weather.Rough && IsKeyChurn(seed) ? KeyChurn(seed) : WithTopicRules(
            HaveDisks(seed) ? CreateWithDisks(seed, weather)
                : WithReentrantAppends(CreateWithoutDisks(seed, weather), new SeededRandom(seed ^ 0x68616E64)),
            new SeededRandom(seed ^ 0x72756C65));

    internal static SimulationOptions CreateWithoutDisks(ulong seed, Weather weather) => weather switch
    {
        Weather.Rough => Rough(seed),
        Weather.Passing => WithTemporaryFaults(seed),
        Weather.Good => FaultFree(seed),
        _ => throw new ArgumentOutOfRangeException(nameof(weather), weather, "Unknown fault profile."),
    };

    /// <summary>
    /// Picks the fault profile for a seed. Half of the seeds get continuous faults, a quarter temporary faults, and a
    /// quarter none.
    /// </summary>
    internal static Weather WeatherOf(ulong seed) => (seed % 4) switch
    {
        1 => Weather.Passing,
        3 => Weather.Good,
        _ => Weather.Rough,
    };

    /// <summary>A one-line description of a simulation's topology, settings, workload and faults.</summary>
    public static string Describe(SimulationOptions options)
    {
        var parts = new List<string>
        {
            $"{options.Topology}; seed {options.Seed}; {options.Appends.Count} appends; {Describe(options.Settings)}",
            $"{options.Network}",
            $"{(options.EncodedFrames ? "encoded" : "by reference")}, "
            + $"{(options.BothEndsDial ? "both dial" : "one dials")}",
            $"subscriber delay {options.SubscriberDelay.TotalMilliseconds} ms, tick "
            + $"{options.TickInterval.TotalSeconds} s, seen-set of {options.SeenCount}",
        };
        parts.AddRange(options.NodeSettings.Select(node => $"n{node.Key}: {Describe(node.Value)}"));
        parts.AddRange(options.TransportFrames.Select(node => $"n{node.Key}: transport frame {node.Value}"));
        if (options.Disks.Count > 0) parts.Add(DescribeDisks(options));
        parts.AddRange(options.Subscribers.Select(subscriber => subscriber.ToString()));
        if (options.Regions > 1) parts.Add($"{options.Regions} regions, {options.Network.BetweenRegions} apart");
        if (options.MostInASecond > 0) parts.Add($"at most {options.MostInASecond} messages per origin per second");
        if (options.GoodFrom is { } good) parts.Add($"fault-free from {good.TotalSeconds} s");
        if (options.Keys.Count > 0) parts.Add($"{options.Keys.Count} keyed values: {DescribeKeys(options.Keys)}");
        if (options.Appends.Count(append => append.IsByHandler) is > 0 and var reentrantAppends)
            parts.Add($"{reentrantAppends} appends by subscribers");
        parts.AddRange(options.RejectsOneIn.Select(node => $"n{node.Key}: rejects one in {node.Value}"));
        parts.AddRange(options.RefusesOneIn.Select(node => $"n{node.Key}: refuses one in {node.Value}"));
        parts.AddRange(options.Faults.Select(fault => fault is StopFault { Then: { } then } stop
            ? $"{fault.GetType().Name} of n{stop.Node} at {stop.At} for {stop.For}, then {Describe(then)}"
            : fault.ToString()));
        parts.AddRange(options.Uses.Select(use => use.ToString()));
        return string.Join("; ", parts);
    }

    private static string DescribeKeys(IReadOnlyList<SimulatedKeyWrite> values) =>
        string.Join(", ", values.Take(10).Select(value => $"n{value.Node} {value.Topic}/{value.Name} "
            + $"{value.Size} B at {value.At.TotalSeconds}")) + (values.Count > 10 ? ", ..." : "");

    private static string Describe(FloodSettings settings) => string.Create(
        CultureInfo.InvariantCulture,
        $"capacity {settings.Capacity} ({settings.CapacityBytes} B), max-lag {settings.MaxLag}, on-lag "
        + $"{settings.OnLag}, ids {settings.MessageId}, "
        + $"window {settings.Window}, max-frame {settings.MaxFrame}, max-message-size {settings.MaxMessageSize}, "
        + $"reassembly {settings.ReassemblyBytes}, "
        + $"max-peers {settings.MaxPeers}, append-queue {settings.AppendQueue}, event-buffer {settings.EventBuffer}, "
        + $"redundancy {settings.Redundancy}, keys {settings.KeysMaxCount} ({settings.KeysMaxBytes} B), "
        + $"grace {settings.PeerGrace.TotalSeconds} s, timeout {settings.PeerTimeout.TotalSeconds} s, ping "
        + $"{settings.PingInterval.TotalSeconds} s, "
        + $"leave-timeout {settings.LeaveTimeout.TotalSeconds} s, seen.max-age {settings.SeenMaxAge.TotalSeconds} s"
        + $"{string.Concat(settings.Topics.Select(rule => $", {rule}"))}");

    private static SimulationOptions Busy(ulong seed, SeededRandom random, bool isSmall)
    {
        var topology = Shape(random, isSmall);
        var largest = random.Chance(0.9) ? 8192 : 32_768;
        var appends = Appends(random, topology.Nodes, largest);
        if (isSmall) KeepRandomRun(random, appends, 12);
        var ampleLimits = random.Chance(0.5);
        var settings = Settings(random, ampleLimits, largest);
        var faults = Faults(random, topology);
        if (isSmall) KeepRandomRun(random, faults, 3);
        if (random.Chance(0.15)) faults.AddRange(RollingRestart(random, topology, settings, ampleLimits));
        var uses = Uses(random, topology.Nodes, settings.MessageId == MessageIdMode.Content);
        if (isSmall) KeepRandomRun(random, uses, 3);
        foreach (var leave in faults.OfType<LeaveFault>().Where(_ => random.Chance(0.3)))
            uses.Add(new AwaitPeersUse(leave.At / 2, leave.At + leave.For, leave.Node, random.Next(8) + 1));
        var differing = random.Chance(0.35)
            ? Differing(random, topology.Nodes, settings, ampleLimits)
            : new Dictionary<int, FloodSettings>();
        var usual = appends.Count;
        if (random.Chance(0.05))
            AddQueueOverflow(random, topology.Nodes, settings, appends, faults, differing, isSmall);
        if (random.Chance(0.05)) AddSlowConsumer(random, topology, settings, appends, faults, uses, differing, isSmall);
        var network = Network(random);
        if (random.Chance(0.06))
        {
            var rate = MinBandwidth(AllSettings(settings, differing, faults)) * random.Between(10, 40) / 10;
            network = network with { BytesPerSecond = rate };
            Burst(random, topology.Nodes, largest, appends);
        }
        else if (network.BytesPerSecond > 0)
        {
            // Raise the bandwidth to a minimum. Below it, a single frame would outlast a node's timeout, and no link
            // could stay up.
            var minRate = MinBandwidth(AllSettings(settings, differing, faults));
            network = network with { BytesPerSecond = Math.Max(network.BytesPerSecond, minRate) };
        }
        var isSlow = network.BytesPerSecond is > 0 and < 50_000;
        var isNarrow = IsWindowLimited(network, AllSettings(settings, differing, faults));
        var frames = random.Chance(0.2) ? TransportFrames(random, topology.Nodes) : new Dictionary<int, int>();
        // Use a tiny deduplication window only with little traffic in flight. Otherwise messages would circulate until
        // they reach the hop limit.
        var seen = settings.MessageId == MessageIdMode.Content && appends.Count == usual && random.Chance(0.15)
            && random.Between(1, 30) is var few && network.BytesPerSecond == 0 && !isNarrow ? (int)few : 0;
        return new SimulationOptions
        {
            Topology = topology,
            Seed = seed,
            Settings = settings,
            NodeSettings = differing,
            TransportFrames = frames,
            SeenCount = seen,
            Network = network,
            Limit = TimeSpan.FromMinutes(isSlow || isNarrow || seen > 0 || appends.Count > 200 ? 20 : 2),
            Appends = WithStreams(random, appends, uses),
            Faults = faults,
            Uses = uses,
            // Always serialize frames on slow links. Frames that are passed by reference are not split, and may be as
            // large as a whole message.
            EncodedFrames = isSlow || random.Chance(0.85),
            BothEndsDial = random.Chance(0.4),
            SubscriberDelay = random.Chance(0.5) ? TimeSpan.Zero : Ms(random.Between(1, 400)),
        };
    }

    /// <summary>Generates weeks of sparse traffic, so that ids expire from the deduplication window.</summary>
    private static SimulationOptions Quiet(ulong seed, SeededRandom random)
    {
        var topology = Topology.RandomConnected(random.Next(3) + 2, random.Next(2), random.NextULong());
        var settings = Settings(random, ampleLimits: false, largest: 8192);
        settings = settings with
        {
            Capacity = (int)random.Between(1, 12),
            PeerTimeout = TimeSpan.FromMinutes(10),
            PingInterval = TimeSpan.FromMinutes(5),
            PeerGrace = TimeSpan.FromMinutes(random.Between(0, 600)),
            SeenMaxAge = TimeSpan.FromSeconds(random.Pick<long>([10, 600, 3600, 86_400])),
        };
        var appends = new List<SimulatedAppend>();
        var at = TimeSpan.Zero;
        var end = TimeSpan.FromDays(random.Between(2, 20));
        var interval = random.Between(5, 600);
        while (at < end && appends.Count < 1000)
        {
            at += TimeSpan.FromMinutes(random.Between(1, 2 * interval));
            var content = appends.Count > 0 && random.Chance(0.1) ? random.Next(appends.Count) : appends.Count;
            appends.Add(new SimulatedAppend(at, random.Next(topology.Nodes), 100, content));
        }
        var faults = new List<SimulatedFault>();
        for (var i = random.Next(4); i > 0; i--)
        {
            var fault = Fault(random, topology, longest: 60_000);
            faults.Add(fault with { At = at * random.NextDouble(), For = fault.For * random.Between(1, 200) });
        }
        return new SimulationOptions
        {
            Topology = topology,
            Seed = seed,
            Settings = settings,
            Network = Network(random) with { Loss = 0 },
            Appends = appends,
            Faults = faults,
            TickInterval = TimeSpan.FromMinutes(1),
            Limit = TimeSpan.FromHours(2),
        };
    }

    /// <summary>
    /// Generates a scenario with links so slow that one frame takes seconds and all messages take minutes.
    /// </summary>
    private static SimulationOptions Slow(ulong seed, SeededRandom random, bool isSmall)
    {
        var nodes = random.Next(2) + 2;
        var bothWays = random.Chance(0.3);
        var bytesPerSecond = random.Between(18_000, 40_000);
        var count = isSmall ? random.Between(50, 200) : random.Between(200, 1000);
        // Cap the flow-control window at what the link carries in 30 seconds.
        var window = Math.Min(random.Between(512 << 10, 4 << 20), 30 * bytesPerSecond);
        return new SimulationOptions
        {
            Topology = Topology.Line(nodes),
            Seed = seed,
            Settings = new FloodSettings { Capacity = 2000, Window = (int)window },
            Network = new NetworkConditions
            {
                Latency = Ms(random.Between(0, 100)),
                Loss = random.Chance(0.5) ? 0 : 0.02,
                BytesPerSecond = bytesPerSecond,
            },
            Appends =
            [
                .. Enumerable.Range(0, (int)count).Select(i => new SimulatedAppend(
                    Ms(2000 + i), bothWays ? random.Next(nodes) : 0, (int)random.Between(1000, 12_000), i)),
            ],
            Limit = TimeSpan.FromHours(1),
        };
    }

    private static Topology Shape(SeededRandom random, bool isSmall)
    {
        var nodes = isSmall ? random.Next(3) + 2 : random.Next(8) + 3;
        if (nodes == 2) return Topology.Line(2);
        return random.Next(7) switch
        {
            0 => Topology.Line(nodes),
            1 => Topology.Ring(nodes),
            2 => Topology.Star(nodes),
            3 => Topology.Complete(Math.Min(nodes, 6)),
            4 => Topology.TwoClusters(Math.Max(nodes, 4)),
            _ => Topology.RandomConnected(nodes, random.Next(nodes + 2), random.NextULong()),
        };
    }

    private static NetworkConditions Network(SeededRandom random) => new()
    {
        Latency = Ms(random.Between(0, random.Chance(0.3) ? 200 : 10)),
        Jitter = Ms(random.Chance(0.5) ? 0 : random.Between(1, 100)),
        Loss = random.Chance(0.4) ? 0 : random.NextDouble() * (random.Chance(0.2) ? 0.4 : 0.05),
        Duplication = random.Chance(0.5) ? 0 : random.NextDouble() * 0.1,
        Reordering = random.Chance(0.5) ? 0 : random.NextDouble() * 0.1,
        BytesPerSecond = random.Chance(0.7) ? 0 : random.Between(50_000, 2_000_000),
        LargestFrame = random.Chance(0.95) ? 0 : (int)random.Between(1100, 20_000),
    };

    private static List<SimulatedAppend> Appends(SeededRandom random, int nodes, int largest)
    {
        var appends = new List<SimulatedAppend>();
        var bursts = random.Next(12) + 1;
        var awaited = random.NextDouble();
        for (var burst = 0; burst < bursts; burst++)
        {
            var at = random.Between(0, 12_000);
            var node = random.Next(nodes);
            var length = random.Chance(0.3) ? random.Between(10, 60) : random.Between(1, 6);
            for (var i = 0; i < length; i++)
            {
                if (random.Chance(0.2)) node = random.Next(nodes);
                // Sometimes repeat a value that was appended before, on the same node or another, to test
                // deduplication.
                var content = appends.Count > 0 && random.Chance(0.1) ? random.Next(appends.Count) : appends.Count;
                var size = content < appends.Count
                    ? appends[content].Size
                    : (int)random.Between(8, random.Chance(0.1) ? largest : 200);
                appends.Add(new SimulatedAppend(Ms(at), node, size, content) { IsAwaited = random.Chance(awaited) });
                at += random.Chance(0.7) ? 0 : random.Between(0, 500);
            }
        }
        return appends;
    }

    /// <summary>Adds a burst that takes a slow link a long time to send.</summary>
    private static void Burst(SeededRandom random, int nodes, int largest, List<SimulatedAppend> appends)
    {
        var (at, node) = (random.Between(6000, 12_000), random.Next(nodes));
        for (var i = random.Between(20, 80); i > 0; i--)
            appends.Add(new SimulatedAppend(Ms(at), node, (int)random.Between(1000, largest), appends.Count));
    }

    private static TimeSpan Ms(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}

namespace FloodActors.Simulation;

public static partial class RandomSchedule
{
    /// <summary>Occasionally spreads the nodes of a schedule over distant regions.</summary>
    private static SimulationOptions WithRegions(SimulationOptions options, SeededRandom random) =>
        !random.Chance(0.05) || options.Network.BytesPerSecond > 0 ? options : options with
        {
            Regions = random.Next(3) + 2,
            Network = options.Network with { BetweenRegions = Ms(random.Between(10, 100)) },
        };

    /// <summary>
    /// Creates two distant nodes with bursts large enough to grow the link's flow-control window. The window's memory
    /// must be released between bursts, even if the link fails.
    /// </summary>
    internal static SimulationOptions Bursts(ulong seed, SeededRandom random)
    {
        const int bursts = 3, messages = 60, size = 60_000;
        var pause = Ms(random.Between(70_000, 140_000));
        return new SimulationOptions
        {
            Topology = Topology.Line(2),
            Regions = 2,
            Seed = seed,
            Settings = new FloodSettings { Capacity = 1000 },
            Network = new NetworkConditions
            {
                BetweenRegions = Ms(random.Between(10, 100)),
                Loss = random.Chance(0.5) ? 0 : random.NextDouble() / 100,
                Duplication = random.NextDouble() / 10,
                Reordering = random.Chance(0.5) ? 0 : random.NextDouble() / 100,
            },
            BothEndsDial = random.Chance(0.5),
            Appends =
            [
                .. Enumerable.Range(0, bursts * messages).Select(i => new SimulatedAppend(
                    Second + (i / messages * pause) + Ms(i % messages * 5), i / messages % 2, size, i)),
            ],
            Faults = random.Chance(0.5)
                ? [] : [new PartitionFault(Ms(random.Between(1000, 80_000)), Ms(random.Between(100, 3000)), [0])],
        };
    }

    /// <summary>
    /// Creates a full mesh across distant data centres. A few nodes append steadily, to measure how often a message
    /// crosses between regions once its broadcast tree is stable.
    /// </summary>
    /// <param name="seed">The seed.</param>
    /// <param name="isSmall">True to use the fewest nodes and messages that still allow the cross-region traffic to be
    /// checked.</param>
    internal static SimulationOptions BetweenRegions(ulong seed, bool isSmall = false)
    {
        var random = new SeededRandom(seed ^ 0x626F72646572);
        var regions = (int)random.Between(2, isSmall ? 3 : 4);
        var nodes = regions * (int)random.Between(2, isSmall ? 5 - regions : 4);
        var authors = random.Next(isSmall ? 2 : 3) + 1;
        var (apart, time) = (Ms(random.Between(10, 120)), Ms(random.Between(5000, 8000)));
        var count = isSmall ? 100 : authors * (int)random.Between(40, 80);
        SkipUnusedDraws(random, nodes);
        return new SimulationOptions
        {
            Topology = Topology.Complete(nodes),
            Regions = regions,
            Seed = seed,
            Settings = TypicalSettings(random) with { Capacity = 1000, Redundancy = 0 },
            Network = new NetworkConditions
            {
                Latency = TimeSpan.FromMicroseconds(random.Between(50, 500)),
                Jitter = TimeSpan.FromMicroseconds(random.Between(0, 500)),
                BetweenRegions = apart,
            },
            BothEndsDial = true,
            CalmFrom = TimeSpan.Zero,
            GoodFrom = TimeSpan.Zero,
            Limit = TimeSpan.FromSeconds(40),
            Keys =
            [
                .. Enumerable.Range(0, random.Chance(0.5) ? count : 0).Select(i => new SimulatedKeyWrite(
                    Second + (time * i / count), random.Next(authors) * nodes / authors, random.Next(10), 200)),
            ],
            Appends =
            [
                .. Enumerable.Range(0, count).Select(i => new SimulatedAppend(
                    Second + (time * i / count), random.Next(authors) * nodes / authors, 200, i)),
            ],
        };
    }
}

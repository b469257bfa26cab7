namespace FloodActors.Simulation;

public static partial class RandomSchedule
{
    /// <summary>Gives some keyed values a TTL. Such schedules also skew clocks by days.</summary>
    private static SimulationOptions WithLifetimes(SimulationOptions options, SeededRandom random)
    {
        if (!random.Chance(0.4)) return options;
        var ttlShare = random.Pick<double>([0.2, 0.6, 1]);
        var longest = random.Pick<long>([100, 3000, 20_000]);
        var nodes = options.Topology.Nodes;
        return options with
        {
            Keys =
            [
                .. options.Keys.Select(key => key.Size > 0 && random.Chance(ttlShare)
                    ? key with { Lifetime = Ms(random.Between(1, longest)) } : key),
            ],
            Faults =
            [
                .. options.Faults,
                .. Enumerable.Range(0, random.Next(4)).Select(_ => new ClockFault(
                    Ms(random.Between(0, 14_000)), random.Next(nodes), TimeSpan.FromHours(random.Between(-200, 200)))),
            ],
        };
    }
}

namespace FloodActors.Simulation;

/// <summary>Adds subscribers that await an append from inside their handler.</summary>
public static partial class RandomSchedule
{
    private static SimulationOptions WithReentrantAppends(SimulationOptions options, SeededRandom random)
    {
        // Appends from subscribers' handlers may overtake other appends. Content ids let the invariant checkers verify
        // the order of all appends, including duplicates.
        if (options.Settings.MessageId != MessageIdMode.Content || options.GoodFrom is not null
            || options.RejectsOneIn.Count + options.RefusesOneIn.Count > 0 || random.Chance(0.7)) return options;
        var nodes = Enumerable.Range(0, options.Topology.Nodes).Where(_ => random.Chance(0.5)).ToHashSet();
        var share = random.Pick<double>([0.2, 1]);
        // Usually use a very long timeout for slow subscribers, so that the timeout cannot hide a handler that
        // deadlocks on its own append.
        var timeout = random.Chance(0.8) ? TimeSpan.FromDays(1) : Ms(random.Between(1000, 5000));
        return MapSettings(options, settings => settings with { LagTimeout = timeout }) with
        {
            Appends =
            [
                .. options.Appends.Select(append => append.Stream is null && nodes.Contains(append.Node)
                    && random.Chance(share) ? append with { IsByHandler = true } : append),
            ],
        };
    }
}

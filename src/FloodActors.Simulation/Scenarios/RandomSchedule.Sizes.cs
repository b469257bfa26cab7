namespace FloodActors.Simulation;

/// <summary>
/// Controls the size of the random scenarios. Most are small: up to four nodes, few messages and faults, and tight
/// limits. Ten small scenarios take as long as a large one, and find most bugs sooner. The rest are large, because some
/// bugs need many nodes, messages or hours.
/// </summary>
public static partial class RandomSchedule
{
    private static bool IsSmall(ulong seed) => new SeededRandom(seed ^ 0x736D616C6C).Chance(0.95);

    /// <summary>Trims the list to a randomly chosen contiguous range of at most <c>max</c> items.</summary>
    private static void KeepRandomRun<T>(SeededRandom random, List<T> all, int max)
    {
        var count = random.Next(max + 1);
        if (all.Count <= count) return;
        var first = random.Next(all.Count - count + 1);
        all.RemoveRange(first + count, all.Count - first - count);
        all.RemoveRange(0, first);
    }

    /// <summary>
    /// In nine of ten cases, moves the scenario's appends and faults closer together, into a few seconds.
    /// </summary>
    private static SimulationOptions CompressTime(SimulationOptions options, SeededRandom random)
    {
        if (random.Chance(0.1)) return options;
        const double pace = 0.3;
        const double length = 0.5;
        return options with
        {
            Appends = [.. options.Appends.Select(append => append with { At = append.At * pace })],
            Keys = [.. options.Keys.Select(key => key with { At = key.At * pace })],
            Faults = [.. options.Faults.Select(fault => fault with { At = fault.At * pace, For = fault.For * length })],
            Uses = [.. options.Uses.Select(use => use with { At = use.At * pace, For = use.For * length })],
        };
    }

    /// <summary>
    /// Lowers the log capacity and the grace period for disconnected peers, so that a small scenario still exceeds
    /// them.
    /// </summary>
    private static FloodSettings Tighter(FloodSettings settings) => settings with
    {
        Capacity = settings.Capacity > 40 ? settings.Capacity : (settings.Capacity + 4) / 5,
        PeerGrace = settings.PeerGrace > 8 * Second ? settings.PeerGrace : settings.PeerGrace / 3,
    };
}

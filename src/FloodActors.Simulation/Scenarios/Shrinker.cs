namespace FloodActors.Simulation;

/// <summary>
/// Minimizes a failing simulation by delta debugging: removes faults, client operations, appends, per-node settings and
/// network faults for as long as the same guarantee is violated.
/// </summary>
public static class Shrinker
{
    private const int OtherSeeds = 4;

    /// <summary>The smallest failing simulation found, and its report.</summary>
    /// <param name="failing">A simulation that breaks a guarantee.</param>
    /// <param name="attempts">The largest number of runs.</param>
    public static (SimulationOptions Options, SimulationReport Report) Shrink(
        SimulationOptions failing, int attempts = 300) => Shrink(failing, Mutation.None, attempts);

    internal static (SimulationOptions Options, SimulationReport Report) Shrink(
        SimulationOptions failing, Mutation mutation, int attempts = 300)
    {
        var best = (Options: failing, Report: Simulator.Run(failing, mutation));
        if (best.Report.Broken is not { } broken)
            throw new ArgumentException("The simulation does not fail.", nameof(failing));

        var seeds = 1;
        bool StillFails(SimulationOptions candidate)
        {
            for (var other = 0; other < seeds && attempts-- > 0; other++)
            {
                var tried = candidate with { Seed = candidate.Seed + (ulong)other };
                var report = Simulator.Run(tried, mutation);
                if (report.Broken is not { } found || !IsSameFailure(found, broken)) continue;
                best = (tried, report);
                return true;
            }
            return false;
        }

        for (var size = int.MaxValue; attempts > 0;)
        {
            if (size == Size(best.Options))
            {
                if (seeds > 1) break;
                // Nothing more can be removed with this seed, so try other seeds. Removing items changes which frames
                // are lost or late, and another seed may reproduce the relevant losses.
                seeds = OtherSeeds;
            }
            size = Size(best.Options);
            // Reduce appends first: with very many appends, a rare coincidence could mask the removal of the relevant
            // fault.
            RemoveParts(
                best.Options.Appends, appends => StillFails(best.Options with { Appends = appends }), coarsely: true);
            RemoveParts(best.Options.Faults, faults => StillFails(best.Options with { Faults = faults }));
            RemoveParts(best.Options.Uses, uses => StillFails(best.Options with { Uses = uses }));
            RemoveParts([.. best.Options.NodeSettings], nodes =>
                StillFails(best.Options with { NodeSettings = nodes.ToDictionary() }));
            RemoveParts([.. best.Options.TransportFrames], nodes =>
                StillFails(best.Options with { TransportFrames = nodes.ToDictionary() }));
            RemoveParts(best.Options.Keys, keys => StillFails(best.Options with { Keys = keys }));
            RemoveParts([.. best.Options.RejectsOneIn], nodes =>
                StillFails(best.Options with { RejectsOneIn = nodes.ToDictionary() }));
            RemoveParts([.. best.Options.RefusesOneIn], nodes =>
                StillFails(best.Options with { RefusesOneIn = nodes.ToDictionary() }));
            RemoveParts(best.Options.Subscribers, all => StillFails(best.Options with { Subscribers = all }));
            RemoveParts([.. best.Options.Disks], nodes => StillFails(best.Options with { Disks = nodes.ToHashSet() }));
            RemoveParts(best.Options.Appends, appends => StillFails(best.Options with { Appends = appends }));
            foreach (var simplify in NetworkSimplifications)
            {
                var network = simplify(best.Options.Network);
                if (network != best.Options.Network) StillFails(best.Options with { Network = network });
            }
            if (best.Options.SubscriberDelay > TimeSpan.Zero)
                StillFails(best.Options with { SubscriberDelay = TimeSpan.Zero });
            if (best.Options.MostInASecond > 0) StillFails(best.Options with { MostInASecond = 0 });
            // Keep both ends dialling if there is a fault-free period. Otherwise a starting node would wait for its
            // peers and miss its deadline.
            if (best.Options is { BothEndsDial: true, GoodFrom: null })
                StillFails(best.Options with { BothEndsDial = false });
            if (best.Options.SeenCount > 0) StillFails(best.Options with { SeenCount = 0 });
        }
        return best;
    }

    /// <summary>
    /// Whether two violations are the same failure. Almost any bug can violate the timeliness guarantee
    /// (<c>Prompt</c>), so for that guarantee the descriptions must match too.
    /// </summary>
    private static bool IsSameFailure(Violation one, Violation other) =>
        one.Guarantee == other.Guarantee && (one.Guarantee != Guarantee.Prompt || Words(one) == Words(other));

    /// <summary>The violation's text without numbers and punctuation.</summary>
    private static string Words(Violation violation) =>
        string.Concat(violation.Text.Where(letter => char.IsLetter(letter) || letter == ' '));

    private static readonly Func<NetworkConditions, NetworkConditions>[] NetworkSimplifications =
    [
        network => network with { Reordering = 0 },
        network => network with { Duplication = 0 },
        network => network with { Loss = 0 },
        network => network with { Jitter = TimeSpan.Zero },
        network => network with { BytesPerSecond = 0 },
        network => network with { LargestFrame = 0 },
    ];

    private static int Size(SimulationOptions options) =>
        options.Faults.Count + options.Uses.Count + options.NodeSettings.Count + options.TransportFrames.Count
            + options.Appends.Count + options.Keys.Count + options.RejectsOneIn.Count + options.RefusesOneIn.Count
            + options.Disks.Count + options.Subscribers.Count;

    /// <summary>
    /// Removes halves, then quarters, and so on down to single items, keeping each removal after which the run still
    /// fails.
    /// </summary>
    private static void RemoveParts<T>(
        IReadOnlyList<T> items, Func<IReadOnlyList<T>, bool> stillFails, bool coarsely = false)
    {
        for (var part = Math.Max(1, items.Count / 2); items.Count > 0; part /= 2)
        {
            for (var start = 0; start < items.Count;)
            {
                var (from, to) = (start, Math.Min(items.Count, start + part));
                var without = items.Where((_, i) => i < from || i >= to).ToList();
                if (stillFails(without)) items = without;
                else start = to;
            }
            if (part == 1 || (coarsely && part <= items.Count / 8)) return;
        }
    }
}

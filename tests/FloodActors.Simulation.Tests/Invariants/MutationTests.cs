using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Mutation tests of the simulator's invariant checkers: for each invariant, a bug is injected that some randomized
/// simulation must detect.
/// </summary>
public sealed class MutationTests(ITestOutputHelper output)
{
    /// <summary>The maximum number of random seeds to try before an injected bug counts as undetected.</summary>
    private const int Tries = 20_000;

    /// <summary>For rarely triggered mutations, the search starts at the seed that last detected them.</summary>
    private static readonly Dictionary<string, ulong> s_startSeeds = new()
    {
        [nameof(Mutations.MeasuresRetentionByWallClock)] = 109,
        [nameof(Mutations.AnnouncesNoGaps)] = 48,
        [nameof(Mutations.BlocksHandlerAppends)] = 846,
        [nameof(Mutations.CountsLostLinkAsAcked)] = 275,
        [nameof(Mutations.CountsSkippedAsAcked)] = 75,
        [nameof(Mutations.DeliversOnlyLagEvents)] = 58,
        [nameof(Mutations.DoesNotAnnounceEarlyMessages)] = 1138,
        [nameof(Mutations.ExemptsOutboundLinksFromMaxPeers)] = 269,
        [nameof(Mutations.IgnoresPeerFrameSizeLimit)] = 56,
        [nameof(Mutations.IgnoresRequestsForEvictedMessages)] = 207,
        [nameof(Mutations.DropsLossNotices)] = 48,
        [nameof(Mutations.DropsPendingAnnouncements)] = 6164,
        [nameof(Mutations.FlushesTooEarly)] = 54,
        [nameof(Mutations.ForgetsEvictedTombstones)] = 3157,
        [nameof(Mutations.DropsUnsentKeyUpdates)] = 1883,
        [nameof(Mutations.ForgetsToReportSkips)] = 58,
        [nameof(Mutations.HoldsAppendsWithoutBound)] = 207,
        [nameof(Mutations.DisconnectsForOldInvalidMessages)] = 53,
        [nameof(Mutations.HidesEvictionsDuringHandshake)] = 150,
        [nameof(Mutations.IgnoresInFlightLimit)] = 4284,
        [nameof(Mutations.IgnoresTransportFrameLimit)] = 56,
        [nameof(Mutations.KeepsStoredMessagesInMemory)] = 58,
        [nameof(Mutations.IgnoresMaxPeerLag)] = 67,
        [nameof(Mutations.LosesMoreThanIsReported)] = 83,
        [nameof(Mutations.NeverRequestsMissingMessages)] = 411,
        [nameof(Mutations.NeverResumesAppends)] = 67,
        [nameof(Mutations.NeverSyncsOffsets)] = 113,
        [nameof(Mutations.FloodsMailboxWithRejectedAppends)] = 56,
        [nameof(Mutations.SendsNoIdAnnouncements)] = 205,
        [nameof(Mutations.IgnoresAppendsDuringLeave)] = 10392,
        [nameof(Mutations.NeverRetriesMessageRequests)] = 130,
        [nameof(Mutations.ResetsTimestamps)] = 183,
        [nameof(Mutations.RestartsTtlAtEachHop)] = 611,
        [nameof(Mutations.ResumesAppendsAtTheTick)] = 67,
        [nameof(Mutations.RetransmitsForever)] = 1324,
        [nameof(Mutations.MarksOutOfOrderMessagesAsOrdered)] = 187,
        [nameof(Mutations.SendsZeroMessageAge)] = 222,
        [nameof(Mutations.OmitsTopicBuffersFromCatchUp)] = 2715,
        [nameof(Mutations.TrustsWallClockTtlEstimates)] = 701,
        [nameof(Mutations.WaitsForIdleToLeave)] = 14841,
    };

    public static TheoryData<string> Bugs => [.. Mutations.All.Select(bug => bug.Plant().GetType().Name)];

    [Theory, Trait("Tier", "Integration")]
    [MemberData(nameof(Bugs))]
    public void Injected_bug_is_detected_by_a_random_simulation_that_passes_without_the_bug(string name)
    {
        var (options, report) = Find(name);
        output.WriteLine($"seed {options.Seed}: {report.Broken}");
        Assert.Null(Simulator.Run(options).Broken);
    }

    [Fact]
    public void Every_guarantee_is_violated_by_at_least_one_injected_bug() =>
        Assert.Equal(Enum.GetValues<Guarantee>().Order(), Mutations.All.Select(b => b.Breaks).Distinct().Order());

    [Fact]
    public void Failing_simulation_is_minimized_to_a_smaller_one_that_fails_the_same_way_on_every_run()
    {
        var (options, _) = Find(nameof(Mutations.CatchesUpOutOfOrder));
        var bug = new Mutations.CatchesUpOutOfOrder();
        var (smaller, report) = Shrinker.Shrink(options, bug);
        Assert.Equal(Guarantee.InOrder, report.Broken?.Guarantee);
        Assert.True(Parts(smaller) < Parts(options));
        Assert.InRange(smaller.Appends.Count, 1, 3);
        var again = Simulator.Run(smaller, bug);
        Assert.Equal((report.TraceHash, report.Broken), (again.TraceHash, again.Broken));
    }

    private static (SimulationOptions Options, SimulationReport Report) Find(string name)
    {
        var (create, breaks, weather) = Mutations.All.Single(bug => bug.Plant().GetType().Name == name);
        var needsDisks = create() is Mutations.StoreMutation;
        var first = s_startSeeds.GetValueOrDefault(name, 1UL);
        for (var seed = first; seed < first + Tries; seed++)
        {
            var options = needsDisks
                ? RandomSchedule.CreateWithDisks(seed, weather) : RandomSchedule.Create(seed, weather);
            var report = Simulator.Run(options, create());
            // Fail if the injected bug accesses a private member that no longer exists. The exception would otherwise
            // look like a detected node failure.
            Assert.DoesNotContain("System.Missing", report.Broken?.Text ?? "");
            if (report.Broken?.Guarantee == breaks) return (options, report);
        }
        throw new InvalidOperationException($"{Tries} random schedules did not find {name}.");
    }

    private static int Parts(SimulationOptions options) =>
        options.Faults.Count + options.Uses.Count + options.NodeSettings.Count + options.TransportFrames.Count
            + options.Appends.Count + options.Keys.Count;
}

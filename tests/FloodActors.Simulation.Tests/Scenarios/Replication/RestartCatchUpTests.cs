using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// A node that restarts under its name gets what its previous run has missed, or a loss notice. Node 0 publishes while
/// node 2 is down. Node 1 is their relay in a chain, and a third node in a mesh.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class RestartCatchUpTests
{
    private const int Returning = 2;
    private const int Published = 400;

    [Fact]
    public void Restart_within_the_window_loses_nothing() => AssertEach(Deployments(), Outcome.Complete);

    [Fact]
    public void Restart_beyond_the_window_is_reported() => AssertEach(
        Deployments(new FloodSettings { CatchUpWindow = 10 * Second, PeerGrace = 5 * Second })
            .Where(options => !CanResumeBetweenStores(options)),
        Outcome.Reported);

    [Fact]
    public void Restart_beyond_MaxLag_is_reported() => AssertEach(
        Deployments(new FloodSettings { MaxMessageSize = 1024, MaxLag = 8 << 10 })
            .Where(options => !CanResumeBetweenStores(options)),
        Outcome.Reported);

    [Fact]
    public void Long_downtime_without_traffic_is_not_reported() => AssertEach(
        Deployments(new FloodSettings { CatchUpWindow = 10 * Second, PeerGrace = 5 * Second })
            .Select(options => options with { Appends = [.. options.Appends.Where(one => one.At < 5 * Second)] }),
        Outcome.Complete);

    [Theory, InlineData(true), InlineData(false)]
    public void Neighbour_that_restarts_from_its_store_still_supplies_everything(bool isKilled) => AssertEach(
        Deployments().Where(options => options.Disks.Contains(1))
            .Select(options => With(options, Restart(1, 15, 2, isKilled), Restart(0, 22, 2, isKilled))),
        Outcome.Complete);

    [Fact]
    public void Node_with_a_store_is_notified_if_its_neighbours_have_lost_the_messages() => AssertEach(
        Deployments().Where(options => options.Disks.SequenceEqual([Returning]))
            .Select(options => With(options, Restart(1, 15, 2), Restart(0, 22, 2))),
        Outcome.Reported);

    [Fact]
    public void Node_with_a_store_catches_up_from_neighbours_that_do_not_remember_it() => AssertEach(
        Deployments().Where(options => options.Disks.Contains(Returning))
            .Select(options => With(options, Restart(1, 6, 0.5), Restart(0, 8, 0.5))),
        Outcome.Complete);

    [Theory, InlineData(25), InlineData(45)]
    public void Loss_at_the_relay_is_reported_whether_it_is_found_before_or_after_the_return(int healsAt) => AssertEach(
        Deployments(new FloodSettings { MaxMessageSize = 1024, MaxLag = 8 << 10 })
            .Where(options => IsChain(options) && !options.Disks.Contains(0))
            .Select(options => With(options, new BlackholeFault(6 * Second, (healsAt - 6) * Second, Node: 0))),
        Outcome.Reported);

    [Fact]
    public void Outdated_position_at_one_neighbour_is_not_reported_if_another_supplies_everything() => AssertEach(
        Deployments(new FloodSettings { CatchUpWindow = 10 * Second, PeerGrace = 5 * Second })
            .Where(options => !IsChain(options))
            .Select(options => options with
            {
                Faults = [new CutFault(5 * Second, 30 * Second, 1, Returning, true), Restart(Returning, 34, 2)],
            }),
        Outcome.Complete);

    [Fact]
    public void Burst_that_fits_in_MaxLag_keeps_the_window() => AssertEach(
        Deployments(new FloodSettings { PeerGrace = 5 * Second }).Where(options => options.Seed % 23 == 1)
            .Select(options => options with
            {
                Appends =
                [
                    .. options.Appends,
                    .. Enumerable.Range(Published, 20).Select(i => new SimulatedAppend(25 * Second, 0, 1_000_000, i)),
                ],
            }),
        Outcome.Complete);

    [Fact]
    public void Relay_that_restarts_within_the_window_loses_nothing() =>
        AssertEach(Deployments().Select(AsRelay), Outcome.Complete);

    [Fact]
    public void Loss_of_a_relay_is_reported_although_its_downstream_neighbour_has_nothing_to_supply() => AssertEach(
        Deployments(new FloodSettings { MaxMessageSize = 1024, MaxLag = 8 << 10 })
            .Where(options => !CanResumeBetweenStores(options)).Select(AsRelay),
        Outcome.Reported);

    private enum Outcome { Complete, Reported, SilentLoss, FalseNotice }

    /// <summary>Every combination of topology, stores, topic rule and kind of stop, with either id mode.</summary>
    private static IEnumerable<SimulationOptions> Deployments(FloodSettings? settings = null) =>
        (from topology in new[] { Topology.Line(3), Topology.Complete(3) }
         from stores in new int[][] { [], [1], [Returning], [0, 1], [0, 1, Returning] }
         from rules in new string[][] { [], ["other: capacity = 5"] }
         from isKilled in new[] { false, true }
         select new SimulationOptions
         {
             Topology = topology,
             BothEndsDial = true,
             Disks = stores.ToHashSet(),
             Settings = (settings ?? new FloodSettings()) with { Topics = rules },
             Appends =
             [
                 .. Enumerable.Range(0, Published)
                     .Select(i => new SimulatedAppend(((i < 120 ? 1 : 10) + (i / 200.0)) * Second, 0, 16, i)),
             ],
             Faults = [Restart(Returning, 5, 30, isKilled)],
         })
        .Select((options, i) => options with
        {
            Seed = (ulong)i + 1,
            Settings = options.Settings with
            {
                MessageId = i % 3 == 1 ? MessageIdMode.Sequence : MessageIdMode.Content,
            },
        });

    /// <summary>Puts the returning node between the others. In half of the deployments, node 1 links later.</summary>
    private static SimulationOptions AsRelay(SimulationOptions options) => With(
        options with { Topology = Topology.Custom(3, (0, Returning), (1, Returning)) },
        IsChain(options) ? [new CutFault(34 * Second, 1.1 * Second, 1, Returning, true)] : []);

    private static bool IsChain(SimulationOptions options) => options.Topology.Links.Count == 2;

    private static bool CanResumeBetweenStores(SimulationOptions options) =>
        options.Disks.Contains(1) && options.Disks.Contains(Returning);

    private static StopFault Restart(int node, double atSecond, double downSeconds, bool isKilled = false) => isKilled
        ? new CrashFault(atSecond * Second, downSeconds * Second, node, Restarts: true)
        : new LeaveFault(atSecond * Second, downSeconds * Second, node, Restarts: true);

    private static SimulationOptions With(SimulationOptions options, params SimulatedFault[] faults) =>
        options with { Faults = [.. options.Faults, .. faults] };

    private static void AssertEach(IEnumerable<SimulationOptions> deployments, Outcome expected)
    {
        Assert.NotEmpty(deployments);
        var failures = deployments.Select(options => (Options: options, Outcome: OutcomeOf(options)))
            .Where(run => run.Outcome != expected)
            .Select(run => $"{run.Outcome} in deployment {run.Options.Seed}").ToList();
        Assert.True(failures.Count == 0, string.Join(", ", failures));
    }

    private static Outcome OutcomeOf(SimulationOptions options)
    {
        var (world, runs, isReported) = (new SimWorld(options), new HashSet<SimNode>(), false);
        world.Oracle.Watch += (node, happened) =>
        {
            if (node.Index != Returning) return;
            runs.Add(node);
            isReported |= happened is MessagesMissed;
        };
        world.Run(isTimed: false).Verify();
        var hasAll = world.Oracle.Model.Messages.TrueForAll(
            message => runs.Any(run => run.Record.Delivered.Contains(message.Index)));
        if (hasAll) return isReported ? Outcome.FalseNotice : Outcome.Complete;
        return isReported ? Outcome.Reported : Outcome.SilentLoss;
    }
}

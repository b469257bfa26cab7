namespace FloodActors.Simulation.Tests;

/// <summary>
/// Runs <see cref="DefaultSettingsSchedule"/> under the usual invariants and <see cref="DefaultSettingsRules"/>.
/// FLOOD_SCHEDULES and FLOOD_FIRST_SEED override the count and the first seed.
/// </summary>
public sealed class DefaultSettingsTests
{
    [Fact]
    public void Sample_of_default_deployments_loses_and_reorders_nothing() =>
        RunSchedules(100, DefaultSettingsSchedule.Create);

    [Fact]
    [Trait("Tier", "Integration")]
    public void Default_deployments_lose_and_reorder_nothing() => RunSchedules(2000, DefaultSettingsSchedule.Create);

    [Fact, Trait("Tier", "Integration")]
    public void Deployments_in_which_some_nodes_have_stores_lose_nothing() =>
        RunSchedules(200, DefaultSettingsSchedule.CreateWithStores);

    [Theory]
    [InlineData(7 * 24 * 60, false)]
    [InlineData(1, true)]
    public void Window_stays_in_memory_only_if_store_retention_is_shorter(int keepMinutes, bool isInMemory)
    {
        // The second node starts before the messages are published, but is cut off until afterwards.
        var second = StoreScenarios.Second;
        var world = new SimWorld(StoreScenarios.WithStores(Topology.Line(2), appends: 300, stores: 0) with
        {
            Settings = new FloodSettings { StoreKeepFor = TimeSpan.FromMinutes(keepMinutes) },
            Faults = [new BlackholeFault(TimeSpan.Zero, 5 * second, Node: 1)],
        });

        Assert.Null(DefaultSettingsRules.Violation(world));

        var log = world.Alive.Single(node => node.Store is not null).Node.State.Log;
        Assert.Equal(isInMemory ? 300 : 100, log.Next - log.First);
    }

    [Theory]
    [InlineData(811), InlineData(988), InlineData(1071)] // two peers offer a starting node different history
    [InlineData(1001315), InlineData(1013727)] // two peers remember different positions of a restarted node
    [InlineData(3030931)] // one peer pushes the first message of a run, and another peer's offer orders it
    [InlineData(5002761)] // a node leaves during its initial sync, and first closes the link with the longest history
    public void Overlapping_history_is_merged_into_an_unbroken_run(ulong seed) =>
        Assert.Null(Violation(seed, Mutation.None));

    [Theory]
    [InlineData(45)] // a node that is filling its store supplies a starting node
    [InlineData(329), InlineData(1058)] // a killed node had acknowledged messages that it had not stored yet
    public void Node_with_a_store_leaves_no_hole_in_the_history(ulong seed) =>
        Assert.Null(DefaultSettingsRules.Violation(new SimWorld(DefaultSettingsSchedule.CreateWithStores(seed))));

    [Fact]
    public void Strict_rules_detect_a_node_without_a_catch_up_window() =>
        Assert.Contains(Enumerable.Range(1, 20), seed => Violation((ulong)seed, new DisablesWindow()) is not null);

    private static void RunSchedules(int defaultCount, Func<ulong, SimulationOptions> create)
    {
        var first = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_FIRST_SEED") ?? "1");
        var count = Environment.GetEnvironmentVariable("FLOOD_SCHEDULES") is { } text ? int.Parse(text) : defaultCount;
        List<string> failures = [];
        for (var seed = first; seed < first + (ulong)count && failures.Count < 5; seed++)
        {
            if (DefaultSettingsRules.Violation(new SimWorld(create(seed))) is not { } violation) continue;
            failures.Add($"seed {seed}: {violation}\n{string.Join('\n', create(seed).Faults)}");
        }
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }

    private static string? Violation(ulong seed, Mutation mutation) =>
        DefaultSettingsRules.Violation(new SimWorld(DefaultSettingsSchedule.Create(seed), mutation));

    private sealed class DisablesWindow : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) =>
            settings with { CatchUpWindow = TimeSpan.Zero };
    }
}

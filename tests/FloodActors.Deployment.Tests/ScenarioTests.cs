namespace FloodActors.Deployments;

public sealed class ScenarioTests
{
    [Fact]
    public void Small_sample_has_every_pair_of_options_that_other_seeds_draw()
    {
        var sample = Scenario.PairwiseSample().ToList();
        var drawn = Enumerable.Range(10_000, 2_000).Select(Scenario.Draw).SelectMany(scenario => scenario.Pairs());

        Assert.Empty(drawn.Except(sample.SelectMany(scenario => scenario.Pairs())));
        Assert.InRange(sample.Count, 1, 24);
    }

    [Fact]
    public void Regression_seeds_keep_their_deployments_and_events()
    {
        int[] seeds = [1, 30, 238, 22, 256, 1372, 1257, 373, 799, 919, 695, 1639, 576, 64, 262, 470, 20, 624, 6];

        // The greedy selection depends on the options and events of every seed, so almost any change alters it.
        Assert.Equal(seeds, Scenario.Sample().Take(seeds.Length).Select(scenario => scenario.Seed));
    }

    [Fact]
    public void Regression_seeds_draw_no_gateway() => Assert.All(
        Scenario.PairwiseSample().Append(Scenario.Draw(5295)), scenario => Assert.Empty(scenario.Workload.Gateways));
}

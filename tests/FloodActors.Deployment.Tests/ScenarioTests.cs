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
}

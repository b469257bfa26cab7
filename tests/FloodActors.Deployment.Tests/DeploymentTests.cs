using System.Collections.Concurrent;
using System.Globalization;

namespace FloodActors.Deployments;

public sealed class DeploymentTests
{
    /// <summary>
    /// Checks the pairwise sample, or the seeds in <c>FLOOD_DEPLOYMENTS</c>, such as <c>17,5000-5199</c>. Deployments
    /// spend much of their time waiting, so several run at once.
    /// </summary>
    [UnixFact]
    [Trait("Tier", "Integration")]
    public async Task Every_message_is_handled_or_reported()
    {
        var scenarios = Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS") is { Length: > 0 } seeds
            ? seeds.Split(',').SelectMany(ParseRange).Select(Scenario.Draw)
            : Scenario.PairwiseSample();

        ConcurrentQueue<string> reports = [];
        var parallelism = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount + 1 };
        await Parallel.ForEachAsync(scenarios, parallelism, async (scenario, _) =>
        {
            await using var runner = new ScenarioRunner(scenario);
            var report = await runner.RunAsync();
            Console.WriteLine(report ?? $"Seed {scenario.Seed} passed.");
            if (report is not null) reports.Enqueue(report);
        });

        Assert.True(reports.IsEmpty, string.Join("\n\n", reports));
    }

    [Fact]
    public void Small_sample_has_every_pair_of_options_that_other_seeds_draw()
    {
        var sample = Scenario.PairwiseSample().ToList();
        var drawn = Enumerable.Range(10_000, 2_000).Select(Scenario.Draw).SelectMany(scenario => scenario.Pairs());

        Assert.Empty(drawn.Except(sample.SelectMany(scenario => scenario.Pairs())));
        Assert.InRange(sample.Count, 1, 24);
    }

    private static IEnumerable<int> ParseRange(string range)
    {
        var bounds = range.Split('-').Select(bound => int.Parse(bound, CultureInfo.InvariantCulture)).ToList();
        return Enumerable.Range(bounds[0], bounds[^1] - bounds[0] + 1);
    }
}

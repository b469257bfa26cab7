using System.Globalization;

[assembly: CollectionBehavior(MaxParallelThreads = FloodActors.Deployments.DeploymentTests.Shards)]

namespace FloodActors.Deployments;

/// <summary>
/// Checks the pairwise sample, or the seeds in <c>FLOOD_DEPLOYMENTS</c>, such as <c>17,5000-5199</c>. Deployments spend
/// much of their time waiting, and xUnit runs only classes in parallel, so three classes share the seeds.
/// </summary>
[Trait("Tier", "Integration")]
public abstract class DeploymentTests
{
    public const int Shards = 3;

    private static readonly int[] s_seeds =
        Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS") is { Length: > 0 } seeds
            ? [.. seeds.Split(',').SelectMany(ParseRange)]
            : [.. Scenario.PairwiseSample().Select(scenario => scenario.Seed)];

    /// <summary>Returns a shard's seeds. A theory needs data, so a shard without any repeats the first seed.</summary>
    public static TheoryData<int> SeedsOf(int shard) =>
        new(s_seeds.Where((_, index) => index % Shards == shard).DefaultIfEmpty(s_seeds[0]));

    protected static async Task CheckAsync(int seed)
    {
        await using var runner = new ScenarioRunner(Scenario.Draw(seed));
        if (await runner.RunAsync() is { } report) Assert.Fail(report);
    }

    private static IEnumerable<int> ParseRange(string range)
    {
        var bounds = range.Split('-').Select(bound => int.Parse(bound, CultureInfo.InvariantCulture)).ToList();
        return Enumerable.Range(bounds[0], bounds[^1] - bounds[0] + 1);
    }
}

public sealed class FirstShardDeploymentTests : DeploymentTests
{
    [UnixTheory, MemberData(nameof(SeedsOf), 0, MemberType = typeof(DeploymentTests))]
    public Task Every_message_is_handled_or_reported(int seed) => CheckAsync(seed);
}

public sealed class SecondShardDeploymentTests : DeploymentTests
{
    [UnixTheory, MemberData(nameof(SeedsOf), 1, MemberType = typeof(DeploymentTests))]
    public Task Every_message_is_handled_or_reported(int seed) => CheckAsync(seed);
}

public sealed class ThirdShardDeploymentTests : DeploymentTests
{
    [UnixTheory, MemberData(nameof(SeedsOf), 2, MemberType = typeof(DeploymentTests))]
    public Task Every_message_is_handled_or_reported(int seed) => CheckAsync(seed);
}

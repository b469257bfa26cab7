using System.Globalization;

namespace FloodActors.Deployments;

/// <summary>
/// Checks the sample, or the seeds and <see cref="ContainerScenario.Named"/> scenarios in <c>FLOOD_DEPLOYMENTS</c>,
/// such as <c>17,5000-5199,five</c>.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class DeploymentTests(DeploymentPool pool) : IClassFixture<DeploymentPool>
{
    private static readonly string[] s_names =
        Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS") is { Length: > 0 } names
            ? [.. names.Split(',').SelectMany(ParseRange)]
            : [.. Sample()];

    public static TheoryData<string> Names(bool inContainers) =>
        new(s_names.Where(one => IsContainer(one) == inContainers));

    [DeploymentTheory(inContainers: false), MemberData(nameof(Names), false, DisableDiscoveryEnumeration = true)]
    public Task Every_message_is_handled_or_reported(string seed) => CheckAsync(seed);

    [DeploymentTheory(inContainers: true), MemberData(nameof(Names), true, DisableDiscoveryEnumeration = true)]
    public Task Every_message_is_handled_while_containers_are_replaced(string scenario) => CheckAsync(scenario);

    private Task CheckAsync(string name) => pool.CheckAsync(
        name, s_names.Where(one => new DeploymentTheoryAttribute(IsContainer(one)).Skip is null), CreateRunner);

    /// <summary>Spreads the container scenarios over the sample, because they need the most CPU time.</summary>
    private static List<string> Sample()
    {
        var names = Scenario.Sample().Select(scenario => $"{scenario.Seed}").ToList();
        foreach (var (index, name) in ContainerScenario.Named.Keys.Index()) names.Insert(5 * index, name);
        return names;
    }

    private static Runner CreateRunner(string name) =>
        ContainerScenario.Named.TryGetValue(name, out var named) ? new ContainerRunner(named)
        : IsContainer(name) ? new ContainerRunner(ContainerScenario.Draw(Parse(name)))
        : new ScenarioRunner(Scenario.Draw(Parse(name)));

    private static bool IsContainer(string name) =>
        ContainerScenario.Named.ContainsKey(name) || ContainerScenario.IsDrawnBy(Parse(name));

    private static IEnumerable<string> ParseRange(string range) => range.Split('-') is [var first, var last]
        ? Enumerable.Range(Parse(first), Parse(last) - Parse(first) + 1).Select(seed => $"{seed}")
        : [range];

    private static int Parse(string seed) => int.Parse(seed, CultureInfo.InvariantCulture);
}

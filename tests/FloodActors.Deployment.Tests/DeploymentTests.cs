using System.Globalization;

namespace FloodActors.Deployments;

/// <summary>
/// Checks the sample, or the seeds, named scenarios and drawn variants of named scenarios in <c>FLOOD_DEPLOYMENTS</c>,
/// such as <c>17,5000-5199,five,late:1-30,aged:1-20</c>.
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
        var named = ContainerScenario.Named.Keys.Concat(HostNameScenario.Named.Keys).ToList();
        var spacing = (names.Count / named.Count) + 1;
        foreach (var (index, name) in named.Index()) names.Insert(spacing * index, name);
        // Aged and job scenarios wait for up to a minute, so they must not start last.
        var slow = AgedScenario.Named.Keys.Concat(JobScenario.Sample.Select(seed => $"{JobScenario.DrawnName}:{seed}"));
        foreach (var (index, name) in slow.Index()) names.Insert(spacing * index, name);
        return names;
    }

    private static Runner CreateRunner(string name)
    {
        var (key, random) = name.Split(':') is [var prefix, var seed]
            ? (prefix, RandomExtensions.FromSeed(Parse(seed)))
            : (name, null);
        if (key == JobScenario.DrawnName && random is not null) return new JobRunner(JobScenario.Draw(random));
        if (key == AgedScenario.DrawnName && random is not null) return new AgedRunner(AgedScenario.Draw(random));
        if (AgedScenario.Named.TryGetValue(name, out var aged)) return new AgedRunner(aged);
        if (HostNameScenario.Named.TryGetValue(key, out var hosts))
            return new HostNameRunner(random is null ? hosts : hosts.Vary(random));
        if (ContainerScenario.Named.TryGetValue(key, out var service))
            return new ContainerRunner(random is null ? service : service.Vary(random));
        return IsContainer(name)
            ? new ContainerRunner(ContainerScenario.Draw(Parse(name)))
            : new ScenarioRunner(Scenario.Draw(Parse(name)));
    }

    private static bool IsContainer(string name) => char.IsLetter(name[0])
        ? !AgedScenario.IsSelectedBy(name) && !JobScenario.IsSelectedBy(name)
        : ContainerScenario.IsDrawnBy(Parse(name));

    private static IEnumerable<string> ParseRange(string range) =>
        range.Split(':') is [var name, var seeds] ? ParseRange(seeds).Select(seed => $"{name}:{seed}")
        : range.Split('-') is [var first, var last]
            ? Enumerable.Range(Parse(first), Parse(last) - Parse(first) + 1).Select(seed => $"{seed}")
            : [range];

    private static int Parse(string seed) => int.Parse(seed, CultureInfo.InvariantCulture);
}

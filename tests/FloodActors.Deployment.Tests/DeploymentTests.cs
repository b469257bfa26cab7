using System.Globalization;

namespace FloodActors.Deployments;

/// <summary>
/// Checks the sample, or the seeds, named scenarios and drawn variants of named scenarios in <c>FLOOD_DEPLOYMENTS</c>,
/// such as <c>17,5000-5199,five,late:1-30,aged:1-20</c>. <c>even</c> and <c>odd</c> each select half of the sample.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class DeploymentTests(DeploymentPool pool) : IClassFixture<DeploymentPool>
{
    private static readonly List<string> s_names = Select(Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS"));

    public static TheoryData<string> Names(bool inContainers) =>
        new(s_names.Where(one => IsContainer(one) == inContainers));

    [DeploymentTheory(inContainers: false), MemberData(nameof(Names), false, DisableDiscoveryEnumeration = true)]
    public Task Every_message_is_handled_or_reported(string seed) => CheckAsync(seed);

    [DeploymentTheory(inContainers: true), MemberData(nameof(Names), true, DisableDiscoveryEnumeration = true)]
    public Task Every_message_is_handled_while_containers_are_replaced(string scenario) => CheckAsync(scenario);

    [Fact]
    public void Halves_of_the_sample_together_have_each_scenario_once() =>
        Assert.Equal(Select(null).Order(), Select("even").Concat(Select("odd")).Order());

    private Task CheckAsync(string name) => pool.CheckAsync(
        name, s_names.Where(one => new DeploymentTheoryAttribute(IsContainer(one)).Skip is null), CreateRunner);

    private static List<string> Select(string? selection) => selection switch
    {
        null or "" => Sample(_ => true),
        "even" => Sample(int.IsEvenInteger),
        "odd" => Sample(int.IsOddInteger),
        _ => [.. selection.Split(',').SelectMany(ParseRange)],
    };

    /// <summary>Spreads the container scenarios over the sample, because they need the most CPU time.</summary>
    /// <param name="isSelected">Selects the scenarios of each kind by their index.</param>
    private static List<string> Sample(Func<int, bool> isSelected)
    {
        var names = Part(Scenario.Sample().Select(scenario => $"{scenario.Seed}"));
        var named = Part(ContainerScenario.Named.Keys.Concat(HostNameScenario.Named.Keys));
        var spacing = (names.Count / named.Count) + 1;
        foreach (var (index, name) in named.Index()) names.Insert(spacing * index, name);
        // Aged and job scenarios wait for up to a minute, so they must not start last.
        var slow = AgedScenario.Named.Keys.Concat(JobScenario.Sample.Select(seed => $"{JobScenario.DrawnName}:{seed}"));
        foreach (var (index, name) in Part(slow).Index()) names.Insert(spacing * index, name);
        return names;

        List<string> Part(IEnumerable<string> all) => [.. all.Where((_, index) => isSelected(index))];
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

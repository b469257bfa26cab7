// Runs an earlier release's own tests, unedited, against the current assemblies. See docs/releasing.md.
using FloodActors.Compatibility;

const string Usage = """
    Usage: dotnet run -c Release --project tests/compatibility/ReleaseTests -- [OPTION VALUE]...
      --release    A version or commit from releases.txt. Default: the last.
      --tier       default, integration or all. Default: default.
      --projects   Test projects, such as FloodActors.Tests,FloodActors.Store.Tests. Default: all.
      --filter     A filter of 'dotnet test' that narrows the tier.
    With --pack alone, it only builds and caches the packages of every release, which the compatibility tests need.
    """;

if (args is ["--pack"])
{
    foreach (var one in Release.All) await one.Build();
    return 0;
}

var options = new Dictionary<string, string>
{
    ["--release"] = Release.All[^1].Version, ["--tier"] = "default", ["--projects"] = "", ["--filter"] = "",
};
foreach (var pair in args.Chunk(2))
{
    if (pair is not [var name, var value] || !options.ContainsKey(name)) return Fail(Usage);
    options[name] = value;
}
var wanted = options["--release"];
if (Release.All.Where(one => one.Version == wanted || one.Commit.StartsWith(wanted, StringComparison.Ordinal)).ToList()
    is not [var release])
    return Fail($"'{wanted}' does not identify a release. Choose one of {string.Join(", ", Release.All)}.");
var filter = options["--tier"] switch
{
    "default" => "Tier!=Integration",
    "integration" => "Tier=Integration",
    "all" => "Tier=Integration|Tier!=Integration",
    _ => null,
};
if (filter is null) return Fail(Usage);
if (options["--filter"] is { Length: > 0 } narrower) filter = $"({filter})&({narrower})";

var projects = ReleaseTestProject.In(await release.CheckOutAsync());
var names = options["--projects"].Split(',', StringSplitOptions.RemoveEmptyEntries);
if (names.Except(projects.Select(project => project.Name)).FirstOrDefault() is { } unknown)
    return Fail($"There is no project '{unknown}'. Choose from {string.Join(", ", projects.Select(p => p.Name))}.");

List<TestResult> all = [];
foreach (var project in projects.Where(project => names.Length == 0 || names.Contains(project.Name)))
{
    var results = await project.JudgeAsync(release, filter);
    Console.WriteLine($"{project.Name}: {Counts(results)}");
    foreach (var group in results.Where(result => result.Outcome > Outcome.Skipped)
        .OrderBy(result => (result.Outcome, result.Name)).GroupBy(result => (result.Outcome, result.Reason)))
    {
        Console.WriteLine($"  {group.Key.Outcome}: {group.Key.Reason.ReplaceLineEndings("\n    | ")}");
        foreach (var result in group) Console.WriteLine($"    {result.Name}");
    }
    all.AddRange(results);
}
Console.WriteLine($"The tests of {release} ({release.Commit[..8]}): {Counts(all)}");
return all.Count == 0 ? Fail("No test matches.") : all.Any(result => result.Outcome == Outcome.Failed) ? 1 : 0;

static string Counts(List<TestResult> results) => string.Join(", ", Enum.GetValues<Outcome>().Select(
    outcome => $"{results.Count(result => result.Outcome == outcome)} {outcome.ToString().ToLowerInvariant()}"));

static int Fail(string message)
{
    Console.Error.WriteLine(message);
    return 2;
}

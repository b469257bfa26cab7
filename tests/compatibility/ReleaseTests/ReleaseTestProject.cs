using System.Reflection;
using System.Xml.Linq;

namespace FloodActors.Compatibility;

/// <summary>A test project in the checkout of a release. It is built once, against that release.</summary>
internal sealed class ReleaseTestProject(string projectFile)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromHours(1);
    private static readonly XNamespace s_trx = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    private readonly string _folder = Path.GetDirectoryName(projectFile)!;

    public string Name { get; } = Path.GetFileNameWithoutExtension(projectFile);

    /// <summary>The build's output, in a folder that is named after the release's own target framework.</summary>
    private string Built => Directory.GetDirectories(Path.Combine(_folder, "bin", "Release"), "net*").Single();

    /// <summary>A copy with the current assemblies. It is in the checkout, where tests look for their files.</summary>
    private string Upgraded => Path.Combine(_folder, "bin", "Release", "upgraded");

    /// <summary>Lists the projects, except the one that packs and tests the release's own sources.</summary>
    public static List<ReleaseTestProject> In(string checkout) =>
    [
        .. Directory.GetDirectories(Path.Combine(checkout, "tests")).Order()
            .SelectMany(folder => Directory.GetFiles(folder, "*.Tests.csproj"))
            .Select(file => new ReleaseTestProject(file)).Where(one => one.Name != "FloodActors.Packages.Tests"),
    ];

    /// <summary>Runs the matching tests against the current assemblies, and classifies the failures.</summary>
    public async Task<List<TestResult>> JudgeAsync(Release release, string filter)
    {
        await using var alone = await Release.Lock($"{projectFile}.lock");
        if (!Directory.Exists(Path.Combine(_folder, "bin")) || !File.Exists(Path.Combine(Built, $"{Name}.dll")))
            await Release.Run(
                _folder, "dotnet", "build", "-c", "Release", "-v:q", "-p:RunAnalyzers=false", "-p:NuGetAudit=false",
                "-p:TreatWarningsAsErrors=false", "-p:RollForward=Major");
        var expected = await ListAsync(filter);
        if (expected.Count == 0) return [];
        Upgrade();
        var hidden = UnloadableTypes.Hide(Path.Combine(Upgraded, $"{Name}.dll"));

        var (results, errors) = await RunAsync("first", filter);
        // A hidden class, theory data that cannot be created, or a crash leaves cases without a result.
        var methods = results.ToLookup(result => result.Method);
        foreach (var cases in expected.Select(name => new TestResult(name, Outcome.Failed, "")).GroupBy(c => c.Method))
        {
            var reason = hidden.GetValueOrDefault(cases.Key[..cases.Key.LastIndexOf('.')])
                ?? methods[cases.Key].FirstOrDefault(result => result.Outcome == Outcome.Failed)?.Reason
                ?? $"The test did not run. {errors}";
            results.AddRange(cases.Skip(methods[cases.Key].Count()).Select(one => one with { Reason = reason }));
        }
        results = results.ConvertAll(result => result.Classify(release));

        var failed = results.Where(result => result.Outcome == Outcome.Failed && methods.Contains(result.Method))
            .Select(result => $"FullyQualifiedName={result.Method}").Distinct().ToList();
        if (failed.Count == 0) return results;
        var (again, _) = await RunAsync(
            "retry", string.Join('|', failed), "--", "xUnit.ParallelizeTestCollections=false");
        var passed = again.GroupBy(result => result.Name)
            .Where(cases => cases.All(result => result.Outcome == Outcome.Passed)).Select(c => c.Key).ToHashSet();
        return results.ConvertAll(result => result.Outcome == Outcome.Failed && passed.Contains(result.Name)
            ? result with { Outcome = Outcome.Retried } : result);
    }

    /// <summary>Lists the test cases that are found with the release's own assemblies.</summary>
    private async Task<List<string>> ListAsync(string filter)
    {
        var output = await Release.Run(Built, "dotnet", "test", $"{Name}.dll", "--list-tests", "--filter", filter);
        return [.. output.Split('\n').Where(line => line is [' ', ' ', ' ', ' ', ..]).Select(line => line.Trim())];
    }

    /// <summary>Replaces the release's assemblies, and the dependencies that the current build has upgraded.</summary>
    private void Upgrade()
    {
        if (Directory.Exists(Upgraded)) Directory.Delete(Upgraded, recursive: true);
        foreach (var file in Directory.GetFiles(Built, "*", SearchOption.AllDirectories))
        {
            var name = Path.GetRelativePath(Built, file);
            var (current, copy) = (Path.Combine(AppContext.BaseDirectory, name), Path.Combine(Upgraded, name));
            // The support project belongs to the release's tests, so it stays.
            var isReplaced = File.Exists(current) && Path.GetDirectoryName(name) == ""
                && !name.StartsWith("FloodActors.TestSupport.", StringComparison.Ordinal)
                && (name.StartsWith("FloodActors", StringComparison.Ordinal) || VersionOf(current) > VersionOf(file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(isReplaced ? current : file, copy);
        }

        static Version? VersionOf(string file) =>
            Path.GetExtension(file) == ".dll" ? AssemblyName.GetAssemblyName(file).Version : null;
    }

    private async Task<(List<TestResult> Results, string Errors)> RunAsync(
        string run, string filter, params string[] settings)
    {
        var report = Path.Combine(Upgraded, "TestResults", $"{run}.trx");
        var (_, output) = await Dotnet.TryRunAsync(
            s_timeout, Upgraded, Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? "", "dotnet",
            [
                "test", $"{Name}.dll", "--filter", filter, "--logger", $"trx;LogFileName={report}",
                "--blame-hang-timeout", "10m", "--blame-hang-dump-type", "none", .. settings,
            ]);
        if (!File.Exists(report)) return ([], output);
        var trx = XDocument.Load(report);
        var results = trx.Descendants(s_trx + "UnitTestResult").Select(result => new TestResult(
            (string)result.Attribute("testName")!,
            (string?)result.Attribute("outcome") switch
            {
                "Passed" => Outcome.Passed,
                "NotExecuted" => Outcome.Skipped,
                _ => Outcome.Failed,
            },
            result.Descendants(s_trx + "Message").FirstOrDefault()?.Value ?? ""));
        // xUnit also reports each failed test as an error of the run.
        var errors = trx.Descendants(s_trx + "RunInfo").Select(info => info.Value.Trim())
            .Where(text => !text.EndsWith("[FAIL]", StringComparison.Ordinal));
        return ([.. results], string.Join('\n', errors));
    }
}

using System.Text.RegularExpressions;

namespace FloodActors.Packages.Tests;

/// <summary>
/// Builds and runs the current samples and those of the baseline as a user would: outside the repository, against the
/// current packages.
/// </summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed partial class SampleTests(NuGetFeedFixture packages)
{
    private const string ExpectedOutboxOutput = "200 orders, 200 messages of 200 orders, 200 bills, after 4 kills";

    /// <summary>Each sample and the text that its output must contain.</summary>
    private static readonly (string Name, string[] Says)[] s_programs =
    [
        ("Chat", ["alice received from carol: I am here. (relayed by bob)"]),
        (
            "Configuration",
            [
                "worker starts with: log-level = info, workers = 10", "worker cannot write: ",
                "maintenance has expired",
            ]),
        ("Outbox", [ExpectedOutboxOutput]),
        (
            "OrderService",
            [
                "all 3 caches return 350", "enabled bulk-orders on all 3 instances",
                "instance-3 was killed, and all 60 orders have an invoice", "The product 'matcha' has no price.",
                "all 61 orders have an invoice", "all 3 instances report 500",
            ]),
    ];

    /// <summary>Each test project and the number of its tests.</summary>
    private static readonly (string Path, int Count)[] s_tests =
        [("Testing/WithNUnit", 1), ("Testing/WithMSTest", 1), ("OrderService.Tests", 6), ("JobService.Tests", 9)];

    private static Task<string>? s_currentSamples;

    [Fact]
    public async Task Samples_run_and_print_the_expected_output() => await RunCurrentSamples();

    [PostgresFact]
    public async Task Outbox_sample_runs_against_PostgreSQL()
    {
        var folder = await RunCurrentSamples();
        using var postgres = await TemporaryPostgresServer.Start();
        var output = await packages.RunAsync(folder, "dotnet", ProgramOf(folder, "Outbox"), postgres.Connection);
        Assert.Contains(ExpectedOutboxOutput, output, StringComparison.Ordinal);
    }

    [BaselineFact]
    public async Task Samples_of_the_baseline_run_unchanged_with_the_current_packages() =>
        await Run(await Baseline.SourceAsync(), "baseline-samples");

    /// <summary>Builds and runs the current samples once for all tests, and returns their folder.</summary>
    private Task<string> RunCurrentSamples() => s_currentSamples ??= Run(Repository.Root, "samples");

    /// <summary>Finds a sample's assembly, in a folder that is named after the sample's target framework.</summary>
    private static string ProgramOf(string folder, string sample) =>
        Path.Combine(Directory.GetDirectories(Path.Combine(folder, sample, "bin/Release")).Single(), $"{sample}.dll");

    private Task<string> TestAsync(string project) =>
        packages.RunAsync(project, "dotnet", "test", "--no-build", "-c", "Release");

    /// <summary>Builds a copy of the samples that match a pattern, and returns the build folder.</summary>
    private async Task<string> BuildAsync(string root, string name, string pattern = "*")
    {
        var folder = packages.NewFolder(name);
        var samples = Path.Combine(root, "samples");
        foreach (var file in Directory.GetDirectories(samples, pattern)
            .SelectMany(sample => Directory.GetFiles(sample, "*", SearchOption.AllDirectories))
            .Concat(Directory.GetFiles(samples))
            .Where(file => !BuildOutput().IsMatch(Path.GetRelativePath(samples, file))))
        {
            var copy = Path.Combine(folder, Path.GetRelativePath(samples, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
        await packages.BuildAllAsync(folder, $"-p:FloodActorsVersion={RepositoryLayout.Version}");
        return folder;
    }

    /// <summary>Builds and runs the samples and their tests, and returns the build folder.</summary>
    private async Task<string> Run(string root, string name)
    {
        var folder = await BuildAsync(root, name);
        await Task.WhenAll(s_programs.Select(async sample =>
        {
            string[] arguments = sample.Name == "OrderService" ? ["--once"] : [];
            var output = await packages.RunAsync(folder, "dotnet", [ProgramOf(folder, sample.Name), .. arguments]);
            Assert.All(sample.Says, words => Assert.Contains(words, output, StringComparison.Ordinal));
        }));
        foreach (var (project, count) in s_tests)
            Assert.Matches($@"Passed:\s+{count}\b", await TestAsync(Path.Combine(folder, project)));
        return folder;
    }

    [GeneratedRegex(@"(^|[/\\])(bin|obj)[/\\]")]
    private static partial Regex BuildOutput();
}

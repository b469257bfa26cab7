using System.Text.RegularExpressions;

namespace FloodActors.Packages.Tests;

/// <summary>
/// Builds and runs the current samples and those of earlier releases as a user would: outside the repository, against
/// the current packages.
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

    /// <summary>The samples of earlier releases. No release has to contain all of them.</summary>
    private static readonly (string Name, string[] Says)[] s_releasedPrograms =
    [
        ("TwoNodes", ["bob is linked with alice", "alice received from bob: it did"]),
        ("Chat", ["alice reads: carol> carol is (it came from bob)"]),
        ("PriceBoard", ["EUR/GBP", "is update 19999, by exchange", "drew fewer than half of them: True"]),
        ("Orders", ["60 orders were confirmed, and 60 have a bill"]),
        ("Invoices", ["300 orders were accepted, and 300 have one invoice"]),
        ("Outbox", [ExpectedOutboxOutput]),
        (
            "PriceDesk",
            ["desk-3 is ready with 2 limits", "desk-1 has seen 2 orders", "refused: EUR/USD has no limit"]),
        (
            "Configuration",
            [
                "worker starts with log-level = info", "worker starts with workers = 10",
                "worker may not: This node's validator refuses the message: its origin may not append to its topic",
            ]),
    ];

    private static readonly string[] s_tests = ["WithNUnit", "WithMSTest"];

    private static Task<string>? s_currentSamples;

    public static TheoryData<string> Versions => [.. Release.Published.Select(release => release.Version)];

    [Fact]
    public async Task Samples_run_and_print_the_expected_output()
    {
        var folder = await RunCurrentSamples();
        Assert.Matches(@"Passed:\s+6\b", await TestAsync(Path.Combine(folder, "OrderService.Tests")));
        Assert.Matches(@"Passed:\s+9\b", await TestAsync(Path.Combine(folder, "JobService.Tests")));
    }

    [PostgresFact]
    public async Task Outbox_sample_runs_against_PostgreSQL()
    {
        var folder = await RunCurrentSamples();
        using var postgres = await TemporaryPostgresServer.Start();
        var output = await packages.RunAsync(folder, "dotnet", ProgramOf(folder, "Outbox"), postgres.Connection);
        Assert.Contains(ExpectedOutboxOutput, output, StringComparison.Ordinal);
    }

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Samples_of_an_earlier_release_run_with_the_current_packages(string version)
    {
        var source = (await Release.Built(version)).Source;
        var had = s_releasedPrograms
            .Where(sample => Directory.Exists(Path.Combine(source, "samples", sample.Name))).ToList();
        Assert.NotEmpty(had);
        await Run(source, $"samples-of-{version}", had);
    }

    /// <summary>0.2.0-main.9 is the last version whose sample has a relay for users to copy.</summary>
    [ReleaseFact]
    public async Task Copied_outbox_relay_runs_with_the_current_packages()
    {
        var folder = await BuildAsync((await Release.Built("0.2.0-main.9")).Source, "copied-relay", "Outbox");
        Assert.True(File.Exists(Path.Combine(folder, "Outbox", "OutboxRelay.cs")));
        var output = await packages.RunAsync(folder, "dotnet", ProgramOf(folder, "Outbox"));
        Assert.Contains(ExpectedOutboxOutput, output, StringComparison.Ordinal);
    }

    /// <summary>Builds and runs the current samples once for all tests, and returns their folder.</summary>
    private Task<string> RunCurrentSamples() => s_currentSamples ??= Run(Repository.Root, "samples", s_programs);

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
        // An earlier sample targets a runtime that may not be installed.
        await packages.BuildAllAsync(
            folder, $"-p:FloodActorsVersion={RepositoryLayout.Version}", "-p:RollForward=Major");
        return folder;
    }

    /// <summary>Builds and runs the samples, and returns the build folder.</summary>
    private async Task<string> Run(string root, string name, IEnumerable<(string Name, string[] Says)> programs)
    {
        var folder = await BuildAsync(root, name);
        await Task.WhenAll(programs.Select(async sample =>
        {
            string[] arguments = sample.Name == "OrderService" ? ["--once"] : [];
            var output = await packages.RunAsync(folder, "dotnet", [ProgramOf(folder, sample.Name), .. arguments]);
            Assert.All(sample.Says, words => Assert.Contains(words, output, StringComparison.Ordinal));
        }));
        await Task.WhenAll(s_tests.Select(async project =>
            Assert.Matches(@"Passed:\s+1\b", await TestAsync(Path.Combine(folder, "Testing", project)))));
        return folder;
    }

    [GeneratedRegex(@"(^|[/\\])(bin|obj)[/\\]")]
    private static partial Regex BuildOutput();
}

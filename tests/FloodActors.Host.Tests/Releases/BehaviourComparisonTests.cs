using System.Runtime.CompilerServices;

namespace FloodActors.Host.Tests.Releases;

/// <summary>
/// Builds the program in <c>tests/compatibility/probes</c> against a release, and runs that binary on the release and
/// on the current build. Set <c>FLOOD_SHAPE_SEED</c> to generate other JSON types.
/// </summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class BehaviourComparisonTests : InFolder
{
    private static readonly string Seed = Environment.GetEnvironmentVariable("FLOOD_SHAPE_SEED") ?? "1";

    public static TheoryData<string> LastReleases => [.. Release.All.TakeLast(4).Select(release => release.Version)];

    [ReleaseTheory]
    [MemberData(nameof(LastReleases))]
    public async Task Program_of_a_release_behaves_the_same_on_the_current_build(string version)
    {
        Copy(Repository.PathOf("tests/compatibility/probes"), Folder);
        var earlier = await ProgramOfRelease.BuildAsync(
            await Release.Built(version), Folder, "FloodActors.Hosting", "FloodActors.Store");
        var current = WithCurrentLibraries(earlier);

        var runs = await Task.WhenAll(RunAsync(earlier, "all", "earlier.db"), RunAsync(current, "all", "current.db"));
        var (before, now) = (runs[0], runs[1]);
        await ReadOtherStoreAsync("upgrade", current, "earlier.db");
        await ReadOtherStoreAsync("rollback", earlier, "current.db");

        // Probes that only the current build prints are additions, such as new settings and metrics.
        var changed = before.Keys.Where(probe => before[probe] != now.GetValueOrDefault(probe)).ToList();
        var intended = IntendedDifference.All.Where(entry => entry.Releases.Contains(version)).ToList();
        string[] failures =
        [
            .. changed.Where(probe => !intended.Any(entry => entry.Allows(probe, now.GetValueOrDefault(probe))))
                .Select(probe => $"{probe}: was {before[probe]}, is {now.GetValueOrDefault(probe, "missing")}"),
            .. intended.Where(entry => !changed.Any(entry.Covers))
                .Select(entry => $"{entry.Probes}: is unchanged, but should differ. {entry.Reason}"),
        ];
        Assert.True(
            failures.Length == 0,
            $"Restore the behaviour, or update {nameof(IntendedDifference)} (seed {Seed}):\n"
            + string.Join('\n', failures));

        async Task ReadOtherStoreAsync(string direction, string program, string store)
        {
            foreach (var (probe, result) in await RunAsync(program, "read", store))
                (before[$"{direction}/{probe}"], now[$"{direction}/{probe}"]) = (before[probe], result);
        }
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        foreach (var folder in Directory.GetDirectories(from)) Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
    }

    /// <summary>Copies a built program, and replaces the release's assemblies. Returns the path of the copy.</summary>
    private string WithCurrentLibraries(string program)
    {
        var folder = Path.Combine(Folder, "current");
        Copy(Path.GetDirectoryName(program)!, folder);
        foreach (var library in Directory.GetFiles(folder, "FloodActors*.dll", SearchOption.AllDirectories))
            File.Copy(Path.Combine(AppContext.BaseDirectory, Path.GetFileName(library)), library, overwrite: true);
        return Path.Combine(folder, Path.GetFileName(program));
    }

    private async Task<Dictionary<string, string>> RunAsync(string program, string command, string store)
    {
        var output = await Dotnet.RunAsync(Folder, "", "dotnet", program, command, store, Seed);
        var results = output.Split(Environment.NewLine).Select(line => line.Split('\t'))
            .Where(fields => fields is ["probe", _, _]).ToDictionary(fields => fields[1], fields => fields[2]);
        Assert.NotEmpty(results);
        return results;
    }
}

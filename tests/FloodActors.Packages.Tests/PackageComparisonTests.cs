using System.IO.Compression;
using System.Reflection;

namespace FloodActors.Packages.Tests;

/// <summary>
/// Checks binary compatibility with ApiCompat: a library compiled against any earlier release must run with the current
/// packages.
/// </summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class PackageComparisonTests(NuGetFeedFixture packages)
{
    private static readonly string s_apiCompat = typeof(PackageComparisonTests).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(attribute => attribute.Key == "ApiCompat").Value!;

    public static TheoryData<string> Versions => [.. Release.All.Select(release => release.Version)];

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Packages_are_binary_compatible_with_the_earlier_release(string version)
    {
        var release = await Release.Built(version);
        var (earlier, current) = (packages.NewFolder($"assemblies-{version}"), packages.NewFolder($"after-{version}"));
        var released = Directory.GetFiles(release.Packages, "*.nupkg").Where(IsLibrary).ToList();
        Assert.NotEmpty(released);
        foreach (var package in released)
        {
            var id = Path.GetFileName(package)[..^$".{version}.nupkg".Length];
            var today = Path.Combine(packages.Feed, $"{id}.{RepositoryLayout.Version}.nupkg");
            Assert.True(File.Exists(today), $"The package {id} is gone.");
            Assert.Subset(LibrariesIn(today), LibrariesIn(package));
            await ExtractAssemblies(package, LibrariesIn(package), earlier);
            await ExtractAssemblies(today, LibrariesIn(package), current);
        }
        // The old and new assemblies are compared against the same third-party assemblies.
        var others = $"{AppContext.BaseDirectory},{Path.GetDirectoryName(typeof(object).Assembly.Location)}";

        var (exitCode, output) = await Dotnet.TryRunAsync(
            earlier, "", "dotnet", s_apiCompat, "--left", earlier, "--right", current,
            "--enable-rule-cannot-change-parameter-name",
            "--left-assembly-references", $"{earlier},{others}", "--right-assembly-references", $"{current},{others}");

        Assert.True(
            exitCode == 0,
            $"Programs that were compiled against {version} do not run with today's packages. Restore what is "
            + $"missing, beside what replaced it:\n{output}");
    }

    private static bool IsLibrary(string package) => LibrariesIn(package).Count > 0;

    /// <summary>Returns the paths of a package's assemblies, which include the target framework.</summary>
    private static HashSet<string> LibrariesIn(string package)
    {
        using var zip = ZipFile.OpenRead(package);
        return
        [
            .. zip.Entries.Select(entry => entry.FullName).Where(path =>
                path.StartsWith("lib/", StringComparison.Ordinal) && path.EndsWith(".dll", StringComparison.Ordinal)),
        ];
    }

    private static async Task ExtractAssemblies(string package, HashSet<string> paths, string folder)
    {
        using var zip = await ZipFile.OpenReadAsync(package);
        foreach (var entry in paths.Select(path => zip.GetEntry(path)!))
            await entry.ExtractToFileAsync(Path.Combine(folder, entry.Name));
    }
}

using System.IO.Compression;
using FloodActors.Tests;

namespace FloodActors.Compatibility;

/// <summary>
/// An earlier release, built from the git history, for compatibility tests against the current build. Builds are cached
/// per user and keyed by commit, so work trees and test processes share them.
/// </summary>
public sealed class Release
{
    /// <summary>
    /// Part of the cache folder's name. Increment this when the cached files change.
    /// </summary>
    private const string Recipe = "3";

    /// <summary>Long enough for a machine that runs several builds at once.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(20);

    private readonly string _folder;

    private Release(string version, string commit)
    {
        (Version, Commit) = (version, commit);
        _folder = Path.Combine(Cache(), $"{commit}-{Recipe}");
    }

    /// <summary>The releases in <c>releases.txt</c>, oldest first.</summary>
    public static IReadOnlyList<Release> All { get; } =
        File.ReadLines(Repository.PathOf("tests/compatibility/releases.txt"))
            .Where(line => line.Length > 0 && line[0] != '#').Select(line => line.Split(' '))
            .Select(words => new Release(words[0], words[1])).ToList();

    /// <summary>The published releases. The other entries are builds of main.</summary>
    public static IReadOnlyList<Release> Published { get; } =
        All.Where(release => !release.Version.Contains('-', StringComparison.Ordinal)).ToList();

    /// <summary>
    /// The releases whose nodes and programs the slower tests run: the first and the last four, or every release if
    /// <c>FLOOD_RELEASES</c> is <c>all</c>. Checks of the API and of stores use <see cref="All"/>.
    /// </summary>
    public static IReadOnlyList<Release> Selected { get; } =
        Environment.GetEnvironmentVariable("FLOOD_RELEASES") switch
        {
            null or "" => [All[0], .. All.TakeLast(4)],
            "all" => All,
            var other => throw new InvalidOperationException($"FLOOD_RELEASES is '{other}'. Use 'all', or unset it."),
        };

    /// <summary>The reason why releases cannot be built on this machine, or null if they can.</summary>
    public static string? Missing { get; } =
        All.Select(release => release.WhyMissing()).FirstOrDefault(why => why != null);

    public string Version { get; }

    public string Commit { get; }

    /// <summary>The folder with the release's committed files, including samples and documentation.</summary>
    public string Source => Path.Combine(_folder, "source");

    /// <summary>The folder with the release's packages, usable as a NuGet source.</summary>
    public string Packages => Path.Combine(_folder, "packages");

    /// <summary>The path of the release's CLI assembly, to be run with <c>dotnet</c>.</summary>
    public string Node => Path.Combine(_folder, "node", "FloodActors.Host.dll");

    /// <summary>Returns the release with the given version, building it if necessary.</summary>
    public static async Task<Release> Built(string version)
    {
        var release = All.Single(release => release.Version == version);
        await release.Build();
        return release;
    }

    /// <summary>
    /// Builds the release unless it is cached. A lock file ensures that only one of several processes builds.
    /// </summary>
    public async Task Build()
    {
        if (Directory.Exists(_folder)) return;
        Directory.CreateDirectory(Path.GetDirectoryName(_folder)!);
        await using var alone = await Lock($"{_folder}.lock");
        if (Directory.Exists(_folder)) return;

        // Build in a sibling folder and rename it at the end, so that an interrupted build never looks complete.
        var making = $"{_folder}.making";
        if (Directory.Exists(making)) Directory.Delete(making, recursive: true);
        var source = Path.Combine(making, "source");
        await ExtractAsync(source);

        var changelog = Path.Combine(source, "CHANGELOG.md");
        if (!Published.Contains(this)) await File.AppendAllTextAsync(changelog, $"\n## {Version}\n\nA build of main\n");

        // Build only the shipped projects, without tests, analyzers, symbols or documentation.
        var all = Path.Combine(making, "packages.proj");
        await File.WriteAllTextAsync(all, """
            <Project>
              <ItemGroup><Released Include="source/src/*/*.csproj" /></ItemGroup>
              <Target Name="Restore"><MSBuild Projects="@(Released)" Targets="Restore" /></Target>
              <Target Name="Pack"><MSBuild Projects="@(Released)" Targets="Pack" BuildInParallel="true" /></Target>
            </Project>
            """);
        var packages = Path.Combine(making, "packages");
        await Run(
            making, "dotnet", "msbuild", all, "-restore", "-t:Pack", "-m", "-nologo", "-v:q",
            "-p:Configuration=Release",
            $"-p:PackageOutputPath={packages}", $"-p:Version={Version}", "-p:IsPackable=true", "-p:TrialPack=true",
            "-p:IncludeSymbols=false", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
            "-p:NuGetAudit=false", "-p:Nullable=annotations", "-p:DebugType=none", "-p:EmbedAllSources=false",
            "-p:GenerateDocumentationFile=false", "-p:EnforceCodeStyleInBuild=false", "-p:PackPrecompiled=false",
            "-p:RollForward=Major");
        File.Delete(all);
        foreach (var project in Directory.GetDirectories(Path.Combine(source, "src")))
        {
            Delete(Path.Combine(project, "bin"));
            Delete(Path.Combine(project, "obj"));
        }

        // Extract the CLI from its tool package, which contains all its runtime dependencies.
        using (var tool = await ZipFile.OpenReadAsync(Path.Combine(packages, $"FloodActors.Host.{Version}.nupkg")))
        {
            foreach (var entry in tool.Entries)
            {
                if (!entry.FullName.StartsWith("tools/", StringComparison.Ordinal)) continue;
                // tools/FRAMEWORK/any/FILE
                var file = Path.Combine([making, "node", .. entry.FullName.Split('/')[3..]]);
                Directory.CreateDirectory(Path.GetDirectoryName(file)!);
                await entry.ExtractToFileAsync(file);
            }
        }
        Directory.Move(making, _folder);
    }

    /// <summary>Returns a cached copy of the release's files, in which its tests can be built.</summary>
    public async Task<string> CheckOutAsync()
    {
        var folder = Path.Combine(Directory.CreateDirectory(Cache()).FullName, $"{Commit}-{Recipe}-tests");
        await using var alone = await Lock($"{folder}.lock");
        if (Directory.Exists(folder)) return folder;
        Delete($"{folder}.making");
        await ExtractAsync($"{folder}.making");
        Directory.Move($"{folder}.making", folder);
        return folder;
    }

    public override string ToString() => Version;

    /// <summary>Runs a build command with the user's package cache.</summary>
    public static Task<string> Run(string folder, string program, params string[] arguments) => Dotnet.RunAsync(
        s_timeout, folder, Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? "", program, arguments);

    private async Task ExtractAsync(string folder)
    {
        Directory.CreateDirectory(folder);
        var archive = $"{folder}.zip";
        await Run(Repository.Root, "git", "archive", "--format=zip", "-o", archive, Commit);
        await ZipFile.ExtractToDirectoryAsync(archive, folder);
        File.Delete(archive);
        // The release may name an SDK that is no longer installed. The current SDK builds its target framework too.
        File.Delete(Path.Combine(folder, "global.json"));
    }

    private static void Delete(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
    }

    /// <summary>Acquires an exclusive file lock, waiting while another process holds it.</summary>
    public static async Task<FileStream> Lock(string file)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (true)
        {
            try
            {
                return new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException) when (File.Exists(file))
            {
                await timer.WaitForNextTickAsync();
            }
        }
    }

    /// <summary>Returns the folder for built releases in the user's cache directory.</summary>
    private static string Cache()
    {
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        var caches = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } named ? named
            : OperatingSystem.IsWindows() ? Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData)
            : home.Length > 0 ? Path.Combine(home, ".cache")
            : Path.Combine(Repository.Root, "artifacts");
        return Path.Combine(caches, "flood-actors", "releases");
    }

    private string? WhyMissing()
    {
        if (Directory.Exists(_folder)) return null;
        try
        {
            var (exitCode, _) = Dotnet.TryRunAsync(Repository.Root, "", "git", "cat-file", "-e", $"{Commit}^{{commit}}")
                .GetAwaiter().GetResult();
            return exitCode == 0 ? null
                : $"Release {Version} cannot be built: there is no commit {Commit[..7]} here. Take a clone with its "
                    + "whole history (git fetch --unshallow).";
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return $"Release {Version} cannot be built from the history: there is no git here.";
        }
    }
}

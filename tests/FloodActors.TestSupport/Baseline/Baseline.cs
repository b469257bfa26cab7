using System.ComponentModel;
using System.IO.Compression;
using FloodActors.Tests;

namespace FloodActors.Compatibility;

/// <summary>
/// The baseline is the oldest commit from which a flood can roll to the current build, and whose documented programs
/// must keep working. Its files and its build are cached per user, so work trees and test processes share them.
/// </summary>
public static class Baseline
{
    public const string Commit = "7638116e4e4d58a626225221f52c0dc1e7f5be67";

    /// <summary>The version of the baseline's packages, which no other build in a package cache can have.</summary>
    public const string Version = "0.2.0-baseline";

    /// <summary>Part of the cache folder's name. Increment this when the cached files change.</summary>
    private const string Recipe = "4";

    /// <summary>Long enough for a machine that runs several builds at once.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(20);

    private static readonly string s_folder = Path.Combine(UserCache(), "flood-actors", $"{Commit}-{Recipe}");

    /// <summary>The reason why the baseline is unavailable on this machine, or null if it is available.</summary>
    public static string? Missing { get; } = WhyMissing();

    /// <summary>Returns the folder with the committed files, including samples and documentation.</summary>
    public static Task<string> SourceAsync() => CachedAsync("source", ExtractAsync);

    /// <summary>Returns the folder with the packages, which is a NuGet source.</summary>
    public static Task<string> PackagesAsync() => CachedAsync("packages", PackAsync);

    /// <summary>Returns the path of the CLI's assembly, to be run with <c>dotnet</c>.</summary>
    public static async Task<string> CliAsync()
    {
        var tool = await CachedAsync("cli", async folder => await ZipFile.ExtractToDirectoryAsync(
            Path.Combine(await PackagesAsync(), $"FloodActors.Host.{Version}.nupkg"), folder));
        return Path.Combine(tool, "tools", "net11.0", "any", "FloodActors.Host.dll");
    }

    /// <summary>Returns a folder of the cache. If it is missing, one of the processes that need it fills it.</summary>
    private static async Task<string> CachedAsync(string name, Func<string, Task> fill)
    {
        var folder = Path.Combine(Directory.CreateDirectory(s_folder).FullName, name);
        await using var alone = await LockAsync($"{folder}.lock");
        if (Directory.Exists(folder)) return folder;

        // Fill a sibling folder and rename it at the end, so that interrupted work never looks complete.
        var making = $"{folder}.making";
        if (Directory.Exists(making)) Directory.Delete(making, recursive: true);
        await fill(Directory.CreateDirectory(making).FullName);
        Directory.Move(making, folder);
        return folder;
    }

    private static async Task ExtractAsync(string folder)
    {
        var archive = $"{folder}.zip";
        await RunAsync(Repository.Root, "git", "archive", "--format=zip", "-o", archive, Commit);
        await ZipFile.ExtractToDirectoryAsync(archive, folder);
        File.Delete(archive);
        // The commit may name an SDK that is no longer installed.
        File.Delete(Path.Combine(folder, "global.json"));
    }

    /// <summary>Packs the CLI and the libraries that the tests use, without analyzers, symbols or XML files.</summary>
    private static async Task PackAsync(string folder)
    {
        var source = Path.Combine(folder, "source");
        await ExtractAsync(source);
        // Packing needs release notes for the version.
        await File.AppendAllTextAsync(Path.Combine(source, "CHANGELOG.md"), $"\n## {Version}\n\nThe baseline\n");
        await File.WriteAllTextAsync(Path.Combine(source, "packages.proj"), """
            <Project>
              <ItemGroup>
                <Packed Include="src/*/*.csproj"
                        Exclude="src/*.FusionCache/*;src/*.PubSub*/*;src/*.SignalR/*;src/*.TestKit/*" />
              </ItemGroup>
              <Target Name="Restore"><MSBuild Projects="@(Packed)" Targets="Restore" /></Target>
              <Target Name="Pack"><MSBuild Projects="@(Packed)" Targets="Pack" BuildInParallel="true" /></Target>
            </Project>
            """);
        await RunAsync(
            source, "dotnet", "msbuild", "packages.proj", "-restore", "-t:Pack", "-m", "-nologo", "-v:q",
            "-p:Configuration=Release", "-p:TargetFrameworks=net11.0", $"-p:PackageOutputPath={folder}",
            $"-p:Version={Version}", "-p:TrialPack=true", "-p:IncludeSymbols=false", "-p:RunAnalyzers=false",
            "-p:TreatWarningsAsErrors=false", "-p:NuGetAudit=false", "-p:Nullable=annotations", "-p:DebugType=none",
            "-p:EmbedAllSources=false", "-p:GenerateDocumentationFile=false", "-p:EnforceCodeStyleInBuild=false",
            "-p:PackPrecompiled=false");
        Directory.Delete(source, recursive: true);
    }

    /// <summary>Runs a command with the user's package cache.</summary>
    private static Task<string> RunAsync(string folder, string program, params string[] arguments) => Dotnet.RunAsync(
        s_timeout, folder, Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? "", program, arguments);

    /// <summary>Acquires an exclusive file lock, waiting while another process holds it.</summary>
    private static async Task<FileStream> LockAsync(string file)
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

    private static string UserCache()
    {
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        return Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } named ? named
            : OperatingSystem.IsWindows() ? Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData)
            : home.Length > 0 ? Path.Combine(home, ".cache")
            : Path.Combine(Repository.Root, "artifacts");
    }

    private static string? WhyMissing()
    {
        try
        {
            var (exitCode, _) = Dotnet.TryRunAsync(Repository.Root, "", "git", "cat-file", "-e", $"{Commit}^{{commit}}")
                .GetAwaiter().GetResult();
            return exitCode == 0 ? null
                : $"The baseline {Commit[..8]} is not in this clone. Fetch the whole history (git fetch --unshallow).";
        }
        catch (Win32Exception)
        {
            return "The baseline comes from the git history, but git is not installed.";
        }
    }
}

namespace FloodActors.Packages.Tests;

/// <summary>
/// A fixture that packs all packages once into a temporary feed. It has its own package cache, so that no stale build
/// of the packages can be restored.
/// </summary>
public sealed class NuGetFeedFixture : InFolder, IAsyncLifetime
{
    internal string Feed => Path.Combine(Folder, "feed");

    internal IReadOnlyList<NuGetPackageContents> All { get; private set; } = [];

    internal IEnumerable<NuGetPackageContents> Libraries => All.Where(package => !package.IsTool);

    private string Cache => Path.Combine(Folder, "cache");

    /// <summary>Links to the third-party packages in the user's cache, which need no second download.</summary>
    private string ThirdParty => Path.Combine(Folder, "third-party");

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(ThirdParty);
        foreach (var package in new DirectoryInfo(Dotnet.UserPackageCache).GetDirectories()
            .Where(package => !package.Name.StartsWith("FloodActors", StringComparison.OrdinalIgnoreCase)))
            Directory.CreateSymbolicLink(Path.Combine(ThirdParty, package.Name), package.FullName);
        var userCache = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? "";
        await Dotnet.RunAsync(
            Repository.Root, userCache,
            "dotnet", "pack", "FloodActors.sln", "--no-build", "-c", RepositoryLayout.Configuration, "-o", Feed,
            "--nologo",
            "-p:TrialPack=true");
        All = RepositoryLayout.Packages.Select(project => new NuGetPackageContents(project, Feed)).ToList();
    }

    public Task DisposeAsync()
    {
        return Task.CompletedTask;
    }

    /// <summary>
    /// Creates a folder outside the repository with a nuget.config that points to the temporary feed.
    /// </summary>
    internal string NewFolder(string name)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Folder, name)).FullName;
        File.WriteAllText(Path.Combine(folder, "nuget.config"), $"""
            <configuration>
              <packageSources>
                <add key="packed" value="{Feed}" />
              </packageSources>
              <fallbackPackageFolders>
                <add key="third-party" value="{ThirdParty}" />
              </fallbackPackageFolders>
            </configuration>
            """);
        return folder;
    }

    /// <summary>Runs a command in a folder, using the fixture's package cache.</summary>
    internal Task<string> RunAsync(string folder, string program, params string[] arguments) =>
        Dotnet.RunAsync(folder, Cache, program, arguments);

    /// <summary>Like <see cref="RunAsync"/>, for a command that may fail.</summary>
    internal Task<(int ExitCode, string Output)> TryRunAsync(
        string folder, string program, params string[] arguments) =>
        Dotnet.TryRunAsync(folder, Cache, program, arguments);

    /// <summary>Publishes a folder's <c>App.csproj</c>, checks that it is trimmed, and runs it.</summary>
    internal async Task<string> RunTrimmedAsync(string folder)
    {
        await RunAsync(folder, "dotnet", "publish", "--use-current-runtime", "-o", "out", "--nologo", "-v", "q");
        Assert.False(File.Exists(Path.Combine(folder, "out", "System.Formats.Tar.dll")), "Nothing was trimmed.");
        return await RunAsync(folder, Path.Combine(folder, "out", "App"));
    }

    /// <summary>
    /// Builds all projects under a folder in one MSBuild run, which is several times faster than separate runs.
    /// </summary>
    internal Task BuildAllAsync(string folder, params string[] properties)
    {
        var all = Path.Combine(folder, "all.proj");
        File.WriteAllText(all, """
            <Project DefaultTargets="Build">
              <ItemGroup><Programs Include="**/*.csproj" /></ItemGroup>
              <Target Name="Restore"><MSBuild Projects="@(Programs)" Targets="Restore" /></Target>
              <Target Name="Build"><MSBuild Projects="@(Programs)" Targets="Build" BuildInParallel="true" /></Target>
            </Project>
            """);
        return RunAsync(
            folder, "dotnet",
            ["msbuild", all, "-restore", "-m", "-nologo", "-v:q", "-p:Configuration=Release", .. properties]);
    }
}

[CollectionDefinition(Name)]
public sealed class NuGetFeedCollection : ICollectionFixture<NuGetFeedFixture>
{
    public const string Name = "packed packages";
}

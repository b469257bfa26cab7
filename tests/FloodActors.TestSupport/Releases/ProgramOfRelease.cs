namespace FloodActors.Compatibility;

/// <summary>Builds a program against the packages of an earlier release.</summary>
public static class ProgramOfRelease
{
    /// <summary>
    /// Builds the sources in a folder with <c>EARLIER</c> defined, and returns the path of the assembly.
    /// </summary>
    /// <param name="release">The release to build against.</param>
    /// <param name="folder">Contains the sources and receives the project file and build output.</param>
    /// <param name="packages">The ids of the release's packages that the program references.</param>
    public static async Task<string> BuildAsync(Release release, string folder, params string[] packages)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "nuget.config"), $"""
            <configuration>
              <packageSources><add key="release" value="{release.Packages}" /></packageSources>
            </configuration>
            """);
        var references = packages.Select(
            name => $"""<PackageReference Include="{name}" Version="{release.Version}" />""");
        await File.WriteAllTextAsync(Path.Combine(folder, "Earlier.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <DefineConstants>EARLIER</DefineConstants>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              <ItemGroup>{string.Concat(references)}</ItemGroup>
            </Project>
            """);
        // The release's packages go into a private cache. Third-party packages come from the user's cache.
        var built = Path.Combine(folder, "out");
        await Dotnet.RunAsync(
            folder, Path.Combine(folder, "packages"), "dotnet", "build", "--nologo", "-v", "q", "-c", "Release",
            $"-p:RestoreFallbackFolders={Dotnet.UserPackageCache}", "-o", built);
        return Path.Combine(built, "Earlier.dll");
    }
}

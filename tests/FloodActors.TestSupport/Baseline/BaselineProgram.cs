namespace FloodActors.Compatibility;

/// <summary>Builds a test's own program a second time, against the packages of the <see cref="Baseline"/>.</summary>
public static class BaselineProgram
{
    /// <summary>Builds a program, and returns the path of its assembly.</summary>
    /// <param name="folder">Receives the project and the build output.</param>
    /// <param name="entry">The static method that takes the command line and returns a task.</param>
    /// <param name="sources">The paths of the source files.</param>
    /// <param name="packages">The baseline's packages by id, and any other package as <c>ID/VERSION</c>.</param>
    public static async Task<string> BuildAsync(string folder, string entry, string[] sources, params string[] packages)
    {
        Directory.CreateDirectory(folder);
        foreach (var source in sources) File.Copy(source, Path.Combine(folder, Path.GetFileName(source)));
        await File.WriteAllTextAsync(Path.Combine(folder, "Main.cs"), $"await {entry}(args);");
        await File.WriteAllTextAsync(Path.Combine(folder, "nuget.config"), $"""
            <configuration>
              <packageSources><add key="baseline" value="{await Baseline.PackagesAsync()}" /></packageSources>
            </configuration>
            """);
        var references = packages.Select(package => $"{package}/{Baseline.Version}".Split('/'))
            .Select(parts => $"""<PackageReference Include="{parts[0]}" Version="{parts[1]}" />""");
        await File.WriteAllTextAsync(Path.Combine(folder, "Baseline.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <NuGetAudit>false</NuGetAudit>
                <RunAnalyzers>false</RunAnalyzers>
              </PropertyGroup>
              <ItemGroup>
                <FrameworkReference Include="Microsoft.AspNetCore.App" />
                {string.Concat(references)}
              </ItemGroup>
            </Project>
            """);
        // The baseline's packages go into a private cache. Third-party packages come from the user's cache.
        var built = Path.Combine(folder, "out");
        await Dotnet.RunAsync(
            folder, Path.Combine(folder, "packages"), "dotnet", "build", "--nologo", "-v", "q", "-c", "Release",
            $"-p:RestoreFallbackFolders={Dotnet.UserPackageCache}", "-o", built);
        return Path.Combine(built, "Baseline.dll");
    }
}

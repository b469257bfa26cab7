namespace FloodActors.Packages.Tests;

/// <summary>Tests what a new user sees after adding a FloodActors package to a new project.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class NewProjectTests(NuGetFeedFixture packages)
{
    [Fact]
    public async Task Web_application_publishes_and_subscribes_with_one_package_and_ten_lines()
    {
        var folder = packages.NewFolder("quick-start");
        WriteProject(folder, "Microsoft.NET.Sdk.Web", "net11.0", ["FloodActors.Hosting"]);
        // QuickStartTests runs the same lines.
        var lines = File.ReadLines(Repository.PathOf("tests/FloodActors.Hosting.Tests/QuickStartTests.cs"))
            .Select(line => line.Trim())
            .SkipWhile(line => line != "// begin Program.cs").Skip(1).TakeWhile(line => line != "// end Program.cs");
        string[] program =
        [
            "using FloodActors;", "using FloodActors.Hosting;", .. lines, "app.Run();",
            "record Order(int Id, string Customer);",
        ];
        Assert.InRange(program.Length, 5, 10);
        File.WriteAllLines(Path.Combine(folder, "Program.cs"), program);
        await packages.RunAsync(folder, "dotnet", "build", "--nologo", "-v", "q");
    }

    [Fact]
    public async Task Worker_template_of_the_SDK_builds_with_the_hosting_package()
    {
        var folder = packages.NewFolder("worker");
        await packages.RunAsync(folder, "dotnet", "new", "worker", "--no-restore");
        await packages.RunAsync(
            folder, "dotnet", "add", "package", "FloodActors.Hosting", "--version", RepositoryLayout.Version);
        await packages.RunAsync(folder, "dotnet", "build", "--nologo", "-v", "q");
    }

    [ToolFact("bash")]
    public async Task Installation_commands_of_the_README_work_with_an_empty_home_folder_and_package_cache()
    {
        var readme = File.ReadAllText(Repository.PathOf("README.md")).ReplaceLineEndings("\n");
        var section = readme[readme.IndexOf("## Install", StringComparison.Ordinal)..];
        // Between the fences are the commands for the checkout, and those for another folder.
        var blocks = section.Split("```").Where((_, i) => i % 2 == 1).Select(block => block.Split('\n', 2)[1]).ToList();
        var home = packages.NewFolder("home");
        File.Delete(Path.Combine(home, "nuget.config"));
        File.WriteAllText(Path.Combine(home, "Program.cs"), readme.Split("```csharp\n")[1].Split("```")[0]);
        // The fixture has run the pack command. Running it again would rebuild the checkout while other tests use it.
        var (pack, register) = (blocks[0].Split('\n', 2)[0], blocks[0].Split('\n', 2)[1]);
        Assert.Equal("dotnet pack FloodActors.sln -c Release -o artifacts/packages -p:TrialPack=true", pack);

        var output = await packages.RunAsync(home, "bash", "-ec", $"""
            export HOME=$PWD DOTNET_CLI_HOME=$PWD NUGET_PACKAGES=$PWD/cache
            mkdir -p checkout/artifacts elsewhere
            cp -r '{packages.Feed}' checkout/artifacts/packages
            cd checkout
            {register}
            cd ../elsewhere
            {blocks[1]}
            cp ~/Program.cs .
            dotnet build --nologo -v q
            DOTNET_ROOT=$(dirname "$(realpath "$(command -v dotnet)")") ~/.dotnet/tools/flood --version
            """);

        Assert.EndsWith(RepositoryLayout.Version, output.Trim(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_for_an_older_target_framework_reports_that_each_package_requires_NET_11()
    {
        var folder = packages.NewFolder("net10");
        WriteProject(folder, "Microsoft.NET.Sdk", "net10.0", packages.Libraries.Select(package => package.Id));
        // Without framework references, the restore needs no targeting pack for .NET 10.
        var (exitCode, output) = await packages.TryRunAsync(
            folder, "dotnet", "restore", "-p:DisableImplicitFrameworkReferences=true");
        Assert.NotEqual(0, exitCode);
        Assert.All(packages.Libraries, package => Assert.Matches(
            $@"Package {package.Id} {RepositoryLayout.Version} supports: net11\.0", output));
    }

    private static void WriteProject(string folder, string sdk, string framework, IEnumerable<string> ids) =>
        File.WriteAllText(Path.Combine(folder, "App.csproj"), $"""
            <Project Sdk="{sdk}">
              <PropertyGroup>
                <TargetFramework>{framework}</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
              </PropertyGroup>
              <ItemGroup>
                {string.Concat(ids.Select(id =>
                    $"<PackageReference Include='{id}' Version='{RepositoryLayout.Version}' />"))}
              </ItemGroup>
            </Project>
            """);
}

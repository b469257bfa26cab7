using System.Text.Json.Nodes;
using System.Xml.Linq;

namespace FloodActors.Packages.Tests;

/// <summary>
/// Uses the packages as a user would: in projects outside the repository, restored from the packed files.
/// </summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class ConsumerTests(NuGetFeedFixture packages)
{
    /// <summary>EF Core and FusionCache themselves require version 10 of the Microsoft.Extensions packages.</summary>
    private static readonly string[] s_onExtensions10 = ["FloodActors.EntityFrameworkCore", "FloodActors.FusionCache"];

    /// <summary>The only packages that may depend on Akka.Hosting and the .NET host.</summary>
    private static readonly string[] s_hosting =
        ["FloodActors.AspNetCore", "FloodActors.Hosting", "FloodActors.PubSub.Hosting"];

    /// <summary>The versions that Akka's own packages require. Users must not be forced to upgrade from them.</summary>
    private static readonly (string Id, string Version)[] s_olderDependencies =
    [
        ("Google.Protobuf", "3.26.1"),
        ("Microsoft.Extensions.DependencyInjection.Abstractions", "6.0.0"),
        ("Microsoft.Extensions.Logging", "6.0.0"),
        ("Microsoft.Extensions.ObjectPool", "6.0.36"),
    ];

    [Fact]
    public async Task Project_with_older_third_party_packages_restores_without_a_downgrade_error()
    {
        var folder = packages.NewFolder("older");
        WriteProject(
            folder,
            packages.Libraries.Where(package => !s_onExtensions10.Concat(s_hosting).Contains(package.Id)),
            s_olderDependencies);
        // NU1510 reports that the framework already contains one of the older packages.
        var output = await packages.RunAsync(folder, "dotnet", "restore", "-p:NoWarn=NU1510");
        Assert.DoesNotContain("NU1605", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_outbox_package_restores_EF_Core_and_it_restores_no_database_provider()
    {
        const string outbox = "FloodActors.EntityFrameworkCore";
        Assert.DoesNotContain(await RestoreAsync("without-outbox", id => id != outbox), IsEFCore);
        Assert.DoesNotContain(packages.All.Single(package => package.IsTool).Files.Keys, IsEFCore);

        var added = (await RestoreAsync("outbox", id => id == outbox))
            .Except(await RestoreAsync("hosting", id => id == "FloodActors.Hosting"))
            .Where(id => !id.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal));
        Assert.Equal(
            [
                outbox, "Microsoft.EntityFrameworkCore", "Microsoft.EntityFrameworkCore.Abstractions",
                "Microsoft.EntityFrameworkCore.Analyzers", "Microsoft.EntityFrameworkCore.Relational",
            ],
            added.Order(StringComparer.Ordinal));

        static bool IsEFCore(string name) => name.Contains("EntityFrameworkCore", StringComparison.Ordinal);

        // Returns the ids of the direct and transitive packages.
        async Task<string[]> RestoreAsync(string name, Func<string, bool> isReferenced)
        {
            var folder = packages.NewFolder($"restore-{name}");
            WriteProject(folder, packages.Libraries.Where(package => isReferenced(package.Id)), []);
            await packages.RunAsync(folder, "dotnet", "restore");
            var assets = JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "obj", "project.assets.json")))!;
            return [.. assets["libraries"]!.AsObject().Select(library => library.Key.Split('/')[0])];
        }
    }

    [Theory]
    [InlineData("FloodActors"), InlineData("FloodActors.Hosting")]
    public async Task FloodQuiet_MSBuild_property_sets_the_runtime_configuration(string id)
    {
        var folder = packages.NewFolder($"quiet-{id}");
        WriteProject(folder, packages.Libraries.Where(package => package.Id == id), []);
        Assert.DoesNotContain("SpinLimit", await RuntimeConfig("false"), StringComparison.Ordinal);
        var quiet = await RuntimeConfig("true");
        Assert.Contains("\"System.Threading.ThreadPool.UnfairSemaphoreSpinLimit\": 0", quiet, StringComparison.Ordinal);
        Assert.Contains("\"FloodActors.Quiet\": true", quiet, StringComparison.Ordinal);

        async Task<string> RuntimeConfig(string isQuiet)
        {
            var output = Path.Combine(folder, isQuiet);
            await packages.RunAsync(
                folder, "dotnet", "build", "-o", output, "--nologo", "-v", "q",
                "-p:GenerateRuntimeConfigurationFiles=true", $"-p:FloodQuiet={isQuiet}");
            return File.ReadAllText(Path.Combine(output, "Consumer.runtimeconfig.json"));
        }
    }

    [Fact]
    public async Task README_code_compiles_against_all_packages()
    {
        var folder = packages.NewFolder("readme-all");
        WriteProject(folder, packages.Libraries, []);
        ReadmeCodeExtractor.Write(Repository.Root, folder);
        await packages.RunAsync(folder, "dotnet", "build", "--nologo", "-v", "q");
    }

    [Fact]
    public void Samples_reference_the_packed_version() => Assert.Equal(
        RepositoryLayout.Version, XDocument.Load(Repository.PathOf("samples/Directory.Build.props"))
            .Descendants("FloodActorsVersion").Single().Value);

    [Fact]
    public async Task Dotnet_tool_package_installs_and_runs_the_demo_command()
    {
        var folder = packages.NewFolder("tool");
        var tool = packages.All.Single(package => package.IsTool);
        await packages.RunAsync(
            folder, "dotnet", "tool", "install", tool.Id, "--version", RepositoryLayout.Version, "--tool-path", folder);
        var command = XDocument.Parse(
            tool.Text(tool.Files.Keys.Single(name => name.EndsWith("DotnetToolSettings.xml", StringComparison.Ordinal)))
                .TrimStart('\uFEFF'))
            .Descendants("Command").Single().Attribute("Name")!.Value;
        await packages.RunAsync(folder, Path.Combine(folder, command), "demo", "--nodes", "2", "--messages", "10");
    }

    private static void WriteProject(
        string folder, IEnumerable<NuGetPackageContents> ours, IEnumerable<(string Id, string Version)> others)
    {
        var references = ours.Select(package => (package.Id, RepositoryLayout.Version)).Concat(others)
            .Select(reference => $"<PackageReference Include=\"{reference.Id}\" Version=\"{reference.Item2}\" />");
        // NU1603 depends on the feed, not on the packages: a mirror that lacks a version serves the next one.
        File.WriteAllText(Path.Combine(folder, "Consumer.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <WarningsNotAsErrors>NU1603;NU1900;NU1901;NU1902;NU1903;NU1904</WarningsNotAsErrors>
              </PropertyGroup>
              <ItemGroup>
                {string.Join("\n    ", references)}
              </ItemGroup>
            </Project>
            """);
    }
}

namespace FloodActors.Packages.Tests;

/// <summary>Compiles the README and guide examples of earlier releases against the current packages.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class ReleasedGuideTests(NuGetFeedFixture packages)
{
    /// <summary>
    /// The files that contain the guides' code, and their helper files. Each release's own tests checked its
    /// documentation against these files.
    /// </summary>
    private static readonly (string Name, string[] Files, string Ours, string Others)[] s_guides =
    [
        (
            "Testing", ["FloodActors.TestKit.Tests/GuideTests.cs", "FloodActors.TestKit.Tests/PatientTestKit.cs"],
            "FloodActors.TestKit", "Akka.TestKit.Xunit2"),
        (
            "Hosting", ["FloodActors.Hosting.Tests/GuideTests.cs", "FloodActors.Hosting.Tests/HoconReferenceTests.cs"],
            "FloodActors.Hosting", "xunit;Akka.Remote.Hosting;OpenTelemetry.Extensions.Hosting"),
        (
            "Topics",
            [
                "FloodActors.Tests/TopicGuideTests.cs", "FloodActors.Tests/Actors/TestNode.cs",
                "FloodActors.Tests/Actors/SteadyScheduler.cs", "**/SteadyClock.cs", "**/Eventually.cs",
            ],
            "FloodActors", "xunit;Google.Protobuf;MessagePack"),
        (
            "Streams",
            [
                "FloodActors.Streams.Tests/Samples/ReadmeSamples.cs", "FloodActors.Streams.Tests/Soon.cs",
                "**/Eventually.cs",
            ],
            "FloodActors.Streams", "xunit"),
    ];

    public static TheoryData<string> Versions => [.. Release.Published.Select(release => release.Version)];

    [ReleaseTheory]
    [MemberData(nameof(Versions))]
    public async Task Documentation_code_of_an_earlier_release_compiles_with_the_current_packages(string version)
    {
        var source = (await Release.Built(version)).Source;
        var folder = packages.NewFolder($"documentation-of-{version}");
        // Use the third-party package versions that the release was tested with. Akka is the exception: the upgrade
        // guide tells users to raise it to the first version that validates TLS host names.
        File.WriteAllText(Path.Combine(folder, "Directory.Build.props"), $"""
            <Project>
              <PropertyGroup>
                <TargetFramework>net10.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <NoWarn>$(NoWarn);NU1603;NU1900;NU1901;NU1902;NU1903;NU1904</NoWarn>
                <DirectoryPackagesPropsPath>{source}/Directory.Packages.props</DirectoryPackagesPropsPath>
                <CentralPackageTransitivePinningEnabled>true</CentralPackageTransitivePinningEnabled>
              </PropertyGroup>
            </Project>
            """);
        File.WriteAllText(Path.Combine(folder, "Directory.Build.targets"), $"""
            <Project>
              <Import Project="{source}/Directory.Packages.Newest.props" />
              <ItemGroup>
                <PackageVersion Update="Akka;Akka.Cluster;Akka.Hosting;Akka.Remote;Akka.Streams" Version="1.5.75" />
              </ItemGroup>
            </Project>
            """);
        foreach (var (name, files, ours, others) in s_guides)
            WriteProject(name, [ours], $"""
                {string.Concat(files.Select(file => $"<Compile Include=\"{source}/tests/{file}\" />"))}
                <PackageReference Include="{others}" />
                <Using Include="Xunit" />
                {(files.Contains("**/Eventually.cs") ? "<Using Include=\"FloodActors.Tests\" />" : "")}
                """);
        ReadmeCodeExtractor.Write(
            source, WriteProject("Readmes", packages.Libraries.Select(package => package.Id), ""));
        await packages.BuildAllAsync(folder);

        string WriteProject(string name, IEnumerable<string> ours, string items)
        {
            var project = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
            File.WriteAllText(Path.Combine(project, $"{name}.csproj"), $"""
                <Project Sdk="Microsoft.NET.Sdk">
                  <ItemGroup>
                    <FrameworkReference Include="Microsoft.AspNetCore.App" />
                    <PackageReference Include="{string.Join(';', ours)}" VersionOverride="{RepositoryLayout.Version}" />
                    {items}
                  </ItemGroup>
                </Project>
                """);
            return project;
        }
    }
}

namespace FloodActors.Packages.Tests;

/// <summary>Runs the test class whose fragments the baseline's manual shows for the test kit.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class BaselineTestKitTests(NuGetFeedFixture packages)
{
    [BaselineFact]
    public async Task Test_kit_examples_of_the_baseline_run_unchanged_with_the_current_packages()
    {
        var (source, folder) = (await Baseline.SourceAsync(), packages.NewFolder("baseline-test-kit"));
        await File.WriteAllTextAsync(
            Path.Combine(folder, "Directory.Packages.props"),
            $"""<Project><Import Project="{Repository.PathOf("Directory.Packages.props")}" /></Project>""");
        await File.WriteAllTextAsync(Path.Combine(folder, "Guide.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="FloodActors.Store;FloodActors.TestKit"
                                  VersionOverride="{RepositoryLayout.Version}" />
                <PackageReference Include="Akka.TestKit.Xunit2;Microsoft.NET.Test.Sdk" />
                <PackageReference Include="xunit;xunit.runner.visualstudio" />
                <Compile Include="{source}/tests/FloodActors.TestKit.Tests/GuideTests.cs" />
                <Compile Include="{source}/tests/FloodActors.TestKit.Tests/LongTimeoutTestKit.cs" />
                <Compile Include="{source}/tests/FloodActors.TestSupport/Repository.cs" />
                <Using Include="FloodActors.Tests;Xunit" />
              </ItemGroup>
            </Project>
            """);

        var output = await packages.RunAsync(
            folder, "dotnet", "test", "-c", "Release", "--filter", "Tier!=Integration");

        Assert.Matches(@"Passed:\s+[1-9]", output);
    }
}

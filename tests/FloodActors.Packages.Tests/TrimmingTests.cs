namespace FloodActors.Packages.Tests;

/// <summary>Publishes the service in the folder Trimmed with <c>PublishTrimmed</c> and runs it.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class TrimmingTests(NuGetFeedFixture packages)
{
    private const string Libraries = "FloodActors.AspNetCore;FloodActors.EntityFrameworkCore;FloodActors.FusionCache;"
        + "FloodActors.PubSub.Hosting;FloodActors.SignalR;FloodActors.Store;FloodActors.Streams";

    [Fact]
    public async Task Trimmed_service_works_with_every_registration()
    {
        var folder = packages.NewFolder("trimmed");
        foreach (var file in Directory.GetFiles(Repository.Beside("Trimmed")))
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        File.WriteAllText(Path.Combine(folder, "App.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <PublishTrimmed>true</PublishTrimmed>
                <RunAnalyzers>false</RunAnalyzers>
                <DisableTransitiveFrameworkReferenceDownloads>true</DisableTransitiveFrameworkReferenceDownloads>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{Libraries}" Version="{RepositoryLayout.Version}" />
                <PackageReference Include="Microsoft.EntityFrameworkCore.Sqlite" Version="11.0.1" />
                <PackageReference Include="OpenTelemetry.Extensions.Hosting" Version="1.22.0" />
                <TrimmerRootAssembly Include="Microsoft.EntityFrameworkCore;Microsoft.EntityFrameworkCore.Relational" />
              </ItemGroup>
            </Project>
            """);

        var output = await packages.RunTrimmedAsync(folder);

        Assert.Contains("The service has stopped.", output, StringComparison.Ordinal);
        Assert.DoesNotContain("fail: ", output, StringComparison.Ordinal);
    }
}

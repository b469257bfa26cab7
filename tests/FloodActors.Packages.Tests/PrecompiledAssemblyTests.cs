using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace FloodActors.Packages.Tests;

/// <summary>Checks the packages' ReadyToRun images for Linux x64.</summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class PrecompiledAssemblyTests(NuGetFeedFixture packages)
{
    [Theory]
    [InlineData("FloodActors"), InlineData("FloodActors.Protocol"), InlineData("FloodActors.Hosting")]
    public void Package_has_an_image_of_its_own_assembly(string id)
    {
        var files = packages.All.Single(package => package.Id == id).Files;
        var assembly = Inspect(files[$"lib/net11.0/{id}.dll"]);

        Assert.False(assembly.IsPrecompiled);
        Assert.Equal((true, assembly.ModuleId), Inspect(files[$"runtimes/linux-x64/lib/net11.0/{id}.dll"]));
    }

    [Fact]
    public async Task Publishing_for_another_platform_replaces_the_images_in_the_output_folder()
    {
        var folder = packages.NewFolder("two-platforms");
        File.WriteAllText(Path.Combine(folder, "Program.cs"), "System.Console.WriteLine(typeof(FloodActors.Flood));");
        File.WriteAllText(Path.Combine(folder, "App.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <UseAppHost>false</UseAppHost>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="FloodActors" Version="{RepositoryLayout.Version}" />
              </ItemGroup>
            </Project>
            """);

        foreach (var platform in new[] { "linux-x64", "linux-arm64" })
        {
            await packages.RunAsync(folder, "dotnet", "publish", "-r", platform, "-o", "out", "--nologo", "-v", "q");

            var files = Directory.GetFiles(Path.Combine(folder, "out"), "FloodActors*.dll");
            Assert.Equal(
                [platform == "linux-x64", platform == "linux-x64"],
                files.Select(file => Inspect(File.ReadAllBytes(file)).IsPrecompiled));
        }
    }

    private static (bool IsPrecompiled, Guid ModuleId) Inspect(byte[] assembly)
    {
        using var file = new PEReader(new MemoryStream(assembly));
        var metadata = file.GetMetadataReader();
        return (
            file.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0,
            metadata.GetGuid(metadata.GetModuleDefinition().Mvid));
    }
}

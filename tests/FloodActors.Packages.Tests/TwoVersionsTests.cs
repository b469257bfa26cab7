namespace FloodActors.Packages.Tests;

/// <summary>
/// Simulates a rolling upgrade: two versions of an application, each built against the packages, run in separate
/// processes. docs/reference/serialization.md has the compatibility table.
/// </summary>
[Collection(NuGetFeedCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class TwoVersionsTests(NuGetFeedFixture packages)
{
    [Fact]
    public async Task Changed_message_type_is_undecodable_on_another_app_version_but_is_still_relayed()
    {
        var folder = packages.NewFolder("versions");
        foreach (var file in Directory.GetFiles(
            Repository.PathOf("tests/FloodActors.Packages.Tests/TwoVersions")))
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        File.WriteAllText(Path.Combine(folder, "Trading.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="FloodActors" Version="{RepositoryLayout.Version}" />
              </ItemGroup>
            </Project>
            """);
        await Build("old", "1.0.0", "OLD");
        await Build("new", "2.0.0", "NEW");

        // Line topology: old1 - new - old2.
        var lines = await Task.WhenAll(Run("new", "new", ""), Run("old", "old1", "new"), Run("old", "old2", "new"));
        var (hub, old1, old2) = (lines[0], lines[1], lines[2]);

        // An unchanged type is readable across assembly versions.
        Assert.Contains("old1 read Same { Text = new, Number = 1 }", old1);
        Assert.Contains("new read Same { Number = 1, Text = old1 }", hub);
        // A changed type is unreadable in both directions, and the error shows both signatures.
        foreach (var node in lines)
        {
            var refused = node.Where(line => line.Contains("cannot read", StringComparison.Ordinal)).ToList();
            Assert.Contains(
                refused,
                line => ContainsAll(
                    line, "Trading.Grown", "(int Lots, string Symbol)", "(decimal Fee, int Lots, string Symbol)"));
            Assert.Contains(
                refused,
                line => ContainsAll(line, "Trading.Shrunk", "(int Lots, string Symbol)", "(string Symbol)"));
            Assert.Contains(
                refused,
                line => ContainsAll(
                    line, "Trading.Relabelled", "(decimal Fee, decimal Price)", "(decimal Price, decimal Tax)"));
            Assert.All(
                refused.Where(line =>
                    line.Contains("Moved", StringComparison.Ordinal)
                    || line.Contains("Name,", StringComparison.Ordinal)),
                line => Assert.Contains("flood.hyperion.types", line, StringComparison.Ordinal));
        }
        Assert.Contains(hub, line => ContainsAll(line, "cannot read", "Trading.OldName, Trading"));
        Assert.Contains(hub, line => ContainsAll(line, "cannot read", "Trading.Moved, Trading"));
        Assert.Contains(old1, line => ContainsAll(line, "cannot read", "Trading.NewName, Trading"));
        Assert.Contains(old1, line => ContainsAll(line, "cannot read", "Trading.Model.Moved, Trading"));
        Assert.Equal((10, 2), (Count(hub, "cannot read"), Count(hub, " read Same")));

        // The new node forwards messages that it cannot read, so the old nodes receive each other's objects.
        string[] values =
        [
            "Same { Text = old2, Number = 1 }", "Grown { Symbol = old2, Lots = 2 }",
            "Shrunk { Symbol = old2, Lots = 3 }",
            "Relabelled { Price = 1, Fee = 2 }", "OldName { Text = old2 }", "Moved { Text = old2 }",
        ];
        Assert.All(values, value => Assert.Contains($"old1 read {value}", old1));
        Assert.All(
            values,
            value => Assert.Contains($"old2 read {value.Replace("old2", "old1", StringComparison.Ordinal)}", old2));
        Assert.All([old1, old2], node => Assert.Equal(5, Count(node, "cannot read")));

        Task Build(string output, string version, string constant) => packages.RunAsync(
            folder, "dotnet", "build", "--nologo", "-v", "q", "-c", "Release", $"-p:Version={version}",
            $"-p:DefineConstants={constant}", $"-p:IntermediateOutputPath=obj/{output}/",
            "-o", Path.Combine("out", output));

        async Task<string[]> Run(string version, string name, string peers)
        {
            var text = await packages.RunAsync(
                folder, "dotnet", Path.Combine("out", version, "Trading.dll"), name, peers, "3");
            return text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        }
    }

    private static int Count(IEnumerable<string> lines, string part) =>
        lines.Count(line => line.Contains(part, StringComparison.Ordinal));

    private static bool ContainsAll(string line, params string[] parts) =>
        parts.All(part => line.Contains(part, StringComparison.Ordinal));
}

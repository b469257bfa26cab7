using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FloodActors.Tests;

/// <summary>Rules for the source files that the compiler does not enforce.</summary>
public sealed class SourceTests
{
    private const int Columns = 120;

    private static readonly string[] Folders = ["src", "tests", "samples", "bench"];

    [Fact]
    public void Lines_have_at_most_120_columns()
    {
        var files = Files().ToList();
        Assert.Contains("src/FloodActors.Protocol/Log/FloodLog.cs", files);
        Assert.Contains("tests/FloodActors.Tests/SourceTests.cs", files);
        var excess = files.SelectMany(LongLines).ToList();
        Assert.True(excess.Count == 0, $"Wrap lines of more than {Columns} columns:\n{string.Join('\n', excess)}");
    }

    [Fact]
    public void Tests_that_need_more_than_the_SDK_are_in_the_integration_tier()
    {
        const string Trait = "[Trait(\"Tier\", \"Integration\")]";
        var needing =
            (from file in Files()
             where !file.StartsWith("tests/Wan/", StringComparison.Ordinal) // The whole assembly has the trait.
             let text = File.ReadAllText(Repository.PathOf(file))
             from test in Regex.Matches(text, @"(?s)\[(?:Tool|Baseline|Wan)(?:Fact|Theory).*?\n    public .*?(\w+)\(")
             select (Name: $"{file}: {test.Groups[1]}",
                 IsMarked: text.Contains($"\n{Trait}") || test.Value.Contains(Trait)))
            .ToList();

        Assert.NotEmpty(needing);
        Assert.All(
            needing, test => Assert.True(test.IsMarked, $"Add {Trait} after the fact attribute of {test.Name}."));
    }

    [Fact]
    public void No_test_or_benchmark_project_compiles_files_from_outside_its_folder()
    {
        var projects = Files("*.csproj").Concat(Files("Directory.Build.*"))
            .Where(file => file.Split('/')[0] is "tests" or "bench").ToList();
        var linked =
            (from project in projects
             from include in XDocument.Load(Repository.PathOf(project)).Descendants("Compile").Attributes("Include")
             where include.Value.Contains("..") || include.Value.Contains("$(")
             select $"{project}: {include.Value}")
            .ToList();

        Assert.Contains("tests/FloodActors.Tests/FloodActors.Tests.csproj", projects);
        Assert.True(linked.Count == 0, $"Move these files to a support project:\n{string.Join('\n', linked)}");
    }

    /// <summary>Returns the matching files relative to the repository root, excluding build output.</summary>
    private static IEnumerable<string> Files(string pattern = "*.cs") => Folders
        .SelectMany(folder => Directory.EnumerateFiles(
            Repository.PathOf(folder), pattern, SearchOption.AllDirectories))
        .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
        .Where(file => !file.Split('/').Any(part => part is "bin" or "obj"))
        .Order(StringComparer.Ordinal);

    private static IEnumerable<string> LongLines(string file) => File.ReadLines(Repository.PathOf(file))
        .Select((text, i) => (text.Length, Line: $"{file}:{i + 1}"))
        .Where(line => line.Length > Columns)
        .Select(line => line.Line);
}

using System.Text.RegularExpressions;

namespace FloodActors.Packages.Tests;

/// <summary>Turns the first C# block of each README into a compilable source file.</summary>
internal static partial class ReadmeCodeExtractor
{
    /// <summary>The implicit usings of <c>dotnet new web</c> that the examples rely on.</summary>
    private static readonly string[] s_webUsings =
        ["using Microsoft.AspNetCore.Builder;", "using Microsoft.Extensions.DependencyInjection;"];

    /// <param name="root">The repository root. Its README and the README of each package are read.</param>
    /// <param name="folder">The output folder, which gets one file per README.</param>
    public static void Write(string root, string folder)
    {
        var examples = Directory.GetDirectories(Path.Combine(root, "src")).Append(root)
            .Where(project => File.Exists(Path.Combine(project, "README.md")))
            .Select(project => (
                Name: project == root ? "Repository" : Path.GetFileName(project),
                Text: File.ReadAllText(Path.Combine(project, "README.md")).ReplaceLineEndings("\n")))
            .Select(readme => (readme.Name, Code: CSharp().Match(readme.Text).Groups[1].Value))
            .Where(example => example.Code.Length > 0).ToList();
        Assert.Contains(examples, example => example.Name == "Repository");
        foreach (var (name, code) in examples)
        {
            // As in a top-level program, no statement follows the first class.
            var classes = code.IndexOf("\nclass ", StringComparison.Ordinal) is >= 0 and var at ? at : code.Length;
            var lines = code[..classes].Split('\n');
            File.WriteAllText(Path.Combine(folder, $"{name}.cs"), $$"""
                {{string.Join('\n', lines.Where(IsUsingDirective).Union(s_webUsings))}}
                #pragma warning disable CS8321 // a local function that nothing calls
                internal static class Readme_of_{{name.Replace('.', '_')}}
                {
                    public static async Task Run(string[] args)
                    {
                        {{string.Join('\n', lines.Where(line => !IsUsingDirective(line) && !IsRecord(line)))}}
                        await Task.CompletedTask;
                    }

                    {{string.Join('\n', lines.Where(IsRecord))}}
                    {{code[classes..]}}
                }
                """);
        }
    }

    private static bool IsRecord(string line) => line.StartsWith("record ", StringComparison.Ordinal);

    private static bool IsUsingDirective(string line) =>
        line.StartsWith("using ", StringComparison.Ordinal) && !line.Contains('=') && line.EndsWith(';');

    [GeneratedRegex(@"```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CSharp();
}

using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace FloodActors.Docs.Tests;

/// <summary>A fenced code block. <paramref name="Line"/> is the line of its opening fence.</summary>
internal sealed record CodeBlock(string Language, string Text, int Line);

/// <summary>Reads the code blocks of the repository's Markdown pages.</summary>
internal static partial class MarkdownPageReader
{
    /// <summary>Returns the paths of the manual's pages and the READMEs, relative to a checkout's root.</summary>
    public static IEnumerable<string> Pages(string root) =>
        Directory.GetDirectories(Path.Combine(root, "src")).Append(root)
            .SelectMany(folder => Directory.GetFiles(folder, "README.md"))
            .Concat(Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories))
            .Select(path => Path.GetRelativePath(root, path).Replace('\\', '/')).Order();

    /// <param name="page">The page's path, which is absolute or relative to <see cref="Repository.Root"/>.</param>
    public static IReadOnlyList<CodeBlock> Blocks(string page) => Parse(File.ReadAllText(Repository.PathOf(page)));

    public static IReadOnlyList<CodeBlock> Parse(string markdown)
    {
        var text = markdown.ReplaceLineEndings("\n");
        return
        [
            .. Fence().Matches(text).Select(match => new CodeBlock(
                match.Groups[1].Value is "cs" or "c#" or "C#" ? "csharp" : match.Groups[1].Value,
                match.Groups[2].Value, text.AsSpan(0, match.Index).Count('\n') + 1)),
        ];
    }

    [GeneratedRegex(@"^ *```(\S*)[^\n]*\n(.*?)^ *```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Fence();
}

using System.Text.RegularExpressions;

namespace FloodActors.Docs.Tests;

/// <summary>
/// The program that a reader gets by pasting a page's code blocks. Nothing is added or reordered:
/// <list type="bullet">
/// <item>A C# block is a complete Program.cs, unless its first line says where to paste it.</item>
/// <item>A block that begins with <c>// Add above TEXT</c> goes above the latest program's line with that text.</item>
/// <item>A block that begins with <c>// Add at the end</c> goes at the end of that program.</item>
/// <item>Later JSON blocks are the program's appsettings.json, and <c>curl --json</c> lines are requests to it.</item>
/// <item>A comment <c>// prints: TEXT</c>, or <c># prints: TEXT</c> in a shell block, is an expected line.</item>
/// </list>
/// </summary>
internal sealed partial class DocExampleProgram(int line)
{
    private const string AddAbove = "// Add above ";
    private const string AddAtEnd = "// Add at the end";

    private readonly List<string> _lines = [];

    /// <summary>The line of the page at which the program starts.</summary>
    public int Line => line;

    /// <summary>The text of Program.cs.</summary>
    public string Source => string.Join('\n', _lines);

    public List<string> Settings { get; } = [];

    /// <summary>The requests, each with the number of expected lines that earlier blocks contain.</summary>
    public List<(string Path, string Json, int EarlierLines)> Requests { get; } = [];

    public List<string> ExpectedLines { get; } = [];

    public static IReadOnlyList<DocExampleProgram> Assemble(IEnumerable<CodeBlock> blocks)
    {
        var examples = new List<DocExampleProgram>();
        foreach (var block in blocks)
        {
            if (IsAddition(block)) Assert.True(examples.Count > 0, $"No program precedes line {block.Line}.");
            else if (block.Language == "csharp") examples.Add(new DocExampleProgram(block.Line));
            examples.LastOrDefault()?.Add(block);
        }
        return examples;
    }

    public static bool IsAddition(CodeBlock block) =>
        block.Text.StartsWith(AddAbove, StringComparison.Ordinal)
        || block.Text.StartsWith(AddAtEnd, StringComparison.Ordinal);

    public void Add(CodeBlock block)
    {
        foreach (Match curl in Curl().Matches(block.Text))
            Requests.Add((curl.Groups[2].Value, curl.Groups[1].Value, ExpectedLines.Count));
        ExpectedLines.AddRange(Prints().Matches(block.Text).Select(match => match.Groups[1].Value.Trim()));
        if (block.Language == "json") Settings.Add(block.Text);
        if (block.Language != "csharp") return;

        var lines = block.Text.Split('\n');
        var isAbove = lines[0].StartsWith(AddAbove, StringComparison.Ordinal);
        _lines.InsertRange(isAbove ? FindLine(lines[0][AddAbove.Length..], block) : _lines.Count, lines);
    }

    private int FindLine(string text, CodeBlock block)
    {
        var matches = _lines.Index()
            .Where(code => !code.Item.StartsWith("//", StringComparison.Ordinal) && code.Item.Contains(text)).ToList();
        Assert.True(
            matches.Count == 1,
            $"The block at line {block.Line} goes above '{text}', but {matches.Count} lines match.");
        return matches[0].Index;
    }

    [GeneratedRegex("(?://|#) .*?prints: (.+)")]
    private static partial Regex Prints();

    [GeneratedRegex(@"^curl --json '(.+)' localhost:\d+(/\S*)", RegexOptions.Multiline)]
    private static partial Regex Curl();
}

using System.Text;

namespace FloodActors.Wire;

/// <summary>
/// Encodes the body of <see cref="RecordType.StoreRules"/>: one line of UTF-8 for each rule that sets <c>store</c>. A
/// line has <c>+</c> for on or <c>-</c> for off, the rule's pattern, and a line feed.
/// </summary>
internal static class StoreRulesCodec
{
    /// <summary>Bounds the work of matching a topic against a peer's rules. Further rules are left out.</summary>
    internal const int MaxBytes = 8 << 10;

    /// <summary>Returns no bytes if every topic is stored.</summary>
    public static byte[] Encode(TopicRules rules) => !rules.HasUnstoredTopics ? [] :
    [
        .. rules.StoreRules.Select(rule => $"{(rule.IsStored == true ? '+' : '-')}{WithoutControls(rule.Pattern)}\n")
            .SelectMany(Encoding.UTF8.GetBytes).Take(MaxBytes),
    ];

    /// <summary>Reads the complete lines, and skips those of an unknown kind.</summary>
    public static TopicRules Decode(ReadOnlySpan<byte> body) => new(
    [
        .. Encoding.UTF8.GetString(body[..Math.Min(body.Length, MaxBytes)]).Split('\n').SkipLast(1)
            .Where(line => line is ['+' or '-', _, ..])
            .Select(line => TopicRule.ForStore(WithoutControls(line[1..]), isStored: line[0] == '+')),
    ]);

    // A pattern is written to logs, and may have been wrapped over several lines.
    private static string WithoutControls(string pattern) =>
        string.Concat(pattern.Select(letter => char.IsControl(letter) ? ' ' : letter));
}

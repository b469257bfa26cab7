namespace FloodActors.Topics;

/// <summary>
/// Matches topics against NATS-style wildcards. The library and the CLI share it.
/// Topics consist of dot-separated words; <c>*</c> matches one word, and a final <c>&gt;</c> matches one or more. Other
/// words match literally.
/// </summary>
internal static class TopicPattern
{
    /// <summary>True if the name contains a wildcard word.</summary>
    public static bool HasWildcard(ReadOnlySpan<char> name)
    {
        foreach (var word in name.Split('.'))
        {
            if (name[word] is "*" || (name[word] is ">" && word.End.GetOffset(name.Length) == name.Length)) return true;
        }
        return false;
    }

    /// <summary>
    /// True if the name has a word that is a wildcard in other systems but is matched literally here, as in
    /// <c>orders*</c>, <c>orders.#</c>, <c>orders/+</c> or <c>&gt;.eur</c>.
    /// </summary>
    public static bool HasForeignWildcard(string? name) => name is not null && name.Split('.') is var words
        && words.Where((word, i) => word != "*" && (word != ">" || i < words.Length - 1))
            .SelectMany(word => word.Split('/'))
            .Any(part => part is "#" or "+" || part.Contains('*', StringComparison.Ordinal)
                || (part.EndsWith('>') && !part.Contains('<', StringComparison.Ordinal)));

    /// <summary>
    /// True if any pattern matches the topic. An empty list matches every message, including messages without a topic.
    /// The library's reserved topics match only patterns that start with <c>$flood.</c>.
    /// </summary>
    public static bool MatchesAny(IReadOnlyList<string> patterns, string? topic) => patterns.Count == 0
        ? !IsReserved(topic)
        : patterns.Any(pattern => Matches(pattern, topic) && (IsReserved(pattern) || !IsReserved(topic)));

    public static bool Matches(
        ReadOnlySpan<char> pattern, ReadOnlySpan<char> topic, StringComparison comparison = StringComparison.Ordinal)
    {
        if (topic.IsEmpty) return false;
        var words = topic.Split('.');
        foreach (var range in pattern.Split('.'))
        {
            if (!words.MoveNext()) return false;
            var expected = pattern[range];
            if (expected is ">" && range.End.GetOffset(pattern.Length) == pattern.Length) return true;
            if (expected is not "*" && !expected.Equals(topic[words.Current], comparison)) return false;
        }
        return !words.MoveNext();
    }

    private static bool IsReserved(string? name) => name?.StartsWith("$flood.", StringComparison.Ordinal) == true;
}

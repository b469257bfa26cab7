namespace FloodActors.Sections;

/// <summary>Suggests the intended word for a misspelt name.</summary>
internal static class SpellingSuggester
{
    /// <summary>
    /// Returns a hint such as <c> Did you mean --port?</c>, or an empty string if no word is similar.
    /// </summary>
    public static string Hint(string typed, IEnumerable<string> words) =>
        Nearest(typed, words) is { } word ? $" Did you mean {word}?" : "";

    /// <summary>Returns the most similar word, or null if no word is similar.</summary>
    public static string? Nearest(string typed, IEnumerable<string> words)
    {
        // A short option such as -p matches the shortest long option that starts with that letter.
        if (typed is ['-', not '-'])
            return words.Where(word => word.StartsWith($"-{typed}", StringComparison.OrdinalIgnoreCase))
                .MinBy(word => word.Length);
        // Allow one edit for every three characters.
        var maxDistance = Math.Max(1, typed.TrimStart('-').Length / 3);
        return words.Select(word => (Word: word, Distance: Distance(typed, word)))
            .Where(found => found.Distance <= maxDistance || found.Word.StartsWith(typed, StringComparison.Ordinal))
            .OrderBy(found => found.Distance).FirstOrDefault().Word;
    }

    /// <summary>
    /// Returns the restricted Damerau-Levenshtein distance: insertions, deletions, substitutions and adjacent
    /// transpositions.
    /// </summary>
    public static int Distance(string from, string to)
    {
        var counts = new int[from.Length + 1, to.Length + 1];
        for (var i = 0; i <= from.Length; i++)
            for (var j = 0; j <= to.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    counts[i, j] = i + j;
                    continue;
                }
                var other = from[i - 1] == to[j - 1] ? 0 : 1;
                counts[i, j] = Math.Min(
                    Math.Min(counts[i - 1, j], counts[i, j - 1]) + 1, counts[i - 1, j - 1] + other);
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                    counts[i, j] = Math.Min(counts[i, j], counts[i - 2, j - 2] + 1);
            }
        return counts[from.Length, to.Length];
    }
}

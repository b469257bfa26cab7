namespace FloodActors;

/// <summary>Splits <c>flood.topics</c> when it is given as one string, as in an environment variable.</summary>
internal static class TopicRuleListSplitter
{
    public const string Expected = "a list of rules, or one text in which semicolons separate the rules";

    /// <summary>
    /// Splits the text into rules at semicolons and line breaks. Spaces and commas also work as separators, as in other
    /// list settings, if no rule contains one.
    /// </summary>
    /// <exception cref="FormatException">Two rules are not separated.</exception>
    public static string[] Split(string text)
    {
        var compact = LenientHoconValues.SplitList(text);
        if (compact.All(IsRule)) return compact;
        string[] rules =
        [
            .. LenientHoconValues.Plain(text).Split([';', '\n']).Select(LenientHoconValues.Plain)
                .Where(rule => rule.Length > 0),
        ];
        return Array.Find(rules, HasSeveralRules) is { } rule
            ? throw new FormatException($"'{UntrustedTextSanitizer.Escape(rule)}' contains several rules.") : rules;
    }

    /// <summary>
    /// Detects a missing separator between rules. A rule has the form "names: options", so options can only follow its
    /// last colon. Earlier colons are part of a topic name.
    /// </summary>
    public static bool HasSeveralRules(string rule) =>
        rule[..Math.Max(0, TopicRule.EndOfPattern(rule))].Split(':').Skip(1).Any(part =>
            part.Contains('=', StringComparison.Ordinal) || part.StartsWith(' ')
                || TopicRule.Normalize(part).StartsWith("mayrepeat", StringComparison.Ordinal));

    private static bool IsRule(string text)
    {
        try
        {
            _ = TopicRule.Read(text);
            return true;
        }
        catch (FloodConfigurationException)
        {
            return false;
        }
    }
}

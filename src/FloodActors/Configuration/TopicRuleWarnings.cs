using Akka.Event;

namespace FloodActors;

/// <summary>
/// Warns about rules in <c>flood.topics</c> that are valid, but probably do not match the intended topics. Such a rule
/// keeps its meaning, because stored data may depend on it.
/// </summary>
internal static class TopicRuleWarnings
{
    public static void Warn(ILoggingAdapter log, string flood, IEnumerable<string> rules)
    {
        foreach (var rule in rules)
            if (ProblemOf(rule) is { } problem)
                log.Warning("Flood '{Flood}': the rule '{Rule}' in flood.topics {Problem}", flood, rule, problem);
    }

    private static string? ProblemOf(string rule) => TopicRuleListSplitter.HasSeveralRules(rule)
        ? "seems to contain several rules, but everything before its last colon is read as topic names: make each "
            + "rule a separate element of the list"
        : ProblemOfPattern(TopicRule.Read(rule).Pattern);

    private static string? ProblemOfPattern(string pattern)
    {
        var names = pattern.Split(',', StringSplitOptions.TrimEntries);
        return names.Append(pattern).Any(name => LenientHoconValues.Plain(name) != name)
            ? "has quotation marks, which are read as a part of the topic's name: remove them"
            : names.Select(ProblemOfName).FirstOrDefault(problem => problem is not null);
    }

    private static string? ProblemOfName(string name)
    {
        var words = name.Split('.');
        if (words is [.., "#"])
            return $"has '#', which is not a wildcard: to match further words, write '{name[..^1]}>'";
        if (words.Length == 1 || !words.Contains("*")) return null;
        var explicitName = string.Join(
            '.', words.Select((word, index) => word != "*" ? word : index == words.Length - 1 ? ">" : "**"));
        return "has a '*' that matches several words, unlike in a subscription: if that is intended, write "
            + $"'{explicitName}'; otherwise list the topics";
    }
}

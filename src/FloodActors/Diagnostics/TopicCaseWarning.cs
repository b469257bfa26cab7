using Akka.Event;
using FloodActors.Topics;

namespace FloodActors.Diagnostics;

/// <summary>
/// Warns once of topics that differ only in case, and of a pattern that misses a topic for that reason. It runs on the
/// node's thread. Its limits bound memory, time and the log if an application generates its names.
/// </summary>
internal sealed class TopicCaseWarning(ILoggingAdapter log)
{
    private const int MaxPatterns = 100;
    private const int MaxWarnings = 100;

    private readonly HashSet<string> _topics = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _patterns = [];
    private readonly HashSet<string> _reported = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Compares the topic of a message or a subscription with the earlier names.</summary>
    public void CheckTopic(string topic)
    {
        if (_topics.TryGetValue(topic, out var known) && known != topic) Warn(known, topic);
        else if (_patterns.FirstOrDefault(one => MissesByCase(one, topic)) is { } pattern) Warn(pattern, topic);
        if (_topics.Count < TopicCounters.MaxTopics) _topics.Add(topic);
    }

    public void CheckPattern(string pattern)
    {
        if (_patterns.Count == MaxPatterns || !_patterns.Add(pattern)) return;
        if (_topics.FirstOrDefault(one => MissesByCase(pattern, one)) is { } topic) Warn(pattern, topic);
    }

    private static bool MissesByCase(string pattern, string topic) =>
        TopicPattern.Matches(pattern, topic, StringComparison.OrdinalIgnoreCase)
        && !TopicPattern.Matches(pattern, topic);

    private void Warn(string name, string other)
    {
        if (_reported.Count == MaxWarnings || !_reported.Add(name)) return;
        log.Warning(
            "The topics '{Topic}' and '{OtherTopic}' differ only in case, so subscribers of one get no messages of "
                + "the other. Use one spelling on every node",
            name, other);
    }
}

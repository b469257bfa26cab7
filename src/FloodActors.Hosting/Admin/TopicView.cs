using System.Text;
using FloodActors.Diagnostics;
using FloodActors.Subscriptions;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Joins a node's topic counters with its subscribers and group members. The node's thread only copies its figures.
/// </summary>
internal static class TopicView
{
    private const int MaxTopics = 500;
    private const int MaxSubscribers = 20;

    /// <summary>Lists the topics and patterns whose name contains a text, ignoring case.</summary>
    public static async Task<TopicsJson> ReadAsync(Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var (traffic, untracked, sinks) = await flood.ReadTopicsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var rows = new Dictionary<string, Row>();
        var patterns = new SubjectTrie();
        foreach (var (sink, due) in sinks)
        {
            RowOf(sink.Description.Subject).Subscribers.Add(sink.Statistics(due));
            if (sink.Description.Pattern is not { } name) continue;
            var pattern = new SubscribedTopic(name, isPattern: true);
            patterns.Set(pattern.Name, pattern);
        }
        foreach (var member in flood.Services.Members.All)
        {
            if (member.Definition.Topic is { } topic)
                RowOf(topic).Subscribers.Add(member.Statistics);
        }
        var hasAllTopicSubscriber = rows.ContainsKey("");
        foreach (var topic in traffic)
        {
            List<SubscribedTopic> matches = [];
            if (topic.Topic.Length > 0) patterns.MatchWords(Encoding.UTF8.GetBytes(topic.Topic), matches);
            var row = RowOf(topic.Topic);
            row.Patterns.AddRange(matches.Select(match => Encoding.UTF8.GetString(match.Name)));
            foreach (var name in row.Patterns.Union([topic.Topic])) rows[name].Traffic.Add(topic);
        }
        var found = rows.Where(row => row.Key.Contains(query.Find, StringComparison.OrdinalIgnoreCase))
            .Select(row => row.Value.ToJson(row.Key, hasAllTopicSubscriber)).ToList();
        // Subscribed topics are chosen first, because a node also sees the topics that only other nodes subscribe to.
        var listed = found.OrderBy(topic => topic.SubscriberCount == 0).ThenBy(topic => topic.Problem is null)
            .ThenByDescending(topic => topic.Messages).Take(MaxTopics)
            .OrderBy(topic => topic.Problem is null).ThenBy(topic => topic.Topic, StringComparer.OrdinalIgnoreCase);
        return new(found.Count, untracked, [.. listed]);

        Row RowOf(string name) => rows.TryGetValue(name, out var row) ? row : rows[name] = new Row([], [], []);
    }

    private sealed record Row(List<TopicTraffic> Traffic, List<SubscriberStatistics> Subscribers, List<string> Patterns)
    {
        public TopicJson ToJson(string name, bool hasAllTopicSubscriber)
        {
            var isSubscribed = hasAllTopicSubscriber || Subscribers.Count + Patterns.Count > 0;
            // A subscriber can have messages that were not counted, such as those that an earlier run stored.
            var hasMessages = Traffic.Count > 0 || Subscribers.Any(one => one.Handled + one.Failed + one.Waiting > 0);
            return new TopicJson(
                name.Length == 0 ? null : name, Traffic.Sum(topic => topic.Messages),
                Math.Round(Traffic.Sum(topic => topic.PerSecond), 1),
                AdminJson.Time(Traffic.Count == 0 ? null : new(Traffic.Max(topic => topic.LastTicks), TimeSpan.Zero)),
                !isSubscribed ? "no-subscriber" : !hasMessages ? "no-messages" : null, Patterns, Subscribers.Count,
                [.. Subscribers.OrderByDescending(one => (one.Failed, one.Waiting)).Take(MaxSubscribers)
                    .OrderBy(one => one.Name, StringComparer.Ordinal)]);
        }
    }
}

using System.Globalization;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood topics</c>, which shows a node's topics and their subscribers.</summary>
internal static class TopicsCommand
{
    public static async Task<int> Run(string? node, string? text, bool json) =>
        (await NodeClient.QueryAsync<TopicsJson>(node, OperatorQueries.Topics, ("find", text))).Print(json, LinesOf);

    public static IEnumerable<string> LinesOf(TopicsJson answer)
    {
        foreach (var line in answer.Topics.SelectMany(LinesOfTopic).DefaultIfEmpty("no topics")) yield return line;
        if (answer.Total > answer.Topics.Count)
            yield return $"{Count(answer.Total, "topic")} in all; 'flood topics TEXT' finds the others";
        if (answer.Untracked > 0)
            yield return $"{Count(answer.Untracked, "message")} in further topics, which the node does not track";
    }

    private static IEnumerable<string> LinesOfTopic(TopicJson topic)
    {
        var line = $"{topic.Topic ?? "(no topic)"}: {Count(topic.Messages, "message")}";
        if (Time(topic.Last) is { } last)
            line += $", {topic.Rate.ToString("n1", CultureInfo.InvariantCulture)}/s, last at {last}";
        if (topic.Problem is { } problem) line += $"  [{problem.Replace('-', ' ').ToUpperInvariant()}]";
        yield return line;
        foreach (var each in topic.Subscribers)
            yield return $"  {each.Kind,-7}  {each.Name}: {Number(each.Handled)} handled, "
                + $"{Number(each.Failed)} failed, {Number(each.Waiting)} waiting"
                + (each.PassedOver > 0 ? $", {Number(each.PassedOver)} passed over" : "");
        if (topic.SubscriberCount > topic.Subscribers.Count)
            yield return $"  {Count(topic.SubscriberCount, "subscriber")} in all";
        foreach (var pattern in topic.Patterns) yield return $"  pattern  {pattern}";
    }
}

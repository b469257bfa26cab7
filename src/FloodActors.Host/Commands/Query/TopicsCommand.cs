using System.Globalization;
using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood topics</c>, which shows a node's topics and their subscribers.</summary>
internal static class TopicsCommand
{
    public static async Task<int> Run(string? node, string? text, bool json)
    {
        var filter = text is null ? ""
            : DashboardClient.IsUrl(node, out _) ? $"?find={Uri.EscapeDataString(text)}" : $" {text}";
        using var answer = await NodeClient.QueryAsync(node, AdminQueryNames.Topics + filter);
        if (json) Console.Out.WriteLine(TerminalSafeJson.TextOf(answer.RootElement));
        else foreach (var line in LinesOf(answer.RootElement)) Console.Out.WriteLine(TerminalSanitizer.Of(line));
        return ExitCodes.Done;
    }

    public static IEnumerable<string> LinesOf(JsonElement answer)
    {
        var topics = answer.GetProperty("topics");
        if (topics.GetArrayLength() == 0) yield return "no topics";
        foreach (var line in topics.EnumerateArray().SelectMany(LinesOfTopic)) yield return line;
        if (answer.GetProperty("total").GetInt32() > topics.GetArrayLength())
            yield return $"{Count(answer, "total", "topic")} in all; 'flood topics TEXT' finds the others";
        if (answer.GetProperty("untracked").GetInt64() > 0)
            yield return $"{Count(answer, "untracked", "message")} in further topics, which the node does not track";
    }

    private static IEnumerable<string> LinesOfTopic(JsonElement topic)
    {
        var line = $"{topic.GetProperty("topic").GetString() ?? "(no topic)"}: {Count(topic, "messages", "message")}";
        if (topic.GetProperty("last") is { ValueKind: JsonValueKind.String } last)
            line += $", {topic.GetProperty("rate").GetDouble().ToString("n1", CultureInfo.InvariantCulture)}/s, "
                + $"last at {HumanFormat.Time(last.GetDateTimeOffset(), DateTimeOffset.Now)}";
        if (topic.GetProperty("problem").GetString() is { } problem)
            line += $"  [{problem.Replace('-', ' ').ToUpperInvariant()}]";
        yield return line;
        var subscribers = topic.GetProperty("subscribers");
        foreach (var each in subscribers.EnumerateArray())
            yield return $"  {Text(each, "kind"),-7}  {Text(each, "name")}: {Number(each, "handled")} handled, "
                + $"{Number(each, "failed")} failed, {Number(each, "waiting")} waiting"
                + (each.TryGetProperty("passedOver", out var count) && count.GetInt64() > 0
                    ? $", {Number(each, "passedOver")} passed over" : "");
        if (topic.GetProperty("subscriberCount").GetInt32() > subscribers.GetArrayLength())
            yield return $"  {Count(topic, "subscriberCount", "subscriber")} in all";
        foreach (var pattern in Texts(topic, "patterns")) yield return $"  pattern  {pattern}";
    }
}

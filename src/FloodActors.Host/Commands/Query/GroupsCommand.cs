using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood groups</c>, which shows the consumer groups and singleton tasks of a flood.</summary>
internal static class GroupsCommand
{
    public static async Task<int> Run(string? node, bool json)
    {
        using var answer = await NodeClient.QueryAsync(node, AdminQueryNames.Groups);
        var groups = answer.RootElement.GetProperty("groups");
        if (json) Console.Out.WriteLine(TerminalSafeJson.TextOf(answer.RootElement));
        else foreach (var line in LinesOf(groups)) Console.Out.WriteLine(line);
        return ExitCodes.Done;
    }

    /// <summary>
    /// Formats the array that <see cref="AdminJson.WriteGroups"/> writes, with a blank line between groups.
    /// </summary>
    public static IEnumerable<string> LinesOf(JsonElement groups) => groups.GetArrayLength() == 0
        ? ["no consumer groups or singleton tasks"]
        : groups.EnumerateArray().SelectMany(group => LinesOfGroup(group).Prepend("")).Skip(1)
            .Select(TerminalSanitizer.Of);

    public static string TitleOf(JsonElement group) =>
        $"{Text(group, "name")} ({(OptionalText(group, "topic") is { } topic ? $"topic {topic}" : "singleton task")})";

    /// <summary>Returns the start and end of an operator's pause, or null if the group has none.</summary>
    public static string? PauseOf(JsonElement group) => group.TryGetProperty("pause", out var pause)
        ? $"since {Time(pause, "since")}, until {Time(pause, "until") ?? "it is resumed"}" : null;

    private static long InFlightOf(JsonElement value) => value.GetProperty("inFlight").GetInt64();

    private static IEnumerable<string> LinesOfGroup(JsonElement group)
    {
        var topic = group.GetProperty("topic").GetString();
        var members = group.GetProperty("members").EnumerateArray().ToList();
        // Show how many messages the whole group is handling. The group's own "inFlight" field is only a lower bound:
        // if the queried node runs a member of the group, the field counts just that member's messages. So also add up
        // the counts of all listed members, and use the larger number.
        var inFlight = Math.Max(InFlightOf(group), members.Sum(InFlightOf));
        yield return topic is null
            ? $"{TitleOf(group)}: {Text(group, "state")}"
            : $"{TitleOf(group)}: {Text(group, "state")}, lag {Number(group, "lag")}, "
                + $"{Number(inFlight)} in flight, {Count(group, "deadLetters", "dead letter")}";
        var nodeWidth = members.Select(member => Text(member, "node").Length).DefaultIfEmpty().Max();
        foreach (var member in members)
        {
            var work = topic is not null
                ? $"{Count(member, "partitions", "partition")}, {Number(member, "inFlight")} in flight"
                : member.GetProperty("partitions").GetInt32() > 0 ? "owns the task" : "waiting";
            yield return $"  member   {Text(member, "node").PadRight(nodeWidth)}  {Text(member, "state")}, {work}";
        }
        foreach (var nodes in members.ToLookup(one => OptionalText(one, "application"), one => Text(one, "node")))
            if (nodes.Key is { } application) yield return $"  app      {application} on {string.Join(", ", nodes)}";
        if (group.GetProperty("quorum") is { ValueKind: JsonValueKind.Object } quorum)
        {
            var (voters, missing) = (Texts(quorum, "voters"), Texts(quorum, "missing"));
            yield return $"  quorum   {(quorum.GetProperty("majority").GetBoolean() ? "majority" : "no majority")}, "
                + $"{voters.Count - missing.Count} of {voters.Count} voters reachable"
                + (missing.Count > 0 ? $"; missing: {string.Join(", ", missing)}" : "");
        }
        foreach (var problem in Texts(group, "problems")) yield return $"  problem  {problem}";
        if (group.TryGetProperty("passedOverByGuess", out _))
            yield return $"  guessed  {Count(group, "passedOverByGuess", "message")} passed over on a guess; "
                + "the members' logs name the types";
        if (PauseOf(group) is { } pause) yield return $"  paused   {pause}";
        if (Time(group, "oldestWaiting") is { } oldest) yield return $"  oldest   waiting since {oldest}";
        if (group.TryGetProperty("rate", out var rate) && rate.GetDouble() > 0) yield return $"  handled  {rate}/s";
    }
}

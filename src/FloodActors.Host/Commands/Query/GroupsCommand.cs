using System.Globalization;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Implements <c>flood groups</c>, which shows the consumer groups and singleton tasks of a flood.</summary>
internal static class GroupsCommand
{
    public static async Task<int> Run(string? node, bool json) =>
        (await NodeClient.QueryAsync<GroupsJson>(node, OperatorQueries.Groups)).Print(json, LinesOf);

    public static IEnumerable<string> LinesOf(GroupsJson answer) =>
        answer.Groups.SelectMany(group => LinesOfGroup(group).Prepend("")).Skip(1)
            .DefaultIfEmpty("no consumer groups or singleton tasks");

    public static string TitleOf(GroupJson group) =>
        $"{group.Name} ({(group.Topic is { } topic ? $"topic {topic}" : "singleton task")})";

    public static string PeriodOf(PauseJson pause) =>
        $"since {Time(pause.Since)}, until {Time(pause.Until) ?? "it is resumed"}";

    private static IEnumerable<string> LinesOfGroup(GroupJson group)
    {
        // If the queried node runs a member, the group's own count has only that member's calls.
        var inFlight = Math.Max(group.InFlight, group.Members.Sum(member => member.InFlight));
        yield return group.Topic is null
            ? $"{TitleOf(group)}: {group.State}"
            : $"{TitleOf(group)}: {group.State}, lag {Number(group.Lag)}, {Number(inFlight)} in flight, "
                + Count(group.DeadLetters, "dead letter");
        var nodeWidth = group.Members.Select(member => member.Node.Length).DefaultIfEmpty().Max();
        foreach (var member in group.Members)
        {
            var work = group.Topic is not null
                ? $"{Count(member.Partitions, "partition")}, {Number(member.InFlight)} in flight"
                : member.Partitions > 0 ? "owns the task" : "waiting";
            yield return $"  member   {member.Node.PadRight(nodeWidth)}  {member.State}, {work}";
        }
        foreach (var nodes in group.Members.ToLookup(one => one.Application, one => one.Node))
            if (nodes.Key is { } application) yield return $"  app      {application} on {string.Join(", ", nodes)}";
        if (group.Quorum is var (hasMajority, voters, missing))
            yield return $"  quorum   {(hasMajority ? "majority" : "no majority")}, "
                + $"{voters.Count - missing.Count} of {voters.Count} voters reachable"
                + (missing.Count > 0 ? $"; missing: {string.Join(", ", missing)}" : "");
        foreach (var problem in group.Problems) yield return $"  problem  {problem}";
        if (group.PassedOverByGuess > 0)
            yield return $"  guessed  {Count(group.PassedOverByGuess, "message")} passed over on a guess; "
                + "the members' logs name the types";
        if (group.Pause is { } pause) yield return $"  paused   {PeriodOf(pause)}";
        if (Time(group.OldestWaiting) is { } oldest) yield return $"  oldest   waiting since {oldest}";
        if (group.Rate > 0) yield return string.Create(CultureInfo.InvariantCulture, $"  handled  {group.Rate}/s");
    }
}

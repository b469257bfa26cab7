using System.CommandLine;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>Declares and implements the verbs that print one page of a list.</summary>
internal static class ListVerbs
{
    private const string FindJobs = "Only jobs with this text in their group, error, topic, payload or headers.";

    public static Command CreateMessages() => WithPaging(
        new CliSubcommand(
            "messages", "Lists or searches the messages of a running node, newest first.", "flood messages orders",
            "flood messages orders --find acme"),
        "Only the messages of this topic.", _ => OperatorQueries.History, hasIds: true);

    public static Command CreateMaps() => WithPaging(
        new CliSubcommand(
            "maps", "Lists the maps of a running node or one map's values, and marks undecodable values.", "flood maps",
            "flood maps flags"),
        "List the values of this map.", map => map is null ? OperatorQueries.Maps : OperatorQueries.MapValues,
        hasIds: false);

    public static Command CreateJobs() => WithPaging(
        new CliSubcommand(
            "jobs", "Lists or searches the running jobs, and those that wait for another attempt.", "flood jobs",
            "flood jobs orders --find timeout"),
        "Only the jobs of this topic.", _ => OperatorQueries.Jobs, hasIds: true, FindJobs);

    public static Command CreateRetrying() => WithPaging(
        new CliSubcommand(
            "retrying", "Lists or searches the jobs that wait for another attempt, soonest first.", "flood retrying",
            "flood retrying orders --find timeout"),
        "Only the jobs of this topic.", _ => OperatorQueries.Retrying, hasIds: true, FindJobs);

    public static Command CreateScheduled() => WithPaging(
        new CliSubcommand(
            "scheduled", "Lists or searches the scheduled messages, soonest first.", "flood scheduled",
            "flood scheduled reminders --find acme"),
        "Only the messages of this topic.", _ => OperatorQueries.Scheduled, hasIds: true,
        "Only messages with this text in their id, topic, payload or headers, or with this whole trace id.");

    public static Command WithPaging(
        Command command, string? topicDescription, Func<string?, OperatorQuery> queryOf, bool hasIds,
        string findDescription = "Only the rows that contain this text, ignoring case.")
    {
        var topic = topicDescription is null
            ? null : command.AddArgument<string?>("TOPIC", ArgumentArity.ZeroOrOne, topicDescription);
        var find = command.AddText("--find", "TEXT", findDescription);
        var id = hasIds ? command.AddText("--message", "ID", "Only the message with this id, in full.") : null;
        return WithPaging(
            command,
            parsed => (
                queryOf(TopicOf(parsed)),
                [("topic", TopicOf(parsed)), ("find", parsed.GetValue(find)), ("id", IdOf(parsed))]),
            parsed => IdOf(parsed) is not null);

        string? TopicOf(ParseResult parsed) => topic is null ? null : parsed.GetValue(topic);

        string? IdOf(ParseResult parsed) => id is null ? null : parsed.GetValue(id);
    }

    /// <summary>
    /// Adds the options that all listing commands share, such as <c>--limit</c> and <c>--cursor</c>, and the action
    /// that fetches one page of the list from a node and prints it.
    /// </summary>
    /// <param name="command">The verb.</param>
    /// <param name="requestOf">Returns the list's query, and the parameters that select its rows.</param>
    /// <param name="isDetailed">Tells whether to print payloads and headers in full.</param>
    public static Command WithPaging(
        Command command, Func<ParseResult, (OperatorQuery Query, (string Name, object? Value)[] Filters)> requestOf,
        Func<ParseResult, bool> isDetailed)
    {
        var limit = command.AddNumber(
            "--limit", 1, ListQuery.MaxLimit, "N", $"The most rows to print. Default: {ListQuery.DefaultLimit}.");
        var cursor = command.AddText("--cursor", "CURSOR", "Continue after the page that printed this cursor.");
        var node = QueryVerbs.AddNode(command);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(async parsed =>
        {
            var (query, filters) = requestOf(parsed);
            var answer = await NodeClient.QueryAsync<IListJson>(
                parsed.GetValue(node), query,
                [.. filters, ("limit", parsed.GetValue(limit)), ("cursor", parsed.GetValue(cursor))]);
            return answer.Print(parsed.GetValue(json), new ListFormatter(isDetailed(parsed)).LinesOf);
        });
        return command;
    }
}

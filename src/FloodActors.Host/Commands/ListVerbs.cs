using System.CommandLine;
using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Declares and implements the verbs that print one page of one of the <see cref="PagedLists"/>.</summary>
internal static class ListVerbs
{
    private const int PayloadColumns = 120;
    private const string FindJobs = "Only jobs with this text in their group, error, topic, payload or headers.";

    public static Command CreateMessages() => WithPaging(
        new CliSubcommand(
            "messages", "Lists or searches the messages of a running node, newest first.", "flood messages orders",
            "flood messages orders --find acme"),
        "Only the messages of this topic.", _ => AdminQueryNames.History, LinesOfHistory, hasIds: true);

    public static Command CreateMaps() => WithPaging(
        new CliSubcommand(
            "maps", "Lists the maps of a running node or one map's values, and marks undecodable values.", "flood maps",
            "flood maps flags"),
        "List the values of this map.", map => map is null ? AdminQueryNames.Maps : AdminQueryNames.MapValues,
        (page, _) => LinesOfMaps(page), hasIds: false);

    public static Command CreateJobs() => WithPaging(
        new CliSubcommand(
            "jobs", "Lists or searches the running jobs, and those that wait for another attempt.", "flood jobs",
            "flood jobs orders --find timeout"),
        "Only the jobs of this topic.", _ => AdminQueryNames.Jobs, LinesOfJobs, hasIds: true, FindJobs);

    public static Command CreateRetrying() => WithPaging(
        new CliSubcommand(
            "retrying", "Lists or searches the jobs that wait for another attempt, soonest first.", "flood retrying",
            "flood retrying orders --find timeout"),
        "Only the jobs of this topic.", _ => AdminQueryNames.Retrying, LinesOfRetrying, hasIds: true, FindJobs);

    public static Command CreateScheduled() => WithPaging(
        new CliSubcommand(
            "scheduled", "Lists or searches the scheduled messages, soonest first.", "flood scheduled",
            "flood scheduled reminders --find acme"),
        "Only the messages of this topic.", _ => AdminQueryNames.Scheduled, LinesOfScheduled, hasIds: true,
        "Only messages with this text in their id, topic, payload or headers, or with this whole trace id.");

    public static Command WithPaging(
        Command command, string? topicDescription, Func<string?, string> routeOf,
        Func<JsonElement, bool, IEnumerable<string>> linesOf, bool hasIds,
        string findDescription = "Only the rows that contain this text, ignoring case.")
    {
        var topic = topicDescription is null
            ? null : command.AddArgument<string?>("TOPIC", ArgumentArity.ZeroOrOne, topicDescription);
        var find = command.AddText("--find", "TEXT", findDescription);
        var id = hasIds ? command.AddText("--message", "ID", "Only the message with this id, in full.") : null;
        return WithPaging(
            command,
            parsed => (
                routeOf(TopicOf(parsed)),
                [("topic", TopicOf(parsed)), ("find", parsed.GetValue(find)), ("id", IdOf(parsed))]),
            (page, parsed) => linesOf(page, IdOf(parsed) is not null));

        string? TopicOf(ParseResult parsed) => topic is null ? null : parsed.GetValue(topic);

        string? IdOf(ParseResult parsed) => id is null ? null : parsed.GetValue(id);
    }

    /// <summary>
    /// Adds the options that all listing commands share, such as <c>--limit</c> and <c>--cursor</c>, and the action
    /// that fetches one page of the list from a node and prints it.
    /// </summary>
    /// <param name="command">The verb.</param>
    /// <param name="requestOf">Returns the list's route, and the parameters that select its rows.</param>
    /// <param name="linesOf">
    /// Formats a page as lines of text. This method makes them safe for the terminal, so the function need not.
    /// </param>
    public static Command WithPaging(
        Command command, Func<ParseResult, (string Route, (string Name, object? Value)[] Filters)> requestOf,
        Func<JsonElement, ParseResult, IEnumerable<string>> linesOf)
    {
        var limit = command.AddNumber(
            "--limit", 1, ListQuery.MaxLimit, "N", $"The most rows to print. Default: {ListQuery.DefaultLimit}.");
        var cursor = command.AddText("--cursor", "CURSOR", "Continue after the page that printed this cursor.");
        var node = QueryVerbs.AddNode(command);
        var json = command.AddFlag("--json", "Write one JSON object.");
        command.SetAction(async parsed =>
        {
            var (route, filters) = requestOf(parsed);
            (string Name, object? Value)[] parameters =
                [.. filters, ("limit", parsed.GetValue(limit)), ("cursor", parsed.GetValue(cursor))];
            var query =
                string.Join('&', parameters.Select(one => $"{one.Name}={Uri.EscapeDataString($"{one.Value}")}"));
            using var answer = await NodeClient.QueryAsync(parsed.GetValue(node), $"{route}?{query}");
            var page = answer.RootElement;
            if (parsed.GetValue(json))
            {
                Console.Out.WriteLine(TerminalSafeJson.TextOf(page));
                return ExitCodes.Done;
            }
            foreach (var line in linesOf(page, parsed)) Console.Out.WriteLine(TerminalSanitizer.Of(line));
            if (OptionalText(page, "next") is { } more)
                Console.Out.WriteLine(TerminalSanitizer.Of($"for more, add --cursor {more}"));
            return ExitCodes.Done;
        });
        return command;
    }

    private static IEnumerable<string> LinesOfHistory(JsonElement page, bool isDetailed)
    {
        var messages = page.GetProperty("messages");
        foreach (var message in messages.EnumerateArray())
        {
            yield return $"{Time(message, "time")}  {Text(message, "id")}  "
                + $"{OptionalText(message, "topic") ?? "(no topic)"}  {PayloadOf(message, isDetailed)}";
            foreach (var line in isDetailed ? DetailsOf(message) : []) yield return line;
        }
        yield return $"{Plural.Count(messages.GetArrayLength(), "message")} found in the node's {Text(page, "source")}"
            + (Time(page, "scannedTo") is { } time ? $", searching back to {time}" : "");
    }

    private static IEnumerable<string> LinesOfMaps(JsonElement page) => page.TryGetProperty("maps", out var maps)
        ? maps.EnumerateArray().Select(map => $"{Text(map, "name")}: {Count(map, "keys", "key")}"
                + (Number(map, "undecodable") is var count and not "0" ? $"  [{count} UNDECODABLE]" : ""))
            .DefaultIfEmpty("no maps")
        : page.GetProperty("values").EnumerateArray().Select(value => $"{Text(value, "key")}  {PayloadOf(value, false)}"
                + (OptionalText(value, "error") is { } error ? $"  [UNDECODABLE] {error}" : ""))
            .DefaultIfEmpty("no values");

    private static IEnumerable<string> LinesOfJobs(JsonElement page, bool isDetailed)
    {
        var rows = page.GetProperty("jobs");
        foreach (var row in rows.EnumerateArray())
        {
            var message = row.GetProperty("message");
            var hasMessage = message.ValueKind == JsonValueKind.Object;
            yield return $"{Text(row, "id")}  {Text(row, "group")}  {Text(row, "topic")}  "
                + (hasMessage ? PayloadOf(message, isDetailed) : "(the message cannot be read)");
            var isRunning = row.TryGetProperty("startedAt", out var at);
            yield return $"  {Text(row, "state")} on {Text(row, "node")} " + (isRunning
                ? $"for {HumanFormat.Duration(DateTimeOffset.Now - at.GetDateTimeOffset())}, "
                    + $"attempt {Number(row, "attempts")}"
                : $"after {Count(row, "attempts", "attempt")}, "
                    + $"{(row.GetProperty("postponed").GetBoolean() ? "postponed until" : "next attempt at")} "
                    + Time(row, "nextAttemptAt"));
            foreach (var line in JobStatusFormatter.Labelled("error", OptionalText(row, "error"))) yield return line;
            foreach (var line in isDetailed && hasMessage ? DetailsOf(message) : []) yield return line;
        }
        yield return $"{rows.GetArrayLength()} of {Count(page, "total", "job")} running or between attempts";
        foreach (var omission in Texts(page, "incomplete")) yield return $"incomplete: {omission}";
    }

    private static IEnumerable<string> LinesOfRetrying(JsonElement page, bool isDetailed)
    {
        var rows = page.GetProperty("retrying");
        foreach (var row in rows.EnumerateArray())
        {
            var message = row.GetProperty("message");
            var hasMessage = message.ValueKind == JsonValueKind.Object;
            yield return $"{Time(row, "nextTry")}  {Text(row, "group")}  {Text(row, "topic")}  {Text(row, "id")}  "
                + (hasMessage ? PayloadOf(message, isDetailed) : "(the message cannot be read)");
            yield return $"  {(row.GetProperty("postponed").GetBoolean() ? "postponed" : "retrying")} on "
                + $"{Text(row, "node")} after {Count(row, "attempts", "attempt")}"
                + (OptionalText(row, "error") is { } error ? $": {error}" : "");
            foreach (var line in isDetailed && hasMessage ? DetailsOf(message) : []) yield return line;
        }
        yield return $"{rows.GetArrayLength()} of {Count(page, "total", "job")} between attempts";
        foreach (var omission in Texts(page, "incomplete")) yield return $"incomplete: {omission}";
    }

    private static IEnumerable<string> LinesOfScheduled(JsonElement page, bool isDetailed)
    {
        var rows = page.GetProperty("scheduled");
        foreach (var row in rows.EnumerateArray())
        {
            var message = row.GetProperty("message");
            yield return $"{Time(row, "dueAt")}  {Text(row, "topic")}  {Text(row, "id")}  "
                + PayloadOf(message, isDetailed);
            if (OptionalText(row, "error") is { } error) yield return $"  problem  {error}";
            foreach (var line in isDetailed ? DetailsOf(message) : []) yield return line;
        }
        yield return $"{rows.GetArrayLength()} of {Count(page, "total", "scheduled message")}";
        if (OptionalText(page, "problem") is { } problem) yield return $"problem: {problem}";
    }

    private static string PayloadOf(JsonElement message, bool isDetailed) =>
        HumanFormat.Truncate(message.GetProperty("payload").GetRawText(), isDetailed ? int.MaxValue : PayloadColumns);

    private static IEnumerable<string> DetailsOf(JsonElement message)
    {
        if (OptionalText(message, "traceId") is { } trace) yield return $"  trace    {trace}";
        if (!message.TryGetProperty("headers", out var headers)) yield break;
        foreach (var header in headers.EnumerateObject()) yield return $"  header   {header.Name}: {header.Value}";
    }
}

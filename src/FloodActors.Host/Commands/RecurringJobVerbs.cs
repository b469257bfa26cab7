using System.CommandLine;
using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Declares and implements <c>flood recurring</c>, <c>flood runs</c> and <c>flood trigger</c>.</summary>
internal static class RecurringJobVerbs
{
    public static Command CreateList() => ListVerbs.WithPaging(
        new CliSubcommand("recurring", "Lists the recurring jobs, with their next and last runs.", "flood recurring"),
        topicDescription: null, _ => AdminQueryNames.Recurring, (page, _) => LinesOf(page), hasIds: false,
        "Only the jobs whose name contains this text, ignoring case.");

    public static Command CreateRuns()
    {
        var command = new CliSubcommand(
            "runs", "Lists the retained runs of a recurring job, newest first.", "flood runs report");
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the job.");
        return ListVerbs.WithPaging(
            command, parsed => (AdminQueryNames.RecurringRuns, [("job", parsed.GetValue(name))]),
            (page, _) => LinesOfRuns(page));
    }

    public static Command CreateTrigger()
    {
        var command = new CliSubcommand(
            "trigger", "Runs a recurring job now, in addition to its schedule.", "flood trigger report");
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the job.");
        var node = QueryVerbs.AddNode(command, QueryVerbs.OrAddress);
        command.SetAction(async parsed =>
        {
            using var answer = await NodeClient.ChangeAsync(
                parsed.GetValue(node), OperatorActions.Trigger,
                request => request.WriteString("job", parsed.GetValue(name)));
            Console.Out.WriteLine(TerminalSanitizer.Of(
                $"{parsed.GetValue(name)} runs now. 'flood recurring' shows the result."));
            return ExitCodes.Done;
        });
        return command;
    }

    private static IEnumerable<string> LinesOf(JsonElement page) =>
        page.GetProperty("jobs").EnumerateArray().SelectMany(job => LinesOfJob(job).Prepend("")).Skip(1)
            .DefaultIfEmpty("no recurring jobs");

    private static IEnumerable<string> LinesOfJob(JsonElement job)
    {
        yield return $"{Text(job, "name")}: {ScheduleOf(job)}";
        if (job.TryGetProperty("override", out var change))
        {
            yield return $"  code     {ScheduleOf(job.GetProperty("registered"))}";
            yield return $"  override {ScheduleOf(change)}, since {ZonedTime(change, "since")}";
        }
        if (job.TryGetProperty("changePending", out _))
            yield return "  pending  no instance has applied the latest change of the schedule yet";
        yield return job.GetProperty("instances").GetInt32() == 0
            ? "  next     none, because no running instance has the job. If it has been removed: "
                + $"flood delete-group {Text(job, "name")} --topic {Text(job, "topic")}"
            : GroupsCommand.PauseOf(job) is { } pause ? $"  paused   {pause}"
            : $"  next     {ZonedTime(job, "nextRun") ?? "only when it is triggered"}";
        yield return job.TryGetProperty("lastRun", out var run)
            ? $"  last     {ZonedTime(run, "startedAt")} on {Text(run, "node")}: {Text(run, "result")}"
            : "  last     never";
        if (OptionalText(job, "problem") is { } problem) yield return $"  problem  {problem}";
    }

    private static string ScheduleOf(JsonElement value) => $"{Text(value, "cron")} ({Text(value, "timeZone")})";

    private static IEnumerable<string> LinesOfRuns(JsonElement page)
    {
        var runs = page.GetProperty("runs");
        foreach (var run in runs.EnumerateArray())
        {
            var status = run.GetProperty("status");
            yield return $"{ZonedTime(run, "dueAt") ?? "(no due time)"}  {Text(run, "id")}  "
                + JobStatusFormatter.SummaryOf(status);
            foreach (var line in JobStatusFormatter.DetailsOf(status)) yield return line;
        }
        yield return $"{Plural.Count(runs.GetArrayLength(), "run")} found in the node's {Text(page, "source")}";
    }

    /// <summary>Adds the offset to a local time, which could be mistaken for one in the job's time zone.</summary>
    private static string? ZonedTime(JsonElement value, string name) =>
        Time(value, name) is { } time ? $"{time} {DateTimeOffset.Now:zzz}" : null;
}

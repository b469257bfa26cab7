using System.CommandLine;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Declares and implements <c>flood recurring</c>, <c>flood runs</c> and <c>flood trigger</c>.</summary>
internal static class RecurringJobVerbs
{
    public static Command CreateList() => ListVerbs.WithPaging(
        new CliSubcommand("recurring", "Lists the recurring jobs, with their next and last runs.", "flood recurring"),
        topicDescription: null, _ => OperatorQueries.Recurring, hasIds: false,
        "Only the jobs whose name contains this text, ignoring case.");

    public static Command CreateRuns()
    {
        var command = new CliSubcommand(
            "runs", "Lists the retained runs of a recurring job, newest first.", "flood runs report");
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the job.");
        return ListVerbs.WithPaging(
            command, parsed => (OperatorQueries.RecurringRuns, [("job", parsed.GetValue(name))]), _ => false);
    }

    public static Command CreateTrigger()
    {
        var command = new CliSubcommand(
            "trigger", "Runs a recurring job now, in addition to its schedule.", "flood trigger report");
        var name = command.AddArgument<string>("NAME", ArgumentArity.ExactlyOne, "The name of the job.");
        var node = QueryVerbs.AddNode(command, QueryVerbs.OrAddress);
        command.SetAction(async parsed =>
        {
            await NodeClient.ChangeAsync<TriggeredJson>(
                parsed.GetValue(node), OperatorActions.Trigger, new(Job: parsed.GetValue(name)));
            Console.Out.WriteLine(TerminalSanitizer.Of(
                $"{parsed.GetValue(name)} runs now. 'flood recurring' shows the result."));
            return ExitCodes.Done;
        });
        return command;
    }

    public static IEnumerable<string> LinesOf(RecurringJobsJson page) =>
        page.Jobs.SelectMany(job => LinesOfJob(job).Prepend("")).Skip(1).DefaultIfEmpty("no recurring jobs");

    public static IEnumerable<string> LinesOf(RecurringRunsJson page)
    {
        foreach (var (id, dueAt, status) in page.Runs)
        {
            yield return $"{ZonedTime(dueAt) ?? "(no due time)"}  {id}  {JobStatusFormatter.SummaryOf(status)}";
            foreach (var line in JobStatusFormatter.DetailsOf(status)) yield return line;
        }
        yield return $"{Plural.Count(page.Runs.Count, "run")} found in the node's {page.Source}";
    }

    private static IEnumerable<string> LinesOfJob(RecurringJobJson job)
    {
        yield return $"{job.Name}: {job.Cron} ({job.TimeZone})";
        if (job.Override is { } change)
        {
            yield return $"  code     {job.Registered.Cron} ({job.Registered.TimeZone})";
            yield return $"  override {change.Cron} ({change.TimeZone}), since {ZonedTime(change.Since)}";
        }
        if (job.ChangePending) yield return "  pending  no instance has applied the latest change of the schedule yet";
        yield return job.Instances == 0
            ? "  next     none, because no running instance has the job. If it has been removed: "
                + $"flood delete-group {job.Name} --topic {job.Topic}"
            : job.Pause is { } pause ? $"  paused   {GroupsCommand.PeriodOf(pause)}"
            : $"  next     {ZonedTime(job.NextRun) ?? "only when it is triggered"}";
        yield return job.LastRun is { } run
            ? $"  last     {ZonedTime(run.StartedAt)} on {run.Node}: {run.Result}" : "  last     never";
        if (job.Problem is { } problem) yield return $"  problem  {problem}";
    }

    /// <summary>Adds the offset to a local time, which could be mistaken for one in the job's time zone.</summary>
    private static string? ZonedTime(string? time) => time is null ? null : $"{Time(time)} {DateTimeOffset.Now:zzz}";
}

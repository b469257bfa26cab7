using System.Diagnostics;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>Formats a page of a list as lines of text.</summary>
/// <param name="isDetailed">Whether to show payloads and headers in full.</param>
internal sealed class ListFormatter(bool isDetailed)
{
    private const int PayloadColumns = 120;

    public IEnumerable<string> LinesOf(IListJson list) => (list switch
    {
        HistoryJson page => LinesOfHistory(page),
        MapsJson page => page.Maps.Select(map => $"{map.Name}: {Count(map.Keys, "key")}"
            + (map.Undecodable > 0 ? $"  [{Number(map.Undecodable)} UNDECODABLE]" : "")).DefaultIfEmpty("no maps"),
        MapValuesJson page => page.Values.Select(value => $"{value.Key}  {PayloadOf(ContentJson.Of(value))}"
            + (value.Error is { } error ? $"  [UNDECODABLE] {error}" : "")).DefaultIfEmpty("no values"),
        JobsJson page => LinesOfJobs(page),
        RetryingJobsJson page => LinesOfRetrying(page),
        ScheduleJson page => LinesOfSchedule(page),
        RecurringJobsJson page => RecurringJobVerbs.LinesOf(page),
        RecurringRunsJson page => RecurringJobVerbs.LinesOf(page),
        _ => throw new UnreachableException(),
    }).Concat(list.Next is { } cursor ? [$"for more, add --cursor {cursor}"] : []);

    private IEnumerable<string> LinesOfHistory(HistoryJson page)
    {
        foreach (var message in page.Messages)
        {
            var content = ContentJson.Of(message);
            yield return $"{Time(message.Time)}  {message.Id}  {message.Topic ?? "(no topic)"}  {PayloadOf(content)}";
            foreach (var line in DetailsOf(content)) yield return line;
        }
        yield return $"{Plural.Count(page.Messages.Count, "message")} found in the node's {page.Source}"
            + (Time(page.ScannedTo) is { } time ? $", searching back to {time}" : "");
    }

    private IEnumerable<string> LinesOfJobs(JobsJson page)
    {
        foreach (var job in page.Jobs)
        {
            yield return $"{job.Id}  {job.Group}  {job.Topic}  {PayloadOf(job.Message)}";
            yield return $"  {AdminJson.NameOf(job.State)} on {job.Node} " + (job.StartedAt is { } start
                ? $"for {HumanFormat.Duration(DateTimeOffset.Now - ParseTime(start))}, attempt {Number(job.Attempts)}"
                : $"after {Count(job.Attempts, "attempt")}, "
                    + $"{(job.Postponed ? "postponed until" : "next attempt at")} {Time(job.NextAttemptAt)}");
            foreach (var line in JobStatusFormatter.Labelled("error", job.Error)) yield return line;
            foreach (var line in DetailsOf(job.Message)) yield return line;
        }
        yield return $"{page.Jobs.Count} of {Count(page.Total, "job")} running or between attempts";
        foreach (var omission in page.Incomplete) yield return $"incomplete: {omission}";
    }

    private IEnumerable<string> LinesOfRetrying(RetryingJobsJson page)
    {
        foreach (var job in page.Retrying)
        {
            yield return $"{Time(job.NextTry)}  {job.Group}  {job.Topic}  {job.Id}  {PayloadOf(job.Message)}";
            yield return $"  {(job.Postponed ? "postponed" : "retrying")} on {job.Node} after "
                + Count(job.Attempts, "attempt") + (job.Error is { } error ? $": {error}" : "");
            foreach (var line in DetailsOf(job.Message)) yield return line;
        }
        yield return $"{page.Retrying.Count} of {Count(page.Total, "job")} between attempts";
        foreach (var omission in page.Incomplete) yield return $"incomplete: {omission}";
    }

    private IEnumerable<string> LinesOfSchedule(ScheduleJson page)
    {
        foreach (var row in page.Scheduled)
        {
            yield return $"{Time(row.DueAt)}  {row.Topic}  {row.Id}  {PayloadOf(row.Message)}";
            if (row.Error is { } error) yield return $"  problem  {error}";
            foreach (var line in DetailsOf(row.Message)) yield return line;
        }
        yield return $"{page.Scheduled.Count} of {Count(page.Total, "scheduled message")}";
        if (page.Problem is { } problem) yield return $"problem: {problem}";
    }

    private string PayloadOf(ContentJson? message) => message is null ? "(the message cannot be read)"
        : HumanFormat.Truncate(message.Payload.ToString(), isDetailed ? int.MaxValue : PayloadColumns);

    private IEnumerable<string> DetailsOf(ContentJson? message)
    {
        if (!isDetailed || message is null) yield break;
        if (message.TraceId is { } trace) yield return $"  trace    {trace}";
        foreach (var (name, value) in message.Headers?.AsEnumerable() ?? []) yield return $"  header   {name}: {value}";
    }
}

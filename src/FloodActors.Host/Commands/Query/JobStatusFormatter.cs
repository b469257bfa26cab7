using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;
using FloodActors.Jobs;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>
/// Formats a job's status as lines of text. The lines contain text from other nodes, so the caller must
/// pass them through <c>TerminalSanitizer</c> before printing them.
/// </summary>
internal static class JobStatusFormatter
{
    public static IEnumerable<string> LinesOf(JobStatusJson status)
    {
        yield return $"{status.Id} (topic {status.Topic})"
            + (Time(status.PublishedAt) is { } published ? $", published {published}" : "")
            + (Time(status.DueAt) is { } due ? $", due {due}" : "");
        if (status.Note is { } note) yield return note;
        foreach (var group in status.Groups)
        {
            yield return $"{group.Group}: {SummaryOf(group)}";
            foreach (var line in DetailsOf(group)) yield return line;
        }
    }

    /// <summary>Returns the job's state in one consumer group, with the node, the times and the duration.</summary>
    public static string SummaryOf(JobGroupStatus group) => AdminJson.NameOf(group.State)
        + (group.Node is { } node ? $" on {node}" : "")
        + (Time(group.StartedAt) is { } start ? $" since {start}, attempt {Number(group.Attempt ?? 0)}" : "")
        + (Time(group.NextAttemptAt) is { } next ? $", next attempt at {next}" : "")
        + (Time(group.EndedAt) is { } end ? $" at {end}" : "")
        + (group.Duration is { } duration ? $", took {HumanFormat.Duration(duration)}" : "")
        + (group.IsCancellationRequested ? ", cancellation requested" : "");

    /// <summary>
    /// Returns the job's failed attempts, dead-letter reason and note in one consumer group, as indented lines.
    /// </summary>
    public static IEnumerable<string> DetailsOf(JobGroupStatus group) =>
    [
        .. group.Failures.SelectMany(failure => Labelled(
            "failed",
            $"attempt {Number(failure.Attempt)} on {failure.Node} at {Time(failure.At)}: "
            + (failure.Error ?? "(the error was not recorded)"))),
        .. Labelled("reason", group.DeadLetterReason),
        .. Labelled("note", group.Note),
    ];

    /// <summary>
    /// Splits a text into indented lines, and puts the label in front of the first line. The later lines are indented
    /// past the column of the labels, so that a multi-line error cannot imitate a labelled line of the output.
    /// </summary>
    public static IEnumerable<string> Labelled(string label, string? text) =>
        (text?.Split(["\r\n", "\n"], StringSplitOptions.RemoveEmptyEntries) ?? [])
        .Select((line, index) => $"  {(index == 0 ? label : ""),-8} {line}");
}

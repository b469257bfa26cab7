using System.Globalization;
using System.Text.Json;
using FloodActors.Host.Output;
using static FloodActors.Host.Commands.JsonFieldFormatter;

namespace FloodActors.Host.Commands;

/// <summary>
/// Formats the JSON of a job's status as lines of text. The lines contain text from other nodes, so the caller must
/// pass them through <c>TerminalSanitizer</c> before printing them.
/// </summary>
internal static class JobStatusFormatter
{
    public static IEnumerable<string> LinesOf(JsonElement status)
    {
        yield return $"{Text(status, "id")} (topic {Text(status, "topic")})"
            + (Time(status, "publishedAt") is { } published ? $", published {published}" : "")
            + (Time(status, "dueAt") is { } due ? $", due {due}" : "");
        if (OptionalText(status, "note") is { } note) yield return note;
        foreach (var group in status.GetProperty("groups").EnumerateArray())
        {
            yield return $"{Text(group, "group")}: {SummaryOf(group)}";
            foreach (var line in DetailsOf(group)) yield return line;
        }
    }

    /// <summary>Returns the job's state in one consumer group, with the node, the times and the duration.</summary>
    public static string SummaryOf(JsonElement group) => Text(group, "state")
        + (OptionalText(group, "node") is { } node ? $" on {node}" : "")
        + (Time(group, "startedAt") is { } start ? $" since {start}, attempt {Number(group, "attempt")}" : "")
        + (Time(group, "nextAttemptAt") is { } next ? $", next attempt at {next}" : "")
        + (Time(group, "endedAt") is { } end ? $" at {end}" : "")
        + (OptionalText(group, "duration") is { } duration
            ? $", took {HumanFormat.Duration(TimeSpan.Parse(duration, CultureInfo.InvariantCulture))}" : "")
        + (group.GetProperty("isCancellationRequested").GetBoolean() ? ", cancellation requested" : "");

    /// <summary>
    /// Returns the job's failed attempts, dead-letter reason and note in one consumer group, as indented lines.
    /// </summary>
    public static IEnumerable<string> DetailsOf(JsonElement group) =>
    [
        .. group.GetProperty("failures").EnumerateArray().SelectMany(failure => Labelled(
            "failed",
            $"attempt {Number(failure, "attempt")} on {Text(failure, "node")} at {Time(failure, "at")}: "
            + (OptionalText(failure, "error") ?? "(the error was not recorded)"))),
        .. Labelled("reason", OptionalText(group, "deadLetterReason")),
        .. Labelled("note", OptionalText(group, "note")),
    ];

    /// <summary>
    /// Splits a text into indented lines, and puts the label in front of the first line. The later lines are indented
    /// past the column of the labels, so that a multi-line error cannot imitate a labelled line of the output.
    /// </summary>
    public static IEnumerable<string> Labelled(string label, string? text) =>
        (text?.Split(["\r\n", "\n"], StringSplitOptions.RemoveEmptyEntries) ?? [])
        .Select((line, index) => $"  {(index == 0 ? label : ""),-8} {line}");
}

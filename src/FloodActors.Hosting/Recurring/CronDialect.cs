using System.Text.RegularExpressions;
using FloodActors.Groups.Records;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Recognises cron expressions that were written for the Quartz scheduler or for AWS, and that this library could
/// misread. Both dialects require a <c>?</c> as either the day of the month or the day of the week. Both number Sunday
/// as 1, whereas this library numbers it as 0. A Quartz expression starts with a field for the seconds, and an AWS
/// expression ends with a field for the year.
/// </summary>
internal static partial class CronDialect
{
    private const string UseNames =
        "Write the days of the week as names, because Quartz and AWS number them from 1 for Sunday, and not from 0.";

    private const string RemoveYear = "If the last field is the year, as in AWS, remove it. " + UseNames;

    private static readonly string[] Days = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];

    /// <summary>
    /// Matches a weekday's number in the day-of-week field. It does not match the 2 in <c>*/2</c> (every second day) or
    /// in <c>FRI#2</c> (the second Friday).
    /// </summary>
    [GeneratedRegex("(?<![#/0-9])0?[0-7]")]
    private static partial Regex DayNumber { get; }

    /// <summary>
    /// If Quartz or AWS would interpret a valid expression differently from this library, returns a text that explains
    /// this library's interpretation; otherwise null. The text continues a sentence whose subject is the expression.
    /// </summary>
    public static string? DescribeAmbiguity(string[] fields)
    {
        if (IsAws(fields))
            return $"is read as second {fields[0]}, minute {fields[1]}, hour {fields[2]}, day of the month "
                + $"{fields[3]}, month {fields[4]} and day of the week {fields[5]}, where * and ? mean every one. "
                + RemoveYear;
        if (!fields.Contains("?") || !DayNumber.IsMatch(fields[^1])) return null;
        return $"has the days of the week {fields[^1]}, which are read as {NamesOf(fields[^1], first: 0)}. In Quartz "
            + $"and AWS they would be {NamesOf(fields[^1], first: 1)}. Write the names of the days that you mean.";
    }

    /// <summary>Says how to correct an invalid expression.</summary>
    public static string AdviceFor(string[] fields) =>
        fields.Length == 7 ? $"If the seventh field is the year, as in Quartz, remove it. {UseNames}"
        : IsAws(fields) ? $"The first of six fields is the second. {RemoveYear}"
        : "Give the minute, hour, day of the month, month and day of the week, as in '30 2 * * MON-FRI'. An optional "
            + "first field is the second. For a job that runs only when it is triggered, give "
            + $"'{JobDefinitionDto.Manual}'.";

    /// <summary>
    /// Whether the expression looks like one for AWS: it has six fields, and a <c>?</c> as the third or fifth. A
    /// <c>?</c> belongs in the day of the month or the day of the week, which are the third and fifth fields in AWS,
    /// but the fourth and sixth in Quartz.
    /// </summary>
    private static bool IsAws(string[] fields) => fields is [_, _, "?", _, _, _] or [_, _, _, _, "?", _];

    private static string NamesOf(string field, int first) =>
        DayNumber.Replace(field, number => Days[Math.Max(0, number.Value[^1] - '0' - first)]);
}

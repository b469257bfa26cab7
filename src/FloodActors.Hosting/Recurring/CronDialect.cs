using System.Text.RegularExpressions;
using FloodActors.Together.Groups;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Recognises expressions that were written for Quartz or AWS. Both require a <c>?</c> in one of the two fields for the
/// day, and number the weekdays from 1 for Sunday. Quartz starts with the second, and AWS ends with the year.
/// </summary>
internal static partial class CronDialect
{
    private const string UseNames =
        "Write the days of the week as names, because Quartz and AWS number them from 1 for Sunday, and not from 0.";

    private const string RemoveYear = "If the last field is the year, as in AWS, remove it. " + UseNames;

    private static readonly string[] Days = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];

    /// <summary>Matches the number of a weekday, but not a step or the ordinal after a <c>#</c>.</summary>
    [GeneratedRegex("(?<![#/0-9])0?[0-7]")]
    private static partial Regex DayNumber { get; }

    /// <summary>
    /// Returns a sentence that says how a valid expression is read here, if Quartz or AWS would read it differently;
    /// otherwise null.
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
    /// Whether the expression has six fields, and a <c>?</c> as the third or fifth. Those are the day of the month and
    /// the day of the week in AWS, whereas Quartz has them as the fourth and sixth.
    /// </summary>
    private static bool IsAws(string[] fields) => fields is [_, _, "?", _, _, _] or [_, _, _, _, "?", _];

    private static string NamesOf(string field, int first) =>
        DayNumber.Replace(field, number => Days[Math.Max(0, number.Value[^1] - '0' - first)]);
}

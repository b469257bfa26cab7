using System.Globalization;
using Cronos;
using FloodActors.Groups.Records;

namespace FloodActors.Hosting.Recurring;

/// <summary>A cron expression in a time zone. It computes the times of a recurring job's occurrences.</summary>
/// <remarks>
/// The Cronos library finds the local times that match. This class converts them to instants itself, although it
/// follows Cronos's rules for daylight saving changes. The reason is that Cronos's conversion uses
/// <see cref="TimeZoneInfo.IsInvalidTime"/> and <see cref="TimeZoneInfo.IsAmbiguousTime(DateTime)"/>, which are wrong
/// in zones with negative daylight saving, such as Europe/Dublin. This class asks the zone only for the UTC offset at
/// an instant, and assumes that the offset changes at most once in two days.
/// </remarks>
internal sealed class ZonedCronExpression
{
    private const int LoggedRuns = 3;

    private static readonly string[] IntervalMacros = ["@hourly", "@every_minute", "@every_second"];

    private readonly CronExpression? _expression; // null if the job has no schedule
    private readonly TimeZoneInfo _zone;

    /// <summary>
    /// Whether the expression describes an interval: its second, minute or hour is a wildcard, a range or a step. When
    /// the clocks go back, an hour of local time occurs twice. An interval matches that hour both times, whereas any
    /// other expression matches it only the first time.
    /// </summary>
    private readonly bool _isInterval;

    private ZonedCronExpression(string[] fields, CronExpression? expression, TimeZoneInfo zone)
    {
        (_expression, _zone) = (expression, zone);
        Definition = new(expression is null ? JobDefinitionDto.Manual : string.Join(' ', fields), zone.Id);
        Ambiguity = CronDialect.DescribeAmbiguity(fields);
        _isInterval = IntervalMacros.Contains(fields[0], StringComparer.OrdinalIgnoreCase)
            || fields.SkipLast(3).Any(field => field.AsSpan().ContainsAny("*?-/"));
    }

    public JobDefinitionDto Definition { get; }

    /// <inheritdoc cref="CronDialect.DescribeAmbiguity"/>
    public string? Ambiguity { get; }

    /// <param name="job">The job's name, for the errors.</param>
    /// <param name="cron">The expression.</param>
    /// <param name="timeZone">The name of the zone.</param>
    /// <param name="zoneParameter">The name of the caller's time zone parameter, for the exception.</param>
    /// <exception cref="ArgumentException">The expression or the time zone is invalid.</exception>
    public static ZonedCronExpression Parse(
        string job, string? cron, string timeZone, string zoneParameter = "timeZone")
    {
        var fields = (cron ?? "").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        var text = string.Join(' ', fields);
        try
        {
            var expression = text.Equals(JobDefinitionDto.Manual, StringComparison.OrdinalIgnoreCase) ? null
                : CronExpression.Parse(text, fields.Length > 5 ? CronFormat.IncludeSeconds : CronFormat.Standard);
            return expression is not null && expression.GetNextOccurrence(DateTime.UnixEpoch) is null
                ? throw new FormatException("No date matches it.")
                : new ZonedCronExpression(fields, expression, FindZone(job, timeZone, zoneParameter));
        }
        catch (Exception e) when (e is FormatException or MissingSeedException || text.Length == 0)
        {
            throw new ArgumentException(
                $"The recurring job '{job}' has the invalid cron expression '{text}'. "
                + $"{(text.Length == 0 ? "It is empty." : e.Message)} {CronDialect.AdviceFor(fields)}",
                nameof(cron), e);
        }
    }

    /// <summary>Returns the first occurrence after a time, or <c>MaxValue</c> if there is none.</summary>
    public DateTimeOffset NextAfter(DateTimeOffset time)
    {
        var offset = _zone.GetUtcOffset(time);
        var next = NextInLocalOrder(time, offset);
        var laterOffset = _zone.GetUtcOffset(time.AddDays(1));
        if (!_isInterval || laterOffset >= offset) return next;
        // The clocks go back within a day, and an interval also matches the local times that are then repeated. Search
        // again from the moment of that change, with the new offset, and return the earlier of the two results.
        var repeated = NextInLocalOrder(FindChange(time, time.AddDays(1)).AddTicks(-1), laterOffset);
        return repeated < next ? repeated : next;
    }

    /// <summary>Lists the next occurrences in the zone's local time, for the log.</summary>
    public string DescribeRunsAfter(DateTimeOffset time)
    {
        var runs = new List<string>();
        while (runs.Count < LoggedRuns && (time = NextAfter(time)) != DateTimeOffset.MaxValue)
            runs.Add(
                TimeZoneInfo.ConvertTime(time, _zone)
                    .ToString("ddd yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture));
        return runs.Count == 0 ? "It runs only when it is triggered" : $"Its next runs are {string.Join(", ", runs)}";
    }

    private static TimeZoneInfo FindZone(string job, string name, string parameter)
    {
        if (TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone)) return zone;
        var advice = TimeZoneInfo.GetSystemTimeZones().Count > 1
            ? "Use a name from the IANA database, such as 'Europe/Berlin'."
                + (OperatingSystem.IsWindows() ? " On Windows, such names need InvariantGlobalization to be off." : "")
            : "The system has no time zone data. Install the package tzdata, or use a container image that has it, "
                + "such as mcr.microsoft.com/dotnet/aspnet:11.0, or a chiseled or Alpine tag that ends in -extra.";
        throw new ArgumentException(
            $"The recurring job '{job}' has the unknown time zone '{name}'. {advice}", parameter);
    }

    /// <summary>
    /// Returns the next occurrence after <paramref name="time"/>, searching forward from the local time that
    /// <paramref name="offset"/> gives for that instant. The search never returns to an earlier local time, so it can
    /// miss occurrences in the hour that is repeated when the clocks go back. <see cref="NextAfter"/> looks for those
    /// with a second call.
    /// </summary>
    private DateTimeOffset NextInLocalOrder(DateTimeOffset time, TimeSpan offset)
    {
        for (var local = time.UtcDateTime + offset; _expression?.GetNextOccurrence(local) is { } match; local = match)
        {
            var first = FirstInstantOf(match);
            if (first > time) return first;
            // The match lies in the hour that is repeated when the clocks go back, and its first instant has passed. An
            // interval runs at the second instant too. Any other expression goes on to its next match.
            if (_isInterval) return match - offset;
        }
        return DateTimeOffset.MaxValue;
    }

    /// <summary>
    /// Returns the instant at which the zone's clocks first show a local time. If the clocks skip that time, the result
    /// is the instant at which they go forward.
    /// </summary>
    private DateTimeOffset FirstInstantOf(DateTimeOffset local)
    {
        var (dayBefore, dayAfter) = (local.AddDays(-1), local.AddDays(1));
        foreach (var offset in (ReadOnlySpan<TimeSpan>)[_zone.GetUtcOffset(dayBefore), _zone.GetUtcOffset(dayAfter)])
            if (_zone.GetUtcOffset(local - offset) == offset) return local - offset;
        return FindChange(dayBefore, dayAfter);
    }

    /// <summary>Returns the instant, to the second, at which the zone's offset changes between two instants.</summary>
    private DateTimeOffset FindChange(DateTimeOffset before, DateTimeOffset after)
    {
        var (offset, low, high) = (_zone.GetUtcOffset(before), before.ToUnixTimeSeconds(), after.ToUnixTimeSeconds());
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            if (_zone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(middle)) == offset) low = middle;
            else high = middle;
        }
        return DateTimeOffset.FromUnixTimeSeconds(high);
    }
}

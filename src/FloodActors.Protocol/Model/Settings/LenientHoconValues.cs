using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml;

namespace FloodActors;

/// <summary>
/// Parses setting values leniently: HOCON units in any case, common words and abbreviations, .NET time spans, and
/// quotation marks that HOCON does not recognize. Throws <see cref="FormatException"/> for any other input.
/// </summary>
internal static partial class LenientHoconValues
{
    /// <summary>
    /// Pairs of opening and closing quotation marks from word processors, shells and other languages.
    /// </summary>
    private static readonly string[] Quotes =
        ["“”", "„“", "„”", "””", "‘’", "‚‘", "''", "«»", "»«", "``", "\"\""];

    /// <summary>Removes surrounding white space and quotation marks.</summary>
    public static string Plain(string text)
    {
        text = text.Trim();
        if (text.Length < 2) return text;
        var inner = text.AsSpan(1, text.Length - 2);
        foreach (var pair in Quotes)
            if (text[0] == pair[0] && text[^1] == pair[1] && inner.IndexOfAny(pair[0], pair[1]) < 0)
                return inner.Trim().ToString();
        return text;
    }

    public static bool Switch(string text) => Plain(text).ToUpperInvariant() switch
    {
        "ON" or "TRUE" or "YES" or "1" => true,
        "OFF" or "FALSE" or "NO" or "0" => false,
        _ => throw new FormatException(),
    };

    public static int Whole(string text) => int.Parse(Plain(text), CultureInfo.InvariantCulture);

    /// <summary>
    /// Splits a list that is given as one string, as in an environment variable. Elements cannot contain spaces.
    /// </summary>
    public static string[] SplitList(string text) =>
        [.. Plain(text).Split([',', ';', ' ', '\t', '\n']).Select(Plain).Where(part => part.Length > 0)];

    /// <summary>True if the text is a duration without a unit, which HOCON reads as milliseconds.</summary>
    public static bool IsBare(string text) => Bare().IsMatch(Plain(text));

    /// <summary>
    /// Detects a time span that looks like hours but that .NET reads as days, such as <c>24:00:00</c> (24 days).
    /// Returns the number of days, or null if the text is not such a value.
    /// </summary>
    public static int? DaysForHours(string text) =>
        HoursOrDays().Match(Plain(text)) is { Success: true, Groups: var parts }
            && int.Parse(parts[1].Value, CultureInfo.InvariantCulture) is var days and > 23 ? days : null;

    public static TimeSpan Duration(string text)
    {
        text = Plain(text);
        if (text.Count(c => c == ':') >= 2) return TimeSpan.ParseExact(text, ["c", "g"], CultureInfo.InvariantCulture);
        if (text.StartsWith('P')) return XmlConvert.ToTimeSpan(text);
        if (IsBare(text)) text += "ms";
        var parts = Parts().Match(text);
        if (!parts.Success) throw new FormatException();
        var ticks = 0m;
        for (var i = 0; i < parts.Groups[1].Captures.Count; i++)
            ticks += Number(parts.Groups[1].Captures[i].Value) * TicksOf(parts.Groups[2].Captures[i].Value);
        return TimeSpan.FromTicks(checked((long)ticks));
    }

    public static long Bytes(string text)
    {
        var size = Amount().Match(Plain(text));
        if (!size.Success) throw new FormatException();
        return checked((long)(Number(size.Groups[1].Value) * size.Groups[2].Value.ToUpperInvariant() switch
        {
            "" or "B" or "BYTE" or "BYTES" => 1,
            "KB" or "KILOBYTE" or "KILOBYTES" => 1000,
            "MB" or "MEGABYTE" or "MEGABYTES" => 1_000_000,
            "GB" or "GIGABYTE" or "GIGABYTES" => 1_000_000_000,
            "TB" or "TERABYTE" or "TERABYTES" => 1_000_000_000_000,
            "K" or "KI" or "KIB" or "KIBIBYTE" or "KIBIBYTES" => 1 << 10,
            "M" or "MI" or "MIB" or "MEBIBYTE" or "MEBIBYTES" => 1 << 20,
            "G" or "GI" or "GIB" or "GIBIBYTE" or "GIBIBYTES" => 1 << 30,
            "T" or "TI" or "TIB" or "TEBIBYTE" or "TEBIBYTES" => 1L << 40,
            _ => throw new FormatException(),
        }));
    }

    private static decimal Number(string text) =>
        decimal.Parse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture);

    private static decimal TicksOf(string unit) => unit.ToUpperInvariant() switch
    {
        "NS" or "NANO" or "NANOS" or "NANOSECOND" or "NANOSECONDS" => 0.01m,
        "US" or "\u00B5S" or "\u039CS" or "MICRO" or "MICROS" or "MICROSECOND" or "MICROSECONDS" =>
            TimeSpan.TicksPerMicrosecond,
        "MS" or "MSEC" or "MSECS" or "MILLI" or "MILLIS" or "MILLISECOND" or "MILLISECONDS" =>
            TimeSpan.TicksPerMillisecond,
        "S" or "SEC" or "SECS" or "SECOND" or "SECONDS" => TimeSpan.TicksPerSecond,
        "M" or "MIN" or "MINS" or "MINUTE" or "MINUTES" => TimeSpan.TicksPerMinute,
        "H" or "HR" or "HRS" or "HOUR" or "HOURS" => TimeSpan.TicksPerHour,
        "D" or "DAY" or "DAYS" => TimeSpan.TicksPerDay,
        _ => throw new FormatException(),
    };

    [GeneratedRegex("^([0-9]{2,8}):[0-9]+:[0-9]+$")]
    private static partial Regex HoursOrDays();

    [GeneratedRegex(@"^[0-9]+(?:\.[0-9]+)?$")]
    private static partial Regex Bare();

    [GeneratedRegex(@"^(?:([0-9]+(?:\.[0-9]+)?)\s*(\p{L}+)\s*)+$")]
    private static partial Regex Parts();

    [GeneratedRegex(@"^([0-9]+(?:\.[0-9]+)?)\s*(\p{L}*)$")]
    private static partial Regex Amount();
}

using System.Globalization;

namespace FloodActors.Host.Input;

/// <summary>Parses a past time that is written as an age or as a clock time.</summary>
internal static class TimeOrAgeParser
{
    /// <summary>Accepts <c>30m</c>, <c>10:30</c> and <c>2026-12-24T10:30</c>. A time without a zone is local.</summary>
    public static bool TryParse(string text, DateTimeOffset now, out DateTimeOffset time)
    {
        text = LenientHoconValues.Plain(text);
        time = default;
        if (text.Contains(':', StringComparison.Ordinal) || text.Contains('-', StringComparison.Ordinal))
            return DateTimeOffset.TryParse(
                text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal | DateTimeStyles.AllowWhiteSpaces,
                out time);
        // A number without a unit is ambiguous.
        if (LenientHoconValues.IsBare(text)) return false;
        try
        {
            time = now - LenientHoconValues.Duration(text);
            return true;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            return false;
        }
    }
}

using System.Globalization;
using FloodActors.Host.Terminal;

namespace FloodActors.Host.Output;

/// <summary>Formats times, sizes and long texts for human-readable output.</summary>
internal static class HumanFormat
{
    private const string Ellipsis = "…";

    /// <summary>The local time, with the date if it is not today.</summary>
    public static string Time(DateTimeOffset time, DateTimeOffset now)
    {
        var local = time.ToOffset(now.Offset);
        return local.ToString(
            local.Date == now.Date ? "HH:mm:ss" : "yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
    }

    public static string Duration(TimeSpan duration) => duration.TotalSeconds switch
    {
        < 1 => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, duration.TotalMilliseconds):0} ms"),
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalSeconds:0.#} s"),
        < 7200 => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMinutes:0} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalHours:0} h"),
    };

    public static string Size(long bytes) => bytes switch
    {
        < 1000 => string.Create(CultureInfo.InvariantCulture, $"{bytes} B"),
        < 999_950 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e3:0.0} kB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:0.0} MB"),
    };

    /// <summary>Truncates a text to the given display width, and appends its size in bytes if known.</summary>
    public static string Truncate(string text, int columns, long? bytes = null)
    {
        // No character is wider than two columns, so most texts need not be measured.
        if (text.Length <= columns / 2 || (text.Length <= 2 * columns && TerminalCapabilities.Cells(text) <= columns))
            return text;
        var suffix = bytes is { } size ? $"{Ellipsis} {Size(size)}" : Ellipsis;
        if (suffix.Length >= columns) suffix = Ellipsis;
        var availableColumns = columns - suffix.Length;
        var (end, usedColumns) = (0, 0);
        while (end < text.Length)
        {
            var length = StringInfo.GetNextTextElementLength(text, end);
            var cells = TerminalCapabilities.Cells(text.Substring(end, length));
            if (usedColumns + cells > availableColumns) break;
            (end, usedColumns) = (end + length, usedColumns + cells);
        }
        return text[..end] + suffix;
    }
}

using System.Globalization;
using FloodActors.Host.Output;

namespace FloodActors.Host.Commands;

/// <summary>Formats the fields of a node's answer for text output.</summary>
internal static class JsonFieldFormatter
{
    public static DateTimeOffset ParseTime(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);

    /// <summary>Formats a time as local time, or returns null for null.</summary>
    public static string? Time(string? time) => time is null ? null : Time(ParseTime(time));

    /// <inheritdoc cref="Time(string?)"/>
    public static string? Time(DateTimeOffset? time) =>
        time is null ? null : HumanFormat.Time(time.Value, DateTimeOffset.Now);

    public static string Number(long number) => number.ToString("n0", CultureInfo.InvariantCulture);

    public static string Count(long count, string noun) => count == 1 ? $"1 {noun}" : $"{Number(count)} {noun}s";
}

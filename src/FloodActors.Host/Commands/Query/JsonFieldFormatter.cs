using System.Globalization;
using System.Text.Json;
using FloodActors.Host.Output;

namespace FloodActors.Host.Commands;

/// <summary>Formats the fields of a node's JSON response for text output.</summary>
internal static class JsonFieldFormatter
{
    public static string Text(JsonElement value, string name) => value.GetProperty(name).GetString()!;

    public static string? OptionalText(JsonElement value, string name) =>
        value.TryGetProperty(name, out var text) ? text.GetString() : null;

    /// <summary>Formats a time as local time. Returns null if the field is absent or null.</summary>
    public static string? Time(JsonElement value, string name) => OptionalText(value, name) is null
        ? null : HumanFormat.Time(value.GetProperty(name).GetDateTimeOffset(), DateTimeOffset.Now);

    public static List<string> Texts(JsonElement value, string name) =>
        [.. value.GetProperty(name).EnumerateArray().Select(text => text.GetString()!)];

    public static string Number(JsonElement value, string name) => Number(value.GetProperty(name).GetInt64());

    public static string Number(long number) => number.ToString("n0", CultureInfo.InvariantCulture);

    public static string Count(JsonElement value, string name, string noun) =>
        Number(value, name) is var number && number == "1" ? $"1 {noun}" : $"{number} {noun}s";
}

using Akka.Actor;
using Akka.Event;
using FloodActors.Sections;

namespace FloodActors;

/// <summary>
/// Logs how ambiguous settings were interpreted. HOCON reads a duration without a unit as milliseconds, although
/// <c>peer-grace = 120</c> probably means seconds, and .NET reads <c>24:00:00</c> as 24 days.
/// </summary>
internal static class AmbiguousDurationWarnings
{
    private static readonly HashSet<string> Keys =
    [
        .. SettingsTable.Rows.Where(row => row.Kind == SettingKind.Duration).Select(row => $"flood.{row.Key}"),
        "flood.cluster.patience", "flood.discovery.interval", "flood.discovery.lookup-timeout",
        "flood.discovery.grace", "flood.discovery.patience", "flood-streams.json.value-timeout",
        "flood-streams.json.keep-alive", "flood-streams.json.silence-timeout", "flood-http.body-timeout",
    ];

    /// <summary>Warns about the ambiguous settings that apply to the named flood.</summary>
    public static void Warn(ActorSystem system, string flood)
    {
        var log = EscapingLogger.For(system, typeof(Flood));
        var config = system.Settings.Config;
        foreach (var path in Keys.SelectMany(key => PathsOf(key, flood)))
        {
            if (!config.HasPath(path) || config.GetValue(path) is not { } value) continue;
            if (!value.IsString()) continue;
            var text = LenientHoconValues.Plain(value.GetString());
            if (LenientHoconValues.IsBare(text) && LenientHoconValues.Duration(text) != TimeSpan.Zero)
                log.Warning(
                    "{Setting} = {Value} is read as {Milliseconds} milliseconds: write a unit, as in {Example}",
                    path, text, text, $"{text}ms or {text}s");
            else if (LenientHoconValues.DaysForHours(text) is { } days)
                log.Warning(
                    "{Setting} = {Value} is read as {Days} days (TimeSpan format): write {Example} for hours",
                    path, text, days, $"{days}d, or {days}h");
        }
        foreach (var path in PathsOf("flood.store.path", flood))
            if (config.HasPath(path) && config.GetString(path, "") is var file
                && StorePath.Resolve(LenientHoconValues.Plain(file), out var warning) is not null
                && warning is not null)
                log.Warning("{Setting} = {Value}: {Reason}", path, file, warning);
    }

    private static IEnumerable<string> PathsOf(string key, string flood)
    {
        yield return key;
        var section = key[..key.IndexOf('.', StringComparison.Ordinal)];
        if (flood != Flood.DefaultName) yield return $"{section}.instances.{flood}{key[section.Length..]}";
    }
}

using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting;

/// <summary>
/// Converts an <see cref="IConfiguration"/> section to HOCON, so that both sources share the same keys and validation.
/// Values remain strings, which the HOCON reader validates.
/// </summary>
internal sealed partial class ConfigurationToHoconConverter(ConfigurationPrecedence precedence)
{
    /// <summary>Converts the section with a flood's settings.</summary>
    /// <param name="path">The HOCON path under which the keys are placed.</param>
    /// <param name="section">The section.</param>
    /// <param name="otherKeys">Top-level keys that are not settings of the flood, and are left out.</param>
    /// <param name="root">The configuration to which the section probably belongs, or null.</param>
    public static Config Under(
        string path, IConfiguration section, IReadOnlyCollection<string>? otherKeys = null, IConfiguration? root = null)
    {
        // The default configuration lists every known key. The type of a key's default decides how an empty value is
        // converted.
        var reference = HostedDefaults.Section().Root;
        var text = new StringBuilder().Append(path).Append(" {\n");
        var settings = section.GetChildren().Where(child => otherKeys?.Any(key => IsKey(child, key)) != true).ToList();
        if (otherKeys is { Count: > 0 }) ThrowIfUnknown(settings, [.. otherKeys, .. reference.GetObject().Items.Keys]);
        new ConfigurationToHoconConverter(new(section, root)).WriteChildren(text, settings, reference);
        return ConfigurationFactory.ParseString(text.Append("}\n").ToString());
    }

    /// <summary>True if the configuration entry has this key, ignoring case, hyphens and underscores.</summary>
    public static bool IsKey(IConfigurationSection child, string key) =>
        WithoutSeparators(child.Key).Equals(WithoutSeparators(key), StringComparison.OrdinalIgnoreCase);

    /// <summary>True if the entry is a limit beyond which the store deletes messages.</summary>
    public static bool IsRetention(IConfigurationSection entry) =>
        IsKey(entry, "keep-for") || IsKey(entry, "keep-unhandled") || IsKey(entry, "keep-bytes");

    /// <summary>Returns the paths of the HOCON values that a converted section replaces with empty ones.</summary>
    public static IEnumerable<string> ErasedPaths(Config section, Config hocon)
    {
        return hocon.IsEmpty ? [] : Find("flood", section.GetValue("flood"), hocon.GetValue("flood"));

        static IEnumerable<string> Find(string path, HoconValue value, HoconValue? earlier)
        {
            if (earlier is null || IsEmpty(earlier)) return [];
            if (!value.IsObject() || !earlier.IsObject()) return IsEmpty(value) ? [path] : [];
            return value.GetObject().Items.SelectMany(
                child => Find($"{path}.{child.Key}", child.Value, earlier.GetChildObject(child.Key)));
        }

        static bool IsEmpty(HoconValue value) => !value.IsObject()
            && (value.IsString() ? string.IsNullOrEmpty(value.GetString()) : value.GetArray().Count == 0);
    }

    /// <summary>
    /// Returns the topic rule that an empty list element overrides, if a later rule would otherwise shorten the
    /// retention of its topics. Returns null for every other entry.
    /// </summary>
    public string? RetainedRuleOf(IConfigurationSection entry, IEnumerable<IConfigurationSection> siblings)
    {
        if (!$":{entry.Path}".EndsWith($":topics:{entry.Key}", StringComparison.OrdinalIgnoreCase)
            || precedence.ErasedValueOf([entry]) is not { } erased) return null;
        try
        {
            var rule = TopicRule.Read(erased);
            return siblings.SkipWhile(sibling => sibling.Key != entry.Key)
                .Any(later => later.Value is { Length: > 0 } line && TopicRule.Read(line).KeepsLessThan(rule))
                ? erased : null;
        }
        catch (FloodConfigurationException)
        {
            // An invalid erased rule has never applied, and the settings reader reports the other rules.
            return null;
        }
    }

    /// <summary>Converts a name in .NET style to HOCON style: <c>MarketData</c> becomes <c>market-data</c>.</summary>
    public static string KeyOf(string key) => WordStart().Replace(key, "-").ToLowerInvariant();

    /// <summary>
    /// Reports an unknown top-level key here, because the HOCON reader does not know the keys that are not settings of
    /// the flood, and so could not suggest them.
    /// </summary>
    private static void ThrowIfUnknown(List<IConfigurationSection> settings, string[] known)
    {
        if (settings.Find(child => !known.Any(key => IsKey(child, key))) is not { } unknown) return;
        var keys = known.ToDictionary(key => WithoutSeparators(key).ToLowerInvariant());
        throw new FloodConfigurationException(
            $"flood.{KeyOf(unknown.Key)} is not a setting of FloodActors. "
            + (SpellingSuggester.Nearest(WithoutSeparators(unknown.Key).ToLowerInvariant(), keys.Keys) is { } nearest
                ? $"Did you mean {keys[nearest]}?" : $"Allowed here: {string.Join(", ", known)}."));
    }

    private void WriteChildren(StringBuilder text, IEnumerable<IConfigurationSection> settings, HoconValue? reference)
    {
        foreach (var spellings in settings.GroupBy(child => ResolveKey(child.Key, reference)))
        {
            var (key, defaultValue) = spellings.Key;
            var children = spellings.SelectMany(spelling => spelling.GetChildren()).ToList();
            if (children.All(IsElement))
            {
                var value = ErasedRetention(spellings, defaultValue)
                    ?? Leaf(precedence.Latest(spellings)!, defaultValue);
                if (value is not null) text.Append(Quoted(key)).Append(" = ").Append(value).Append('\n');
                continue;
            }
            text.Append(Quoted(key)).Append(" {\n");
            if (key == "instances" && defaultValue is not null)
            {
                // Each named flood has the same keys as the default flood.
                foreach (var instance in children) WriteInstance(text, instance, reference);
            }
            else
            {
                WriteChildren(text, children, defaultValue);
            }
            text.Append("}\n");
        }
    }

    private void WriteInstance(StringBuilder text, IConfigurationSection instance, HoconValue? reference)
    {
        if (!string.IsNullOrEmpty(instance.Value))
            throw new FloodConfigurationException(
                HoconSection.Quote(instance.Path, instance.Value)
                + " is wrong: it must be a section with the flood's settings.");
        text.Append(Quoted(KeyOf(instance.Key))).Append(" {\n");
        WriteChildren(text, instance.GetChildren(), reference);
        text.Append("}\n");
    }

    /// <summary>
    /// Returns the larger of a retention limit that an empty value overrides and its default; null for other settings.
    /// Either may have applied in an earlier run, so the smaller one could delete stored messages.
    /// </summary>
    private string? ErasedRetention(IEnumerable<IConfigurationSection> spellings, HoconValue? defaultValue)
    {
        var entry = spellings.First();
        if (defaultValue is null || !IsRetention(entry)
            || precedence.ErasedValueOf(spellings) is not { } erased) return null;
        try
        {
            return Quoted(new[] { erased, defaultValue.GetString() }.MaxBy(text => IsKey(entry, "keep-bytes")
                ? LenientHoconValues.Bytes(text) : LenientHoconValues.Duration(text).Ticks)!);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            // The erased value is a placeholder, which cannot have applied in any run.
            return null;
        }
    }

    /// <summary>Converts a single value or a list. Returns null if the setting keeps its default.</summary>
    private string? Leaf(IConfigurationSection setting, HoconValue? defaultValue)
    {
        var elements = setting.GetChildren().ToList();
        // A single value and list elements replace each other, so that one environment variable can replace a whole
        // list from a file.
        var rank = precedence.RankOf(setting);
        if (!string.IsNullOrEmpty(setting.Value) && elements.All(item => precedence.RankOf(item) <= rank))
            return Quoted(IsKey(setting, "password") ? setting.Value : ValueOf(setting.Value));
        // An empty value usually keeps the default, because containers often pass unset variables as empty strings.
        if (elements.Count == 0) return Empty(defaultValue);
        var values = elements.Select(item => RetainedRuleOf(item, elements) ?? item.Value)
            .Where(value => !string.IsNullOrEmpty(value));
        return $"[{string.Join(", ", values.Select(value => Quoted(value!)))}]";
    }

    private static bool IsElement(IConfigurationSection child) =>
        int.TryParse(child.Key, NumberStyles.None, CultureInfo.InvariantCulture, out _);

    /// <summary>
    /// Finds the HOCON key and its default. <c>PeerTimeout</c>, <c>PEERTIMEOUT</c>, <c>PEER_TIMEOUT</c> and
    /// <c>peer-timeout</c> are equivalent. An unknown key is kept, so that validation can report its name.
    /// </summary>
    private static (string Key, HoconValue? Usual) ResolveKey(string key, HoconValue? reference)
    {
        if (reference is not null && reference.IsObject())
        {
            foreach (var (known, defaultValue) in reference.GetObject().Items)
                if (WithoutSeparators(known).Equals(WithoutSeparators(key), StringComparison.OrdinalIgnoreCase))
                    return (known, defaultValue);
        }
        return (KeyOf(key), null);
    }

    public static string WithoutSeparators(string key) =>
        key.Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);

    /// <summary>
    /// Converts an empty IConfiguration value to an empty HOCON section, list or string, depending on the type of the
    /// setting's default. Returns null if the setting should keep its default.
    /// </summary>
    private static string? Empty(HoconValue? defaultValue) => defaultValue switch
    {
        null => Quoted(""),
        _ when defaultValue.IsObject() => "{}",
        // Detect a list as "not a string": for an empty list, all of Akka's type tests return false.
        _ when !defaultValue.IsString() => "[]",
        _ => defaultValue.GetString().Length == 0 ? Quoted("") : null,
    };

    private static string ValueOf(string value) =>
        bool.TryParse(value, out var truth) ? truth ? "on" : "off" : value;

    private static string Quoted(string value)
    {
        var escaped = value.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
        return $"\"{escaped}\"";
    }

    [GeneratedRegex("(?<=[a-z0-9])(?=[A-Z])")]
    private static partial Regex WordStart();
}

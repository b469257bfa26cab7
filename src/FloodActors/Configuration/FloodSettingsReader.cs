using Akka.Configuration;
using FloodActors.Actors;
using FloodActors.Sections;

namespace FloodActors;

/// <summary>Reads <see cref="FloodSettings"/> from HOCON, one row of <see cref="SettingsTable"/> at a time.</summary>
internal static class FloodSettingsReader
{
    public static FloodSettings Read(Config root, string name)
    {
        if (name != Flood.DefaultName && !IsName(name))
        {
            throw new FloodConfigurationException(
                $"'{UntrustedTextSanitizer.Escape(name)}' cannot name a flood: use letters, digits, '-' and '_'.");
        }
        string[] open = ["dispatcher", "listener-dispatcher", "cluster", "discovery", "instances"];
        var reference = new HoconReference(
            "FloodActors", FloodExtension.DefaultConfig().GetValue("flood"), "FloodExtension.DefaultConfig()",
            HasOwnMailbox(root) ? open : [.. open, "mailbox"]);
        var section = HoconSection.Of(
            root, reference, "flood", name == Flood.DefaultName ? null : $"flood.instances.{name}");
        var settings = new FloodSettings();
        foreach (var row in SettingsTable.Rows)
        {
            // Assigning a default would mark the setting as explicit.
            var value = Value(section, row);
            if (!value.Equals(row.Value(settings)) || !LibraryDefaults.Supply(root, section.Where(row.Key)))
                settings = row.Change(settings, value);
        }
        // Validate the mailbox limit at start-up. Otherwise Akka would fail later while creating a mailbox, and that
        // actor would neither start nor stop.
        if (HasOwnMailbox(root))
            HoconSection.Range("flood.mailbox.foreign-limit", section.Whole("mailbox.foreign-limit"), 1, int.MaxValue);
        return settings with { StorePath = StorePath.Resolve(settings.StorePath, out _) };
    }

    /// <summary>False if the application has configured another mailbox type.</summary>
    private static bool HasOwnMailbox(Config root) =>
        root.GetString("flood.mailbox.mailbox-type", "").Split(',')[0].Trim() == typeof(FloodMailbox).FullName;

    private static bool IsName(string name) =>
        name.Length is > 0 and <= 64 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static object Value(HoconSection section, SettingDefinition setting) => setting.Kind switch
    {
        SettingKind.Text => section.Text(setting.Key),
        SettingKind.Texts when setting.Key == "topics" =>
            section.Texts(setting.Key, TopicRuleListSplitter.Expected, TopicRuleListSplitter.Split),
        SettingKind.Texts => section.Texts(setting.Key),
        SettingKind.Types => Types(section, setting.Key),
        SettingKind.Switch => section.Switch(setting.Key),
        SettingKind.Choice => section.Choice(setting.Key, setting.Type, setting.Allowed),
        SettingKind.Number when setting.Keyword is { } word => section.Whole(setting.Key, word.Text, word.Value),
        SettingKind.Number => section.Whole(setting.Key),
        SettingKind.Size when setting.Type == typeof(int) => section.ShortSize(setting.Key),
        SettingKind.Size => section.Size(setting.Key),
        SettingKind.Duration => section.Duration(setting.Key),
        _ => throw new NotSupportedException($"flood.{setting.Key}: a {setting.Kind} cannot be read."),
    };

    private static IReadOnlyList<Type> Types(HoconSection section, string key) =>
        section.Names(key).Select(type => Find(type)
            ?? throw new FloodConfigurationException(
                $"{section.Where(key)}: there is no type '{type}'; write it as 'Namespace.Name, Assembly'."))
            .ToArray();

    private static Type? Find(string type)
    {
        try
        {
            return Type.GetType(type);
        }
        catch (Exception e) when (e is ArgumentException or TypeLoadException or IOException or BadImageFormatException)
        {
            return null;
        }
    }
}

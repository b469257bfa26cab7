using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Sections;

namespace FloodActors;

/// <summary>
/// Warns about unknown keys in the mailbox and transport sections of the configuration. In other sections an unknown
/// key fails the start. These two only warn, because earlier releases accepted unknown keys there.
/// </summary>
internal static class UnknownKeyWarnings
{
    public static void Warn(ActorSystem system, string flood)
    {
        var config = system.Settings.Config;
        Check($"{NodeAddressSettings.Section}.flood", NodeAddressSettings.TransportKeys);
        if (FloodSettingsReader.HasOwnMailbox(config))
            Check(FloodMailbox.ConfigPath, KeysOf(FloodExtension.DefaultConfig(), FloodMailbox.ConfigPath));

        void Check(string section, IReadOnlyCollection<string> known)
        {
            foreach (var key in KeysOf(config, section).Except(known))
            {
                EscapingLogger.For(system, typeof(Flood)).Warning(
                    "Flood '{Flood}': {Section}.{Key} is not a setting and is IGNORED, so the default "
                        + "applies.{Hint}",
                    flood, section,
                    key,
                    SpellingSuggester.Hint(key, known) is { Length: > 0 } hint
                        ? hint : $" Allowed here: {string.Join(", ", known.Order())}.");
            }
        }
    }

    private static string[] KeysOf(Config config, string section) =>
        config.HasPath(section) && config.GetValue(section) is var value && value.IsObject()
            ? [.. value.GetObject().Items.Keys] : [];
}

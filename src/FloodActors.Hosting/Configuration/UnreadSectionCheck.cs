using Akka.Actor;
using Akka.Event;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using static FloodActors.Hosting.ConfigurationToHoconConverter;

namespace FloodActors.Hosting;

/// <summary>
/// Reports settings in the host's section <c>Flood</c> that no registration reads. An application may use that name for
/// something else, so the section is never read implicitly, and keys that are not FloodActors settings are ignored.
/// </summary>
internal static class UnreadSectionCheck
{
    private const string Name = "Flood";
    private const string Advice =
        "Pass builder.Configuration.GetSection(\"Flood\") to AddFloodNode, WithFlood, WithClusteredFlood or "
        + "WithDiscoveredFlood. Beside WithFloodPubSub, call WithClusteredFlood with that section";

    /// <param name="system">The host's actor system.</param>
    /// <param name="registered">The sections that the registrations have been given.</param>
    /// <param name="chosen">See <see cref="HostedFloodRegistry.NodeSection"/>.</param>
    /// <exception cref="FloodConfigurationException">
    /// Unread settings ask for TLS, the node has none, and the application has not chosen another section instead.
    /// </exception>
    public static void Run(ActorSystem system, IReadOnlyCollection<IConfiguration> registered, IConfiguration? chosen)
    {
        var section = HostedFloodRegistry.ServicesOf(system).GetService<IConfiguration>()?.GetSection(Name);
        if (!section.Exists() || IsolationSetup.IsIn(system)) return;
        var read = registered.SelectMany(KeysIn).ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (KeysIn(section).All(read.Contains)) return;
        var known = HostedDefaults.Section().Root.GetObject().Items.Keys.Concat(NodeConfigurationReader.Keys);
        var unread = section.GetChildren().Where(child => IsSetting(child) && IsUnread(child)).ToList();
        if (unread.Count == 0) return;

        var tls = section.GetSection("Instances").GetChildren().Prepend(section)
            .Select(flood => flood.GetSection("Tls")).FirstOrDefault(AsksForTls);
        if (tls is not null && !IsOtherSection(chosen) && TlsChecks.ListensInClearText(system))
            throw new FloodConfigurationException(
                $"{tls.Path} is set, but no registration reads it, so the node would run without TLS. {Advice}.");
        EscapingLogger.For(system, typeof(Flood)).Warning(
            "No registration reads {Keys}, so the node ignores these settings. " + Advice,
            string.Join(", ", unread.Select(child => child.Path)));

        // If the section has only FloodActors settings, one unread TLS file is a request for TLS. A section with other
        // keys may belong to another component. It counts only if it names both the certificate and the authority, and
        // if the registrations read either a part of it or no section at all.
        bool AsksForTls(IConfigurationSection files)
        {
            bool[] named = [IsUnread(files.GetSection("Certificate")), IsUnread(files.GetSection("Authority"))];
            return section.GetChildren().All(IsSetting) ? named.Contains(true)
                : !named.Contains(false)
                    && (registered.Count == 0 || section.GetChildren().Any(child => read.Contains(child.Path)));
        }

        bool IsSetting(IConfigurationSection child) => known.Any(key => IsKey(child, key));

        // The application may also have copied a value to HOCON, as Akka.Hosting's AddHocon(IConfiguration) does.
        bool IsUnread(IConfigurationSection setting) => setting.AsEnumerable().Any(entry =>
            !string.IsNullOrEmpty(entry.Value) && !read.Contains(entry.Key)
            && system.Settings.Config.GetString(KeyOf(entry.Key).Replace(':', '.')) != entry.Value);
    }

    /// <summary>
    /// True for settings outside <c>Flood</c>. An empty section does not count, because its name may be misspelled.
    /// </summary>
    private static bool IsOtherSection(IConfiguration? settings) => settings is IConfigurationSection section
        && section.Exists() && !section.Path.Split(':')[0].Equals(Name, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Returns the full paths of a configuration's keys. A root configuration may be a copy of the section
    /// <c>Flood</c>, so its keys get that prefix.
    /// </summary>
    private static IEnumerable<string> KeysIn(IConfiguration settings) =>
        settings.AsEnumerable().Select(entry => settings is IConfigurationSection ? entry.Key : $"{Name}:{entry.Key}");
}

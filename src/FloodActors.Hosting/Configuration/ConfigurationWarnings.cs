using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Event;
using FloodActors.Sections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Warns about configuration that is valid, but that probably isolates a hosted node or discards a setting.
/// </summary>
internal sealed class ConfigurationWarnings(ActorSystem system, FloodHostingOptions options)
{
    private readonly EscapingLogger _log = EscapingLogger.For(system, typeof(Flood));
    private readonly ConfigurationPrecedence _precedence = new(options.Configuration, options.HostConfiguration);

    /// <summary>
    /// A relative path follows the working directory, so a service that is started from another directory creates an
    /// empty store and handles its messages again. Call this before the store is opened, which creates its file.
    /// </summary>
    /// <param name="path">The store path that was set in code; null for the configured one.</param>
    public void CheckStoreLocation(string? path = null)
    {
        var config = system.Settings.Config;
        path ??= config.GetString($"flood.instances.{options.Name}.store.path") ?? config.GetString("flood.store.path");
        path = StorePath.Resolve(LenientHoconValues.Plain(path ?? ""), out _);
        if (path.Length == 0 || Path.IsPathRooted(path) || File.Exists(path)) return;
        // By default the content root is the working directory, so also look in the application's own directory.
        var contentRoot = HostedFloodRegistry.ServicesOf(system).GetService<IHostEnvironment>()?.ContentRootPath;
        if (new[] { contentRoot, AppContext.BaseDirectory }.OfType<string>().Select(root => Path.Combine(root, path))
            .FirstOrDefault(File.Exists) is { } existing)
            _log.Warning(
                "The node creates a new store at {StorePath}, although a store exists at {ExistingPath}. A relative "
                    + "Store:Path follows the working directory; to keep the stored messages and offsets, stop the "
                    + "application and configure the absolute path",
                Path.GetFullPath(path), existing);
    }

    /// <summary>Compares the flood's configuration section with the settings that took effect.</summary>
    public void CheckSection(FloodSettings settings)
    {
        if ((options.Configuration ?? options.InstanceSection) is not { } section) return;
        if (section is IConfigurationSection { Path: var path } named && !named.Exists() && settings.Peers.Count == 0
            && options is not (ClusteredFloodHostingOptions or DiscoveredFloodHostingOptions)
            && settings.Seeds.Count == 0 && options.Name == Flood.DefaultName
            && !HostedFloodRegistry.KeepsRows(system, options.Name))
            _log.Warning(
                "The configuration section '{Section}' does not exist, so the node dials no peers. Check the name of "
                    + "the section, and that the content root has the appsettings.json with it",
                path);
        // The section of a named flood is checked as a part of the node's section.
        var entries = options.Configuration?.GetChildren().ToList() ?? [];
        CheckEmptyValues(entries);
        if (entries.Find(entry => !_precedence.KnowsProviders(entry)) is { } opaque)
            _log.Warning(
                "The configuration providers of {Key} are unknown, so a key with underscores overrides its other "
                    + "spellings, and an empty value may erase a setting unnoticed. Use one spelling for each "
                    + "setting, and remove empty environment variables",
                opaque.Path);
        if (options.NodeKeys.Count > 0
            && new NodeConfigurationReader(section, options.HostConfiguration).ListensOnDefaultAddress)
            CheckPublicHostname();
    }

    /// <summary>Reports the values, in any fallback of the application's HOCON, that the section erases.</summary>
    public void CheckErasedHocon(Config section, Config hocon)
    {
        List<string> erased = [];
        for (var fallback = hocon.Fallback; fallback is not null; fallback = fallback.Fallback)
            erased.AddRange(ConfigurationToHoconConverter.ErasedPaths(section, fallback));
        // Skip a value that is still in the merged HOCON: the application has prepended it, so it overrides the
        // section's empty value.
        foreach (var path in erased.Except(ConfigurationToHoconConverter.ErasedPaths(section, hocon)))
            if (!IsReportedAsTlsOff(path))
                _log.Warning(
                    "An empty value in the configuration section erases the HOCON setting {Key}. Remove one of them",
                    path);
    }

    /// <summary>
    /// Reports HOCON that the application has appended in vain, because the library has already set the same Akka
    /// setting. The library's values must override Akka's defaults, so they cannot be the last fallback, as the
    /// <see cref="HostedDefaults"/> are.
    /// </summary>
    public void CheckOutrankedHocon(IEnumerable<Config> libraryValues, Config hocon)
    {
        var settings = libraryValues.SelectMany(values => ScalarsOf(values.Root, path: ""))
            .Where(own => own.Value.Values.SequenceEqual(
                hocon.GetValue(own.Path)?.Values ?? [], ReferenceEqualityComparer.Instance)).ToList();
        SortedSet<string> ignored = new(StringComparer.Ordinal);

        // An application may append Akka's own defaults. Stop there, because they are not its settings.
        for (var layer = hocon.Fallback; layer is not null && !IsAkkaReference(layer); layer = layer.Fallback)
        {
            foreach (var (path, own) in settings)
                if (layer.GetValue(path) is { } other && other.IsString() && TextOf(other) != TextOf(own))
                    ignored.Add(path);
        }
        if (ignored.Count > 0)
            _log.Warning(
                "The appended HOCON for {Keys} has no effect, because FloodActors has set a value first. Add it with "
                + "HoconAddMode.Prepend",
                string.Join(", ", ignored));

        // HOCON has several spellings of off, the only Boolean value that the library sets.
        static string? TextOf(HoconValue value) => value.GetString() is "false" or "no" ? "off" : value.GetString();

        static bool IsAkkaReference(Config layer) =>
            layer.HasPath("akka.version") || layer.HasPath("akka.remote.adapters.gremlin");

        static IEnumerable<(string Path, HoconValue Value)> ScalarsOf(HoconValue value, string path) => value.IsObject()
            ? value.GetObject().Items.SelectMany(child => ScalarsOf(child.Value, $"{path}.{child.Key}".TrimStart('.')))
            : value.IsString() ? [(path, value)] : [];
    }

    /// <summary>
    /// True if an empty value has turned TLS off. <see cref="TlsChecks"/> warns of that, so this class does not.
    /// </summary>
    private bool IsReportedAsTlsOff(string path) => HoconSection.IsTls(path) && TlsChecks.IsTurnedOff(system);

    /// <summary>Compose and Helm files often pass an unset variable as an empty string.</summary>
    private void CheckEmptyValues(IEnumerable<IConfigurationSection> entries)
    {
        foreach (var spellings in entries.GroupBy(
            entry => ConfigurationToHoconConverter.WithoutSeparators(entry.Key), StringComparer.OrdinalIgnoreCase))
        {
            CheckEmptyValues(spellings.SelectMany(spelling => spelling.GetChildren()));
            var byElement = _precedence.ErasedByElement(spellings);
            if ((byElement?.Value ?? _precedence.ErasedValueOf(spellings)) is not { } erased) continue;
            var empty = byElement?.Element ?? _precedence.Latest(spellings)!;
            if (IsReportedAsTlsOff(empty.Path)) continue;
            _log.Warning(
                "An empty {Key} overrides the value '{Value}', so {Effect}. Remove the empty environment variable or "
                    + "argument, or the value that it overrides",
                empty.Path, HoconSection.IsTls(empty.Path) ? "***" : erased,
                ConfigurationToHoconConverter.IsRetention(empty) ? "the larger of that value and the default applies"
                : new ConfigurationToHoconConverter(_precedence).RetainedRuleOf(empty, entries) is not null
                    ? "a later rule would shorten retention, and the node keeps that value"
                    : "the node runs without that value");
        }
    }

    private void CheckPublicHostname()
    {
        var transport = system.Settings.Config.GetConfig(NodeAddressSettings.Section);
        if (transport.GetString("public-hostname", "") is { Length: > 0 } name && !HostPatterns.IsLoopback(name)
            && HostPatterns.IsLoopback(transport.GetString("hostname", "")))
            _log.Warning(
                "PublicHostname is {PublicHostname}, but the node listens only on 127.0.0.1, so other machines cannot "
                    + "connect. Add this line next to PublicHostname: \"Hostname\": \"0.0.0.0\"",
                name);
    }
}

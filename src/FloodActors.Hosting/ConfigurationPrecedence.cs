using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting;

/// <summary>
/// Finds the provider from which a configuration entry comes. <see cref="IConfiguration"/> treats <c>PeerTimeout</c>
/// and <c>PEER_TIMEOUT</c> as unrelated keys, so it cannot tell which of the two overrides the other.
/// </summary>
internal static class ConfigurationPrecedence
{
    /// <summary>
    /// A section has no public member that leads to its providers. Without this field, or with another implementation
    /// of sections, the providers count as unknown.
    /// </summary>
    private static readonly FieldInfo? RootField =
        typeof(ConfigurationSection).GetField("_root", BindingFlags.Instance | BindingFlags.NonPublic);

    /// <summary>
    /// Returns the spelling of a setting whose value or list elements come from the latest provider, or null if there
    /// is none. If the providers are equal or unknown, the spelling of an environment variable wins.
    /// </summary>
    public static IConfigurationSection? Latest(IEnumerable<IConfigurationSection> spellings) => spellings.MaxBy(
        entry => (entry.GetChildren().Append(entry).Max(RankOf), entry.Key.Contains('_', StringComparison.Ordinal)));

    /// <summary>Returns the index of the last provider that has the entry, or -1.</summary>
    public static int RankOf(IConfigurationSection entry) =>
        ProvidersOf(entry).ToList().FindLastIndex(provider => provider.TryGet(entry.Path, out _));

    /// <summary>True if the entry leads to its providers.</summary>
    public static bool KnowsProviders(IConfigurationSection entry) => ProvidersOf(entry).Any();

    /// <summary>Returns the value of a setting that a later, empty value overrides; or null.</summary>
    public static string? ErasedValueOf(IEnumerable<IConfigurationSection> spellings)
    {
        if (Latest(spellings) is not { Value: null or "" } latest || latest.GetChildren().Any()) return null;
        // The spellings' own values count only if the providers are unknown.
        return spellings.Select(entry => entry.Value)
            .Concat(ProvidersOf(latest).SelectMany(
                provider => spellings.Select(entry => provider.TryGet(entry.Path, out var value) ? value : null)))
            .LastOrDefault(value => !string.IsNullOrEmpty(value));
    }

    /// <summary>
    /// Returns a setting's single value and the empty list element that replaces it; or null. List elements from a
    /// later provider replace a single value, even if all of them are empty.
    /// </summary>
    public static (string Value, IConfigurationSection Element)? ErasedByElement(
        IEnumerable<IConfigurationSection> spellings)
    {
        if (spellings.MaxBy(RankOf) is not { Value: { Length: > 0 } value } single) return null;
        var later = Latest(spellings)!.GetChildren().Where(element => RankOf(element) > RankOf(single)).ToList();
        return later.Count > 0 && later.All(element => element.Value is null or "") ? (value, later[0]) : null;
    }

    private static IEnumerable<IConfigurationProvider> ProvidersOf(IConfigurationSection entry) =>
        entry is ConfigurationSection && RootField?.GetValue(entry) is IConfigurationRoot root ? Flatten(root) : [];

    private static IEnumerable<IConfigurationProvider> Flatten(IConfigurationRoot root) => root.Providers.SelectMany(
        provider => provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot chained }
            ? Flatten(chained) : [provider]);
}

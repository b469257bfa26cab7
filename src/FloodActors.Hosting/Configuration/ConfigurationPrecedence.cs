using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting;

/// <summary>
/// Finds the provider from which a configuration entry comes. <see cref="IConfiguration"/> treats <c>PeerTimeout</c>
/// and <c>PEER_TIMEOUT</c> as unrelated keys, so it cannot tell which of the two overrides the other.
/// </summary>
/// <param name="roots">The configurations to which the entries may belong, such as the host's.</param>
internal sealed class ConfigurationPrecedence(params IConfiguration?[] roots)
{
    /// <summary>
    /// Returns the spelling of a setting whose value or list elements come from the latest provider, or null if there
    /// is none. If the providers are equal or unknown, the spelling of an environment variable wins.
    /// </summary>
    public IConfigurationSection? Latest(IEnumerable<IConfigurationSection> spellings) => spellings.MaxBy(
        entry => (entry.GetChildren().Append(entry).Max(RankOf), entry.Key.Contains('_', StringComparison.Ordinal)));

    /// <summary>Returns the index of the last provider that has the entry, or -1.</summary>
    public int RankOf(IConfigurationSection entry) =>
        ProvidersOf(entry).ToList().FindLastIndex(provider => provider.TryGet(entry.Path, out _));

    /// <summary>True if the entry leads to its providers.</summary>
    public bool KnowsProviders(IConfigurationSection entry) => ProvidersOf(entry).Any();

    /// <summary>Returns the value of a setting that a later, empty value overrides; or null.</summary>
    public string? ErasedValueOf(IEnumerable<IConfigurationSection> spellings)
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
    public (string Value, IConfigurationSection Element)? ErasedByElement(
        IEnumerable<IConfigurationSection> spellings)
    {
        if (spellings.MaxBy(RankOf) is not { Value: { Length: > 0 } value } single) return null;
        var later = Latest(spellings)!.GetChildren().Where(element => RankOf(element) > RankOf(single)).ToList();
        return later.Count > 0 && later.All(element => element.Value is null or "") ? (value, later[0]) : null;
    }

    /// <summary>Recognizes an entry's root by the reload token, which a root shares with its sections.</summary>
    public IConfigurationRoot? KnownRootOf(IConfigurationSection entry) =>
        roots.OfType<IConfigurationRoot>().FirstOrDefault(root => root.GetReloadToken() == entry.GetReloadToken());

    /// <summary>
    /// The last resort for a section whose root was not passed to the library, because no public member leads from a
    /// section to its root. Without the providers, an empty environment variable could shorten retention.
    /// </summary>
    private static IConfigurationRoot? PrivateRootOf(IConfigurationSection entry) => typeof(ConfigurationSection)
        .GetField("_root", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(entry) as IConfigurationRoot;

    private IEnumerable<IConfigurationProvider> ProvidersOf(IConfigurationSection entry) =>
        entry is ConfigurationSection && (KnownRootOf(entry) ?? PrivateRootOf(entry)) is { } root ? Flatten(root) : [];

    private static IEnumerable<IConfigurationProvider> Flatten(IConfigurationRoot root) => root.Providers.SelectMany(
        provider => provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot chained }
            ? Flatten(chained) : [provider]);
}

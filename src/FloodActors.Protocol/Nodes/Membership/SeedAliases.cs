using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// Maps each alias of a seed to the address that the seed advertises, because Akka accepts no other address. An alias
/// is an address that reaches the seed without being advertised, such as <c>localhost</c> for 127.0.0.1.
/// </summary>
internal sealed class SeedAliases(NodeServices node, List<DialledAddress> targets)
{
    private readonly Dictionary<string, string> _advertised = [];

    /// <summary>The addresses with which the aliases have answered.</summary>
    public IEnumerable<string> Advertised => _advertised.Values;

    private IEnumerable<DialledAddress> Tried => targets.Where(target => target.Answer.Outcome != DialOutcome.Unknown);

    /// <summary>Returns the address with which an alias has answered, or null if the node must not use it.</summary>
    public static string? UsableAddress(NodeServices node, DialledAddress alias)
    {
        if (!alias.IsWantedBy(PeerSource.Seeds) || alias.Answer.Advertised is not { } advertised
            || advertised.System != alias.Address.System) return null;
        var isConfigured = node.Settings.Seeds.Any(seed => IsAddressOf(node, seed, advertised));
        // Replicas advertise the addresses that DNS lists, so any other answer comes from a stranger or a balancer.
        if (node.Driver.IsReplica && alias.IsLearned && !isConfigured) return null;
        var isLoopback = HostPatterns.IsLoopback(advertised.Host);
        var isAliasLoopback = HostPatterns.IsLoopback(alias.Address.Host);
        // A load balancer, or localhost in the seeds, leads the nodes of several machines to themselves. Each of them
        // would start a flood if it took itself for the seed.
        var isUsable = advertised.Equals(node.Address)
            ? alias.Answer.Outcome == DialOutcome.AnsweredBySelf && (alias.IsLearned || isLoopback || !isAliasLoopback)
            : (isAliasLoopback || !isLoopback)
                && (isConfigured || HostPatterns.Allow(node.Settings.MemberHosts, advertised.Host));
        return isUsable ? advertised.Text : null;
    }

    /// <summary>Returns the advertised address for an alias, and any other address unchanged.</summary>
    public string Resolve(string address) => _advertised.GetValueOrDefault(address, address);

    /// <summary>
    /// Learns from the latest answers at the given addresses. An address of a DNS name must come from a lookup that is
    /// newer than its answer, because a stranger may have taken the address since an earlier lookup.
    /// </summary>
    public void Learn(ICollection<string> addresses)
    {
        foreach (var target in Tried.Where(target => addresses.Contains(target.Address.Text)))
        {
            if (UsableAddress(node, target) is { } advertised) _advertised[target.Address.Text] = advertised;
            else _advertised.Remove(target.Address.Text);
        }
    }

    /// <summary>Forgets the aliases that are no longer seeds, and returns the addresses to dial.</summary>
    public List<string> Update(IReadOnlySet<string> seeds, IReadOnlySet<string> linked)
    {
        foreach (var alias in _advertised.Keys)
            if (!seeds.Contains(alias) || linked.Contains(alias)) _advertised.Remove(alias);
        // An alias is asked again while its advertised address fails, because another process may answer there now.
        var failing = Tried.Select(target => target.Address.Text).Except(linked).ToHashSet();
        return [.. seeds.Select(Resolve), .. _advertised.Keys.Where(alias => failing.Contains(Resolve(alias)))];
    }

    private static bool IsAddressOf(NodeServices node, string seed, FloodAddress address) =>
        FloodAddress.TryResolve(seed, node.Address, out var resolved, out _) && resolved.Equals(address);
}

using FloodActors.Overlays;

namespace FloodActors.Discovery;

/// <summary>
/// Decides which discovered addresses to dial and to disconnect, from lookup results, current links and the time. This
/// class performs no I/O.
/// </summary>
internal sealed class DiscoveredPeerSelector(string self, DiscoverySettings settings)
{
    private readonly Dictionary<string, long?> _absentSince = [];
    private readonly NeighbourSelector _neighbours =
        new(self, new OverlayTopologySettings(settings.CompleteUpTo, settings.Cycles, settings.Patience))
        {
            IsKnown = false
        };

    private IReadOnlySet<string> _members = new HashSet<string>();

    /// <summary>
    /// The addresses of the other nodes that are connected to this node, or that a lookup or a member has reported
    /// within <c>flood.discovery.grace</c>.
    /// </summary>
    public IReadOnlyCollection<string> Others => _absentSince.Keys;

    /// <summary>The addresses that this node should be linked to.</summary>
    public IReadOnlyCollection<string> Wanted => _neighbours.Wanted;

    /// <summary>
    /// Returns the addresses that this node has failed to link to for so long that they are presumed dead.
    /// </summary>
    public IEnumerable<string> Suspects(long now) => _neighbours.Suspects(now);

    /// <summary>Records the result of a successful, non-empty lookup.</summary>
    public void OnFound(IReadOnlySet<string> addresses, long now)
    {
        _neighbours.IsKnown = addresses.Contains(self);
        foreach (var address in addresses)
            if (address != self) _absentSince[address] = null;
        foreach (var (address, since) in _absentSince.ToList())
        {
            if (addresses.Contains(address)) continue;
            if (now - (since ?? now) >= settings.Grace.TotalMilliseconds) _absentSince.Remove(address);
            else _absentSince[address] ??= now;
        }
    }

    /// <summary>Adds the addresses that members have begun to advertise, which a cached lookup may omit.</summary>
    public void OnMembers(IReadOnlySet<string> members, long now)
    {
        foreach (var address in members.Except(_members))
            if (address != self) _absentSince.TryAdd(address, now);
        _members = members;
    }

    /// <summary>
    /// Returns the addresses to dial and to disconnect. A linked node is kept even if lookups omit its address, because
    /// many DNS servers return only some of a name's addresses at a time.
    /// </summary>
    public (IReadOnlyList<string> Dial, IReadOnlyList<string> LetGo) Reconcile(IReadOnlySet<string> linked, long now)
    {
        foreach (var address in linked)
            if (_absentSince.ContainsKey(address)) _absentSince[address] = null;
        var (_, dial, disconnect) = _neighbours.Evaluate(_absentSince.Keys, linked, now);
        return (dial, disconnect);
    }
}

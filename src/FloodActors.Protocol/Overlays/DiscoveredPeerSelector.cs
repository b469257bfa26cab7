namespace FloodActors.Overlays;

/// <summary>
/// Decides which discovered addresses to dial and to disconnect, from lookup results, current links and the time. This
/// class performs no I/O.
/// </summary>
internal sealed class DiscoveredPeerSelector(string self, OverlayTopologySettings shape, TimeSpan grace)
{
    private readonly Dictionary<string, long?> _absentSince = [];
    private readonly NeighbourSelector _neighbours = new(self, shape) { IsKnown = false };
    private readonly HashSet<string> _learned = []; // advertised by members, and not returned by any lookup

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
        _learned.ExceptWith(addresses);
        foreach (var address in addresses)
            if (address != self) _absentSince[address] = null;
        foreach (var (address, since) in _absentSince.ToList())
        {
            if (addresses.Contains(address)) continue;
            if (now - (since ?? now) >= grace.TotalMilliseconds) _absentSince.Remove(address);
            else _absentSince[address] ??= now;
        }
    }

    /// <summary>
    /// Adds the addresses that members advertise, if the lookup omits this node and may therefore be out of date. A
    /// current lookup decides alone, because configured peers may connect the flood with another region's members.
    /// </summary>
    public void OnMembers(IReadOnlySet<string> members, long now)
    {
        _learned.RemoveWhere(address => !members.Contains(address) && !_absentSince.ContainsKey(address));
        if (_neighbours.IsKnown || _absentSince.Count == 0) return;
        foreach (var address in members)
            if (!_absentSince.ContainsKey(address) && _learned.Add(address)) _absentSince[address] = now;
    }

    /// <summary>
    /// Returns the addresses to dial and to disconnect. A linked node is kept even if lookups omit its address, because
    /// many DNS servers return only some of a name's addresses at a time.
    /// </summary>
    public (IReadOnlyList<string> Dial, IReadOnlyList<string> LetGo) Reconcile(IReadOnlySet<string> linked, long now)
    {
        foreach (var address in _neighbours.IsKnown ? linked.Except(_learned) : linked)
            if (_absentSince.ContainsKey(address)) _absentSince[address] = null;
        var (_, dial, disconnect) = _neighbours.Evaluate(_absentSince.Keys, linked, now);
        return (dial, disconnect);
    }
}

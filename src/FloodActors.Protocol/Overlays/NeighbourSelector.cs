namespace FloodActors.Overlays;

/// <summary>The settings that determine which nodes link to each other. See <see cref="Overlay"/>.</summary>
/// <param name="CompleteUpTo">The largest number of nodes at which every node is linked with every other.</param>
/// <param name="Cycles">The number of rings in a larger flood.</param>
/// <param name="LinkTimeout">How long a link may be missing before the other node also dials.</param>
internal readonly record struct OverlayTopologySettings(int CompleteUpTo, int Cycles, TimeSpan LinkTimeout);

/// <summary>The actions that a node must take to reach its desired neighbours.</summary>
/// <param name="Probe">Addresses to ask whether they run a flood of this name.</param>
/// <param name="Dial">Addresses to link with.</param>
/// <param name="Disconnect">Addresses to disconnect.</param>
internal readonly record struct NeighbourActions(
    IReadOnlyList<string> Probe, IReadOnlyList<string> Dial, IReadOnlyList<string> Disconnect);

/// <summary>
/// Chooses which of the known addresses a node links with. The class does no I/O; the caller supplies the addresses,
/// the links and the time.
/// <para>
/// A neighbour is adjacent to this node on one of the rings of <see cref="Overlay"/>. A suspect is a neighbour that has
/// had no link for twice the link timeout and may be dead.
/// </para>
/// <para>
/// Addresses that report having no flood of this name are excluded from the rings. The node also links with its
/// neighbours on rings that exclude the suspects, so neither kind of address can break a ring. Suspects are still
/// dialled and become neighbours again when they respond. A flood that starts later dials its own neighbours.
/// </para>
/// </summary>
/// <remarks>
/// Only the node that dialled a link closes it when it is no longer needed. If two nodes know different addresses, a
/// link that either node needs therefore stays up.
/// </remarks>
/// <param name="self">This node's address.</param>
/// <param name="shape">The overlay settings.</param>
/// <param name="canProbe">Whether addresses can be probed for a flood before they are dialled.</param>
internal sealed class NeighbourSelector(string self, OverlayTopologySettings shape, bool canProbe = false)
{
    private readonly Dictionary<string, long> _missingSince = [];
    // For each address that this node dialled: the time at which its link became unnecessary, or null while the link is
    // needed.
    private readonly Dictionary<string, long?> _unwantedSince = [];
    private readonly HashSet<string> _withFlood = [];
    private readonly HashSet<string> _withoutFlood = [];
    private HashSet<string> _wanted = [];

    /// <summary>
    /// True if the other nodes know this node's address. If false, this node dials all its neighbours itself instead of
    /// waiting for some of them to dial.
    /// </summary>
    public bool IsKnown { get; set; } = true;

    /// <summary>The addresses that this node should be linked with.</summary>
    public IReadOnlyCollection<string> Wanted => _wanted;

    /// <summary>The addresses whose actor systems have answered that they do not run a flood of this name.</summary>
    public IReadOnlyCollection<string> WithoutFlood => _withoutFlood;

    /// <summary>Returns the neighbours that are presumed dead.</summary>
    public IEnumerable<string> Suspects(long now) =>
        _missingSince.Where(pair => now - pair.Value >= 2 * LinkTimeout).Select(pair => pair.Key);

    private long LinkTimeout => (long)shape.LinkTimeout.TotalMilliseconds;

    /// <summary>Records an address's answer to the question of whether it runs a flood of this name.</summary>
    public void OnProbeResult(string address, bool hasFlood)
    {
        if (hasFlood) _withFlood.Add(address);
        else _withoutFlood.Add(address);
    }

    /// <summary>
    /// Works out which addresses this node must now query, dial or disconnect to be linked with its desired neighbours.
    /// </summary>
    /// <param name="others">The known addresses of other nodes.</param>
    /// <param name="linked">The addresses whose links are up.</param>
    /// <param name="now">The current time in milliseconds.</param>
    /// <param name="nearby">Additional addresses that this node should link with.</param>
    public NeighbourActions Evaluate(
        IReadOnlyCollection<string> others, IReadOnlySet<string> linked, long now, IEnumerable<string>? nearby = null)
    {
        _withoutFlood.IntersectWith(others);
        _withoutFlood.ExceptWith(linked);
        _withFlood.ExceptWith(linked);
        if (_withoutFlood.Count > 0) others = [.. others.Where(address => !_withoutFlood.Contains(address))];
        Forget(address => linked.Contains(address) || !others.Contains(address));
        Choose(others, now);
        if (nearby is not null) _wanted.UnionWith(nearby);
        Forget(address => !_wanted.Contains(address));
        List<string> ask = [], dial = [];
        foreach (var address in _wanted.Where(address => !linked.Contains(address)))
        {
            _missingSince.TryAdd(address, now);
            if (canProbe) ask.Add(address);
            if (ShouldDial(address, now)) dial.Add(address);
        }
        foreach (var address in dial) _unwantedSince.TryAdd(address, null);
        return new NeighbourActions(ask, dial, Disconnect(now));
    }

    /// <summary>Clears all neighbours. Returns the addresses that this node has dialled.</summary>
    public IReadOnlyList<string> ReleaseAll()
    {
        string[] dialled = [.. _unwantedSince.Keys];
        _unwantedSince.Clear();
        _missingSince.Clear();
        _wanted = [];
        return dialled;
    }

    private void Forget(Func<string, bool> isNotMissed)
    {
        foreach (var address in _missingSince.Keys.Where(isNotMissed).ToList()) _missingSince.Remove(address);
    }

    private void Choose(IReadOnlyCollection<string> others, long now)
    {
        if (others.Count < shape.CompleteUpTo)
        {
            _wanted = [.. others];
            return;
        }
        var suspects = Suspects(now).ToHashSet();
        _wanted = Overlay.Neighbours(self, others, completeUpTo: 1, shape.Cycles);
        if (suspects.Count == 0) return;
        var alive = others.Where(address => !suspects.Contains(address)).ToList();
        _wanted.UnionWith(Overlay.Neighbours(self, alive, completeUpTo: 1, shape.Cycles));
        _wanted.UnionWith(suspects);
    }

    /// <summary>
    /// Decides whether this node should dial a neighbour now.
    /// <para>
    /// Normally only one node of each pair dials, after a probe has found a flood at the address. This node dials
    /// regardless of turn if the other nodes do not know its address. After the link timeout it dials in any case, even
    /// if the probe is unanswered.
    /// </para>
    /// </summary>
    private bool ShouldDial(string address, long now) =>
        now - _missingSince[address] >= LinkTimeout
        || ((!canProbe || _withFlood.Contains(address)) && (!IsKnown || Overlay.DialsFirst(self, address)));

    /// <summary>
    /// Selects the unneeded links to close. They stay up until their replacements are up or the timeout expires.
    /// </summary>
    private List<string> Disconnect(long now)
    {
        var replacementsPending = _wanted.Any(
            a => _missingSince.TryGetValue(a, out var since) && now - since < 2 * LinkTimeout);
        var gone = new List<string>();
        foreach (var (address, since) in _unwantedSince.ToList())
        {
            if (_wanted.Contains(address)) _unwantedSince[address] = null;
            else if (_withoutFlood.Contains(address)) gone.Add(address);
            else if (since is null && replacementsPending) _unwantedSince[address] = now;
            else if (!replacementsPending || now - since >= LinkTimeout) gone.Add(address);
        }
        foreach (var address in gone) _unwantedSince.Remove(address);
        return gone;
    }
}

using FloodActors.Wire;

namespace FloodActors.Presence;

/// <summary>An established link of this node.</summary>
/// <param name="Address">The peer's address.</param>
/// <param name="IsDialled">Whether this node dialled the link.</param>
internal readonly record struct LocalNodeLink(string Address, bool IsDialled);

/// <summary>
/// One node's view of the flood's membership, computed by link-state routing as in OSPF: every node advertises its
/// links, and each node searches the resulting graph for the nodes that it can reach. Unlike all-to-all heartbeats,
/// this sends nothing while the links are stable. The class is deterministic; times are monotonic milliseconds.
/// </summary>
/// <remarks>
/// <para>Unlike in OSPF, only the dialling end advertises a link, and the other end advertises its loss. A node that
/// joins a full mesh therefore changes one advertisement instead of all of them.</para>
/// <para>A passive node publishes no advertisement, because it does not run presence. Passive nodes are known from the
/// links of their peers, and are assumed to reach each other.</para>
/// </remarks>
/// <param name="own">This node's initial advertisement.</param>
internal sealed class LinkStateDatabase(NodeAdvertisement own)
{
    /// <summary>
    /// How long link changes are collected before this node publishes a new advertisement, because links tend to come
    /// and go together.
    /// </summary>
    public const long CoalesceMs = 100;

    /// <summary>How long the advertisement of an unreachable node is retained.</summary>
    public const long RetentionMs = 3_600_000;

    /// <summary>
    /// How often this node republishes its advertisement if the advertisement was published with a TTL.
    /// </summary>
    public const long RenewIntervalMs = 180_000;

    /// <summary>
    /// A virtual graph vertex that connects all passive nodes (nodes that do not run presence). The empty string cannot
    /// clash with a real address.
    /// </summary>
    private const string PassiveHub = "";

    private readonly string _self = own.Address;
    private readonly Dictionary<string, AdvertisedRemoteNode> _remote = [];
    private Dictionary<string, bool> _links = []; // by address: whether this node dialled the link
    private HashSet<string>? _reachable;
    private Dictionary<string, List<string>> _neighbours = []; // computed together with _reachable
    private Dictionary<string, ulong[]>? _paths;
    private NodeAdvertisement _published = own;
    private NodeAdvertisement _own = own;
    private long? _changedAt;
    private long? _renewAt; // null if the published advertisement has no TTL
    private bool _mustRepublish;

    /// <summary>A counter that increases whenever this node's links or any node's advertisement changes.</summary>
    public long Version { get; private set; }

    /// <summary>When <see cref="NextAdvertisement"/> may return a record, or null if nothing is pending.</summary>
    public long? DueAt => _changedAt is { } changed ? changed + CoalesceMs + _remote.Count : _renewAt;

    /// <summary>
    /// Whether this node's advertisement needs a TTL, because a peer does not run the presence service. That peer would
    /// not report the loss of this node, so the advertisement must expire by itself. The advertisement is renewed
    /// periodically until a version without a TTL has been published.
    /// </summary>
    public bool NeedsTtl => _renewAt is not null;

    /// <summary>The addresses of the other nodes that have an advertisement, reachable or not.</summary>
    public IEnumerable<string> Known => _remote.Keys;

    /// <summary>The advertisements of the reachable nodes, this node's first.</summary>
    public IEnumerable<NodeAdvertisement> Present =>
        _remote.Where(node => Reachable.Contains(node.Key)).Select(node => node.Value.Advertisement).Prepend(_own);

    /// <summary>
    /// The addresses of the reachable nodes that do not run the presence service, and so publish no advertisement.
    /// </summary>
    public IEnumerable<string> Passive =>
        Reachable.Where(address => address != _self && !_remote.ContainsKey(address));

    private HashSet<string> Reachable => _reachable ??= FindReachable();

    private bool HasPassivePeer => _links.Keys.Any(address => !_remote.ContainsKey(address));

    /// <summary>Replaces the set of this node's established links.</summary>
    public void OnLinks(IEnumerable<LocalNodeLink> links, long now)
    {
        _links = links.Where(link => link.Address != _self).GroupBy(link => link.Address)
            .ToDictionary(same => same.Key, same => same.Any(link => link.IsDialled));
        OnChange(now);
    }

    /// <summary>Records another node's validated advertisement, or its removal if the argument is null.</summary>
    public void OnAdvertisement(string address, NodeAdvertisement? advertisement, long now)
    {
        if (address == _self) return;
        if (advertisement is null) _remote.Remove(address);
        else _remote[address] = new AdvertisedRemoteNode(advertisement);
        OnChange(now);
    }

    /// <summary>Withdraws the responders of a peer that has left, in case its own withdrawal was lost.</summary>
    public void OnPeerLeft(string address, long now)
    {
        if (_remote.TryGetValue(address, out var node))
            OnAdvertisement(address, node.Advertisement with { Answers = [], IsLeaving = true }, now);
    }

    /// <summary>
    /// Whether a node that answered queries has left gracefully. Such a node announces its leave before it becomes
    /// unreachable, unlike one that has crashed or is cut off.
    /// </summary>
    public bool HasLeft(string address) =>
        _remote.GetValueOrDefault(address) is { Advertisement.IsLeaving: true } && !IsReachable(address);

    /// <summary>Changes this node's advertisement.</summary>
    public void Update(Func<NodeAdvertisement, NodeAdvertisement> change, long now)
    {
        _own = change(_own);
        OnChange(now);
    }

    /// <summary>
    /// Schedules this node's advertisement to be published again, because the last one was rejected, removed or
    /// overwritten.
    /// </summary>
    public void Republish(long now)
    {
        _mustRepublish = true;
        _changedAt ??= now;
    }

    /// <summary>Returns the advertisement to publish, or null if none is due.</summary>
    public NodeAdvertisement? NextAdvertisement(long now) => DueAt is { } due && now >= due ? Flush(now) : null;

    /// <summary>
    /// Returns this node's advertisement for immediate publication, without the usual batching delay, or null if it is
    /// unchanged.
    /// </summary>
    public NodeAdvertisement? Flush(long now)
    {
        _changedAt = null;
        var mustRenew = _renewAt is { } renewAt ? now >= renewAt : HasPassivePeer;
        if (!_mustRepublish && !mustRenew && _own == _published && ArePublishedLinksCurrent()) return null;
        _mustRepublish = false;
        _renewAt = HasPassivePeer ? now + RenewIntervalMs : null;
        _own = _own with
        {
            Links = [.. _links.Where(link => MustAdvertise(link.Key, link.Value)).Select(link => link.Key).Order()],
            Lost = [.. _remote.Where(node => IsLost(node.Key, node.Value)).Select(node => node.Key).Order()],
        };
        return _published = _own;
    }

    /// <summary>Whether a node with this name has an advertisement, reachable or not.</summary>
    public bool HasNodeNamed(string name) =>
        _own.Name == name || _remote.Values.Any(node => node.Advertisement.Name == name);

    /// <summary>Whether there is a path to the node.</summary>
    public bool IsReachable(string address) => Reachable.Contains(address);

    /// <summary>
    /// Returns the node ids on a shortest path from this node to another, or null if there is no path on which every
    /// node supports addressed messages.
    /// </summary>
    public ulong[]? PathTo(string address) => (_paths ??= FindPaths()).GetValueOrDefault(address);

    /// <summary>Returns the addresses of a reachable node's peers.</summary>
    public IEnumerable<string> LinksOf(string address)
    {
        var reachable = Reachable; // also computes _neighbours
        return _neighbours.GetValueOrDefault(address, []).Where(reachable.Contains).Distinct();
    }

    /// <summary>
    /// Returns the nodes that have been unreachable for <see cref="RetentionMs"/>. The reachable node with the
    /// lowest address removes their advertisements. The others wait twice as long, and so act only if the lowest
    /// address keeps passing to new nodes.
    /// </summary>
    public IReadOnlyList<string> FindExpired(long now)
    {
        foreach (var (address, node) in _remote)
            node.UnreachableSince = Reachable.Contains(address) ? null : node.UnreachableSince ?? now;
        var isLowest = Reachable.Where(_remote.ContainsKey).All(other => string.CompareOrdinal(_self, other) < 0);
        var retentionMs = isLowest ? RetentionMs : 2 * RetentionMs;
        return [.. _remote.Where(node => now - node.Value.UnreachableSince >= retentionMs).Select(node => node.Key)];
    }

    /// <summary>
    /// Finds a peer without which this node could not reach another member of one of its groups (a cut vertex).
    /// </summary>
    public (string Group, string Node)? FindSinglePointOfFailure()
    {
        var fellows = Present.Skip(1).SelectMany(
            node => node.Shares.Where(share => _own.Shares.Any(mine => mine.Name == share.Name)),
            (node, share) => (node.Address, Group: share.Name)).ToList();
        fellows.RemoveAll(fellow => _links.ContainsKey(fellow.Address));
        if (fellows.Count == 0) return null;
        foreach (var node in _links.Keys)
        {
            var reachable = Search(deadEnd: node);
            foreach (var (address, group) in fellows)
                if (!reachable.Contains(address)) return (group, node);
        }
        return null;
    }

    private void OnChange(long now)
    {
        (_reachable, _paths) = (null, null);
        Version++;
        _changedAt ??= now;
    }

    /// <summary>
    /// Whether this node must list a link in its advertisement. Normally the node that dialled lists the link, but the
    /// accepting node does so if its peer does not run the presence service.
    /// </summary>
    private bool MustAdvertise(string address, bool isDialled) => isDialled || !_remote.ContainsKey(address);

    private bool IsLost(string address, AdvertisedRemoteNode node) =>
        node.Links.Contains(_self) && !_links.ContainsKey(address);

    /// <summary>
    /// Whether the published advertisement still describes this node's links. It may list more links than required.
    /// </summary>
    private bool ArePublishedLinksCurrent() =>
        _published.Links.All(_links.ContainsKey) && !_published.Lost.Any(_links.ContainsKey)
        && _links.All(link => !MustAdvertise(link.Key, link.Value) || _published.Links.Contains(link.Key))
        && _remote.All(node => !IsLost(node.Key, node.Value) || _published.Lost.Contains(node.Key));

    private Dictionary<string, ulong[]> FindPaths()
    {
        var paths = new Dictionary<string, ulong[]> { [_self] = [AddressedRecord.NodeIdOf(_self)] };
        var frontier = new Queue<string>([_self]);
        while (frontier.TryDequeue(out var address) && paths[address].Length <= AddressedRecord.MaxHops)
        {
            foreach (var other in LinksOf(address))
            {
                if (paths.ContainsKey(other)
                    || _remote.GetValueOrDefault(other) is not { Advertisement.SupportsAddressed: true }) continue;
                paths.Add(other, [.. paths[address], AddressedRecord.NodeIdOf(other)]);
                frontier.Enqueue(other);
            }
        }
        return paths;
    }

    /// <summary>Builds the link graph and returns the nodes that this node can reach.</summary>
    private HashSet<string> FindReachable()
    {
        var neighbours = _neighbours = [];
        foreach (var (address, node) in _remote)
        {
            foreach (var other in node.Links)
            {
                // This node's own links come from _links, which is more recent than any advertisement.
                if (other == _self || (_remote.TryGetValue(other, out var end) && end.Lost.Contains(address))) continue;
                AddEdge(address, other);
                if (end is null) AddEdge(PassiveHub, other);
            }
        }
        foreach (var address in _links.Keys)
        {
            AddEdge(_self, address);
            if (!_remote.ContainsKey(address)) AddEdge(PassiveHub, address);
        }
        return Search(deadEnd: null);

        void AddEdge(string one, string other)
        {
            (neighbours.TryGetValue(one, out var ones) ? ones : neighbours[one] = []).Add(other);
            (neighbours.TryGetValue(other, out var others) ? others : neighbours[other] = []).Add(one);
        }
    }

    /// <summary>Searches the link graph breadth-first from this node, without passing through one node.</summary>
    private HashSet<string> Search(string? deadEnd)
    {
        var reachable = new HashSet<string> { _self };
        var frontier = new Queue<string>(reachable);
        while (frontier.TryDequeue(out var address))
        {
            if (address == deadEnd || !_neighbours.TryGetValue(address, out var others)) continue;
            foreach (var other in others)
                if (reachable.Add(other)) frontier.Enqueue(other);
        }
        reachable.Remove(PassiveHub);
        return reachable;
    }

    private sealed class AdvertisedRemoteNode(NodeAdvertisement advertisement)
    {
        public NodeAdvertisement Advertisement { get; } = advertisement;

        public HashSet<string> Links { get; } = [.. advertisement.Links];

        public HashSet<string> Lost { get; } = [.. advertisement.Lost];

        public long? UnreachableSince { get; set; }
    }
}

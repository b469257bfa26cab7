using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;

namespace FloodActors.Routing;

/// <summary>
/// Maintains the broadcast trees. There is one route for each origin and peer: an eager route carries payloads, and a
/// lazy route carries only ids. Routes start eager. A node that receives a duplicate prunes its sender, and a node that
/// has to request a message grafts the link again. The first arrivals from each origin thus form a tree, and the other
/// links are standbys.
/// </summary>
/// <remarks><para>The algorithm is Plumtree (Leitao, Pereira, Rodrigues, SRDS 2007), with a tree for each origin as in
/// DOG. With one shared tree, or one for each neighbour, origins in different places would compete for it. Routes
/// affect only the cost of a message, never whether it arrives, because the peer is always sent either the payload or
/// the id. The table may therefore evict entries, and a lying peer can only raise the cost of its own link.</para>
/// <para>A peer's own messages should come directly from that peer. The first copy chooses the parent, and while a
/// process is starting or busy, that copy may have taken several hops. The direct route is therefore preferred if it is
/// only slightly slower, and is retried with backoff.</para></remarks>
internal sealed partial class BroadcastTrees(
    FloodSettings settings, Origin self, ulong salt, PeerList peers, FloodLog log, SharedNodeContext shared)
{
    /// <summary>
    /// The maximum number of origins with routes, as limited by <see cref="LogEntryMetadata.Route"/>. The least
    /// recently used origins are evicted. If more origins are active, their messages cross every link.
    /// </summary>
    internal const int MaxOrigins = ushort.MaxValue + 1;

    private readonly int _redundancy = settings.Redundancy;
    private readonly Dictionary<ulong, int> _index = new(new SaltedOriginIdComparer(salt));
    private readonly List<BroadcastTreeParents> _origins = [];
    private ulong _latest;
    private int _latestRoute = -1;
    private int _hand;

    /// <summary>The number of publishing nodes in the routing table.</summary>
    public int Count => _origins.Count;

    /// <summary>
    /// The earliest time at which batched control records, such as id announcements, must be sent to some peer.
    /// <c>MessageIdAnnouncer.Tick</c> resets it.
    /// </summary>
    public Deadline SendDeadline { get; init; } = new();

    /// <summary>Returns the routing table index of a publishing node, and adds the node if it is new.</summary>
    public int Of(ulong origin)
    {
        // Consecutive messages usually have the same origin.
        if (_latestRoute >= 0 && origin == _latest) return _latestRoute;
        if (!_index.TryGetValue(origin, out var route))
        {
            route = _origins.Count < MaxOrigins ? _origins.Count : Evict();
            if (route == _origins.Count) _origins.Add(new BroadcastTreeParents(_redundancy));
            _origins[route].Origin = origin;
            _index.Add(origin, route);
        }
        _origins[route].IsUsed = true;
        (_latest, _latestRoute) = (origin, route);
        return route;
    }

    /// <summary>Finds the routing table index of a publishing node without adding the node.</summary>
    public bool TryFind(ulong origin, out int route) => _index.TryGetValue(origin, out route);

    /// <summary>Returns the publishing node with this routing table index.</summary>
    public ulong OriginOf(int route) => _origins[route].Origin;

    /// <summary>True if the peer is sent this publishing node's full messages, and not only their ids.</summary>
    public bool IsEager(Peer peer, ulong origin) =>
        _index.TryGetValue(origin, out var route) && !peer.Routes.Lazy.Contains(route);

    private int Evict()
    {
        // Second-chance (clock) eviction: an entry that was used since the hand last passed stays.
        while (_origins[_hand].IsUsed)
        {
            _origins[_hand].IsUsed = false;
            _hand = (_hand + 1) % _origins.Count;
        }
        var route = _hand;
        _hand = (_hand + 1) % _origins.Count;
        _index.Remove(_origins[route].Origin);
        _searches.Remove(route);
        _origins[route] = new BroadcastTreeParents(_redundancy);
        InvalidateEagerPeers();
        foreach (var peer in peers.All) peer.Routes.Forget(route);
        return route;
    }

    // The hash is salted because the keys are ids that other nodes choose, so they could otherwise be made to collide.
    private sealed class SaltedOriginIdComparer(ulong salt) : IEqualityComparer<ulong>
    {
        private readonly SaltedMessageIdHasher _hash = new(salt);

        public bool Equals(ulong x, ulong y) => x == y;

        public int GetHashCode(ulong origin) => (int)_hash.Of(new MessageId(origin, 0));
    }
}

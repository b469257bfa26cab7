using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>Whether another node's store can keep a copy of this node's messages.</summary>
internal enum PeerStoreState
{
    /// <summary>This node knows of no other store.</summary>
    None,

    /// <summary>No peer with a store is linked, but one is expected back.</summary>
    Unreachable,

    /// <summary>A peer with a store is linked.</summary>
    Linked,
}

/// <summary>
/// Decides the <see cref="PeerStoreState"/>. A store whose link ends without a graceful leave is expected back for
/// <c>alone-after</c>, or else for an hour. A restarted node expects the stores of its previous run for the same time,
/// while it knows of other nodes and has not met a store.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="mayHaveEarlierPeers">Returns whether the peers of an earlier run may still exist.</param>
internal sealed class PeerStoreTracker(NodeServices node, Func<bool> mayHaveEarlierPeers)
{
    private static readonly TimeSpan DefaultWait = TimeSpan.FromHours(1);

    // The time at which each lost store's link ended, by the id of its log. Each disconnect removes expired entries.
    private readonly Dictionary<ulong, long> _lostAt = [];
    private bool _hasMetStore;

    public PeerStoreState State =>
        node.Links.All.Exists(static link => link.Peer is { LogId: not 0 }) ? PeerStoreState.Linked
        : _lostAt.Values.Any(IsRecent) || ExpectsEarlierStores ? PeerStoreState.Unreachable
        : PeerStoreState.None;

    /// <summary>
    /// When a link to a store last ended, and the key change up to which other stores had acknowledged everything. The
    /// time is null until then.
    /// </summary>
    public (long? EndedAt, long KeyChange) LastScheduleCopy { get; private set; }

    private bool ExpectsEarlierStores =>
        !_hasMetStore && mayHaveEarlierPeers() && IsRecent(node.State.Shared.StartedAt);

    public void OnDisconnected(Peer peer, bool hasLeft)
    {
        if (peer.LogId == 0) return;
        _hasMetStore = true;
        var changes = node.State.Keys.Changes;
        var acked = peer.HasAckedKeys(changes) ? changes : peer.Cursor.InFlight.KeysAcked;
        LastScheduleCopy = (node.At.Now, Math.Max(acked, LastScheduleCopy.KeyChange));
        foreach (var (log, lostAt) in _lostAt)
            if (!IsRecent(lostAt)) _lostAt.Remove(log);
        if (hasLeft) _lostAt.Remove(peer.LogId);
        else _lostAt[peer.LogId] = node.At.Now;
    }

    private bool IsRecent(long at) => TimeSpan.FromMilliseconds(node.At.Now - at)
        < (node.Settings.AloneAfter > TimeSpan.Zero ? node.Settings.AloneAfter : DefaultWait);
}

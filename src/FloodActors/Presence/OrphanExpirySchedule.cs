namespace FloodActors.Presence;

/// <summary>
/// Decides when to scan the keys for orphans, which are ephemeral values whose writer is unreachable, and when to
/// expire each writer's orphans. A node is identified by its incarnation, a random id for one run of its process. The
/// class is deterministic; times are monotonic milliseconds.
/// </summary>
internal sealed class OrphanExpirySchedule
{
    /// <summary>
    /// How long to wait before expiring the values of a node that became unreachable, because links flap while nodes
    /// start.
    /// </summary>
    public const int LostGraceMs = 1000;

    /// <summary>
    /// How long to wait before expiring the ephemeral values of a node that was never seen as reachable. A new node's
    /// values may arrive before the advertisement that shows how it is connected.
    /// </summary>
    public const long UnknownGraceMs = 7500;

    private readonly HashSet<ulong> _lostSinceScan = [];
    private HashSet<ulong> _reachable = [];
    private HashSet<ulong> _advertised = [];
    private Dictionary<ulong, long> _expireAt = [];
    private bool _needsScan;
    private long _scannedAt = long.MinValue / 2;

    /// <summary>The number of reachable nodes in the last call of <see cref="TryStartScan"/>.</summary>
    public int ReachableNodes => _reachable.Count;

    /// <summary>The earliest expiry deadline, or null if no orphans are waiting.</summary>
    public long? DueAt => _expireAt.Count > 0 ? _expireAt.Values.Min() : null;

    /// <summary>
    /// Records the current nodes. Returns true if the caller must scan the keys and call <see cref="OnScanned"/>.
    /// </summary>
    public bool TryStartScan(HashSet<ulong> advertised, HashSet<ulong> reachable, long now)
    {
        _lostSinceScan.UnionWith(_reachable.Except(reachable));
        // Scan the keys for orphaned values when a new node appears, even if only in an advertisement. That node may
        // have written ephemeral values and died before it was seen as reachable.
        _needsScan |= !reachable.IsSubsetOf(_reachable) || !advertised.IsSubsetOf(_advertised);
        (_advertised, _reachable) = (advertised, reachable);
        // A scan for orphaned values reads all keys, so it runs immediately only after a node has become unreachable,
        // and otherwise at a limited rate.
        var isDue = DueAt <= now || (_needsScan && now - _scannedAt > UnknownGraceMs);
        if (_lostSinceScan.Count == 0 && !isDue) return false;
        (_needsScan, _scannedAt) = (false, now);
        return true;
    }

    /// <summary>Records the writers of the orphans in a scan. Returns the writers whose deadline has passed.</summary>
    public List<ulong> OnScanned(IEnumerable<ulong> writers)
    {
        _expireAt = writers.ToDictionary(writer => writer, DeadlineOf);
        _lostSinceScan.Clear();
        return [.. _expireAt.Keys.Where(writer => _expireAt[writer] <= _scannedAt)];
    }

    /// <summary>
    /// Clears a writer's deadline after its orphans have expired, so that its values that arrive later get a new grace
    /// period: the writer may be reachable again by then.
    /// </summary>
    public void OnExpired(ulong writer)
    {
        _expireAt.Remove(writer);
        _needsScan = true;
    }

    /// <summary>
    /// Returns when a writer's orphans expire. Losing the writer replaces any earlier deadline, because that deadline
    /// was set before the writer was last reachable.
    /// </summary>
    private long DeadlineOf(ulong writer) => _lostSinceScan.Contains(writer)
        ? _scannedAt + LostGraceMs
        : _expireAt.GetValueOrDefault(writer, _scannedAt + UnknownGraceMs);
}

namespace FloodActors.Presence;

/// <summary>
/// Decides whether this node is on the larger side of a network partition, by comparing the reachable nodes with those
/// that have recently become unreachable. The class is deterministic; times are monotonic milliseconds.
/// </summary>
internal sealed class PartitionMajorityTracker
{
    /// <summary>
    /// How long to wait for more nodes to become unreachable before deciding which side of a partition is larger. The
    /// links of an isolated node time out one by one.
    /// </summary>
    public const long SettleMs = 400;

    /// <summary>How long an unreachable node is counted as being on the other side of the partition.</summary>
    public const long MemoryMs = 15_000;

    private readonly Dictionary<string, long> _lostAt = [];
    private HashSet<string> _reachable = [];

    /// <summary>
    /// When to decide whether this node is still in the majority, or null if no node has become unreachable since the
    /// last decision.
    /// </summary>
    public long? DueAt { get; private set; }

    /// <summary>Returns true once after a loss of nodes that has left this node in the strict majority.</summary>
    /// <param name="reachable">The addresses of the reachable nodes, including this node.</param>
    /// <param name="now">The current time.</param>
    public bool HasKeptMajority(HashSet<string> reachable, long now)
    {
        foreach (var address in _reachable.Except(reachable))
        {
            _lostAt[address] = now;
            DueAt ??= now + SettleMs;
        }
        _reachable = reachable;
        foreach (var (address, lostAt) in _lostAt)
            if (reachable.Contains(address) || now - lostAt > MemoryMs) _lostAt.Remove(address);
        if (DueAt is not { } due || now < due) return false;
        DueAt = null;
        return _lostAt.Count > 0 && reachable.Count > _lostAt.Count;
    }
}

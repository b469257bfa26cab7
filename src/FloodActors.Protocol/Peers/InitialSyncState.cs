namespace FloodActors.Peers;

/// <summary>
/// The progress of the initial sync, in which both ends of a new link exchange what they already had.
/// </summary>
/// <param name="since">When the link came up, in milliseconds of the monotonic clock.</param>
internal sealed class InitialSyncState(long since)
{
    /// <inheritdoc cref="InitialSyncState(long)"/>
    public long Since { get; } = since;

    /// <summary>
    /// How many keyed values and tombstones this node had received but not kept when the link came up, or when it
    /// last had room again. The count is sent to the peer, which resends its keys if the count has changed.
    /// </summary>
    public long KeysLost { get; set; }

    /// <summary>
    /// The number of keys that were queued again for the peer, because the peer may have discarded their values.
    /// </summary>
    public long KeysRequeued { get; set; }

    /// <summary>True if this node has received all of the peer's history that is still available.</summary>
    public bool IsDone { get; set; }

    /// <summary>True if the peer had completed its own initial sync when it finished sending its history.</summary>
    public bool HadPeerCaughtUp { get; set; }

    /// <summary>The peer's <see cref="Replication.InitialSyncTracker.NewerLogs"/>, as last reported.</summary>
    public IReadOnlyList<ulong> NewerLogs { get; set; } = [];

    /// <summary>When the peer last sent a message or keyed value that it already had before the link came up.</summary>
    public long HistoryAt { get; set; } = since;

    /// <summary>
    /// When the peer last sent a keyed value that was written before the link came up. The comparison assumes that the
    /// nodes' clocks agree.
    /// </summary>
    public long OldKeyAt { get; set; }

    /// <summary>The origins of which this link has supplied a message while it could wait for history.</summary>
    public HashSet<ulong> SuppliedOrigins => field ??= [];
}

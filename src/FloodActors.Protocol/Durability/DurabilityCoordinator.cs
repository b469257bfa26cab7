using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>Owns the parts of the protocol that require a store. <see cref="FloodState"/> works without them.</summary>
/// <remarks>
/// <see cref="Checkpoints"/> determines where two nodes with stores resume after reconnecting.
/// <see cref="LocalDurabilityTracker"/> tracks the synced prefix of the local log and answers peers' <c>Sync</c>
/// requests. <see cref="PeerCopyTracker"/> tracks which peers have stored the messages that appends wait for.
/// <see cref="StoreWriteBuffer"/> collects the changes for the next store write.
/// </remarks>
internal sealed class DurabilityCoordinator
{
    private readonly FloodState _state;
    private readonly ColdHistoryPolicy _coldHistory;
    private readonly StoreRuleComparer _storeRules;

    /// <summary>
    /// Creates the components and restores them from <c>stored</c>, which is null if the node has no store.
    /// </summary>
    public DurabilityCoordinator(FloodSettings settings, FloodState state, SeenSet seen, RecoveredState? stored)
    {
        _state = state;
        _coldHistory = new ColdHistoryPolicy(settings, state);
        state.StoreCopy.Completed += _coldHistory.OnCopyCompleted;
        var (log, storedLog, call) = (state.Log, state.StoredLog, state.Shared);
        var refused = new RecentMessageIdSet();
        Checkpoints = new ReplicationCheckpoints(settings, storedLog, log, call, state.Retention);
        _storeRules = new StoreRuleComparer(state.Keys.Topics, call);
        Unstored = new UnstoredMessageSet(settings, seen, call);
        Local = new LocalDurabilityTracker(log, state.Keys, seen, refused, Unstored, call);
        PeerCopies = new PeerCopyTracker(call, state.Deadlines);
        WriteBuffer = new StoreWriteBuffer(
            storedLog, log, state.Keys, seen, Checkpoints, state.Subscribers.Durable, state.Gaps,
            state.PeerPositions);
        if (stored is null) return;
        // Set these flags permanently, so that every call to the node checks for unsaved data and recomputes which
        // messages must stay in memory. A store that recovers from a failure may need the messages that it missed.
        call.PendingWork |= PendingWork.Save | PendingWork.RecomputeRetention;
        state.Validation.Refused = refused;
        if (state.Keys.Topics.HasUnstoredTopics) call.MessageAdded += Unstored.OnAdded;
        Checkpoints.Restore(stored.Checkpoints);
        Local.OnRestart(stored);
        WriteBuffer.Restore(stored);
    }

    public ReplicationCheckpoints Checkpoints { get; }

    public LocalDurabilityTracker Local { get; }

    public UnstoredMessageSet Unstored { get; }

    public PeerCopyTracker PeerCopies { get; }

    public StoreWriteBuffer WriteBuffer { get; }

    /// <summary>Sets up durability for a new link.</summary>
    /// <param name="peer">The remote node.</param>
    /// <param name="peerLog">The peer's log id; 0 if the peer has no store.</param>
    /// <param name="reportedDeleted">
    /// The number of messages deleted from the local log, as reported to the peer.
    /// </param>
    public void Begin(Peer peer, ulong peerLog, long reportedDeleted)
    {
        if (_state.StoredLog.HasStore && peerLog != 0)
        {
            peer.Outbox.Durability = new LinkDurabilityRecordHandler(peer, Checkpoints, Local, PeerCopies, _storeRules);
            _storeRules.Send(peer);
        }
        Checkpoints.Begin(peer, peer.Outbox.Durability is null ? 0 : peerLog, reportedDeleted);
        _coldHistory.OnConnected(peer);
    }

    /// <summary>
    /// Periodically tells each peer the log position from which it can resume after a reconnect, and checks for appends
    /// whose selected peers are overdue.
    /// </summary>
    public void Tick()
    {
        foreach (var peer in _state.Peers) Checkpoints.SendIfDue(peer);
        PeerCopies.Tick();
        _storeRules.Tick();
        _coldHistory.Update();
    }

    /// <summary>True if a linked peer is known to store the topic in this header.</summary>
    public bool IsStoredByPeer(ReadOnlyMemory<byte> header) => _state.Peers.Exists(
        peer => peer.Outbox.Durability is LinkDurabilityRecordHandler link && link.Stores(header.Span) == true);

    /// <summary>Returns store statistics, or null if the node has no store.</summary>
    public StoreStats? GetStats(MonotonicAndWallTime at)
    {
        var (log, storedLog) = (_state.Log, _state.StoredLog);
        if (!storedLog.HasStore) return null;
        var unsaved = Math.Max(log.First, storedLog.Stored);
        var (oldest, bytes) = (storedLog.State.OldestTicks, storedLog.State.Bytes);
        return new StoreStats
        {
            Bytes = bytes,
            Messages = storedLog.State.CountBefore(storedLog.End),
            Oldest = oldest == 0 ? null : new DateTimeOffset(oldest, TimeSpan.Zero),
            Unsaved = log.Next - unsaved,
            Behind = log.Holds(unsaved)
                ? TimeSpan.FromTicks(Math.Max(0, at.WallTicks - log[unsaved].ReceivedTicks)) : TimeSpan.Zero,
            Failure = storedLog.Failure,
        };
    }
}

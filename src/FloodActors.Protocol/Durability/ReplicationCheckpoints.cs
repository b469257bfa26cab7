using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Retention;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>
/// Replication checkpoints, as in CouchDB: two nodes with stores resume where they stopped, however long they were
/// disconnected. Each node periodically sends a checkpoint of its log (<c>Mark</c>). The receiver stores the latest
/// checkpoint together with the preceding messages, and reports it (<c>Place</c>) when the nodes reconnect.
/// </summary>
/// <remarks>
/// A checkpoint includes the epoch that wrote the log, so a log that was truncated or restored from a backup resumes at
/// the point of divergence. Only synced positions are checkpointed; otherwise a power failure could erase the epoch. If
/// the epoch is unknown, as after restoring a backup that predates it, the peer is treated as new and is sent id
/// announcements.
/// </remarks>
internal sealed class ReplicationCheckpoints(
    FloodSettings settings, StoredLog storedLog, FloodLog log, SharedNodeContext shared, LogRetention retention)
{
    /// <summary>
    /// The maximum number of peers' logs for which a checkpoint is kept. Beyond that, the least recently updated
    /// checkpoint is evicted.
    /// </summary>
    internal const int MaxLogs = 1000;

    /// <summary>The checkpoint interval when the checkpoint can be piggybacked on other traffic.</summary>
    internal const long CheckpointIntervalMs = 1000;

    /// <summary>The checkpoint interval on an otherwise idle link.</summary>
    internal const long IdleCheckpointIntervalMs = 10_000;

    /// <summary>The number of messages that triggers a checkpoint before the interval has elapsed.</summary>
    internal const long MessagesPerCheckpoint = 10_000;

    private readonly OrderedDictionary<ulong, ReplicationCheckpoint> _checkpoints = [];
    private readonly HashSet<ulong> _unsaved = [];

    /// <summary>
    /// True while the checkpoints must stay in memory, because a stored one tells the next run that this node has been
    /// part of a flood.
    /// </summary>
    public bool AreProvisional { get; set; }

    /// <summary>Received checkpoints that are due to be written to the store.</summary>
    public IEnumerable<ReplicationCheckpoint> Unsaved => HasUnsaved ? _unsaved.Select(log => _checkpoints[log]) : [];

    public bool HasUnsaved => _unsaved.Count > 0 && !AreProvisional;

    /// <summary>
    /// The position from which a peer with a store can be sent every message. Memory may retain messages for slow
    /// readers after the local store has deleted them.
    /// </summary>
    public long First => Math.Min(storedLog.First, log.First);

    /// <summary>Where a copy of the log begins. Before <see cref="First"/>, it has only the kept messages.</summary>
    private long Oldest => Math.Min(storedLog.Oldest, log.First);

    /// <summary>
    /// How many of a peer's newest messages this node recognizes by their ids. Older ids may have left the
    /// deduplication window, and the messages are then cold.
    /// <para>The limit is half of the window, because peers announce at different rates.</para>
    /// </summary>
    private long AnnounceLimit =>
        settings.MessageId == MessageIdMode.Sequence ? long.MaxValue : settings.SeenMaxCount / 2;

    /// <summary>Restores the checkpoints loaded from the store at startup.</summary>
    public void Restore(IReadOnlyList<ReplicationCheckpoint> checkpoints)
    {
        foreach (var checkpoint in checkpoints) _checkpoints[checkpoint.Log] = checkpoint;
    }

    /// <summary>Records that the checkpoints have been written to the store.</summary>
    public void OnSaved(IReadOnlyList<ReplicationCheckpoint> checkpoints)
    {
        foreach (var checkpoint in checkpoints)
            if (_checkpoints.TryGetValue(checkpoint.Log, out var now) && now == checkpoint)
                _unsaved.Remove(checkpoint.Log);
    }

    /// <summary>
    /// Ensures that a node which has synced with another store has a checkpoint, because a peer with only keyed values
    /// sends none. A checkpoint at position 0 does not affect where replication resumes.
    /// </summary>
    public void RecordFirstSync(List<Peer> peers)
    {
        if (_checkpoints.Count > 0) return;
        if (peers.Find(static peer => peer is { LogId: not 0, InitialSync.IsDone: true }) is not { } synced) return;
        _checkpoints.Add(synced.LogId, new ReplicationCheckpoint(synced.LogId, Epoch: 0, Position: 0));
        _unsaved.Add(synced.LogId);
    }

    /// <summary>Starts the checkpoint exchange on a new link.</summary>
    /// <param name="peer">The remote node.</param>
    /// <param name="peerLog">The peer's log id; 0 unless both nodes have a store.</param>
    /// <param name="reportedDeleted">
    /// The number of messages deleted from the local log, as reported to the peer.
    /// </param>
    public void Begin(Peer peer, ulong peerLog, long reportedDeleted)
    {
        peer.SetRemoteLog(peerLog, AnnounceLimit, reportedDeleted);
        if (peer.LogId != 0) SendResumeRequest(peer);
        if (!peer.AwaitsCheckpoint) return;
        // The peer has not yet said where to resume. Start its cursor at the oldest available message, because a cursor
        // can only move forward.
        peer.Cursor.BeginAt(Oldest);
        peer.SkipCounts.BeginLink(); // messages evicted from memory can still be sent from the store
    }

    /// <summary>Returns how far this node has replicated a peer's log, as of that log's last checkpoint.</summary>
    public long PositionIn(ulong peerLog) => _checkpoints.GetValueOrDefault(peerLog).Position;

    /// <summary>
    /// Handles a peer's request to resume replication. The request contains the peer's last checkpoint in this node's
    /// log.
    /// </summary>
    public void OnResumeRequest(Peer peer, ReadOnlySpan<byte> bytes)
    {
        if (!peer.AwaitsCheckpoint || bytes.Length < WireReplicationCheckpoint.Size) return;
        var wire = WireReplicationCheckpoint.Read(bytes);
        // Clamp the peer's value to zero, because a negative one would make sending start beyond the end of the log.
        peer.OnCheckpoint(Math.Max(0, wire.DeduplicationDepth));
        var checkpoint = wire.Position > 0 ? storedLog.CommonPrefixEnd(wire.Epoch, wire.Position) : null;
        Start(peer, checkpoint <= log.Next ? checkpoint : null);
    }

    /// <summary>
    /// Sends the peer a new position to resume from, if more of the log has been sent to it and either enough time or
    /// enough messages have passed.
    /// </summary>
    public void SendIfDue(Peer peer)
    {
        if (peer.LogId == 0 || peer.AwaitsCheckpoint || !peer.Connected) return;
        var outbox = peer.Outbox;
        var position = Math.Min(peer.Cursor.Sent, storedLog.Durable);
        if (position <= outbox.CheckpointPosition
            || (shared.Now - outbox.CheckpointAt < CheckpointIntervalMs
                && position - outbox.CheckpointPosition < MessagesPerCheckpoint)) return;
        var mark = new WireReplicationCheckpoint(position, storedLog.EpochAt(position), 0)
            .ToBytes(WireReplicationCheckpoint.MarkSize);
        outbox.EnqueueControl(new LinkRecord(RecordType.Mark, null, mark), position,
            aloneAt: outbox.CheckpointAt + IdleCheckpointIntervalMs);
        (outbox.CheckpointPosition, outbox.CheckpointAt) = (position, shared.Now);
    }

    /// <summary>Records a peer's checkpoint. All messages before the checkpoint have been processed.</summary>
    public void OnCheckpoint(Peer peer, ReadOnlySpan<byte> bytes)
    {
        var wire = WireReplicationCheckpoint.Read(bytes);
        // Reinsert the entry so that it is evicted last.
        _checkpoints.Remove(peer.LogId);
        _checkpoints.Add(peer.LogId, new ReplicationCheckpoint(peer.LogId, wire.Epoch, wire.Position));
        _unsaved.Add(peer.LogId);
        if (_checkpoints.Count <= MaxLogs) return;
        _unsaved.Remove(_checkpoints.GetAt(0).Key);
        _checkpoints.RemoveAt(0);
    }

    /// <summary>
    /// Asks the peer to resume sending from the last checkpoint that this node has for the peer's log.
    /// </summary>
    private void SendResumeRequest(Peer peer)
    {
        var checkpoint = _checkpoints.GetValueOrDefault(peer.LogId);
        var history = peer.History;
        (history.StoredBacklog, history.LogEndAtStart) = (StoredBacklogOf(peer), log.Next);
        var place = new WireReplicationCheckpoint(checkpoint.Position, checkpoint.Epoch, AnnounceLimit)
            .ToBytes(WireReplicationCheckpoint.Size);
        byte[] body = [.. place, .. new ClockReading(storedLog.Ages.WallTicks, shared.UptimeMs).ToBytes()];
        peer.Outbox.EnqueueControl(new LinkRecord(RecordType.Place, null, body));
    }

    /// <summary>
    /// Returns how many positions follow the checkpoint, but had left the peer's memory at the handshake.
    /// </summary>
    private long StoredBacklogOf(Peer peer) =>
        peer.Link?.Node is { } info ? Math.Max(0, info.Dropped - Math.Max(info.Deleted, PositionIn(peer.LogId))) : 0;

    /// <summary>
    /// Starts sending the log from the peer's checkpoint, or from the beginning if the peer has none.
    /// </summary>
    private void Start(Peer peer, long? checkpoint)
    {
        var first = Math.Max(Oldest,
            log.Next - (checkpoint is null ? peer.CatchUpDepth : storedLog.SpanOf(peer.CatchUpDepth)));
        // Find the first message that the peer expects. Without a checkpoint, that is the log start that was last
        // reported to the peer. Messages deleted since then count as skipped.
        var due = peer.Outbox.LossesFrom = checkpoint ?? peer.DeletedAnnounced;
        // A peer without a checkpoint is new, so treat the whole existing log as history. Retention may delete some of
        // it before the peer reads it.
        peer.SkipCounts.SetHistoryEnd(historyEnd: checkpoint is null ? log.Next : 0);
        if (due < first) retention.Skip(peer, first - due, first);
        peer.Cursor.BeginAt(Math.Max(first, checkpoint ?? 0));
        if (checkpoint is { } position)
        {
            peer.Gaps.OnCheckpoint(position);
            // Read only ids from the store, which is cheaper than filtering out the few messages that the peer has.
            // Beyond its deduplication depth, keep the filter: the peer would request even the messages that it has.
            if (log.Next - peer.Cursor.Acked <= peer.DeduplicationDepth) peer.Outbox.StoreFilter = null;
        }
        peer.Outbox.CheckpointPosition = peer.Cursor.Acked;
    }
}

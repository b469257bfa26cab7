using System.Buffers.Binary;
using FloodActors.Ingest;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Tracks the initial sync: whether the node has everything that its peers had when their links came up.
/// </summary>
/// <remarks><para>Each end of a link sends a <c>CaughtUp</c> record after its history. The record is ordered with the
/// log, so processing it proves that the history has been ingested.</para>
/// <para>The node has caught up when every linked peer has sent its history and at least one of them had caught up
/// itself. Nodes that start together have no such peer; they have caught up once no old message has arrived for a
/// while. The state then holds, even when new peers link, until the node is isolated.</para></remarks>
internal sealed class InitialSyncTracker(
    PeerList peers, FloodLog log, KeyMap keys, StoreCopyTracker storeCopy, SharedNodeContext shared)
{
    /// <summary>
    /// The sync counts as complete when no old message has arrived for this long. This applies only when no
    /// <c>CaughtUp</c> record can confirm completion.
    /// </summary>
    internal const long QuietMs = 1000;

    /// <summary>
    /// The longest time after connecting for which received messages can count as part of the initial sync. The limit
    /// is needed because clocks may be wrong and not every message has an append time.
    /// </summary>
    internal const long MaxSyncMs = 30_000;

    /// <summary>The length of a <c>CaughtUp</c> record without <see cref="NewerLogs"/>.</summary>
    private const int BaseRecordSize = 1 + sizeof(long);

    private bool _hasCaughtUp;
    private long _checkedUpTo;
    private long _oldAt;

    /// <summary>True if the node has only part of a peer's stored log, and must wait for the rest.</summary>
    public bool HasPartialCopy { get; set; }

    /// <summary>
    /// The ids of the logs whose nodes worked after this node had left; empty once this node has their work. Peers are
    /// notified of a change.
    /// </summary>
    public IReadOnlyList<ulong> NewerLogs
    {
        get;
        set
        {
            field = value;
            ResendCaughtUp();
        }
    } = [];

    /// <summary>True if this node has its peers' history. Peers are notified when this becomes true.</summary>
    public bool HasCaughtUp
    {
        get => _hasCaughtUp;
        private set
        {
            if (_hasCaughtUp == value) return;
            _hasCaughtUp = value;
            // The earlier CaughtUp records said that this node had not caught up itself, so send new ones.
            if (value) ResendCaughtUp();
        }
    }

    /// <summary>
    /// The last value of <see cref="HasCaughtUp"/> before the node began to leave. A leaving node stops expecting
    /// peers, so its sync can end without their history.
    /// </summary>
    public bool HadCaughtUpBeforeLeave { get; private set; }

    /// <summary>
    /// Re-evaluates <see cref="HasCaughtUp"/> after a link or its sync state has changed, or time has passed.
    /// </summary>
    /// <param name="expectsPeers">True if other nodes are expected, so that an isolated node has not caught up.</param>
    /// <param name="needsCaughtUpPeer">True if the linked nodes may not be all that there are.</param>
    /// <param name="isStale">True if the node must wait for a newer store, whatever its links have supplied.</param>
    public void Check(bool expectsPeers, bool needsCaughtUpPeer = false, bool isStale = false)
    {
        shared.PendingWork &= ~PendingWork.CheckCaughtUp;
        var now = shared.Now;
        var (isLinked, areDone, hasOneCaughtUp, since) = (false, true, false, now);
        foreach (var peer in peers.All)
        {
            if (!IsLinkedNode(peer)) continue;
            isLinked = true;
            areDone &= peer.InitialSync.IsDone;
            hasOneCaughtUp |= peer.InitialSync.HadPeerCaughtUp && (peer.LogId != 0 || !storeCopy.ExpectsStore);
            needsCaughtUpPeer &= !peer.InitialSync.HadPeerCaughtUp;
            since = Math.Min(since, peer.InitialSync.Since);
            _oldAt = Math.Max(_oldAt, peer.InitialSync.OldKeyAt);
        }
        var lacksData = HasPartialCopy || isStale;
        if (!isLinked)
        {
            HasCaughtUp = !expectsPeers && !lacksData;
        }
        else if (!HasCaughtUp)
        {
            if (!areDone || HasIngestedHistory(now - since)) _oldAt = now;
            var isQuiet = now - since >= MaxSyncMs || now - Math.Max(since, _oldAt) >= QuietMs;
            HasCaughtUp = areDone && !lacksData && (hasOneCaughtUp || (isQuiet && !needsCaughtUpPeer));
        }
        _checkedUpTo = log.Next;
        if (shared.Phase != ShutdownPhase.Leaving) HadCaughtUpBeforeLeave = HasCaughtUp;
    }

    /// <summary>
    /// True if the node has caught up, and has also completed the sync with every peer that was linked at the given
    /// time.
    /// </summary>
    public bool HasCaughtUpWithPeersAt(long time) => HasCaughtUp && !peers.All.Exists(
        peer => IsLinkedNode(peer) && !peer.InitialSync.IsDone && peer.InitialSync.Since <= time);

    /// <summary>Starts the initial sync on a new link.</summary>
    public void Begin(Peer peer)
    {
        peer.InitialSync = new InitialSyncState(shared.Now) { KeysLost = keys.Lost };
        EnqueueCaughtUp(peer);
    }

    /// <summary>
    /// Makes a peer send its keyed values again, by reporting that this node has lost some. Returns false if the
    /// previous report is still unsent, because the peer would then see no change.
    /// </summary>
    public bool TryReportLostKeys(Peer peer)
    {
        if (peer.Outbox.IsQueued(RecordType.CaughtUp)) return false;
        peer.InitialSync.KeysLost = keys.Lost;
        EnqueueCaughtUp(peer);
        return true;
    }

    /// <summary>Handles a peer's <see cref="RecordType.CaughtUp"/> record.</summary>
    public void OnCaughtUp(Peer peer, ReadOnlySpan<byte> body)
    {
        var newer = new ulong[Math.Max(0, body.Length - BaseRecordSize) / sizeof(ulong)];
        for (var i = 0; i < newer.Length; i++)
            newer[i] = BinaryPrimitives.ReadUInt64BigEndian(body[(BaseRecordSize + (i * sizeof(ulong)))..]);
        peer.InitialSync.NewerLogs = newer;
        OnDone(peer, hadPeerCaughtUp: body is [not 0, ..]);
    }

    /// <summary>Records that the peer has finished sending the messages that it had when the link came up.</summary>
    public void OnDone(Peer peer, bool hadPeerCaughtUp)
    {
        var state = peer.InitialSync;
        state.HadPeerCaughtUp |= hadPeerCaughtUp;
        shared.PendingWork |= PendingWork.CheckCaughtUp;
        storeCopy.OnHistorySent(peer);
        if (state.IsDone) return;
        state.IsDone = true;
        keys.OnPeerDroppedTombstones(peer.Link?.Node?.DroppedTombstoneVersion ?? 0);
        shared.Events.Raise(new PeerCaughtUp(peer.Id), log.End);
    }

    /// <summary>Completes the sync by timeout for streams and probes, which send no <c>CaughtUp</c> record.</summary>
    public void Tick()
    {
        var now = shared.Now;
        foreach (var peer in peers.All)
        {
            var state = peer.InitialSync;
            if (!peer.Connected || state.IsDone || peer.Capabilities.Has(LinkFeatures.CaughtUp)) continue;
            var isQuiet = now - state.HistoryAt >= QuietMs && peer.Inbox.Length == 0;
            if (isQuiet || now - state.Since >= MaxSyncMs) OnDone(peer, hadPeerCaughtUp: true);
        }
    }

    /// <summary>
    /// True if a message ingested since the last check may be older than the links. A message appended by a linked peer
    /// is new, because that peer has already sent its history. Any other message is judged by its append time, and
    /// counts as old if it has none.
    /// </summary>
    private bool HasIngestedHistory(long linkedForMs)
    {
        for (var position = Math.Max(_checkedUpTo, log.First); position < log.Next; position++)
        {
            var message = log[position];
            if (message.IsOwn || peers.All.Exists(
                peer => peer.Incarnation == message.Author.Incarnation && IsLinkedNode(peer))) continue;
            if (message.Header is null || MessageHeader.AppendedAt(message.Header) is not { } appended
                || message.ReceivedTicks - appended > linkedForMs * TimeSpan.TicksPerMillisecond) return true;
        }
        return false;
    }

    private void ResendCaughtUp()
    {
        foreach (var peer in peers.All)
            if (peer.Connected) EnqueueCaughtUp(peer);
    }

    /// <summary>
    /// Queues the <c>CaughtUp</c> record that ends the initial sync. It is sent after all current log entries and keyed
    /// values.
    /// </summary>
    private void EnqueueCaughtUp(Peer peer)
    {
        var body = new byte[BaseRecordSize + (NewerLogs.Count * sizeof(ulong))];
        body[0] = (byte)(HasCaughtUp ? 1 : 0);
        BinaryPrimitives.WriteInt64BigEndian(body.AsSpan(1), peer.InitialSync.KeysLost);
        for (var i = 0; i < NewerLogs.Count; i++)
            BinaryPrimitives.WriteUInt64BigEndian(body.AsSpan(BaseRecordSize + (i * sizeof(ulong))), NewerLogs[i]);
        peer.Outbox.EnqueueControl(new LinkRecord(RecordType.CaughtUp, null, body), log.Next, keys.Changes);
    }

    /// <summary>
    /// True if the peer is a node with an open link. External streams are excluded, because they have no earlier
    /// messages to sync.
    /// </summary>
    private static bool IsLinkedNode(Peer peer) => peer is { Link.IsUp: true, IsStream: false };
}

using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>
/// Decides in which order a node with a store copies its peers' logs, and when the copy is complete.
/// </summary>
/// <remarks>
/// All logs end with the newest messages, but a log begins later if its node has no store, joined late or has deleted
/// messages. A link therefore waits while a longer log supplies the older messages. The logs are compared by length,
/// because message numbers do not order the runs of a publisher that has restarted.
/// </remarks>
internal sealed class StoreCopyTracker(PeerList peers, FloodLog log, SharedNodeContext shared)
{
    private bool _hasCopy;

    /// <summary>Raised when a peer has sent a whole log.</summary>
    public event Action? Completed;

    /// <summary>True until a run with this store has copied a log and completed its initial sync.</summary>
    public bool IsNewStore { get; private set; } = true;

    /// <summary>True while a new store has a dial that has neither led to a link nor failed.</summary>
    public bool IsDialling { get; set; }

    /// <summary>
    /// True while a new replica with a store has not synced. A link to another store may be coming up.
    /// </summary>
    public bool ExpectsStore { get; set; }

    /// <summary>The peer whose log a new store has begun to copy, until the copy has ended.</summary>
    public Peer? Source { get; private set; }

    /// <summary>True while a new store has only part of a log, and may therefore lack unfinished jobs.</summary>
    public bool IsIncomplete => Source is not null;

    /// <summary>A peer whose stored log is being copied, or null.</summary>
    public Peer? Sender => peers.All.Find(static peer => peer.IsSendingStoredLog);

    /// <summary>True while a peer's stored log is being copied, and that peer keeps offering messages.</summary>
    public bool IsCopying => peers.All.Exists(peer => peer.IsSendingStoredLog && IsRecent(peer.InitialSync.HistoryAt));

    /// <summary>
    /// The end of the log, if the node also has the keyed values of the stores that it has copied from; otherwise 0.
    /// </summary>
    public long SyncedLogEnd =>
        IsIncomplete || peers.All.Exists(peer => peer is { Connected: true, LogId: not 0, InitialSync.IsDone: false })
            ? 0 : log.Next;

    /// <param name="hasStoredPeers">True if an earlier run with this store has completed a sync.</param>
    /// <param name="hasCaughtUp">True if the initial sync is complete, which may be without any other store.</param>
    public void Update(bool hasStoredPeers, bool hasCaughtUp)
    {
        if (hasStoredPeers || (hasCaughtUp && _hasCopy)) IsNewStore = false;
        if (IsNewStore && !_hasCopy && !hasCaughtUp) Source ??= Sender;
    }

    /// <summary>Handles the end of a peer's history. The peer repeats it when its own sync is complete.</summary>
    public void OnHistorySent(Peer peer)
    {
        if (peer.LogId == 0) return;
        // A peer that has not caught up may still be copying, and has then sent only the beginning of the log.
        var isWhole = peer.InitialSync.HadPeerCaughtUp;
        // Even a partial log ends the copy from Source, or two new stores would wait for each other.
        if (isWhole || peer.LogId == Source?.LogId) (Source, _hasCopy) = (null, true);
        if (isWhole) Completed?.Invoke();
    }

    /// <summary>True if a link's next message must wait for older messages from another store.</summary>
    /// <param name="entry">The message.</param>
    /// <param name="from">The link's peer, which is still sending its history.</param>
    /// <param name="runEnd">The last number that the node has of the message's origin, or 0.</param>
    public bool MustWait(in ReceivedRecord entry, Peer from, long runEnd)
    {
        var (now, history, skipsNumbers) = (shared.Now, from.History, entry.Number > runEnd + 1);
        var linkedMs = now - from.InitialSync.Since;
        if (from.LogId == 0) return skipsNumbers && (IsCopying || (ExpectsStore && linkedMs < GapDetector.SettleMs));
        history.MessageReadyAt = now;
        if (!IsNewStore || (!skipsNumbers && entry.PublishedAtMs(shared.UptimeMs) >= 0)) return false;
        if (IsLongerLogBehind(from, leavesGap: skipsNumbers && runEnd > 0))
        {
            history.HeldAt = now;
            return true;
        }
        // A message from a peer that lacks old messages waits for a limited time. Another peer may have the older
        // messages, but may not be linked yet, or may have just lost its link.
        var waitedMs = Math.Min(linkedMs, skipsNumbers ? now - history.HeldAt : linkedMs);
        return history.LacksOldMessages && !_hasCopy
            && waitedMs < (IsDialling ? GapDetector.MaxHistoryWaitMs : GapDetector.SettleMs);
    }

    /// <summary>
    /// True if a longer log is making progress, and either has not reached the start of the peer's log, or may fill a
    /// gap in it. Only a strictly longer log counts, so two links never wait for each other.
    /// </summary>
    private bool IsLongerLogBehind(Peer peer, bool leavesGap)
    {
        foreach (var other in peers.All)
        {
            var surplus = other.History.StoredBacklog - peer.History.StoredBacklog;
            if (other.IsSendingStoredLog && surplus > 0 && !IsOvertakenByRetention(other)
                && IsRecent(Math.Max(other.InitialSync.HistoryAt, other.History.MessageReadyAt))
                && (leavesGap || log.Next - other.History.LogEndAtStart < surplus)) return true;
        }
        return false;
    }

    /// <summary>
    /// True if the peer deletes its log faster than this node copies it. Other links must not wait for that log,
    /// because their peers would delete the same messages meanwhile. The first seconds do not count, because even a
    /// fast copy begins with the messages that are deleted next.
    /// </summary>
    private static bool IsOvertakenByRetention(Peer peer) =>
        peer.History.GoneAt - peer.InitialSync.Since >= GapDetector.MaxHistoryWaitMs;

    private bool IsRecent(long time) => shared.Now - time < GapDetector.MaxHistoryWaitMs;
}

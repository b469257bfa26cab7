using FloodActors.Core;
using FloodActors.Peers;

namespace FloodActors.Durability;

/// <summary>
/// Decides when messages that arrived as <see cref="MessageAge.IsCold"/> are offered to a peer that deduplicates by id
/// alone. The marks on a copy from an earlier release are estimates, and can cover the newest messages. Once the copy
/// is complete, the local log shows which messages are recent. A peer then gets its usual history, if its own log is
/// too short for it to have forgotten an id.
/// </summary>
internal sealed class ColdHistoryPolicy(FloodSettings settings, FloodState state)
{
    // The syncs that bring cold messages, by the peer's log id. An interrupted one stays until any of them completes.
    private readonly Dictionary<ulong, (InitialSyncState Sync, bool HasMarks)> _copies = [];
    private long _copiedEnd; // the end of the log after the last complete copy

    public void OnConnected(Peer peer)
    {
        UpdateCopies();
        if (_copies.Count == 0 && HasShortLog(peer)) peer.History.ColdOfferEnd = peer.Cursor.OfferEnd;
        if (peer.History.StoredBacklog > peer.DeduplicationDepth || _copies.ContainsKey(peer.LogId))
            _copies[peer.LogId] = (peer.InitialSync, peer.CopiesWholeLog);
    }

    /// <summary>Offers the recent history that was withheld from the peers that were linked during a copy.</summary>
    public void Tick()
    {
        UpdateCopies();
        if (_copies.Count > 0) return;
        foreach (var peer in state.Peers)
        {
            var history = peer.History;
            if (history.Withheld is not var (first, end)) continue;
            history.Withheld = null;
            var depth = peer.LogId == 0 ? settings.Capacity : peer.DeduplicationDepth;
            var from = Math.Max(first, Math.Max(_copiedEnd - depth, state.Log.Next - peer.DeduplicationDepth));
            if (from >= Math.Min(end, _copiedEnd) || !HasShortLog(peer)) continue;
            (history.OfferAgainFrom, history.ColdOfferEnd) = (from, _copiedEnd);
        }
    }

    private static bool HasShortLog(Peer peer) => peer.Link?.Node?.Dropped < peer.DeduplicationDepth;

    private void UpdateCopies()
    {
        if (_copies.Count == 0 || !_copies.Values.Any(copy => copy.Sync.IsDone)) return;

        // A store that was itself still copying has supplied only the beginning of the log.
        if (_copies.Values.Any(copy => copy.Sync.IsDone && (copy.Sync.HadPeerCaughtUp || !copy.HasMarks)))
            _copiedEnd = state.Log.Next;
        _copies.Clear();
    }
}

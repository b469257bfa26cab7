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
    // The initial syncs that may complete a copy. An entry leaves when its sync or its link ends.
    private readonly List<(Peer Peer, InitialSyncState Sync, bool IsEarlierRelease)> _syncs = [];

    public void OnConnected(Peer peer)
    {
        Update();
        peer.History.HasShortLog = peer.Link?.Node?.Dropped < peer.DeduplicationDepth;
        if (peer.CopiesWholeLog || (peer.LogId != 0 && !peer.History.HasShortLog))
            _syncs.Add((peer, peer.InitialSync, !peer.CopiesWholeLog));
    }

    /// <summary>When a copy is complete, offers the recent history that was withheld while it ran.</summary>
    public void Update()
    {
        // A store that was itself still copying has supplied only the beginning of the log.
        var isComplete = _syncs.Exists(one => one.Sync.IsDone && (one.IsEarlierRelease || one.Sync.HadPeerCaughtUp));
        _syncs.RemoveAll(one => one.Sync.IsDone || !one.Peer.Connected || one.Peer.InitialSync != one.Sync);
        if (!isComplete || state.StoredLog.Summary is not { RecentFrom: long.MaxValue } summary) return;
        summary.OnCopyComplete(state.Log.Next, settings.SeenMaxCount / 2);
        foreach (var peer in state.Peers)
        {
            if (peer.History is not { HasShortLog: true, Withheld: var (first, end) } history) continue;
            var depth = peer.LogId == 0 ? settings.Capacity : peer.DeduplicationDepth;
            var from = Math.Max(first, Math.Max(summary.RecentFrom, state.Log.Next - depth));
            if (from < end) history.OfferAgainFrom = from;
            history.Withheld = null;
        }
    }
}

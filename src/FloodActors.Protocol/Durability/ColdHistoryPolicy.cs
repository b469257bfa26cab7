using FloodActors.Core;
using FloodActors.Peers;

namespace FloodActors.Durability;

/// <summary>
/// Decides when messages that arrived as <see cref="MessageAge.IsCold"/> are offered to a peer without a store, which
/// deduplicates by id alone. The marks can cover the newest messages, because stores keep and pass on the marks that
/// earlier builds only estimated. Once a copy is complete, the local log shows which messages are recent. A peer then
/// gets its usual history, if its own log is too short for it to have forgotten an id.
/// </summary>
internal sealed class ColdHistoryPolicy(FloodSettings settings, FloodState state)
{
    private bool _isCopyComplete;

    public void OnConnected(Peer peer)
    {
        Update();
        peer.History.HasShortLog = peer.Link?.Node?.Dropped < peer.DeduplicationDepth;
    }

    /// <summary>Notes a complete copy for the next <see cref="Update"/>.</summary>
    public void OnCopyCompleted() => _isCopyComplete = true;

    /// <summary>When a copy is complete, offers the recent history that was withheld while it ran.</summary>
    public void Update()
    {
        if (!_isCopyComplete) return;
        _isCopyComplete = false;
        if (state.StoredLog.Summary is not { RecentFrom: long.MaxValue } summary) return;
        summary.OnCopyComplete(state.Log.Next, settings.SeenMaxCount / 2);
        foreach (var peer in state.Peers)
        {
            if (peer.History is not { HasShortLog: true, Withheld: var (first, end) } history) continue;
            var from = Math.Max(first, Math.Max(summary.RecentFrom, state.Log.Next - settings.Capacity));
            if (from < end) history.OfferAgainFrom = from;
            history.Withheld = null;
        }
    }
}

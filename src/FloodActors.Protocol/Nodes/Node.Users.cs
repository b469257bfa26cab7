using FloodActors.Log;

namespace FloodActors.Nodes;

/// <content>The calls that users make through <c>Flood</c>.</content>
internal sealed partial class Node
{
    /// <summary>Dials an address now, and again whenever the link is lost.</summary>
    public void Connect(string address, string? peerId, ICompletion<ConnectResult>? answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer)) return;
        Dialer.Connect(address, peerId, answer);
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <summary>
    /// Closes the link to a peer at both ends and stops dialling it. If the peer is already disconnected, the state
    /// kept for its return is deleted.
    /// </summary>
    /// <returns>True if there was a peer with this id, or at this address in any diallable form.</returns>
    public bool Disconnect(string id, string reason, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return false;
        var existed = LinkLifecycle.Disconnect(id, reason);
        RunPendingWork();
        return existed;
    }

    /// <summary>Completes when at least <paramref name="count"/> links are up.</summary>
    public void WhenConnected(int count, ICompletion<bool> answer, MonotonicAndWallTime at)
    {
        if (Begin(at, answer)) PendingCalls.WhenConnected(count, answer);
    }

    /// <summary>
    /// Records whether peer discovery has found other nodes. If it has, this node does not count as caught up while it
    /// has no link.
    /// </summary>
    public void ExpectPeers(bool areExpected, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        Expected.ExpectsPeers = areExpected;
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <inheritdoc cref="StaleStoreGuard.OnOutbox"/>
    public void OnOutbox(MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        Expected.StaleStore.OnOutbox();
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
    }

    /// <summary>
    /// Completes when this node has caught up and has finished the initial sync with every currently linked peer.
    /// </summary>
    public void WhenCaughtUp(ICompletion<bool> answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer)) return;
        PendingCalls.WhenCaughtUp(answer);
        RunPendingWork();
    }

    /// <summary>
    /// Completes when every currently linked peer has acknowledged the messages that are now in the log, or is known
    /// not to receive them.
    /// </summary>
    public void Flush(ICompletion<FlushResult> answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer)) return;
        PendingCalls.Flush(answer);
        // Send the message id announcements and keyed values that are normally delayed, so that peers can acknowledge
        // them sooner.
        State.AnnounceAll();
        State.ExpediteKeys();
        RunPendingWork();
        if (IsPending(PendingWork.CompleteFlushes)) _context.Links.RequestAcks();
    }

    /// <inheritdoc cref="Nodes.GracefulLeave"/>
    public void Leave(ICompletion<FlushResult> answer, MonotonicAndWallTime at)
    {
        if (!Begin(at, answer) || !GracefulLeave.Begin(answer)) return;
        Expected.StaleStore.OnLeaving(Expected.HasPartialOverlay, Expected.PeerStores.State);
        Expected.Directory?.Leave();
        RunPendingWork();
        _context.Links.RequestAcks();
        ContinueLeaving();
    }

    /// <summary>
    /// Discards the pending call that belongs to this completion object, because its caller has stopped waiting.
    /// </summary>
    public void Forget(object answer)
    {
        _idleUntil = 0;
        PendingCalls.RemoveCaller(answer);
        GracefulLeave.RemoveCaller(answer);
        Dialer.RemoveCaller(answer);
    }
}

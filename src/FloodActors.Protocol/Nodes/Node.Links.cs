using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <content>The calls of remote nodes, external streams and links.</content>
internal sealed partial class Node
{
    /// <summary>Handles another node's request for a link.</summary>
    public void OnHello(Hello hello, IHandshakeInitiator sender, MonotonicAndWallTime at)
    {
        if (Begin(at) && LinkLifecycle.OnHello(hello, sender)) RunPendingWork(OutboundDispatchCause.Link);
    }

    /// <summary>
    /// Handles a malformed handshake request. A refusal is sent back if the request's session id is readable.
    /// </summary>
    public void OnMalformed(MalformedLinkMessage malformed, IHandshakeInitiator sender, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        LinkLifecycle.OnMalformed(malformed, sender);
        RunPendingWork();
    }

    /// <summary>
    /// Adds an external stream of plain values as a peer. <paramref name="start"/> creates the link's driver, and
    /// receives the publisher identity (origin) to use for the stream's values.
    /// </summary>
    public void OpenStream(StreamPeer stream, Func<Link, Origin, ILinkDriver> start, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        LinkLifecycle.OpenStream(stream, start);
        RunPendingWork();
    }

    /// <summary>
    /// Raises the event for an external stream connection that was refused before it reached the node.
    /// </summary>
    public void ReportRefused(PeerRefused refused, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        _context.Raise(refused);
        RunPendingWork();
    }

    /// <summary>Handles a completed handshake. The link is opened or closed, immediately or later.</summary>
    public void OnReady(Link link, NodeHandshakeInfo peer, MonotonicAndWallTime at)
    {
        if (!Begin(at) || link.Phase != LinkPhase.Greeting) return;
        LinkLifecycle.OnReady(link, peer);
        RunPendingWork(OutboundDispatchCause.Link, link);
    }

    /// <summary>
    /// Records that a link is ready for another batch. The batch is sent as soon as there are records for the peer.
    /// </summary>
    public void OnDemand(Link link, LinkBatchDemand demand, MonotonicAndWallTime at)
    {
        if (link.Peer is not { } peer || !link.IsUp) return;
        Outbound.OnDemand(link, demand);
        peer.OnDemand(demand.Bytes, demand.Paths);
        OnAcked(link, demand.Acked, at);
    }

    /// <summary>Handles the peer's acknowledgement of all batches up to a number.</summary>
    public void OnAcked(Link link, long batch, MonotonicAndWallTime at)
    {
        if (!Begin(at) || link.Peer is not { } peer || !link.IsUp) return;
        if (IsPending(PendingWork.ProbeLinks) && link.Probes.OnAcked(batch))
        {
            peer.Rtt.OnAck(link.Probes, at.Now);
            Dialer.CompleteCallers(link);
        }
        var (needed, acked) = (State.Retention.NeededBy(peer), peer.Cursor.Acked);
        State.Acked(peer, batch);
        if (peer.Cursor.Acked > acked && !peer.IsStream) Flow.Delays.OnAcked(acked);
        Outbound.Dispatch(link);
        if (IsPending(PendingWork.Save)) WriteScheduler.Read();
        State.Retention.TrimAfter(peer, needed);
        if (Flow.Update() || AppendProcessor.AreHeld) RunPendingWork();
        else if (IsPending(PendingWork.CompleteFlushes)) PendingCalls.CompleteFlushes();
        ContinueLeaving();
    }

    /// <summary>Handles a batch from a link. The link's driver is notified when the batch has been processed.</summary>
    public void OnBatch(Link link, ReceivedBatch batch, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        // Inspect the batch before processing it, because another link may reuse the batch object afterwards.
        var isProbe = FloodState.IsProbe(batch);
        Inbound.OnBatch(link, batch);
        // A probe (a no-op record that tests the link) gives the node nothing new to send, unless processing it
        // released messages that were held back.
        if (!isProbe || IsPending(PendingWork.Immediate)) RunPendingWork(OutboundDispatchCause.Link, link);
    }

    /// <summary>Handles a dial that has gone unanswered for a while.</summary>
    public void OnDialUnanswered(Link link, MonotonicAndWallTime at)
    {
        if (Begin(at) && Dialer.OnDialUnanswered(link)) RunPendingWork();
    }

    /// <summary>
    /// Reports that a value from an external stream cannot be added to the log, or that a message cannot be written to
    /// that stream.
    /// </summary>
    public void OnFault(Link link, in MessageId message, bool wasIncoming, string reason, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        Inbound.OnFault(link, message, wasIncoming, reason);
        RunPendingWork();
    }

    /// <summary>Handles the end of a link as reported by the peer or the link's driver.</summary>
    public void OnEnded(Link link, LinkEnd cause, string reason, MonotonicAndWallTime at)
    {
        if (Begin(at)) LinkLifecycle.OnEnded(link, new LinkCloseReason(cause, reason));
    }

    /// <summary>
    /// Removes a link after its driver has stopped for any reason. A link's driver makes no further calls after this
    /// one.
    /// </summary>
    public void OnGone(Link link, MonotonicAndWallTime at)
    {
        if (!Begin(at) || !LinkLifecycle.OnGone(link)) return;
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
        ContinueLeaving();
    }
}

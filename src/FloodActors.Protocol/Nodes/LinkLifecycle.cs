using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>Accepts or refuses links (connections to peers), and handles their start and end.</summary>
/// <remarks>
/// A link ends exactly once, with a <see cref="LinkCloseReason"/>: either this node closes it, or its driver reports
/// the end. The link is removed later, when the driver has stopped. The peer is disconnected between those two points,
/// at the latest on removal.
/// </remarks>
internal sealed class LinkLifecycle(
    NodeServices node, Dialer dialer, PendingApiCalls pendingCalls, GracefulLeave gracefulLeave)
{
    private readonly LinkAdmissionPolicy _admission = new(node.Self, node.Settings, node.Links, dialer);
    private readonly LinkRefusalLogFilter _refusalFilter = new();
    private readonly RecentlyEndedLinkSessions _ended = new();
    private readonly LinkFlapLimiter _flapLimiter = new();

    /// <summary>
    /// Handles a remote node's request for a link. Returns false if the request is a repeat, or is ignored until the
    /// remote node retries.
    /// </summary>
    public bool OnHello(Hello hello, IHandshakeInitiator sender)
    {
        foreach (var known in node.Links.All)
        {
            if (known.IsDialled ? known.Session != hello.Session : known.HelloSession != hello.Session) continue;
            if (known.IsDialled)
                Refuse(hello, sender, new LinkCloseReason(LinkEnd.Self, $"{node.Name} dialled itself"));
            else known.Driver.ResendWelcome();
            return false;
        }
        if (_ended.TryFind(hello.Session, out var again))
        {
            if (again.Cause == LinkEnd.Timeout)
            {
                // The remote node is still repeating its Hello after the handshake timed out, so this node's Welcome
                // reply is not reaching it.
                var why =
                    $"it keeps dialling, but does not receive the replies that {node.Name} sends to "
                        + $"{hello.Node.Address}";
                ReportRefusal(hello.Node.NodeName, sender.Path, new LinkCloseReason(again.Cause, why));
            }
            Refuse(hello, sender, again);
            return false;
        }
        if (CheckHello(hello, sender, out var address, out var mustWait) is { } objection)
        {
            _ended.Add(hello.Session, objection);
            if (objection.IsRefusal) ReportRefusal(hello.Node.NodeName, sender.Path, objection);
            Refuse(hello, sender, objection);
            return true;
        }
        if (mustWait) return false;
        node.Links.Accept(hello, sender, address!, node.At.Now);
        dialer.OnHello(address!, hello.Node.Incarnation);
        return true;
    }

    /// <summary>
    /// Handles a malformed handshake request. A refusal is sent back if the request's session id is readable.
    /// </summary>
    public void OnMalformed(MalformedLinkMessage malformed, IHandshakeInitiator sender)
    {
        var objection = new LinkCloseReason(LinkEnd.ProtocolError, malformed.Reason);
        ReportRefusal("", sender.Path, objection);
        if (malformed.Session != 0) sender.Refuse(new Refused(malformed.Session, objection.Cause, objection.Reason));
    }

    /// <summary>
    /// Adds a stream peer: an external stream that exchanges plain values with this node instead of using the link
    /// protocol.
    /// </summary>
    public void OpenStream(StreamPeer stream, Func<Link, Origin, ILinkDriver> start)
    {
        // An external stream has no incarnation (an id for one run of a process), so it gets a random one. A stream
        // that reconnects under the same id is therefore treated as restarted. This node knows that the stream has a
        // message only if the stream sent that message.
        var self = node.Self;
        var info = new NodeHandshakeInfo(stream.Id, stream.Address, node.Driver.Random(), self.IdMode)
        {
            Window = node.Settings.Window,
            MaxFrame = self.MaxFrame,
            MaxMessageSize = int.MaxValue,
            PeerTimeoutMs = self.PeerTimeoutMs,
        };
        var link = new ExternalStreamLink(stream) { Session = node.Driver.Random(), Node = info };
        var admissionDecision = node.IsLeaving
            ? LinkAdmissionDecision.Reject(LinkEnd.Leaving, node.LeavingReason) : _admission.OnStream(stream.Id);
        node.Links.Add(link, made => start(made, new Origin(self.Incarnation, node.Name, stream.Id)));
        if (admissionDecision.Refuse is { } refusal)
        {
            if (!stream.TellsRefusal) node.Raise(new PeerRefused(stream.Id, refusal.Reason, refusal.Cause));
            LinkTable.End(link, refusal.Cause, refusal.Reason);
        }
        else
        {
            Open(link, stream.Id);
        }
    }

    /// <summary>Handles a completed handshake.</summary>
    public void OnReady(Link link, NodeHandshakeInfo peer)
    {
        if (link.IsDialled) link.HeardAt = node.At.Now;
        link.Node = peer;
        if (dialer.Expected.CheckIdentity(link) is { } refusal) LinkTable.End(link, refusal.Cause, refusal.Reason);
        else TryOpen(link);
    }

    /// <summary>
    /// Closes the links to a peer at both ends and stops dialling it. If the peer is already disconnected, the state
    /// kept for its return is deleted.
    /// </summary>
    /// <returns>True if the peer existed.</returns>
    public bool Disconnect(string id, string reason)
    {
        FloodAddress.TryResolve(id, node.Address, out var address, out _);
        var existed = false;
        foreach (var link in node.Links.All)
        {
            if (link.HasEnded) continue;
            var isAtAddress = address is not null && address.Equals(link.Address);
            if (!isAtAddress && link.Peer?.Id != id && link.Target?.IsNamed(id, address) != true) continue;
            existed = true;
            dialer.Remove(target => target.IsReachedBy(link), reason);
            LinkTable.End(link, LinkEnd.Disconnected, reason);
        }
        List<string?> names = [id];
        foreach (var target in dialer.Targets)
            if (target.IsNamed(id, address)) names.Add(target.Id ?? target.LinkedAs);
        existed |= dialer.Remove(target => target.IsNamed(id, address), reason) > 0;
        foreach (var disconnected in node.State.Peers.Where(peer => !peer.Connected
            && names.Contains(peer.Id)).ToList())
        {
            existed = true;
            node.State.Forget(disconnected);
        }
        return existed;
    }

    /// <summary>Closes the links of peers that have lagged under <c>on-lag = disconnect</c>.</summary>
    public void EndLagging()
    {
        foreach (var link in node.Links.All)
        {
            if (!link.IsUp || !link.Peer!.MustDisconnect) continue;
            LinkTable.End(
                link, LinkEnd.Lagged, "it fell behind by more than flood.max-lag, and flood.on-lag is disconnect");
        }
    }

    /// <summary>Handles the end of a link as reported by the peer or the link's driver.</summary>
    public void OnEnded(Link link, LinkCloseReason end)
    {
        if (link.HasEnded) return;
        var wasUp = link.IsUp;
        link.MarkEnding(end with { WasNotified = true });
        if (wasUp && link.HasPeerLeft) dialer.Expected.OnPeer(link);
        // A request is trusted on an outbound link, or on an inbound link that was up, because the peer's address is
        // then verified.
        if (end.Cause == LinkEnd.Disconnected && (wasUp || link.IsDialled))
            dialer.OnDisconnectRequested(link, end.Reason);
    }

    /// <summary>Removes a link whose driver has stopped. Returns false if the link was unknown.</summary>
    public bool OnGone(Link link)
    {
        if (!node.Links.Remove(link)) return false;
        if (!link.HasEnded)
            link.MarkEnding(new LinkCloseReason(LinkEnd.Failure, "the link's actor failed; see the log for its error"));
        link.MarkGone();
        if (link.HelloSession != 0) _ended.Add(link.HelloSession, link.End);
        DisconnectPeer(link);
        if (link is { WasUp: true, End.Cause: LinkEnd.Leaving }) dialer.OnLeft(link);
        if (link.Target is { } target) dialer.OnGone(target, link);
        // Report that an inbound link was refused, unless its handshake timed out: the remote node has then most likely
        // stopped dialling. If it is still dialling, OnHello reports the problem.
        else if (!link.WasUp && link is not ExternalStreamLink && link.End.IsRefusal
            && link.End.Cause != LinkEnd.Timeout)
            ReportRefusal(link.Node!.NodeName, link.Where, link.End);
        foreach (var held in node.Links.All.Where(l => l.Phase == LinkPhase.Held).ToList()) TryOpen(held);
        return true;
    }

    /// <summary>
    /// Returns the reason to refuse a remote node's request for a link, or null if the request is accepted or must
    /// wait.
    /// </summary>
    private LinkCloseReason? CheckHello(
        Hello hello, IHandshakeInitiator sender, out FloodAddress? address, out bool mustWait)
    {
        (address, mustWait) = (null, false);
        if (node.IsLeaving) return new LinkCloseReason(LinkEnd.Leaving, node.LeavingReason);
        if (hello.ProtocolVersion != LinkMessage.Version)
        {
            return new LinkCloseReason(
                LinkEnd.Version,
                $"{node.Name} uses version {LinkMessage.Version} of the link protocol, "
                + $"the dialler version {hello.ProtocolVersion}: run the same FloodActors version on both");
        }
        if (!FloodAddress.TryParse(hello.Node.Address, node.Address.Path, out address) || !IsFrom(address, sender))
        {
            return new LinkCloseReason(
                LinkEnd.ProtocolError, $"a hello from {sender.Path} claims to be from {hello.Node.Address}");
        }
        if (address.Host.Length > 0 && !_flapLimiter.IsAllowed(address.SystemText, node.At.Now))
        {
            return new LinkCloseReason(
                LinkEnd.TooManyPeers,
                $"{LinkFlapLimiter.Burst} links from {address.SystemText} have connected to {node.Name} within a "
                    + $"short time: it may reconnect in a second");
        }
        var admissionDecision = _admission.OnHello(hello, address);
        mustWait = admissionDecision.Hold;
        return admissionDecision.Refuse;
    }

    /// <summary>
    /// True if the sender is the flood actor at the given address or one of its child actors. The address that a
    /// handshake message claims is not trusted by itself.
    /// </summary>
    private bool IsFrom(FloodAddress address, IHandshakeInitiator sender) =>
        FloodAddress.TryParse(sender.Path, node.Address.Path, out var path)
        && (path.Equals(address) || address.Equals(path.Parent));

    private static void Refuse(Hello hello, IHandshakeInitiator sender, LinkCloseReason objection) =>
        sender.Refuse(new Refused(hello.Session, objection.Cause, objection.Reason));

    private void TryOpen(Link link)
    {
        var peerId = _admission.IdOf(link.Node!, link.Address!, link.Target);
        var admissionDecision = _admission.OnReady(link, peerId);
        if (admissionDecision.Hold)
        {
            link.Hold();
            return;
        }
        if (admissionDecision.Refuse is { } refusal)
        {
            if (refusal.Cause == LinkEnd.Duplicate && link.Target is { } target)
                target.ServedBy = link.Node!.Incarnation;
            LinkTable.End(link, refusal.Cause, refusal.Reason);
            return;
        }
        if (admissionDecision.Replaces is { } old)
        {
            if (old.Target is { } served && admissionDecision.ReplaceCause == LinkEnd.Duplicate)
                served.ServedBy = link.Node!.Incarnation;
            LinkTable.End(old, admissionDecision.ReplaceCause, admissionDecision.ReplaceCause == LinkEnd.Restarted
                ? $"{link.Node!.NodeName} has restarted" : "replaced by a newer link to the same node");
            DisconnectPeer(old);
        }
        Open(link, peerId);
    }

    private void Open(Link link, string peerId)
    {
        var (state, settings, at, info) = (node.State, node.Settings, node.At, link.Node!);
        // First disconnect the peers of links that are closing. Otherwise an older link to the same peer could
        // disconnect it later, or those peers could use up the max-peers limit and leave no room for the new peer.
        foreach (var ending in node.Links.All)
            if (ending.HasEnded
                && (ending.Peer?.Id == peerId || state.Peers.Count >= settings.MaxPeers)) DisconnectPeer(ending);
        var peer = ConnectPeer(link, peerId);
        link.Up(peer, at);
        dialer.Expected.OnPeer(link);
        peer.ApplyHandshake(node.Self.Capabilities.SharedWith(info.Capabilities), info.MaxMessageSize);
        state.Routes.OnLinkUp(peer);
        state.CatchUpRequests.Begin(peer);
        gracefulLeave.OnConnected(peer);
        if (state.StoredLog.HasStore)
        {
            state.StoredLog.Ages.Tick(at, state.Log.Next); // the resume request states the time
            node.Durability.Begin(peer, info.Log, link.IsDialled ? info.DeletedEcho : link.DeletedAnnounced);
        }
        if (settings.Validator is not null)
            (peer.ValidationFailures ??= new ValidationFailureCounts()).BeginLink(at.WallTicks);
        if (!link.IsDialled && link.Address is { Host.Length: > 0 } where)
            _flapLimiter.OnLinkUp(where.SystemText, at.Now);
        // Work out how many of the peer's messages are no longer obtainable. A peer with a store can still supply the
        // messages that it has evicted from memory.
        var dropped = peer.LogId == 0
            ? info.Dropped : Math.Max(0, info.Deleted - node.Durability.Checkpoints.PositionIn(peer.LogId));
        node.Raise(new PeerConnected(peerId, link.Where, link.IsDialled, dropped)
        {
            HistoryLost = peer.SkipCounts.DroppedDuringHandshake,
        });
        link.Driver.Open();
        link.Target?.OnUp(peerId);
        dialer.CompleteCallers(link);
        pendingCalls.CompleteConditions();
        bool WaitsForThisLink(Link held) => held.Phase == LinkPhase.Held && link.IsTo(held.Node!, held.Address!);
        foreach (var held in node.Links.All.Where(WaitsForThisLink).ToList()) TryOpen(held);
    }

    /// <summary>
    /// Attaches a link to its peer's state, which is created for a new peer and reused for one that reconnects.
    /// </summary>
    private Peer ConnectPeer(Link link, string id)
    {
        var (state, info) = (node.State, link.Node!);
        if (link is ExternalStreamLink { Stream: var stream })
            return state.ConnectStream(id, info.Incarnation, stream, link);
        var peer = state.Connect(
            id, info.Incarnation, link.IsDialled ? info.DroppedEcho : link.DroppedAnnounced, link);
        peer.Cursor.InFlight.Limit = InFlightBatches.LimitOf(Math.Min(node.Settings.Window, info.Window));
        return peer;
    }

    /// <summary>
    /// Disconnects a link's peer. This takes effect once, at the latest when the link's driver has stopped.
    /// </summary>
    private void DisconnectPeer(Link link)
    {
        if (link.Peer is not { } peer) return;
        link.Demand = null;
        dialer.Expected.PeerStores.OnDisconnected(peer, link.HasPeerLeft);
        dialer.Expected.StaleStore.OnDisconnected(link, dialer.Expected.PeerStores.State);
        pendingCalls.OnDisconnected(peer, link.HasPeerLeft);
        gracefulLeave.OnDisconnected(peer, link.HasPeerLeft);
        var keepCursor = link.IsPeerExpectedBack && link.End.Cause is not (LinkEnd.Disconnected or LinkEnd.Leaving);
        if (link.End.Cause is LinkEnd.Disconnected or LinkEnd.Leaving) node.State.MarkSentAsReplicated(peer);
        var isNotMissed = link.HasPeerLeft || gracefulLeave.HasAckedAll(peer);
        node.State.Disconnect(peer, keepCursor, node.At.Now, isNotMissed);
        if (link.HasPeerLeft) node.State.Addressed.PeerLeft?.Invoke(peer.Incarnation);
        node.Raise(new PeerDisconnected(peer.Id, link.End.Reason, link.End.Cause) { HasLeft = link.HasPeerLeft });
    }

    /// <summary>Reports the refusal of an inbound link only once, however often the peer redials.</summary>
    private void ReportRefusal(string name, string address, LinkCloseReason refusal)
    {
        // Identify the sender by its actor system, because a sender could evade the log filter by changing its actor
        // name.
        var system = FloodAddress.TryParse(address, "/", out var parsed) ? parsed.SystemText : address;
        if (_refusalFilter.ShouldReport(system, refusal.Cause, node.At.Now))
            node.Raise(new PeerRefused(name.Length > 0 ? name : system, refusal.Reason, refusal.Cause));
    }
}

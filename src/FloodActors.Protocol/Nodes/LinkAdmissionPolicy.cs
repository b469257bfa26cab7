using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>The decision to admit, refuse or defer a link, and the existing link that it replaces, if any.</summary>
internal readonly record struct LinkAdmissionDecision(
    LinkCloseReason? Refuse, bool Hold, Link? Replaces, LinkEnd ReplaceCause)
{
    public static LinkAdmissionDecision Accept { get; } = new(null, false, null, default);

    public static LinkAdmissionDecision Wait { get; } = new(null, true, null, default);

    public static LinkAdmissionDecision Reject(LinkEnd cause, string reason) =>
        new(new LinkCloseReason(cause, reason), false, null, default);

    public static LinkAdmissionDecision Replace(Link old, LinkEnd cause) => new(null, false, old, cause);
}

/// <summary>
/// Decides which links may come up: exactly one between two nodes, none from a node to itself, and none between
/// incompatible nodes. The decisions have no side effects, and both ends reach the same result.
/// </summary>
internal sealed class LinkAdmissionPolicy(
    NodeHandshakeInfo self, FloodSettings settings, LinkTable links, Dialer dialer)
{
    /// <summary>
    /// Returns the id by which this node knows a peer: the id that the application gave when it dialled the peer, or
    /// else the peer's node name.
    /// </summary>
    public string IdOf(NodeHandshakeInfo peer, FloodAddress address, DialledAddress? dialled = null)
    {
        if (dialled?.Id is { } given) return given;
        foreach (var target in dialer.Targets)
            if (target.Id is not null && target.Address.Equals(address)) return target.Id;
        return peer.NodeName;
    }

    /// <summary>
    /// Decides whether to accept, refuse or defer a remote node's request for a link, before any state is created for
    /// the request.
    /// </summary>
    public LinkAdmissionDecision OnHello(Hello hello, FloodAddress address)
    {
        var peer = hello.Node;
        var peerId = IdOf(peer, address);
        if (CheckPeer(peer, peerId, address) is { } refusal) return refusal;
        var up = 0;
        foreach (var link in links.All)
        {
            if (!link.IsUp) continue;
            up++;
            // Refuse the request, because the link that this node dialled to the same peer is already up. A second link
            // would only be closed again.
            if (link.IsDialled && link.IsTo(peer, address))
                return LinkAdmissionDecision.Reject(
                    LinkEnd.Duplicate, $"{self.NodeName} is already linked to {peer.NodeName}");
            if (IsIdInUse(peerId, peer, address, link)) return RejectIdInUse(peerId, peer, link);
        }
        if (up >= settings.MaxPeers) return RejectTooManyPeers();
        var (pending, hasSameSystem) = CountPending(address);
        if (pending < settings.MaxPendingLinks) return LinkAdmissionDecision.Accept;
        // Too many handshakes are pending, as happens when nodes start together. Ignore the request rather than refuse
        // it: the remote node repeats it soon and is admitted then.
        return !hasSameSystem
            ? LinkAdmissionDecision.Wait
            : LinkAdmissionDecision.Reject(
                LinkEnd.TooManyPeers,
                $"{self.NodeName} already has {pending} pending links, including one from {address.SystemText} "
                + "(flood.max-pending-links)");
    }

    /// <summary>
    /// Counts inbound links that are not yet up, and reports whether one is from the same actor system.
    /// </summary>
    private (int Count, bool IsThere) CountPending(FloodAddress address)
    {
        var (count, hasSameSystem) = (0, false);
        foreach (var link in links.All)
        {
            if (!link.IsPending) continue;
            count++;
            hasSameSystem |= link.Address?.SystemText == address.SystemText;
        }
        return (count, hasSameSystem);
    }

    /// <summary>
    /// Decides whether to accept an external stream of plain values as a peer. A stream has no handshake that could
    /// resolve a conflict, so it is refused if its id is in use.
    /// </summary>
    public LinkAdmissionDecision OnStream(string id)
    {
        if (settings.MessageId == MessageIdMode.Sequence)
        {
            return LinkAdmissionDecision.Reject(
                LinkEnd.MessageIdMode,
                $"{self.NodeName} identifies messages by sequence, but a stream of values carries no ids, so "
                + "its own messages would return as new messages indefinitely; set flood.message-id = content");
        }
        var up = 0;
        foreach (var link in links.All)
        {
            if (!link.IsUp) continue;
            up++;
            if (link.Peer!.Id == id)
                return LinkAdmissionDecision.Reject(
                    LinkEnd.IdTaken, $"the peer id '{id}' is taken by {link.Where}: give each stream an id of its own");
        }
        return up >= settings.MaxPeers ? RejectTooManyPeers() : LinkAdmissionDecision.Accept;
    }

    /// <summary>
    /// Decides whether a link whose handshake is complete comes up, waits, replaces another link or is refused.
    /// </summary>
    public LinkAdmissionDecision OnReady(Link candidate, string peerId)
    {
        var peer = candidate.Node!;
        if (CheckPeer(peer, peerId, candidate.Address!) is { } refusal) return refusal;
        var up = 0;
        foreach (var link in links.All)
        {
            if (ReferenceEquals(link, candidate) || !link.IsUp) continue;
            up++;
            if (link.IsTo(peer, candidate.Address!)) return ResolveDuplicate(candidate, link);
            if (IsIdInUse(peerId, peer, candidate.Address!, link)) return RejectIdInUse(peerId, peer, link);
            if (link.Peer!.Id == peerId) return ResolveRestart(candidate, link);
        }
        if (candidate.IsDialled && peer.Incarnation < self.Incarnation && IsBeingDialledBy(candidate))
            return LinkAdmissionDecision.Wait;
        return up >= settings.MaxPeers ? RejectTooManyPeers() : LinkAdmissionDecision.Accept;
    }

    /// <summary>
    /// Checks the peer's identity and settings. Returns the decision to refuse the peer, or null if it is acceptable.
    /// </summary>
    private LinkAdmissionDecision? CheckPeer(NodeHandshakeInfo peer, string peerId, FloodAddress address)
    {
        if (peer.Incarnation == self.Incarnation)
            return LinkAdmissionDecision.Reject(LinkEnd.Self, $"{self.NodeName} dialled itself");
        // Refuse a peer with a different flood.label, unless either label is empty: that node may belong to this flood
        // and not have been given the label yet.
        if (peer.Label != self.Label && peer.Label.Length > 0 && self.Label.Length > 0)
        {
            return LinkAdmissionDecision.Reject(
                LinkEnd.OtherFlood,
                $"{self.NodeName} belongs to the flood '{self.Label}', and {peer.NodeName} to the flood "
                + $"'{peer.Label}' (flood.label)");
        }
        if (peer.IsTooOld)
        {
            // Both nodes log this text. Every build knows the cause, and reads up to 256 characters of the text.
            return LinkAdmissionDecision.Reject(
                LinkEnd.Version,
                $"the FloodActors version of {peer.NodeName} is too old for this link: first upgrade that node to the "
                + $"build {ProtocolCapabilities.UpgradeBuild}, or replace it");
        }
        if (peer.IdMode != self.IdMode)
        {
            return LinkAdmissionDecision.Reject(
                LinkEnd.MessageIdMode,
                $"{self.NodeName} identifies messages by {ModeName(self.IdMode)}, {peer.NodeName} by "
                + $"{ModeName(peer.IdMode)}: give flood.message-id and flood.content-hash the same values on all "
                + "nodes");
        }
        foreach (var target in dialer.Targets)
        {
            if (target.Id == peerId && !target.Address.Equals(address))
                return LinkAdmissionDecision.Reject(
                    LinkEnd.IdTaken,
                    $"the peer id '{peerId}' was given to {target.Address}: give each node its own flood.node-name");
        }
        return null;
    }

    /// <summary>
    /// True if a link to another node uses the id. A link to the same name and address does not count, because that
    /// node has restarted before its old link timed out.
    /// </summary>
    private static bool IsIdInUse(string peerId, NodeHandshakeInfo peer, FloodAddress address, Link link) =>
        link.Peer!.Id == peerId && (link.Node!.NodeName != peer.NodeName || !address.Equals(link.Address));

    private static LinkAdmissionDecision RejectIdInUse(string peerId, NodeHandshakeInfo peer, Link link) =>
        LinkAdmissionDecision.Reject(
            LinkEnd.IdTaken,
            $"the peer id '{peerId}' is taken by {link.Where}: "
            + (link.Node!.NodeName == peer.NodeName
                // A node that was killed and restarted elsewhere is indistinguishable from a second node with the same
                // name.
                ? "if that node has moved, it can connect once its previous link times out "
                    + "(flood.peer-timeout); otherwise "
                : "")
            + "give each node its own flood.node-name, or each dialled peer its own id");

    private LinkAdmissionDecision RejectTooManyPeers() =>
        LinkAdmissionDecision.Reject(
            LinkEnd.TooManyPeers, $"{self.NodeName} already has {settings.MaxPeers} links (flood.max-peers)");

    /// <summary>
    /// Chooses between two links to the same node. If the same side dialled both, the newer link wins, because the
    /// dialler has given up the older one. If each side dialled one, the link dialled by the node with the lower
    /// incarnation wins. The exception is a link that the peer has already admitted, which is kept.
    /// </summary>
    private LinkAdmissionDecision ResolveDuplicate(Link candidate, Link up)
    {
        var duplicate = LinkAdmissionDecision.Reject(
            LinkEnd.Duplicate, $"{self.NodeName} is already linked to {up.Node!.NodeName}");
        // Only an inbound link from the same address may replace the existing link, because a node at another address
        // could impersonate the peer by claiming its incarnation (process id).
        if (candidate.IsDialled || !candidate.Address!.Equals(up.Address)) return duplicate;
        if (!up.IsDialled) return LinkAdmissionDecision.Replace(up, LinkEnd.Duplicate);
        return up.Node.Incarnation < self.Incarnation
            ? LinkAdmissionDecision.Replace(up, LinkEnd.Duplicate)
            : duplicate;
    }

    /// <summary>
    /// Chooses between the links to a peer's old and new process after a restart. The link with the later first contact
    /// wins. The order of completion is not used, because the old process's handshake may have been deferred until now.
    /// </summary>
    private static LinkAdmissionDecision ResolveRestart(Link candidate, Link up) => candidate.HeardAt >= up.HeardAt
        ? LinkAdmissionDecision.Replace(up, LinkEnd.Restarted)
        : LinkAdmissionDecision.Reject(
            LinkEnd.Restarted, $"{up.Node!.NodeName} has restarted since this link was dialled");

    private bool IsBeingDialledBy(Link candidate) =>
        links.All.Exists(link => link.IsPending && link.IsTo(candidate.Node!, candidate.Address!));

    /// <summary>Encodes the message id mode as one byte of the handshake.</summary>
    public static byte ModeOf(FloodSettings settings) =>
        settings.MessageId == MessageIdMode.Sequence ? (byte)0 : (byte)(1 + (byte)settings.ContentHash);

    private static string ModeName(byte mode) => mode switch
    {
        0 => "sequence",
        1 => "content (xxhash128)",
        2 => "content (sha256)",
        _ => $"an unknown mode ({mode})",
    };
}

using FloodActors.Peers;

namespace FloodActors.Routing;

/// <content>Adapts the trees when a link comes up or is lost, and retries the direct routes to peers.</content>
internal sealed partial class BroadcastTrees
{
    /// <summary>
    /// The initial delay before this node tries again to receive a peer's messages directly from that peer. Each
    /// attempt costs a few duplicates, so the delay doubles up to <see cref="MaxRetryDirectMs"/>. A distant peer starts
    /// at <see cref="RetryFarMs"/>.
    /// </summary>
    internal const long RetryDirectMs = 10_000;

    /// <inheritdoc cref="RetryDirectMs"/>
    internal const long RetryFarMs = 80_000;

    /// <inheritdoc cref="RetryDirectMs"/>
    internal const long MaxRetryDirectMs = 640_000;

    /// <summary>
    /// When a peer connects, every other peer is asked not to forward the new peer's messages (a Plumtree prune). With
    /// more links than this, those requests are delayed and batched. Otherwise a full mesh of a thousand nodes would
    /// send half a million of them.
    /// </summary>
    internal const int MaxLinksForImmediatePrunes = 16;

    /// <summary>
    /// Sets up routing for a new link, so that each peer's own messages come only from that peer. The other peers are
    /// asked in advance to send only the ids of those messages. Otherwise a starting node would receive each
    /// publisher's first messages over every link, thousands of them in a burst. With many links, these requests are
    /// piggybacked or delayed.
    /// </summary>
    public void OnLinkUp(Peer peer)
    {
        if (_redundancy != 0 || peer.IsStream) return;
        var route = UseDirectRoute(peer);
        var others = peers.All.FindAll(other => other != peer && other is { Connected: true, IsStream: false });
        var areFew = others.Count <= MaxLinksForImmediatePrunes;
        foreach (var other in others)
        {
            Prune(other, route,
                areFew
                    ? PeerControlOutbox.BatchDelayMs
                    : PeerControlOutbox.BatchDelayMs * others.Count / MaxLinksForImmediatePrunes);
            Prune(peer, UseDirectRoute(other));
            other.Outbox.MustAnnounce |= areFew;
            peer.Outbox.MustAnnounce = true;
        }
    }

    /// <summary>
    /// Sends the RTT probes that are due. Also periodically tries again to receive a peer's own messages directly, if a
    /// path through other nodes was faster earlier.
    /// </summary>
    public void Tick()
    {
        var now = shared.Now;
        foreach (var peer in peers.All)
        {
            if (peer.Connected && now >= peer.Rtt.NextProbeAt) peer.Rtt.Probe(peer.Link?.Probes, now);
            if (!peer.Connected || now < peer.Routes.DirectRouteRetry.At) continue;
            var after = peer.Routes.DirectRouteRetry.After;
            if (after > 0 && _index.TryGetValue(peer.Incarnation, out var route)
                && !(peer.Rtt.IsFar && _origins[route].HasNearbyRelay)) Graft(peer, route);
            after = after == 0 ? RetryDirectMs : Math.Min(2 * after, MaxRetryDirectMs);
            // Retry the direct link to a high-latency publisher less often. A nearby node may be relaying its messages
            // for the whole region, and each retry costs a long-distance copy.
            if (peer.Rtt.IsFar) after = Math.Max(after, RetryFarMs);
            peer.Routes.DirectRouteRetry = (now + after, after);
        }
    }

    /// <summary>
    /// Repairs the broadcast trees after a link is lost. For each origin whose messages came over that link, another
    /// peer is asked to push them (graft).
    /// </summary>
    public void OnLinkLost(Peer lost)
    {
        InvalidateEagerPeers();
        for (var route = 0; route < _origins.Count; route++)
        {
            if (!_origins[route].Remove(lost)) continue;
            _searches.Remove(route);
            // Prefer a peer that does not itself receive the origin's messages from this node.
            if (!GraftAnother(lost, route, p => p.Routes.Lazy.Contains(route))) GraftAnother(lost, route, _ => true);
        }
    }

    private bool GraftAnother(Peer lost, int route, Predicate<Peer> isFit)
    {
        var all = peers.All;
        for (var i = 0; i < all.Count; i++)
        {
            var peer = all[(route + i) % all.Count];
            if (peer != lost && peer.Connected && isFit(peer) && Graft(peer, route)) return true;
        }
        return false;
    }

    private int UseDirectRoute(Peer peer)
    {
        var route = Of(peer.Incarnation);
        // Do not send the peer the payloads of its own messages. It still gets their ids, because any node can falsely
        // name it as the origin.
        peer.Routes.Lazy.Add(route);
        InvalidateEagerPeers();
        // Receive the peer's own messages directly from it, unless it was asked to send only ids because another path
        // is faster.
        if (!peer.Routes.Pruned.Contains(route)) _origins[route].ReplaceOldest(peer, shared.Now);
        return route;
    }
}

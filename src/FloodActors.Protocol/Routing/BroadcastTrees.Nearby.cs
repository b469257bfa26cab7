using FloodActors.Log;
using FloodActors.Peers;

namespace FloodActors.Routing;

/// <summary>
/// Region-aware routing: a message enters a group of nearby nodes, such as a data centre, only once, and one node
/// relays it to the others. A copy from a nearby peer is therefore preferred even if it arrives slightly later.
/// </summary>
/// <remarks><para>Nodes choose independently, and if they all chose each other, none would receive the message. A
/// nearby peer may therefore be a parent only if it is fewer hops from the origin, or equally many with a lower
/// <see cref="Rank"/>. This order strictly decreases towards the origin, so there are no cycles. The rank depends on
/// the origin, so the nodes of a region share the relaying.</para>
/// <para>The distant link still announces ids like any lazy link, and takes over if the nearby peer
/// fails.</para></remarks>
internal sealed partial class BroadcastTrees
{
    private readonly Dictionary<int, NearbyParentSearch> _searches = []; // by route

    /// <summary>
    /// Tries to receive a publisher's messages from a low-latency peer instead of a distant one, by asking the next
    /// nearby peer to push them (a Plumtree graft).
    /// </summary>
    private void TryNearbyParent(Peer from, int route)
    {
        var (origin, now) = (_origins[route], shared.Now);
        if (_redundancy == FloodSettings.EveryRoute) return;
        if (!_searches.TryGetValue(route, out var search)) _searches.Add(route, search = new NearbyParentSearch());
        if (now < search.NextAttemptAt) return;
        Peer? next = null, first = null;
        foreach (var peer in peers.All)
        {
            if (!peer.Connected || !peer.Rtt.IsMuchCloserThan(from.Rtt)) continue;
            var rank = Rank(origin, peer.Incarnation);
            if (first is null || rank < Rank(origin, first.Incarnation)) first = peer;
            if (rank > search.LastRank && (next is null || rank < Rank(origin, next.Incarnation))) next = peer;
        }
        var chosen = next ?? first;
        search.OnAttempt(chosen is null ? null : Rank(origin, chosen.Incarnation), now);
        if (chosen is not null) Graft(chosen, route);
    }

    /// <summary>True if one peer has a much lower round-trip time than the other.</summary>
    private static bool DifferInDistance(Peer peer, Peer other) =>
        peer.Rtt.IsMuchCloserThan(other.Rtt) || other.Rtt.IsMuchCloserThan(peer.Rtt);

    /// <summary>
    /// Chooses between a nearby and a distant peer that both sent the same message. Returns true if the sender of the
    /// later copy should push this publisher's messages from now on.
    /// </summary>
    /// <param name="from">The sender of the later copy.</param>
    /// <param name="hops">The hop count of the later copy.</param>
    /// <param name="carrier">The sender of the first copy.</param>
    /// <param name="first">The hop count of the first copy.</param>
    /// <param name="metadata">The metadata of the first copy.</param>
    /// <param name="isValue">True for a keyed value. Nearby links have separate routes for those.</param>
    private bool IsBetterParent(
        Peer from, int hops, Peer carrier, int first, in LogEntryMetadata metadata, bool isValue)
    {
        // Allow the second copy to arrive slightly later, because a busy node relays with a delay. The tolerance grows
        // with the round-trip time.
        var toleranceMs = Math.Max(DirectRouteToleranceMs, Math.Max(from.Rtt.RoundTripMs, carrier.Rtt.RoundTripMs) / 4);
        // Keep the first sender as this node's parent in the broadcast tree if the second copy came much later. Also
        // keep it if the second sender was already asked to send only ids, because that peer will not send the next
        // message.
        if (metadata.AgeMs(shared.Now) > toleranceMs) return false;
        if (from.Routes.PrunesSent.Contains(metadata.Route) && (!isValue || from.Rtt.IsFar)) return false;
        var origin = _origins[metadata.Route];
        return from.Rtt.IsMuchCloserThan(carrier.Rtt)
            ? MayBeParent(from, hops, first, origin) : !MayBeParent(carrier, first, hops, origin);
    }

    /// <summary>
    /// True if a nearby peer can become the parent without creating a cycle. It must be closer to the origin than this
    /// node, or equally close with a lower rank.
    /// </summary>
    /// <param name="nearby">The nearby peer.</param>
    /// <param name="hops">The hop count of its copy.</param>
    /// <param name="distantHops">The hop count of the copy from the distant peer.</param>
    /// <param name="origin">The message's origin.</param>
    private bool MayBeParent(Peer nearby, int hops, int distantHops, BroadcastTreeParents origin) =>
        hops - 1 < distantHops
        || (hops - 1 == distantHops && Rank(origin, nearby.Incarnation) < Rank(origin, self.Incarnation));

    /// <summary>
    /// Breaks the tie between two nodes that are equally many hops from a publisher: the node with the lower rank
    /// relays that publisher's messages to the other.
    /// </summary>
    private static ulong Rank(BroadcastTreeParents origin, ulong incarnation) => origin.Origin ^ incarnation;
}

using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Routing;

/// <content>Chooses this node's parent in each tree from the first copies and duplicates that arrive.</content>
internal sealed partial class BroadcastTrees
{
    /// <summary>
    /// How much later than a relayed copy a message may arrive directly from its publisher, for the direct link still
    /// to be preferred.
    /// </summary>
    internal const long DirectRouteToleranceMs = 10;

    /// <summary>
    /// Handles a duplicate from a different link than the first copy. Its sender is asked to send only ids for this
    /// publisher (a Plumtree prune), unless <c>flood.redundancy</c> requires the extra copy.
    /// </summary>
    /// <param name="from">The sender of the duplicate.</param>
    /// <param name="position">The message's log position.</param>
    /// <param name="hops">The hop count of the duplicate.</param>
    public void OnDuplicate(Peer from, long position, int hops) =>
        OnDuplicate(from, ref log.MetadataOf(position), hops, log[position].Hops, isValue: false);

    /// <summary>Handles a duplicate of a keyed value, if either copy came from a distant peer.</summary>
    /// <param name="from">The sender of the duplicate.</param>
    /// <param name="metadata">The sender and arrival time of the first copy.</param>
    /// <param name="hops">The hop count of the duplicate.</param>
    /// <param name="first">The hop count of the first copy.</param>
    public void OnDuplicateValue(Peer from, ref LogEntryMetadata metadata, int hops, int first)
    {
        if (IgnoresRoutesForValues(from)) return;
        if (from.Rtt.IsFar || (metadata.FirstSender >= 0 && peers.At(metadata.FirstSender).Rtt.IsFar))
            OnDuplicate(from, ref metadata, hops, first, isValue: true);
    }

    /// <summary>
    /// True if the peer's keyed values must not affect the broadcast trees. A probe sends every keyed value even after
    /// a prune. If it counts as distant, its values would keep undoing the tree that log messages have built.
    /// </summary>
    public static bool IgnoresRoutesForValues(Peer peer) =>
        peer.Rtt.IsFar && !peer.Capabilities.Has(LinkFeatures.KeyIds);

    private void OnDuplicate(Peer from, ref LogEntryMetadata metadata, int hops, int first, bool isValue)
    {
        if (!IsRedundant(metadata.Route, metadata.FirstSender, ref metadata.DuplicateCount, from)) return;
        var (origin, surplus) = (_origins[metadata.Route], from);
        var carrier = metadata.FirstSender >= 0 ? peers.At(metadata.FirstSender) : null;
        if (carrier is not null && DifferInDistance(from, carrier))
        {
            if (IsBetterParent(from, hops, carrier, first, metadata, isValue))
            {
                Graft(from, metadata.Route);
                origin.ReplaceOldest(from, shared.Now);
                surplus = carrier;
            }
            // Send the prune immediately to a replaced peer, or to a distant peer with an equally short path. Otherwise
            // that peer's copy of the next message may arrive first and cancel the unsent prune.
            surplus.Outbox.MustAnnounce |= surplus == carrier || (surplus.Rtt.IsFar && hops == first);
        }
        else if (IsDirect(from, metadata))
        {
            surplus = origin.ReplaceOldest(from, shared.Now);
        }
        if (surplus is null) return;
        if (isValue)
        {
            // Do not ask a low-latency peer to send only ids because of a duplicate keyed value. Its values follow
            // the routes of ValueSourceSelector instead, so the request would repeat forever.
            if (!surplus.Rtt.IsFar) return;
            // Ask the sender of the first copy to push full messages, because it may still be sending only ids for this
            // publisher's log messages.
            if (surplus == from && carrier is not null && !IgnoresRoutesForValues(carrier))
                Graft(carrier, metadata.Route);
        }
        Prune(surplus, metadata.Route);
    }

    /// <summary>Handles a duplicate of a message that is not in the log, so that its first sender is unknown.</summary>
    public void OnDuplicate(Peer from, Origin author)
    {
        var route = Of(author.Incarnation);
        if (IsRedundant(route, from)) Prune(from, route);
    }

    /// <summary>Handles a duplicate of a message that is still waiting for its causal predecessors.</summary>
    public void OnDuplicate(Peer from, Origin author, Peer carrier, ref byte copies)
    {
        if (_index.TryGetValue(author.Incarnation, out var route)
            && IsRedundant(route, carrier.Slot, ref copies, from))
            Prune(from, route);
    }

    /// <summary>
    /// Handles the first copy of a message: its sender becomes this node's parent in the publisher's broadcast tree,
    /// unless there already is one. The choice does not wait for duplicates. All nodes thus choose by the same message,
    /// which prevents cycles.
    /// </summary>
    /// <remarks>
    /// To keep that choice, an unsent request that the sender send only ids (a prune) is cancelled. A prune that was
    /// already sent may have crossed the message in flight, and the peer will then not send the next one.
    /// </remarks>
    public void OnFirstCopy(Peer from, int route, int hops)
    {
        var routes = from.Routes;
        if (routes.PrunesDue.Count > 0 && !routes.PrunesSent.Contains(route) && routes.PrunesDue.Remove(route))
            routes.Pruned.Remove(route);
        if (!routes.Pruned.Contains(route)) _origins[route].TryAdd(from, shared.Now);
        _origins[route].HasNearbyRelay = hops <= 2 && !from.Rtt.IsFar;
        if (from.Rtt.IsFar) TryNearbyParent(from, route);
    }

    /// <summary>
    /// Handles a missing message that a peer sent on request, by making that peer this node's parent in the publisher's
    /// broadcast tree. Downstream peers lack the message too, so its id is announced to them without delay.
    /// </summary>
    public void OnResponse(Peer from, int route)
    {
        foreach (var peer in peers.All) peer.Outbox.MustAnnounce |= peer.Routes.Lazy.Contains(route);
        // Ask the peer to push full messages again, in case it was told to send only ids after the message was
        // requested.
        Graft(from, route);
        _origins[route].ReplaceOldest(from, shared.Now);
    }

    private bool IsRedundant(int route, int carrier, ref byte copies, Peer from)
    {
        if (copies < byte.MaxValue) copies++;
        if (_redundancy == FloodSettings.EveryRoute || from.IsStream) return false;
        // A copy of a local message is always redundant.
        if (carrier == LogEntryMetadata.NoPeer) return true;
        if (carrier == LogEntryMetadata.RemovedPeer) return IsRedundant(route, from);
        var origin = _origins[route];
        // Do not choose a peer as the parent in the broadcast tree if it was already asked to send only ids; its copy
        // left before it saw that request. All other peers would then be asked the same, and none would push the
        // messages.
        var first = peers.At(carrier);
        if (!first.Routes.Pruned.Contains(route)) origin.TryAdd(first, shared.Now);
        else if (!from.Routes.Pruned.Contains(route)) origin.TryAdd(from, shared.Now);
        if (copies <= _redundancy)
        {
            origin.TryAdd(from, shared.Now);
            return false;
        }
        return !origin.Contains(from, shared.Now);
    }

    private bool IsRedundant(int route, Peer from) =>
        _redundancy != FloodSettings.EveryRoute && !from.IsStream
            && _origins[route].HasOnlyOthers(from, shared.Now);

    private bool IsDirect(Peer from, in LogEntryMetadata metadata) =>
        _origins[metadata.Route].Origin == from.Incarnation && !from.Routes.Pruned.Contains(metadata.Route)
            && metadata.AgeMs(shared.Now) <= DirectRouteToleranceMs;
}

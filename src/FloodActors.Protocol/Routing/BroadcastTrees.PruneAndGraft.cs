using System.Buffers.Binary;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Routing;

/// <content>Sends and applies the requests that make a route lazy (prune) or eager (graft).</content>
internal sealed partial class BroadcastTrees
{
    /// <summary>
    /// Starts pushing a publisher's full messages to a peer, because the peer had to request one of them.
    /// </summary>
    public void OnWant(Peer peer, long position)
    {
        if (!peer.Routes.Lazy.Remove(log.MetadataOf(position).Route)) return;
        shared.Counters.Grafts++;
        InvalidateEagerPeers();
    }

    /// <summary>
    /// Applies a peer's request to be sent only ids (<c>Prune</c>) or full messages (<c>Graft</c>) for the listed
    /// publishing nodes.
    /// </summary>
    public void OnRouteChange(Peer from, ReadOnlySpan<byte> origins, bool lazy)
    {
        InvalidateEagerPeers();
        for (; origins.Length >= sizeof(ulong); origins = origins[sizeof(ulong)..])
        {
            if (!_index.TryGetValue(BinaryPrimitives.ReadUInt64BigEndian(origins), out var route)) continue;
            if (lazy) from.Routes.Lazy.Add(route);
            else if (from.Routes.Lazy.Remove(route)) shared.Counters.Grafts++;
        }
    }

    /// <summary>
    /// Adds to a peer's outgoing batch the pending requests that it push full messages again (grafts).
    /// </summary>
    public void SendGrafts(OutboundBatchBuilder builder) =>
        SendRoutes(builder.Peer.Routes.GraftsDue, RecordType.Graft, builder);

    /// <summary>Adds to a peer's outgoing batch the pending requests that it send only message ids (prunes).</summary>
    public void SendPrunes(OutboundBatchBuilder builder)
    {
        var routes = builder.Peer.Routes;
        routes.PrunesSent.Add(routes.PrunesDue);
        SendRoutes(routes.PrunesDue, RecordType.Prune, builder);
    }

    /// <summary>
    /// Asks a peer to send only the ids of one publisher's messages (a Plumtree prune). The request is sent within the
    /// given number of milliseconds.
    /// </summary>
    private void Prune(Peer peer, int route, long withinMs = PeerControlOutbox.BatchDelayMs)
    {
        var routes = peer.Routes;
        routes.Pruned.Add(route);
        if (routes.GraftsDue.Remove(route)) routes.PrunesSent.Add(route);
        var by = shared.Now + withinMs;
        routes.PrunesBy = routes.PrunesDue.Count == 0 ? by : Math.Min(routes.PrunesBy, by);
        SendDeadline.NoLaterThan(by);
        if (routes.PrunesDue.Add(route)) shared.Counters.Prunes++;
    }

    /// <summary>
    /// Undoes a request that a peer send only the ids of one publisher's messages. An unsent request is cancelled, and
    /// a sent one is followed by a <c>Graft</c> record. Returns true if there was such a request.
    /// </summary>
    private static bool Graft(Peer peer, int route)
    {
        peer.Routes.PrunesDue.Remove(route);
        if (peer.Routes.PrunesSent.Remove(route)) peer.Routes.GraftsDue.Add(route);
        return peer.Routes.Pruned.Remove(route);
    }

    private void SendRoutes(RouteNumberBitSet routes, RecordType type, OutboundBatchBuilder builder)
    {
        while (routes.Count > 0)
        {
            var bytes = new byte[Math.Min(routes.Count, LinkRecord.MaxIds) * sizeof(ulong)];
            for (var at = 0; at < bytes.Length && routes.TryTake(out var route); at += sizeof(ulong))
                BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(at), _origins[route].Origin);
            builder.Add(new LinkRecord(type, null, bytes));
        }
    }
}

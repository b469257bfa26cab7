using System.Buffers.Binary;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Routing;

/// <summary>
/// Chooses the nearby peers that push each publishing node's keyed values to this node: the first two that deliver a
/// value. Every other nearby peer is asked only to announce those values.
/// </summary>
/// <remarks>
/// <para>This is Plumtree with two parents. Leases and failure detectors are built on keyed values, so a single silent
/// link or frozen node must not delay them until a timeout.</para>
/// <para>The choice affects only cost, because an announced value is sent anyway unless the receiver confirms that it
/// has the value. See <c>KeyRouter</c>.</para>
/// </remarks>
internal sealed class ValueSourceSelector(
    FloodSettings settings, BroadcastTrees routes, PeerList peers, SharedNodeContext shared)
{
    private const int EntrySize = LinkRecord.ValueRouteSize;

    /// <summary>
    /// For this long after a prune, a value from that peer may have crossed the prune in flight, and is no sign of a
    /// better path.
    /// </summary>
    private const long PruneTransitMs = 200;

    private readonly int _sourceCount = Math.Max(2, settings.Redundancy + 1);

    /// <summary>
    /// Handles the first copy of a value. Returns false if the value did not come over a chosen route. The routes of
    /// other nodes may then be broken too, so the value should be pushed to every nearby peer.
    /// </summary>
    /// <param name="from">The sender.</param>
    /// <param name="route">The route number of the value's publishing node.</param>
    /// <param name="wasAnnounced">True if the sender had announced the value, and has now sent it after all.</param>
    public bool OnFirstCopy(Peer from, int route, bool wasAnnounced)
    {
        // A node that receives values from another region needs every nearby copy to find its region's relay.
        if (wasAnnounced || from.Rtt.IsFar) Reset(route);
        if (!CanPrune(from)) return false;
        var state = from.Routes.EnsureValues();
        if (state.Sources.Contains(route)) return true;
        if (state.Pruned.Contains(route) && shared.Now - state.PrunedAt < PruneTransitMs) return true;
        Add(from, route, isPreferred: true);
        return false;
    }

    /// <summary>Handles a further copy of a value. The publishing node itself is always kept as a source.</summary>
    public void OnDuplicate(Peer from, int route)
    {
        if (!CanPrune(from)) return;
        var state = from.Routes.EnsureValues();
        if (!state.Sources.Contains(route) && !state.Pruned.Contains(route) && SourcesOf(route).Count > 0)
            Add(from, route, isPreferred: routes.OriginOf(route) == from.Incarnation);
    }

    /// <summary>Asks all peers to push the values for which the lost peer was a source.</summary>
    public void OnLinkLost(Peer lost)
    {
        while (lost.Routes.Values?.Sources.TryTake(out var route) == true) Reset(route);
    }

    /// <summary>Applies a peer's <c>ValueRoutes</c> record.</summary>
    public void OnRouteChange(Peer from, ReadOnlySpan<byte> entries)
    {
        var lazy = from.Routes.EnsureValues().Lazy;
        for (; entries.Length >= EntrySize; entries = entries[EntrySize..])
        {
            if (!routes.TryFind(BinaryPrimitives.ReadUInt64BigEndian(entries), out var route)) continue;
            if (entries[sizeof(ulong)] != 0) lazy.Add(route);
            // The peer has lost a source, so it may lack the values that were only announced.
            else if (lazy.Remove(route)) from.DeferredKeys?.Expedite();
        }
    }

    /// <summary>True if there are route changes that the peer does not know yet.</summary>
    public static bool HasRecordFor(Peer peer) => peer.Routes.Values is { Changed.Count: > 0 };

    /// <summary>Adds the route changes that the peer does not know yet to its batch.</summary>
    public void Send(OutboundBatchBuilder builder)
    {
        while (HasRecordFor(builder.Peer))
        {
            var state = builder.Peer.Routes.Values!;
            var bytes = new byte[Math.Min(state.Changed.Count, LinkRecord.MaxIds) * EntrySize];
            for (var at = 0; at < bytes.Length && state.Changed.TryTake(out var route); at += EntrySize)
            {
                BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(at), routes.OriginOf(route));
                bytes[at + sizeof(ulong)] = (byte)(state.Pruned.Contains(route) ? 1 : 0);
            }
            builder.Add(new LinkRecord(RecordType.ValueRoutes, null, bytes));
        }
    }

    private bool CanPrune(Peer peer) =>
        !peer.Rtt.IsFar && peer.Capabilities.Has(LinkFeatures.ValueRoutes)
            && settings.Redundancy != FloodSettings.EveryRoute;

    private List<Peer> SourcesOf(int route) =>
        peers.All.FindAll(peer => peer.Routes.Values?.Sources.Contains(route) == true);

    /// <summary>Makes a peer a source. If there are enough, prunes that peer or, if it is preferred, another.</summary>
    private void Add(Peer peer, int route, bool isPreferred)
    {
        var sources = SourcesOf(route);
        var surplus = sources.Count < _sourceCount ? null
            : isPreferred ? sources.Find(source => source.Incarnation != routes.OriginOf(route)) : peer;
        Graft(peer.Routes.Values!, route);
        peer.Routes.Values!.Sources.Add(route);
        if (surplus?.Routes.Values is not { } state) return;
        state.Sources.Remove(route);
        state.Pruned.Add(route);
        state.PrunedAt = shared.Now;
        OnChanged(state, route);
    }

    /// <summary>Forgets a route's sources, so that all peers push the next value and two are chosen again.</summary>
    private void Reset(int route)
    {
        foreach (var peer in peers.All)
        {
            if (peer.Routes.Values is not { } state) continue;
            state.Sources.Remove(route);
            Graft(state, route);
        }
    }

    private void Graft(PeerValueRoutes state, int route)
    {
        if (state.Pruned.Remove(route)) OnChanged(state, route);
    }

    private void OnChanged(PeerValueRoutes state, int route)
    {
        state.Changed.Add(route);
        shared.PendingWork |= PendingWork.DispatchUnordered;
    }
}

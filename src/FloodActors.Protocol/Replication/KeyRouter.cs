using System.Runtime.InteropServices;
using FloodActors.Deduplication;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Decides whether a keyed value is sent to a peer at once or deferred, because the peer should get it over other
/// links. Values enter a region once, over the routes of <see cref="BroadcastTrees"/>, and reach each node within the
/// region over the two links that <see cref="ValueSourceSelector"/> chooses.
/// </summary>
/// <remarks><para>The peer announces the values it has in <c>Have</c> records, and is sent the other deferred values
/// after a timeout. Routes therefore affect only the cost of a value, never whether it arrives.</para>
/// <para>Only the ids of the newest values are tracked. An evicted id costs at most a duplicate.</para></remarks>
internal sealed class KeyRouter(
    BroadcastTrees routes, ValueSourceSelector sources, SharedNodeContext shared, ulong salt)
{
    /// <summary>
    /// How long a peer has to confirm that it got a keyed value over another link, in addition to network delay. The
    /// time allows for batching and for a busy peer.
    /// </summary>
    internal const long AnnounceTimeoutMs = 2 * PeerControlOutbox.BatchDelayMs;

    private const int MaxTrackedValues = 4096;

    // Null until a value may be deferred in either direction, which in a flood of three nearby nodes never happens.
    private Dictionary<MessageId, RecentKeyedValueEntry>? _tracked;
    private readonly Queue<MessageId> _trackedInOrder = [];

    public ValueSourceSelector Sources => sources;

    /// <summary>Records a key's new value, local or received, and returns its routing information.</summary>
    public KeyedValueRoutingInfo Begin(KeyEntry entry, Peer? from, bool isExpected)
    {
        var message = entry.Message;
        // Register the publishing node even if nothing is deferred yet, because a request for lazy push (a prune) is
        // ignored for an unknown publisher.
        var route = routes.Of(message.Author.Incarnation);
        if (_tracked is null)
        {
            if (from is not null) sources.OnFirstCopy(from, route, wasAnnounced: false);
            return new KeyedValueRoutingInfo(-1, default, message.Hops, isExpected, IsOnRoute: false);
        }
        ref var tracked = ref Track(message.Id);
        (tracked.Entry, tracked.Change, tracked.Hops) = (entry, entry.Change, message.Hops);
        tracked.Log = new LogEntryMetadata
        {
            FirstSender = from?.Slot ?? LogEntryMetadata.NoPeer, Route = route,
            ArrivedAtMs = unchecked((uint)shared.Now),
        };
        // If the peer announced this value before sending it, no other link delivered it in time.
        var wasAnnounced = from is not null && tracked.Have.Contains(from.Slot);
        if (from?.Rtt.IsFar == true && !BroadcastTrees.IgnoresRoutesForValues(from))
        {
            // Treat a late value like a requested message, which makes this link eager (graft).
            if (wasAnnounced) routes.OnResponse(from, route);
            else routes.OnFirstCopy(from, route, message.Hops);
        }
        var isOnRoute = from is not null && sources.OnFirstCopy(from, route, wasAnnounced);
        return new KeyedValueRoutingInfo(route, tracked.Have, message.Hops, isExpected, isOnRoute);
    }

    /// <summary>
    /// True if the keyed value is sent to the peer immediately; false if it is held back because the peer should get it
    /// over another link.
    /// </summary>
    public bool IsDirect(Peer peer, in KeyedValueRoutingInfo valueRoute)
    {
        if (!peer.Capabilities.Has(peer.Rtt.IsFar ? LinkFeatures.KeyIds : LinkFeatures.ValueRoutes)) return true;
        if (peer.Rtt.IsFar) StartTracking();
        if (valueRoute.Route < 0) return true;
        if (valueRoute.IsExpected) return false;
        if (peer.Rtt.IsFar) return !peer.Routes.Lazy.Contains(valueRoute.Route);
        return !valueRoute.IsOnRoute || (peer.Routes.Values?.Lazy.Contains(valueRoute.Route) != true
            && routes.OriginOf(valueRoute.Route) != peer.Incarnation);
    }

    /// <inheritdoc cref="ValueSourceSelector.OnRouteChange"/>
    public void OnRouteChange(Peer from, ReadOnlySpan<byte> entries)
    {
        StartTracking();
        sources.OnRouteChange(from, entries);
    }

    /// <summary>
    /// The time at which a deferred value is sent anyway. The node that wrote the value has an earlier deadline than
    /// relays, so that they do not all send at once.
    /// </summary>
    public long DueAt(KeyEntry entry, Peer peer, in KeyedValueRoutingInfo valueRoute)
    {
        var timeout = TimeoutFor(peer);
        return shared.Now + (valueRoute.Hops == 0 && !valueRoute.IsExpected ? timeout : 2 * timeout)
            + TransitTimeEstimator.MsFor(InFlightBatches.WeightOf(entry.Message), peer.Paths.Out);
    }

    /// <summary>
    /// Handles a second copy of a keyed value, which shows that the sending peer's link may be redundant for that
    /// publisher.
    /// </summary>
    public void OnDuplicate(Peer from, KeyEntry entry, int hops)
    {
        sources.OnDuplicate(from, routes.Of(entry.Message.Author.Incarnation));
        if (_tracked is null) return;
        ref var tracked = ref Track(entry.Message.Id);
        if (tracked.Entry != entry || tracked.Have.Contains(from.Slot)) return;
        routes.OnDuplicateValue(from, ref tracked.Log, hops, tracked.Hops);
    }

    /// <summary>
    /// Handles a peer's confirmation that it has a keyed value. Returns the key if that value is also this node's
    /// latest for the key.
    /// </summary>
    public KeyEntry? OnHave(Peer from, in MessageId id)
    {
        StartTracking();
        ref var tracked = ref Track(id);
        tracked.Have.Add(from.Slot);
        if (tracked.Entry is not { IsEvicted: false } entry) return null;
        if (entry.Message.Id == id) return entry;
        from.DeferredKeys?.Renew(entry, tracked.Change, shared.Now + TimeoutFor(from));
        return null;
    }

    /// <summary>
    /// Schedules a confirmation to a peer that this node has a keyed value, so that the peer need not send its copy.
    /// </summary>
    public void ScheduleHave(KeyEntry entry, Peer peer)
    {
        peer.EnsureDeferredKeys().ScheduleAnnouncement(entry, shared.Now + PeerControlOutbox.BatchDelayMs);
        // Set a timer only for a future deadline. An overdue value is sent as soon as the link is ready for a batch.
        if (peer.DeferredKeysDueAt > shared.Now) routes.SendDeadline.NoLaterThan(peer.DeferredKeysDueAt);
    }

    /// <summary>
    /// Adds <c>Have</c> records, which list keyed values that this node already has, if they are due or the batch has
    /// other content. No later step in building a batch touches keys, so this method also sets the next send deadline.
    /// </summary>
    public void AddHaveRecords(OutboundBatchBuilder builder)
    {
        if (builder.Peer.DeferredKeys is not { } deferred) return;
        var entries = deferred.TakeAnnouncements(builder.IsEmpty ? shared.Now : long.MaxValue);
        foreach (var some in entries.Where(entry => !entry.IsEvicted).Chunk(LinkRecord.MaxIds))
        {
            var ids = new byte[some.Length * MessageId.Size];
            for (var i = 0; i < some.Length; i++) some[i].Message.Id.WriteTo(ids.AsSpan(i * MessageId.Size));
            builder.Add(new LinkRecord(RecordType.Have, null, ids));
        }
        if (deferred.NextAt > shared.Now) routes.SendDeadline.NoLaterThan(deferred.NextAt);
    }

    /// <summary>Clears a removed peer's bit from all tracked values, so that a new peer can reuse the bit.</summary>
    public void Forget(Peer peer)
    {
        foreach (var id in _trackedInOrder)
        {
            ref var tracked = ref Track(id);
            tracked.Have.Remove(peer.Slot);
            if (tracked.Log.FirstSender == peer.Slot) tracked.Log.FirstSender = LogEntryMetadata.RemovedPeer;
        }
    }

    private static long TimeoutFor(Peer peer) => AnnounceTimeoutMs + (2 * peer.Rtt.RoundTripMs);

    private void StartTracking() => _tracked ??= new(new SaltedMessageIdHasher.SaltedMessageIdComparer(salt));

    private ref RecentKeyedValueEntry Track(in MessageId id)
    {
        ref var tracked = ref CollectionsMarshal.GetValueRefOrAddDefault(_tracked!, id, out var exists);
        if (exists) return ref tracked;
        _trackedInOrder.Enqueue(id);
        // A removal moves no other entry, so the reference stays valid.
        if (_trackedInOrder.Count > MaxTrackedValues) _tracked!.Remove(_trackedInOrder.Dequeue());
        return ref tracked;
    }

    /// <summary>The routing information of a value.</summary>
    /// <param name="Route">The index of the publishing node's broadcast tree, or -1 while nothing is deferred.</param>
    /// <param name="Have">The peers that have announced the value.</param>
    /// <param name="Hops">The number of links that the value has crossed.</param>
    /// <param name="IsExpected">
    /// True if every node creates the value itself, as with the tombstone of an expired value.
    /// </param>
    /// <param name="IsOnRoute">True if the value came from a nearby peer that was chosen as its source.</param>
    internal readonly record struct KeyedValueRoutingInfo(
        int Route, PeerBitSet Have, int Hops, bool IsExpected, bool IsOnRoute);

    private struct RecentKeyedValueEntry
    {
        /// <summary>
        /// The value's key, or null if peers have announced the value but this node has not received it.
        /// </summary>
        public KeyEntry? Entry;

        /// <summary>The change number of the value.</summary>
        public long Change;

        public int Hops;
        public PeerBitSet Have;
        public LogEntryMetadata Log;
    }
}

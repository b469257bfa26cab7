using System.Diagnostics.CodeAnalysis;
using FloodActors.Deduplication;
using FloodActors.Ingest;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Routing;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Forwards messages that this node is still holding back for causal order. The payload goes to the eager peers
/// immediately, and its id follows later in the correct order. Downstream nodes are therefore not delayed. Without
/// this, nodes on overlapping broadcast trees could wait for each other in a cycle.
/// </summary>
internal sealed class HeldBackMessageForwarder(
    FloodSettings settings, SeenSet seen, FloodLog log, SharedNodeContext shared, LogIngest ingest,
    BroadcastTrees routes, PendingMessageTracker pending, CausalOrderer orderer, KeyReplicator keys,
    IPayloadDecoder? decoder)
{
    /// <summary>
    /// Handles a message that a peer forwarded while still holding it back for causal order, before adding it to its
    /// own log.
    /// </summary>
    public void Receive(Peer from, in ReceivedRecord entry, MonotonicAndWallTime at)
    {
        if (seen.Contains(entry.Id, at.Now, out var known))
        {
            ingest.CountDuplicate(from);
            if (!log.Holds(known)) return;
            log.MarkEarly(known, from.Slot);
            if (log.MetadataOf(known).FirstSender != from.Slot) routes.OnDuplicate(from, known, entry.Hops);
            return;
        }
        if (pending.TryFind(entry.Id, out var message) && message.Copy.HasArrived)
        {
            ref var copy = ref message.Copy;
            ingest.CountDuplicate(from);
            copy.HaveEarly.Add(from.Slot);
            if (copy.Carrier != from) routes.OnDuplicate(from, entry.Author, copy.Carrier, ref copy.Copies);
            return;
        }
        // Buffer the message only if the peer's out-of-order buffer stays at most half full; the other half is reserved
        // for requested messages. A message that is dropped here is requested later, when its id is announced.
        if (entry.Hops <= settings.MaxHops
            && from.Inbox.OutOfOrderBytes + PendingMessageTracker.OutOfOrderWeight(
                InFlightBatches.WeightOf(entry)) <= pending.MaxOutOfOrderBytes / 2)
            orderer.HoldOutOfOrder(entry, from, at.Now);
    }

    /// <summary>
    /// Gets the next message that this node is holding back for causal order but can already forward to the peer.
    /// </summary>
    public bool TryNext(OutboundBatchBuilder builder, [MaybeNullWhen(false)] out FloodMessage next)
    {
        next = null;
        var peer = builder.Peer;
        var number = Math.Max(peer.Outbox.EarlyNext, pending.NextHeld - PendingMessageTracker.MaxRecentHeld);
        for (; next is null && number < pending.NextHeld; number++)
        {
            if (pending.HeldAt(number) is not { } message || !ShouldForward(message, peer)) continue;
            if (!keys.TrySendValuesBefore(builder, message.Copy.Message ??= MessageOf(message.Copy))) break;
            message.Copy.HaveEarly.Add(peer.Slot);
            next = message.Copy.Message;
            shared.Counters.Early++;
        }
        peer.Outbox.EarlyNext = number;
        return next is not null;
    }

    private bool ShouldForward(PendingMessage message, Peer peer)
    {
        ref var entry = ref message.Copy.Entry;
        // Stored history waits until it is in the log, where LogSender withholds it from the peers that have had it.
        if (entry.Age.IsCold || message.Copy.Carrier.IsSendingStoredLog) return false;
        // Forward nothing while the intake of messages is paused. Otherwise a node that is shutting down would always
        // have data in flight.
        return !orderer.IsPaused && message.Copy.Carrier != peer && settings.Validator is null
            && !message.Copy.HaveEarly.Contains(peer.Slot) && !message.Announced.Holders.Contains(peer.Slot)
            && entry.Body.Length <= peer.MaxMessageSize && routes.IsEager(peer, entry.Author.Incarnation);
    }

    private FloodMessage MessageOf(in MessageAwaitingPredecessors copy)
    {
        ref var entry = ref copy.Entry;
        // Copy the payload out of the frame now. The log reuses this copy when the message is ingested.
        if (!entry.OwnsBody) (entry.Body, entry.OwnsBody) = (entry.Body.ToArray(), true);
        return new FloodMessage(
            entry.Id, entry.Kind, entry.Body, entry.Author, SeenSet.NoPosition, receivedTicks: 0, copy.Carrier.Id,
            entry.Hops, decoder)
        {
            Header = entry.Header.IsEmpty ? null : entry.Header.ToArray(),
            Number = entry.Number,
            AgeOnArrival = entry.Age,
            PublishedAtMs = entry.PublishedAtMs(shared.UptimeMs),
        };
    }
}

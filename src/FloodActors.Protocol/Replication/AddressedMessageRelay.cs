using System.IO.Hashing;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Sends, relays and delivers addressed messages, which follow a path that their sender has chosen. They bypass the
/// log, the store and the broadcast trees, and are delivered at most once; the sender must retry.
/// </summary>
/// <remarks>
/// Each hop queues the message behind its current log position. When the message arrives, the recipient's log therefore
/// holds everything that the sender had published or received. The message also follows the values that the sender had
/// set. A later broadcast can overtake the message.
/// </remarks>
internal sealed class AddressedMessageRelay(
    FloodSettings settings, Origin self, PeerList peers, FloodLog log, KeyMap keys, SharedNodeContext shared)
{
    /// <summary>
    /// The receivers of the messages for this node, by name. A receiver runs inside the node, so it must only queue the
    /// message. It returns false if its queue is full.
    /// </summary>
    public Dictionary<string, Func<AddressedRecord, bool>> Receivers { get; } = [];

    /// <summary>
    /// Called inside the node with the incarnation of a peer that has left gracefully, and will send no more replies.
    /// </summary>
    public Action<ulong>? PeerLeft { get; set; }

    /// <summary>
    /// Queues a message for the node after its current hop. Drops and counts the message if that node is not a linked
    /// peer, if <c>flood.window</c> bytes are already queued for it, or if the queue sheds the message.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="ticket">The message's ticket; null if the message has no known deadline.</param>
    public void Forward(AddressedRecord message, AddressedMessageTicket? ticket = null)
    {
        ticket?.PostponedMs = null;
        if (FindLinked(message.Path[message.Hop + 1]) is not { } peer)
        {
            shared.Counters.AddressedDropped++;
            return;
        }
        if (!Admit(peer, ticket)) return;
        var sender = message.Hop == 0 ? self.Incarnation : FindLinked(message.Path[0])?.Incarnation;
        var record = (message with { Hop = message.Hop + 1 }).Encode();
        peer.Outbox.EnsureAddressed().Enqueue(record, log.End, keys.Changes, sender, ticket);
        shared.PendingWork |= PendingWork.DispatchUnordered;
    }

    /// <summary>Handles a peer's record, after all records that precede it on the link.</summary>
    public void Receive(ReadOnlySpan<byte> bytes, AddressedDeadline? deadline = null)
    {
        var message = AddressedRecord.Read(bytes, deadline?.ElapsedMs ?? 0);
        if (message.Hop < message.Path.Length - 1) Forward(message, TicketFor(bytes, deadline));
        else if (Receivers.GetValueOrDefault(message.Name)?.Invoke(message) != true) shared.Counters.AddressedDropped++;
    }

    /// <summary>Adds the queued messages that may be sent now to the peer's batch.</summary>
    /// <param name="builder">The peer's batch.</param>
    /// <param name="values">Sends the values that must precede a message.</param>
    /// <param name="shared">The node's clock and counters.</param>
    /// <param name="reservedBytes">The part of the batch to leave for other records.</param>
    public static void Send(
        OutboundBatchBuilder builder, KeyReplicator values, SharedNodeContext shared, long reservedBytes)
    {
        var peer = builder.Peer;
        if (peer.Outbox.Addressed is not { Count: > 0 } queue) return;
        shared.Counters.AddressedDropped += queue.Shed(peer, shared.Now);
        while (builder.RemainingBytes > reservedBytes && peer.Cursor.InFlight.HasCapacity && queue.Count > 0
            && values.TrySendDeferredValues(builder, queue.First.Sender, queue.First.KeyChange)
            && queue.TryDequeue(peer, shared.Now, out var record))
        {
            builder.AddOrdered(record, InFlightBatches.EntryOverhead + record.Control.Length);
            shared.Counters.AddressedDropped += queue.Shed(peer, shared.Now);
        }
        // The next message may be waiting for log entries whose announcement is normally delayed.
        peer.Outbox.MustAnnounce |= queue.Count > 0;
    }

    /// <summary>Counts the messages that were queued for a link that has ended.</summary>
    public void OnLinkLost(Peer peer) => shared.Counters.AddressedDropped += peer.Outbox.Addressed?.Count ?? 0;

    private AddressedMessageTicket? TicketFor(ReadOnlySpan<byte> record, AddressedDeadline? deadline) =>
        deadline is var (timeoutMs, remainingMs, isRetry)
            ? new(timeoutMs, remainingMs, shared.Now) { RelayedHash = XxHash3.HashToUInt64(record), IsRetry = isRetry }
            : null;

    private bool Admit(Peer peer, AddressedMessageTicket? ticket)
    {
        var (queue, now) = (peer.Outbox.EnsureAddressed(), shared.Now);
        shared.Counters.AddressedDropped += queue.Shed(peer, now);
        // A link loses nothing while it is up, so a second copy close behind the first would only use its capacity.
        if (ticket?.RelayedHash is { } hash && queue.HasRelayed(hash)) return false;
        if (ticket?.Queue == queue
            && (ticket.SentAt ?? now) + AddressedMessageTicket.MinRetryMs - now is > 0 and var waitMs)
        {
            ticket.PostponedMs = waitMs;
            return false;
        }
        if (ticket is null || !queue.Sheds(ticket, now))
        {
            if (queue.Bytes < settings.Window) return true;
            queue.OverflowedAt = now;
            ticket?.PostponedMs = 0;
        }
        shared.Counters.AddressedDropped++;
        return false;
    }

    private Peer? FindLinked(ulong nodeId)
    {
        foreach (var peer in peers.All)
        {
            if (peer.Connected && peer.Capabilities.Has(LinkFeatures.Addressed) && peer.Link!.NodeId == nodeId)
                return peer;
        }
        return null;
    }
}

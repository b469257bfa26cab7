using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <content>
/// Sends a publisher's values before its later messages, so that a handler finds the values that its message refers to.
/// Values and messages share a link's capacity, and can take different routes.
/// </content>
internal sealed partial class KeyReplicator
{
    /// <summary>
    /// Adds the deferred values that must precede a message's payload to a batch. Returns false if the payload must
    /// wait for a later batch. An id never waits, because a node needs the payload to deliver the message.
    /// </summary>
    public bool TrySendValuesBefore(OutboundBatchBuilder builder, FloodMessage message)
    {
        var (peer, writer) = (builder.Peer, message.Author.Incarnation);
        if (!peer.HasUnsentKeys || ReservedTopics.Has(message.Header)
            || peer.Outbox.ValueBarriers?.ChangeBefore(writer, message.Position, _log.Next) is not { } change)
            return true;
        while (builder.HasCapacity && peer.DeferredKeys?.TryTake(writer, change, out var entry) == true)
            Send(builder, entry);
        // Messages do not wait for the keys of an initial sync, which can be the whole table.
        return builder.HasCapacity && (peer.DirtyKeys?.HasSent(change) != false
            || KeyReconciler.IsPaused(peer) || peer.Outbox.IsQueued(RecordType.CaughtUp));
    }
}

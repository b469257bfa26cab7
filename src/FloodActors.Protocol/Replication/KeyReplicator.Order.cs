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
        // Messages do not wait for the keys of an initial sync, which can be the whole table.
        return TrySendDeferredValues(builder, writer, change) && (peer.DirtyKeys?.HasSent(change) != false
            || KeyReconciler.IsPaused(peer) || peer.Outbox.IsQueued(RecordType.CaughtUp));
    }

    /// <summary>Adds a writer's deferred values to a batch. Returns false if that fills the batch.</summary>
    /// <param name="builder">The peer's batch.</param>
    /// <param name="writer">The writer's incarnation; null for every writer.</param>
    /// <param name="change">The last key change to send.</param>
    public bool TrySendDeferredValues(OutboundBatchBuilder builder, ulong? writer, long change)
    {
        if (builder.Peer is not { DeferredKeys: { Count: > 0 } deferred, Outbox.ValueBarriers: { } barriers })
            return true;
        foreach (var each in writer is { } known ? [known] : barriers.Writers)
            while (builder.HasCapacity && deferred.TryTake(each, change, out var entry)) Send(builder, entry);
        return builder.HasCapacity;
    }
}

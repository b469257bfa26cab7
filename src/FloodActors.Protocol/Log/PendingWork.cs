namespace FloodActors.Log;

/// <summary>
/// Work that components schedule for when the node has finished handling its current input. The flags avoid polling
/// every component for every message.
/// </summary>
[Flags]
internal enum PendingWork
{
    None = 0,

    /// <summary>The flags whose work must be completed before the node returns from handling an input.</summary>
    Immediate = Dispatch | DispatchUnordered | AckHeldBatches | CheckCaughtUp,

    /// <summary>Dispatch new messages to peers.</summary>
    Dispatch = 1 << 0,

    /// <summary>
    /// Send updates that need not follow log order: a new keyed value, or a message that may be forwarded before its
    /// causal predecessors.
    /// </summary>
    DispatchUnordered = 1 << 1,

    /// <summary>
    /// Check each new message against the messages that are announced or held back but not yet in the log. Stays set
    /// while there are any.
    /// </summary>
    MatchPending = 1 << 2,

    /// <summary>Tell links that the batches which were held back for causal ordering have now been processed.</summary>
    AckHeldBatches = 1 << 3,

    /// <summary>A peer has completed its initial sync, so check whether the node has caught up.</summary>
    CheckCaughtUp = 1 << 4,

    /// <summary>Check for completed flushes. Stays set while a flush is pending.</summary>
    CompleteFlushes = 1 << 5,

    /// <summary>
    /// A new reader may need older messages, so recompute the oldest needed position before removing any from the log.
    /// </summary>
    RecomputeRetention = 1 << 6,

    /// <summary>
    /// A deadline has changed, so the actor or simulator that runs the node must reschedule its timer.
    /// </summary>
    RescheduleTimer = 1 << 7,

    /// <summary>
    /// A probe, which checks a link and measures its RTT, may have to be sent or answered. Stays set while that is the
    /// case.
    /// </summary>
    ProbeLinks = 1 << 8,

    /// <summary>Ask peers to acknowledge their copies. Stays set while an append waits for them.</summary>
    RequestReplicaAcks = 1 << 9,

    /// <summary>
    /// Run the store write scheduler. Stays set while the node has a store or an append waits for its peers'
    /// acknowledgements.
    /// </summary>
    Save = 1 << 10,
}

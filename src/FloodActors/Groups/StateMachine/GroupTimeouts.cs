namespace FloodActors.Groups;

/// <summary>
/// The timeouts, intervals and size limits of a consumer group. The simulator lowers the limits so that its runs reach
/// them.
/// </summary>
internal sealed record GroupTimeouts
{
    public const long MaxReadAheadBytes = 1_000_000 * WorkItem.AccountedSize;

    /// <summary>How long a rebalance is delayed, so that members that join or leave together cause only one.</summary>
    public long RebalanceDelayMs { get; init; } = 200;

    /// <summary>Members take turns to propose a rebalance. This is how long each turn lasts.</summary>
    public long ProposalTurnMs { get; init; } = 2_000;

    /// <summary>
    /// How long to wait for the last records of an unreachable member before taking over its partitions. It exceeds the
    /// time that a record takes to reach every node. A member that was wrongly presumed dead therefore learns in time
    /// that it has lost them.
    /// </summary>
    public long HandoverGraceMs { get; init; } = 1_000;

    /// <summary>
    /// How long a member that sends no heartbeats may have unfinished messages without writing to the log. After that,
    /// another member proposes a rebalance to test whether it still responds.
    /// </summary>
    public long SuspicionMs { get; init; } = 5_000;

    /// <summary>A member that stops its heartbeats for this long counts as unreachable.</summary>
    public long HeartbeatTimeoutMs { get; init; } = 5_000;

    /// <summary>
    /// A member that does not acknowledge a new partition assignment within this time counts as unreachable. The
    /// time is extended while the other members' acknowledgements are slow, or a backlog delays the records.
    /// </summary>
    public long AckTimeoutMs { get; init; } = 10_000;

    /// <summary>
    /// How long to wait for absent peers and members, which may have completion records that this node lacks.
    /// </summary>
    public long AbsentPeerMs { get; init; } = 30_000;

    /// <summary>
    /// How long a member keeps renewing its lease from the quorum after it has run out of messages to handle.
    /// </summary>
    public long IdleLeaseMs { get; init; } = 5_000;

    /// <summary>A gap this long between two calls into the state machine means that the process was frozen.</summary>
    public long FreezeMs { get; init; } = 1_500;

    /// <summary>The time allowed for connections to peers to be re-established after the process was frozen.</summary>
    public long RelinkMs { get; init; } = 2_000;

    /// <summary>
    /// How long a member collects the ids of handled messages before it writes them to the log as one batch.
    /// </summary>
    public long ReportDelayMs { get; init; } = 20;

    /// <summary>How long a ready message waits for its owner's slots before another member may get it.</summary>
    public long ShareAfterMs { get; init; } = 200;

    public long CheckpointIntervalMs { get; init; } = 2_000;

    /// <summary>How long a superseded checkpoint is kept, so that its replacement reaches every node first.</summary>
    public long CheckpointGraceMs { get; init; } = 60_000;

    /// <summary>How long a handler may take to react to its time-out before it is abandoned.</summary>
    public long CancellationGraceMs { get; init; } = 5_000;

    /// <summary>
    /// How long work may be stalled before a problem is reported. Also the age at which an unfinished message is
    /// queried with its partition's owner.
    /// </summary>
    public long StallMs { get; init; } = 30_000;

    /// <summary>
    /// How long a member whose handler keeps failing first leaves its partitions to the other members (standby). The
    /// time doubles with each further standby until a handler call succeeds.
    /// </summary>
    public long StandbyMs { get; init; } = 30_000;

    /// <summary>The store's <c>keep-for</c>, if <c>keep-unhandled</c> is set.</summary>
    public long KeepForMs { get; init; } = long.MaxValue;

    /// <summary>The store's <c>keep-unhandled</c>.</summary>
    public long KeepUnhandledMs { get; init; } = long.MaxValue;

    /// <summary>The store's <c>keep-bytes</c>.</summary>
    public long KeepBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The number of unfinished messages that a member holds in memory. The rest of a backlog stays in the store.
    /// </summary>
    public int WindowSize { get; init; } = 20_000;

    /// <summary>
    /// The memory for the window's entries, without payloads, while the member reads ahead. It does so if it has
    /// nothing to run, because messages that wait for their ordering keys or for other members fill the window.
    /// </summary>
    public long ReadAheadBytes { get; init; } = MaxReadAheadBytes;

    /// <summary>
    /// The capacity of the dead-letter queue. When it is full, failing messages are retried instead of dead-lettered.
    /// </summary>
    public int MaxDeadLetters { get; init; } = 10_000;
}

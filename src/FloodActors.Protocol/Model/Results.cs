namespace FloodActors;

/// <summary>The result of an append.</summary>
public abstract record AppendResult;

/// <summary>The message is in this node's log.</summary>
/// <param name="Id">Its id.</param>
/// <param name="IsNew">False when a message of the same value was seen before (<c>message-id = content</c>); nothing
/// was sent then.</param>
public sealed record Appended(MessageId Id, bool IsNew) : AppendResult
{
    /// <summary>
    /// True if the message is known to be durable in this node's store. Set only if the append waited for durability;
    /// see <see cref="DurabilityLevel"/>.
    /// </summary>
    public bool IsOnDisk { get; init; }

    /// <summary>
    /// The number of peers known to have stored the message durably. Set only if the append waited for them.
    /// </summary>
    public int PeerDisks { get; init; }
}

/// <summary>The append was rejected and had no effect.</summary>
/// <param name="Rejection">The reason, and what to change.</param>
public sealed record Rejected(FloodRejection Rejection) : AppendResult;

/// <summary>The first outcome of dialling a peer.</summary>
public abstract record ConnectResult;

/// <summary>The link is up.</summary>
/// <param name="Peer">The peer's id.</param>
public sealed record Connected(string Peer) : ConnectResult;

/// <summary>This node or the peer refused the link. The node keeps retrying if the cause may be temporary.</summary>
/// <param name="Cause">A machine-readable reason.</param>
/// <param name="Reason">The reason, and what to change.</param>
public sealed record ConnectRefused(LinkEnd Cause, string Reason) : ConnectResult;

/// <summary>The state of a peer as seen by this node.</summary>
/// <param name="Id">The peer's id.</param>
/// <param name="Address">The peer's address; empty while it is disconnected.</param>
/// <param name="Connected">True if a link is up. A disconnected peer is remembered for <c>peer-grace</c>.</param>
/// <param name="Dialled">True if this node dialled the peer.</param>
/// <param name="Since">When the link was established, by this node's clock.</param>
/// <param name="Behind">The number of log messages that the peer has not acknowledged.</param>
/// <param name="Forwarded">The number of messages sent to the peer since this node began tracking it.</param>
/// <param name="Received">The number of new messages received from the peer.</param>
/// <param name="Duplicates">The number of duplicates received from the peer.</param>
public sealed record PeerInfo(
    string Id, string Address, bool Connected, bool Dialled, DateTimeOffset Since, long Behind, long Forwarded,
    long Received, long Duplicates)
{
    /// <summary>
    /// The number of publishing nodes whose full messages are pushed over this link (eager push), in at least one
    /// direction.
    /// <para>A node that has stopped publishing still counts for as long as this node remembers it.</para>
    /// </summary>
    public int EagerRoutes { get; init; }

    /// <summary>
    /// The number of publishing nodes for which this link carries only message ids (lazy push), in both directions. A
    /// full message is sent only on request.
    /// </summary>
    public int LazyRoutes { get; init; }

    /// <summary>The number of keys whose latest value has not yet been sent to the peer.</summary>
    public int KeysBehind { get; init; }

    /// <summary>
    /// The number of keyed values not sent to the peer because newer values replaced them (conflation).
    /// </summary>
    public long Spared { get; init; }

    /// <summary>
    /// True if the initial sync from this peer is complete; see <see cref="PeerCaughtUp"/>. False while the peer is
    /// disconnected. A connected stream peer has no history and always counts as caught up.
    /// </summary>
    public bool IsCaughtUp { get; init; }

    /// <summary>The number of the peer's messages that the validator refused, by reason.</summary>
    public IReadOnlyDictionary<string, long> Refused { get; init; } = new Dictionary<string, long>();

    /// <summary>A random id that the peer chooses when it starts, so the id changes with every restart.</summary>
    internal ulong Incarnation { get; init; }
}

/// <summary>Whether one peer acknowledged this node's messages during <c>FlushAsync</c> or <c>LeaveAsync</c>.</summary>
public enum FlushOutcome
{
    /// <summary>The peer acknowledged all messages.</summary>
    Taken,

    /// <summary>
    /// The peer acknowledged all messages that were sent to it, but some were not sent. They were skipped because the
    /// peer lagged, because they were too large or unsuitable for it, or because they were evicted tombstones.
    /// </summary>
    Skipped,

    /// <summary>The link ended before the peer acknowledged the last message.</summary>
    LinkLost,

    /// <summary>The peer did not acknowledge the last message in time.</summary>
    TimedOut,
}

/// <summary>The result of a flush for one peer.</summary>
/// <param name="Peer">The peer's id.</param>
/// <param name="Outcome">The result.</param>
/// <param name="NotGiven">The number of messages skipped for the peer since it linked or since the last flush.</param>
public sealed record PeerFlush(string Peer, FlushOutcome Outcome, long NotGiven)
{
    /// <summary>
    /// True if the peer left the flood before acknowledging everything. When it returns, it gets the missing messages
    /// from nodes that have them.
    /// </summary>
    public bool HasLeft { get; init; }
}

/// <summary>The result of <c>FlushAsync</c> or <c>LeaveAsync</c>.</summary>
/// <param name="Peers">One entry for each peer that was linked at the time of the call.</param>
public sealed record FlushResult(IReadOnlyList<PeerFlush> Peers)
{
    /// <summary>
    /// True if every peer acknowledged every message. False if the node has messages to send but no link to its
    /// configured or discovered peers.
    /// </summary>
    public bool IsComplete => Unacknowledged == 0 && Peers.All(peer => peer.Outcome == FlushOutcome.Taken);

    /// <summary>
    /// The number of messages and keyed values from this node that no peer has acknowledged, whether or not they are
    /// in the store.
    /// <para>Always 0 for a node without configured or discovered peers, and for a flush that had a link.</para>
    /// </summary>
    public long Unacknowledged { get; init; }

    /// <summary>
    /// The number of local messages and keyed values that were lost when this node left: no peer acknowledged them, and
    /// they are not in the store.
    /// <para>Always 0 for a flush, and for a node that neither had peers nor knew of any.</para>
    /// </summary>
    public long Unshared { get; init; }
}

/// <summary>A node's counters since it started, and its current sizes.</summary>
public sealed partial class FloodStats : FloodCounters
{
    /// <summary>Appends not accepted, by reason.</summary>
    public IReadOnlyDictionary<RejectReason, long> Rejected { get; internal init; } =
        new Dictionary<RejectReason, long>();

    /// <summary>The number of currently connected peers.</summary>
    public int Peers { get; internal init; }

    /// <summary>The number of messages retained in memory, as limited by <c>capacity</c>.</summary>
    public int LogCount { get; internal init; }

    /// <summary>The size in bytes of the messages retained in memory, as limited by <c>capacity-bytes</c>.</summary>
    public long LogBytes { get; internal init; }

    /// <summary>
    /// The size in bytes of older messages that peers and subscribers that are behind still need.
    /// </summary>
    public long RetainedBytes { get; internal init; }

    /// <summary>
    /// The size of the deduplication set: message ids with <c>message-id = content</c>, or origins with <c>message-id =
    /// sequence</c>.
    /// </summary>
    public int Seen { get; internal init; }

    /// <summary>The number of keys, including tombstones.</summary>
    public int Keys { get; internal init; }

    /// <summary>Bytes that the keys and their values take.</summary>
    public long KeyBytes { get; internal init; }

    /// <summary>
    /// True if the initial sync of the log and keys is complete; see <c>Flood.WhenCaughtUpAsync</c>. Stays true while
    /// other peers join, and becomes false when the node is isolated.
    /// </summary>
    public bool IsCaughtUp { get; internal init; }

    /// <summary>Names the replicas for which the initial sync waits, if there are any.</summary>
    internal string? WaitReason { get; init; }

    /// <summary>Names the members that worked after this node had left, while it waits for them.</summary>
    internal string? StaleStoreWait { get; init; }

    /// <summary>True if the node has <c>alone-after</c> or is the first seed.</summary>
    internal bool MayRunAlone { get; init; }

    /// <summary>The addresses that a lookup lists but that refuse connections, separated by commas.</summary>
    internal string RefusingAddresses { get; init; } = "";

    /// <summary>The number of queued appends.</summary>
    public int AppendsWaiting { get; internal init; }

    /// <summary>The store's statistics, or null if the node has no store (<c>flood.store.path</c>).</summary>
    public StoreStats? Store { get; internal init; }
}

/// <summary>The size and write lag of a node's store.</summary>
public sealed record StoreStats
{
    internal StoreStats()
    {
    }

    /// <summary>The file size in bytes.</summary>
    public long Bytes { get; internal init; }

    /// <summary>The number of stored messages, excluding keyed values.</summary>
    public long Messages { get; internal init; }

    /// <summary>
    /// The local receive time of the oldest stored message, or null if there is none. For a message that was copied
    /// from another store, the time that it had spent in other stores is subtracted.
    /// </summary>
    public DateTimeOffset? Oldest { get; internal init; }

    /// <summary>The number of messages in memory that have not yet been written.</summary>
    public long Unsaved { get; internal init; }

    /// <summary>
    /// How long the oldest unwritten message has been waiting. A healthy store writes several times per second.
    /// </summary>
    public TimeSpan Behind { get; internal init; }

    /// <summary>Why store writes are failing and what to do, or null if the store is healthy.</summary>
    public string? Failure { get; internal init; }
}

using System.Runtime.CompilerServices;

namespace FloodActors;

/// <summary>How message ids are assigned.</summary>
public enum MessageIdMode
{
    /// <summary>
    /// By content hash, so appending a value that was already seen has no effect. Deduplication is exact within the
    /// deduplication window (<c>flood.seen</c>).
    /// </summary>
    Content,

    /// <summary>
    /// By origin and sequence number, so every append is new. Deduplication has no time limit, and uses memory
    /// proportional to the number of origins.
    /// </summary>
    Sequence,
}

/// <summary>What happens when a peer or subscriber falls more than <c>max-lag</c> behind.</summary>
public enum LagPolicy
{
    /// <summary>
    /// The slow consumer skips ahead to the oldest message still in memory, and the skip is reported.
    /// </summary>
    Skip,

    /// <summary>
    /// The slow peer skips ahead and is disconnected, so that it reconnects and catches up from the log.
    /// </summary>
    Disconnect,

    /// <summary>
    /// Local appends wait for the slow consumer (backpressure). To avoid a deadlock, appends made by a subscriber never
    /// wait for subscribers.
    /// <para>Messages from peers are never delayed, so they can still force a slow consumer to skip.</para>
    /// </summary>
    Wait,
}

/// <summary>What happens to appends while store writes are failing.</summary>
public enum StoreFailurePolicy
{
    /// <summary>The flood continues in memory. Only appends that wait for durability fail.</summary>
    Continue,

    /// <summary>Local appends are rejected. Messages from peers are still accepted in memory.</summary>
    Refuse,
}

/// <summary>
/// All settings of a node. They are read from the HOCON section <c>flood</c>, or <c>flood.instances.NAME</c> for a
/// named flood.
/// <para>
/// <c>reference.conf</c> explains every key, with its unit, range and rationale. To change a setting in code, use a
/// <c>with</c> expression. Values are validated when the flood starts.
/// </para>
/// </summary>
public sealed record FloodSettings
{
    /// <summary>The lowest allowed frame size limit, in bytes.</summary>
    internal const int MinFrameBytes = 1024;

    private const long DefaultBudgetBytes = 64L << 20;

    private ExplicitSettings _explicit;

    /// <summary>
    /// This node's name, which its peers use as its id. Must be unique among them. If empty, the node's address is
    /// used.
    /// </summary>
    public string NodeName { get; init; } = "";

    /// <summary>
    /// A name of your choice for the flood that this node belongs to. Nodes with different labels refuse to link. A
    /// node with an empty label links with any other.
    /// </summary>
    public string Label { get; init; } = "";

    /// <summary>The addresses of the peers that the node connects to when it starts.</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>The addresses through which the node finds the other members. Use one list on all nodes.</summary>
    public IReadOnlyList<string> Seeds { get; init; } = [];

    /// <summary>The networks, domains and hosts in which learned addresses may be dialled. Empty allows all.</summary>
    public IReadOnlyList<string> MemberHosts { get; init; } = [];

    /// <summary>
    /// How long a node waits for its first peer before it reports itself ready without one. Zero waits indefinitely.
    /// <para>With a non-zero value, a ready node also stays ready when its peers leave.</para>
    /// </summary>
    public TimeSpan AloneAfter { get; init; }

    /// <summary>
    /// Whether a node with seeds or discovery stays ready when it loses all its peers, once it has joined or started a
    /// flood. Unlike <see cref="AloneAfter"/>, this setting never lets a new node skip its initial sync. A node that
    /// restarts with the store with which it has joined becomes ready once no peer has answered for 45 s.
    /// </summary>
    public bool StayReady { get; init; }

    /// <summary>
    /// Topic rules, such as <c>"sessions.&gt;: keys = 5000"</c> or <c>"orders: may-repeat"</c>. For each option, the
    /// first matching rule that sets it applies.
    /// </summary>
    public IReadOnlyList<string> Topics { get; init; } = [];

    /// <summary>The number of recent messages that the node retains in memory.</summary>
    public int Capacity { get; init; } = 100;

    /// <summary>
    /// The maximum size in bytes of the recent messages retained in memory, including
    /// <see cref="FloodMessage.Overhead"/> for each.
    /// </summary>
    public long CapacityBytes { get; init => field = MarkExplicit(value); } = 64L << 20;

    /// <summary>The maximum size of an encoded payload, in bytes.</summary>
    public int MaxMessageSize { get; init; } = 4 << 20;

    /// <summary>
    /// How far a peer or subscriber may fall behind, as the bytes of messages kept for it beyond
    /// <see cref="Capacity"/>.
    /// </summary>
    public long MaxLag { get; init => field = MarkExplicit(value); } = 32L << 20;

    /// <summary>What happens when a peer or subscriber falls further behind than <see cref="MaxLag"/>.</summary>
    public LagPolicy OnLag { get; init; } = LagPolicy.Skip;

    /// <summary>
    /// With <see cref="LagPolicy.Wait"/>, how long appends wait for a peer or subscriber that makes no progress. The
    /// reader then skips messages. Zero, the default, waits without a limit.
    /// </summary>
    public TimeSpan LagTimeout { get; init; }

    /// <summary>The maximum number of linked and remembered peers.</summary>
    public int MaxPeers { get; init; } = 256;

    /// <summary>How message ids are assigned. Must be the same on all nodes.</summary>
    public MessageIdMode MessageId { get; init; } = MessageIdMode.Content;

    /// <summary>The hash function that derives message ids from payloads. Must be the same on all nodes.</summary>
    public ContentHash ContentHash { get; init; } = ContentHash.XxHash128;

    /// <summary>The maximum number of ids in the deduplication window (content ids only).</summary>
    public int SeenMaxCount { get; init => field = MarkExplicit(value); } = 1_000_000;

    /// <summary>
    /// How long deduplication remembers a message id (<c>message-id = content</c>) or an idle origin (<c>message-id =
    /// sequence</c>).
    /// </summary>
    public TimeSpan SeenMaxAge { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The maximum number of publishing nodes that deduplication tracks (<c>message-id = sequence</c> only).
    /// </summary>
    public int SeenMaxOrigins { get; init; } = 100_000;

    /// <summary>
    /// The maximum number of gaps that deduplication tracks in one publishing node's sequence numbers (<c>message-id =
    /// sequence</c> only).
    /// </summary>
    public int SeenMaxIntervals { get; init; } = 1024;

    /// <summary>The maximum number of keys, including tombstones.</summary>
    public int KeysMaxCount { get; init; } = 10_000;

    /// <summary>The maximum total size in bytes of all keys and their latest values.</summary>
    public long KeysMaxBytes { get => AtLeastAMessage(field); init; } = DefaultBudgetBytes;

    /// <summary>The capacity of the append queue, in messages.</summary>
    public int AppendQueue { get; init; } = 8192;

    /// <summary>The capacity of the append queue, in bytes.</summary>
    public long AppendQueueBytes { get; init; } = 16L << 20;

    /// <summary>The number of recent events that are kept for subscribers that are behind.</summary>
    public int EventBuffer { get; init; } = 1024;

    /// <summary>A link ends when nothing was received from the peer for this long.</summary>
    public TimeSpan PeerTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the node remembers a disconnected peer's position in the log, so that the peer can resume from there.
    /// </summary>
    public TimeSpan PeerGrace { get; init; } = TimeSpan.FromSeconds(120);

    /// <summary>
    /// How long the node keeps messages beyond <see cref="Capacity"/>, within <see cref="MaxLag"/>, for peers that
    /// start, restart or reconnect. Zero disables the window.
    /// </summary>
    public TimeSpan CatchUpWindow { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>
    /// How long a node that is shutting down waits for its peers to acknowledge its remaining messages.
    /// </summary>
    public TimeSpan LeaveTimeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// How many unacknowledged bytes may be in flight to one peer. With the default value, the window grows
    /// automatically on high-latency links.
    /// </summary>
    public int Window { get; init; } = 512 << 10;

    /// <summary>The maximum size of a frame on a link, in bytes. Larger messages are split across frames.</summary>
    public int MaxFrame { get; init; } = 60_000;

    /// <summary>The node-wide memory limit in bytes for reassembling messages that are larger than a frame.</summary>
    public long ReassemblyBytes { get => AtLeastAMessage(field); init; } = DefaultBudgetBytes;

    /// <summary>The maximum number of concurrent inbound handshakes.</summary>
    public int MaxPendingLinks { get; init; } = 64;

    /// <summary>
    /// How many redundant copies of each message this node receives, in addition to the first. Its remaining peers are
    /// asked to send only message ids.
    /// <para>Use <see cref="EveryRoute"/> to receive a copy from every peer.</para>
    /// </summary>
    public int Redundancy { get; init; }

    /// <summary>
    /// The value of <see cref="Redundancy"/> that makes every peer send every message. Written as <c>all</c> in HOCON.
    /// </summary>
    public const int EveryRoute = int.MaxValue;

    /// <summary>A link that has sent nothing for this long sends a ping.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a frame may stay unconfirmed before it is sent again; doubled each time.</summary>
    public TimeSpan ResendTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The bounds of the exponential backoff for redialling a peer. The delay starts at <see cref="RedialMin"/> and
    /// doubles up to <see cref="RedialMax"/>, with up to 25% jitter.
    /// </summary>
    public TimeSpan RedialMin { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc cref="RedialMin"/>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>True to pass messages to peers in the same process without encoding them.</summary>
    public bool LocalFrames { get; init; } = true;

    /// <summary>The maximum number of messages and events delivered to a subscriber in one batch.</summary>
    public int ListenerBatch { get; init; } = 256;

    /// <summary>The maximum number of durable subscriptions in the store, active or not.</summary>
    public int ListenerMaxNames { get; init; } = 100_000;

    /// <summary>The id of the Akka dispatcher that runs callbacks and subscriptions.</summary>
    public string ListenerDispatcher { get; init; } = "flood.listener-dispatcher";

    /// <summary>The maximum nesting depth of a JSON payload. Deeper values are refused.</summary>
    public int JsonMaxDepth { get; init; } = 64;

    /// <summary>
    /// The maximum nesting depth of a Hyperion-serialized object payload. Deeper objects are refused.
    /// </summary>
    public int HyperionMaxDepth { get; init; } = 64;

    /// <summary>Types that object payloads may hold.</summary>
    public IReadOnlyList<Type> HyperionTypes { get; init; } = [];

    /// <summary>
    /// Decides which messages are accepted; null accepts all. Can be set only in code. Do not share an instance between
    /// floods.
    /// </summary>
    public IFloodValidator? Validator { get; init; }

    /// <summary>
    /// How many of a peer's messages the validator may reject per minute before the peer is disconnected.
    /// </summary>
    public int MaxRejected { get; init; } = 100;

    /// <summary>The duration above which a call of the validator is counted and logged as slow.</summary>
    public TimeSpan ValidatorTime { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// How many queries each responder answers at once. A further query waits for its turn until its timeout.
    /// </summary>
    public int MaxConcurrentQueries { get; init; } = 100;

    /// <summary>
    /// The file that persists the log, the keys and the deduplication state; empty for no store. Requires the package
    /// FloodActors.Store.
    /// </summary>
    public string StorePath { get; init; } = "";

    /// <summary>The store's retention time.</summary>
    public TimeSpan StoreKeepFor { get; init; } = TimeSpan.FromDays(7);

    /// <summary>
    /// The retention time of messages that a durable subscription or a consumer group has not handled, if longer than
    /// <see cref="StoreKeepFor"/>. Unless it is set, it is the maximum of 100 years, and they do not expire.
    /// </summary>
    public TimeSpan StoreKeepUnhandled { get; init; } = Forever;

    /// <summary>
    /// How long to remember what only prevents a repeat, such as a group's deletion: while a handled message may still
    /// be in some node's store.
    /// </summary>
    internal TimeSpan RepeatHorizon => TimeSpan.FromTicks(Math.Max(
        StoreKeepFor.Ticks, (StoreKeepUnhandled < Forever ? StoreKeepUnhandled : TimeSpan.FromDays(30)).Ticks));

    /// <summary>The longest retention time.</summary>
    internal static TimeSpan Forever => TimeSpan.FromDays(36_500);

    /// <summary>The store's retention limit in bytes of messages.</summary>
    public long StoreKeepBytes { get; init; } = 1L << 30;

    /// <summary>What happens to appends while store writes are failing.</summary>
    public StoreFailurePolicy StoreOnFailure { get; init; } = StoreFailurePolicy.Continue;

    /// <summary>
    /// True to add a timestamp and the current W3C trace context to each message appended on this node. If unset, the
    /// context travels while the process listens to the library's activities. An explicit false prevents that.
    /// </summary>
    public bool Trace { get; init => field = MarkExplicit(value); }

    /// <summary>
    /// Returns a copy of these settings with more types added to <see cref="HyperionTypes"/>, as in
    /// <c>settings.AllowObjects(types =&gt; types.Add&lt;Price&gt;().Add&lt;Order&gt;())</c>.
    /// </summary>
    public FloodSettings AllowObjects(Action<ObjectTypes> add)
    {
        ArgumentNullException.ThrowIfNull(add);
        var types = new ObjectTypes();
        add(types);
        return this with { HyperionTypes = [.. HyperionTypes.Union(types.Types)] };
    }

    /// <summary>
    /// Explains why a topic is not stored and what to change, or returns null if the topic can be stored.
    /// </summary>
    /// <param name="topic">The name of the topic.</param>
    internal string? WhyNotStored(string topic) => TopicRules.Of(this).WhyNotStored(topic);

    /// <summary>Checks that every setting is within its allowed range.</summary>
    /// <exception cref="FloodConfigurationException">A value is out of range; the message names key, value and
    /// range.</exception>
    public void Validate()
    {
        foreach (var setting in SettingsTable.Rows) setting.Check(this);
        TopicRules.Of(this);
        foreach (var pattern in MemberHosts) HostPatterns.Validate(pattern);
        if (Peers.Count > MaxPeers)
        {
            throw new FloodConfigurationException(
                $"flood.peers lists {Peers.Count} addresses, and flood.max-peers is {MaxPeers}.");
        }
    }

    /// <summary>
    /// Raises a byte limit that still has its default value, so that the largest allowed message fits. Users can then
    /// increase <c>max-message-size</c> without changing other settings.
    /// </summary>
    private long AtLeastAMessage(long bytes) => bytes == DefaultBudgetBytes ? Math.Max(bytes, MaxMessageSize) : bytes;

    /// <summary>Returns the redial delay: exponential backoff between the two bounds, with up to 25% jitter.</summary>
    /// <param name="failed">The number of failures since the last success.</param>
    /// <param name="random">A random number for the jitter.</param>
    internal long RedialWaitMs(int failed, ulong random)
    {
        var doubled = RedialMin.TotalMilliseconds * Math.Pow(2, Math.Min(failed, 16));
        var wait = Math.Min(doubled, RedialMax.TotalMilliseconds);
        return (long)(wait * (1 + ((random >> 11) * (0.25 / (1UL << 53)))));
    }

    /// <summary>
    /// The maximum number of links that a message may cross.
    /// <para>
    /// Without it, messages with content ids could circulate forever in a loop of nodes, if more were in flight than
    /// the deduplication window holds.
    /// </para>
    /// </summary>
    internal int MaxHops { get; init; } = 1024;

    internal long LeaveTimeoutMs => LeaveTimeout.Ticks / TimeSpan.TicksPerMillisecond;

    internal long LagTimeoutMs => LagTimeout.Ticks / TimeSpan.TicksPerMillisecond;

    internal long PeerTimeoutMs => PeerTimeout.Ticks / TimeSpan.TicksPerMillisecond;

    internal long PeerGraceMs => PeerGrace.Ticks / TimeSpan.TicksPerMillisecond;

    internal long PingIntervalMs => PingInterval.Ticks / TimeSpan.TicksPerMillisecond;

    internal long ResendTimeoutMs => ResendTimeout.Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>
    /// True if code or configuration has set a property, even to its default. This is known only for the properties
    /// that call <see cref="MarkExplicit"/>.
    /// </summary>
    internal bool IsExplicit(string property) => _explicit.Contains(property);

    /// <summary>True if the application has turned <see cref="Trace"/> off, instead of leaving it unset.</summary>
    internal bool IsTraceDisabled => !Trace && IsExplicit(nameof(Trace));

    private T MarkExplicit<T>(T value, [CallerMemberName] string property = "")
    {
        _explicit = _explicit.With(property);
        return value;
    }
}

/// <summary>A setting is missing, unknown or wrong. The message names the key, its value and what is allowed.</summary>
public sealed class FloodConfigurationException(string message, Exception? inner = null) : Exception(message, inner);

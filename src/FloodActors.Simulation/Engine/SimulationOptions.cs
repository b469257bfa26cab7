namespace FloodActors.Simulation;

/// <summary>The conditions on the links between nodes.</summary>
public sealed record NetworkConditions
{
    /// <summary>The shortest time that a link message takes from one node to the next.</summary>
    public TimeSpan Latency { get; init; } = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// The longest additional time, chosen at random for each message. Messages stay in order, as over TCP.
    /// </summary>
    public TimeSpan Jitter { get; init; }

    /// <summary>The fraction of link messages that are lost, from 0 to 1.</summary>
    public double Loss { get; init; }

    /// <summary>The fraction of link messages that arrive twice.</summary>
    public double Duplication { get; init; }

    /// <summary>The fraction of link messages that later messages overtake.</summary>
    public double Reordering { get; init; }

    /// <summary>The bandwidth in each direction of a link, in bytes per second, or 0 for no limit.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>
    /// The largest frame that gets through, in bytes; 0 for no limit. Larger ones are silently dropped, and the nodes
    /// do not know the limit.
    /// </summary>
    public int LargestFrame { get; init; }

    /// <summary>The extra latency between regions. See <see cref="SimulationOptions.Regions"/>.</summary>
    internal TimeSpan BetweenRegions { get; init; }

    /// <summary>The bandwidth in each direction that all links between two regions share, or 0 for no limit.</summary>
    internal long SharedBytesPerSecond { get; init; }

    /// <summary>The maximum latency of a small link message.</summary>
    internal TimeSpan MaxLatency => Latency + Jitter + BetweenRegions;

    internal bool IsFaulty => Loss > 0 || Duplication > 0 || Reordering > 0 || LargestFrame > 0;
}

/// <summary>A message that a node publishes (appends to its log) at a given time of the simulation.</summary>
/// <param name="At">The time since the start of the simulation.</param>
/// <param name="Node">The appending node. The append is skipped if the node is down.</param>
/// <param name="Size">The body size in bytes, at least 8.</param>
/// <param name="Content">Identifies the value: appends with the same content and size have equal bodies.</param>
public sealed record SimulatedAppend(TimeSpan At, int Node, int Size, int Content)
{
    /// <summary>
    /// The payload's format, such as bytes or text. Equal bodies of different kinds are different messages.
    /// </summary>
    public PayloadKind Kind { get; init; } = PayloadKind.Bytes;

    /// <summary>The topic, or null.</summary>
    internal string? Topic { get; init; }

    /// <summary>The application's headers, which require a topic; or null.</summary>
    internal IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>The durability level that the caller waits for, or null for memory only.</summary>
    internal DurabilityLevel? Until { get; init; }

    /// <summary>
    /// Whether a subscriber makes this append. If the subscriber's message handler is running at that time, the append
    /// is made from inside the handler.
    /// </summary>
    internal bool IsByHandler { get; init; }

    /// <summary>If set, the append waits for the node's pauses of this kind, and for earlier such appends.</summary>
    internal Nodes.PublisherKind? Publisher { get; init; }

    /// <summary>
    /// Whether the caller awaits the append's result. If not, a rejected append is reported only by an event.
    /// </summary>
    public bool IsAwaited { get; init; }

    /// <summary>
    /// The id of the external stream (a <c>StreamUse</c>) that sends the value to the node, or null for a local append.
    /// The append is skipped if that stream is not attached at the time.
    /// </summary>
    internal string? Stream { get; init; }
}

/// <summary>A write to the replicated key-value map: sets, removes or expires one key at a given time.</summary>
/// <param name="At">The time since the start of the simulation.</param>
/// <param name="Node">The appending node.</param>
/// <param name="Key">The number of the key.</param>
/// <param name="Size">The body size in bytes, or 0 to remove the key.</param>
internal sealed record SimulatedKeyWrite(TimeSpan At, int Node, int Key, int Size)
{
    /// <summary>The topic of the key. Each topic has its own keys.</summary>
    public string Topic { get => field ?? $"t{Key % 2}"; init; }

    public string Name => $"k{Key / 2}";

    public string FullName => $"{Topic}/{Name}";

    /// <summary>The TTL, or zero if the value does not expire.</summary>
    public TimeSpan Lifetime { get; init; }

    /// <summary>True to expire the key's current value early, instead of appending.</summary>
    public bool Revokes { get; init; }
}

/// <summary>
/// A durable subscription that is active whenever its node runs, except for one pause, and resumes from its offset.
/// </summary>
/// <param name="Node">The subscribing node.</param>
/// <param name="Name">The subscription name.</param>
/// <param name="Topic">The topic, or null for all topics.</param>
internal sealed record DurableSubscriptionSpec(int Node, string Name, string? Topic)
{
    /// <summary>When the subscription first starts.</summary>
    public TimeSpan From { get; init; }

    /// <summary>When the subscriber temporarily unsubscribes.</summary>
    public TimeSpan PauseAt { get; init; }

    /// <summary>How long the subscriber stays unsubscribed.</summary>
    public TimeSpan PauseFor { get; init; }

    /// <summary>Whether the subscription starts at the oldest retained message.</summary>
    public bool Replay { get; init; }

    /// <summary>The maximum time to handle a message.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// The number of failed attempts after which a message is dead-lettered, or null to retry forever.
    /// </summary>
    public int? Attempts { get; init; }

    /// <summary>The handler always fails for one message in this many; 0 for none.</summary>
    public int FailsAtOneIn { get; init; }

    /// <summary>
    /// The start of an outage, such as a database failure, during which the handler fails for every message.
    /// </summary>
    public TimeSpan DownAt { get; init; }

    /// <summary>How long the handler fails for every message, starting at <c>DownAt</c>.</summary>
    public TimeSpan DownFor { get; init; }

    /// <summary>
    /// One message in this many can be deserialized only by the application's next release; 0 for none.
    /// </summary>
    public int IsNewOneIn { get; init; }

    /// <summary>
    /// When the application is upgraded. A subscription that starts at or after this time can deserialize every
    /// message.
    /// </summary>
    public TimeSpan UpgradeAt { get; init; }

    /// <summary>The time after which the subscription is never paused again.</summary>
    public TimeSpan Settled => PauseFor > TimeSpan.Zero && PauseAt + PauseFor > From ? PauseAt + PauseFor : From;

    /// <summary>Whether the subscription should be active at the given time.</summary>
    public bool IsActiveAt(TimeSpan time) => time >= From && (time < PauseAt || time >= PauseAt + PauseFor);

    /// <summary>Whether the subscription may dead-letter messages.</summary>
    public bool MayDeadLetter => Attempts is not null || IsNewOneIn > 0;

    /// <summary>Whether the handler fails on every attempt for this message.</summary>
    public bool AlwaysFailsAt(in MessageId message) => IsOneIn(FailsAtOneIn, message);

    /// <summary>Whether the handler fails for this message at the given time.</summary>
    public bool FailsAt(FloodMessage message, TimeSpan time) =>
        AlwaysFailsAt(message.Id) || (time >= DownAt && time < DownAt + DownFor);

    /// <summary>Whether a subscription that started at <c>started</c> can deserialize the message.</summary>
    public bool CanRead(FloodMessage message, TimeSpan started) =>
        started >= UpgradeAt || !IsOneIn(IsNewOneIn, message.Id);

    private static bool IsOneIn(int count, in MessageId message) =>
        count > 0 && (uint)message.GetHashCode() % (uint)count == 0;
}

/// <summary>Everything a simulation depends on. The same options give the same run, event by event.</summary>
public sealed record SimulationOptions
{
    /// <summary>Which nodes are linked. For each link the node with the lower number dials.</summary>
    public required Topology Topology { get; init; }

    /// <summary>
    /// The number of regions, such as data centres. The nodes are split by index into regions of about equal size.
    /// </summary>
    internal int Regions { get; init; } = 1;

    /// <summary>The settings of all nodes.</summary>
    public FloodSettings Settings { get; init; } = new();

    /// <summary>
    /// Per-node overrides of <see cref="Settings"/>. The message id mode and hash must be the same on all nodes.
    /// </summary>
    internal IReadOnlyDictionary<int, FloodSettings> NodeSettings { get; init; } = new Dictionary<int, FloodSettings>();

    /// <summary>
    /// The maximum frame size in bytes of each node whose transport has a limit. The node knows its limit.
    /// </summary>
    internal IReadOnlyDictionary<int, int> TransportFrames { get; init; } = new Dictionary<int, int>();

    /// <summary>The seed of all random decisions in the simulation.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>
    /// The conditions of the network until the last fault has ended. After that nothing is lost, repeated or reordered.
    /// </summary>
    public NetworkConditions Network { get; init; } = new();

    /// <summary>The messages that are appended.</summary>
    public IReadOnlyList<SimulatedAppend> Appends { get; init; } = [];

    /// <summary>The keyed values that are appended.</summary>
    internal IReadOnlyList<SimulatedKeyWrite> Keys { get; init; } = [];

    /// <summary>
    /// Whether to check that keyed values with a TTL expire on time. Set it only if no fault delays network traffic, so
    /// that the latency bounds how late an expiry can be.
    /// </summary>
    internal bool HasTimelyExpiry { get; init; }

    /// <summary>
    /// Whether to check that no node refuses a keyed value. Set it only if one node writes all keys and all nodes have
    /// the same key quotas.
    /// </summary>
    internal bool HasRoomForAllKeys { get; init; }

    /// <summary>The faults to inject.</summary>
    public IReadOnlyList<SimulatedFault> Faults { get; init; } = [];

    /// <summary>Client operations other than appends.</summary>
    internal IReadOnlyList<SimulatedUse> Uses { get; init; } = [];

    /// <summary>The durable subscriptions, on nodes with stores.</summary>
    internal IReadOnlyList<DurableSubscriptionSpec> Subscribers { get; init; } = [];

    /// <summary>The nodes that have a store.</summary>
    internal IReadOnlySet<int> Disks { get; init; } = new HashSet<int>();

    /// <summary>
    /// How many messages a store retains, beyond the newest ones that its node loads into memory at start.
    /// </summary>
    internal long DiskKeeps { get; init; } = int.MaxValue;

    /// <summary>How long a store retains messages. Tests may use a shorter time than the real setting allows.</summary>
    internal TimeSpan DiskKeepsFor { get; init; } = TimeSpan.MaxValue;

    /// <summary>The maximum latency of a store operation, in microseconds.</summary>
    internal long DiskMicros { get; init; } = 2000;

    /// <summary>Nodes that are down from the start to the end.</summary>
    internal IReadOnlyCollection<int> Absent { get; init; } = [];

    /// <summary>
    /// Whether link traffic is serialized to bytes and parsed again, as between real processes. Otherwise nodes pass
    /// message objects to each other by reference.
    /// </summary>
    internal bool EncodedFrames { get; init; } = true;

    /// <summary>
    /// Whether both nodes of each link try to connect, instead of only the node with the lower number.
    /// </summary>
    internal bool BothEndsDial { get; init; }

    /// <summary>How long each node's subscriber takes for a batch of events.</summary>
    internal TimeSpan SubscriberDelay { get; init; }

    /// <summary>
    /// How often a node's timer fires. With a long interval, months of light traffic take little time to simulate. The
    /// nodes' timeouts must then be longer, too.
    /// </summary>
    internal TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Overrides the size of the deduplication window, so that tests can go below the minimum of
    /// <c>flood.seen.max-count</c>. Zero means no override.
    /// </summary>
    internal int SeenCount { get; init; }

    /// <summary>Whether to record when each message reached each node. See <see cref="MessageArrivalTimes"/>.</summary>
    internal bool NotesTimes { get; init; }

    /// <summary>
    /// How much latency differs between links, from 0 to 1. Each direction of a link has its latency reduced by a fixed
    /// random fraction of at most this value.
    /// </summary>
    internal double Uneven { get; init; }

    /// <summary>
    /// Maps a node index to N. That node's validator rejects one in N messages from peers, at random.
    /// </summary>
    internal IReadOnlyDictionary<int, int> RejectsOneIn { get; init; } = new Dictionary<int, int>();

    /// <summary>
    /// Maps a node index to N. That node's validator refuses one in N values, chosen by content so that the verdict is
    /// repeatable.
    /// </summary>
    internal IReadOnlyDictionary<int, int> RefusesOneIn { get; init; } = new Dictionary<int, int>();

    /// <summary>
    /// The virtual time, after the last append and the last fault, within which all messages must have reached all
    /// nodes.
    /// </summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// The time at which faults stop while the workload continues. From then on the network is lossless, and nodes only
    /// leave gracefully and return. If null, faults last until the last scheduled action.
    /// </summary>
    internal TimeSpan? CalmFrom { get; init; }

    /// <summary>
    /// The time from which the network must behave as if there had been no faults, or null for never.
    /// <see cref="FaultFreeDeadlineChecker"/> then enforces deadlines and forbids warnings.
    /// </summary>
    internal TimeSpan? GoodFrom { get; init; }

    /// <summary>
    /// The maximum number of messages per second from each publishing node, enforced by <see cref="FloodLimits"/> on
    /// every node; 0 for no limit.
    /// </summary>
    internal int MostInASecond { get; init; }

    /// <summary>Whether two nodes are in different regions.</summary>
    internal bool AreInDifferentRegions(int node, int other) => RegionOf(node) != RegionOf(other);

    internal long RegionOf(int node) => (long)node * Regions / Topology.Nodes;

    /// <summary>The nodes that a fault affects directly.</summary>
    internal HashSet<int> FaultyNodes =>
    [
        .. Faults.SelectMany(fault => fault switch
        {
            PartitionFault partition => partition.Nodes,
            BlackholeFault hole => [hole.Node],
            StopFault stop => [stop.Node],
            FreezeFault freeze => [freeze.Node],
            SlowFault slow => [slow.Node],
            _ => [],
        }),
    ];

    /// <summary>
    /// Returns these options with plain flooding: every node sends every message to each peer not known to have it.
    /// </summary>
    internal SimulationOptions AsPlainFlood()
    {
        static FloodSettings Plain(FloodSettings settings) =>
            settings with { Redundancy = FloodSettings.EveryRoute };
        return this with
        {
            Settings = Plain(Settings),
            NodeSettings = NodeSettings.ToDictionary(node => node.Key, node => Plain(node.Value)),
            Faults =
            [
                .. Faults.Select(fault => fault is StopFault { Then: { } then } stop
                    ? stop with { Then = Plain(then) } : fault),
            ],
        };
    }

    /// <summary>Returns these options with evenly spaced appends on random nodes.</summary>
    /// <param name="count">The number of appends. Each has a different value.</param>
    /// <param name="size">The size of each body, in bytes.</param>
    /// <param name="from">The time of the first append. All links are up after one second.</param>
    /// <param name="interval">The time between two appends.</param>
    public SimulationOptions WithAppends(int count, int size, TimeSpan from, TimeSpan interval)
    {
        var random = new SeededRandom(Seed ^ 0xA99E4D);
        return this with
        {
            Appends = [.. Enumerable.Range(0, count)
                .Select(i => new SimulatedAppend(from + (interval * i), random.Next(Topology.Nodes), size, i))],
        };
    }
}

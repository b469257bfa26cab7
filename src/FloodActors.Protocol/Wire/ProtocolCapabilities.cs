namespace FloodActors.Wire;

/// <summary>
/// The features of a link. Each is a bit in the handshake, and is used only if both ends set it. The values are part of
/// the wire format and must never be reused.
/// </summary>
[Flags]
internal enum LinkFeatures : ulong
{
    None = 0,

    /// <summary>The node sends its flood label and understands <see cref="LinkEnd.OtherFlood"/>.</summary>
    Labels = 1,

    /// <summary>The node sends a <c>CaughtUp</c> record after the messages that it had when the link came up.</summary>
    CaughtUp = 2,

    /// <summary>The node supports replication checkpoints and durability acknowledgements.</summary>
    Disks = 4,

    /// <summary>The node acknowledges durability for individual message ids.</summary>
    DiskIds = 8,

    /// <summary>The node announces the keyed values that it has, so that peers need not send them.</summary>
    KeyIds = 16,

    /// <summary>The node's pings may request or grant a larger flow-control window.</summary>
    Windows = 32,

    /// <summary>
    /// The node sends each message's sequence number and age, and warns its peer when messages may be missing from what
    /// it sends.
    /// </summary>
    Progress = 64,

    /// <summary>The node refutes a premature provisional tombstone by reissuing the value.</summary>
    Reissues = 128,

    /// <summary>The node sends a catch-up request, and understands gap warnings that are limited to history.</summary>
    CatchUpRequests = 256,

    /// <summary>The node understands <see cref="ProgressRecordFlags.Preamble"/>.</summary>
    Preambles = 65536,

    /// <summary>The node sends a restarted peer the messages that its previous run reported as unhandled.</summary>
    Unhandled = 1 << 20,

    /// <summary>The node keeps the subscriber positions of a leaving peer for that peer's next run.</summary>
    SubscriberPositions = 1 << 24,

    /// <summary>The node reports a loss if a peer leaves without sending all that it has announced.</summary>
    LastNumber = 1 << 25,

    /// <summary>The node relays and receives addressed messages.</summary>
    Addressed = 1024,

    /// <summary>The node only announces keyed values to a nearby peer that has asked for that.</summary>
    ValueRoutes = 2048,

    /// <summary>The node compares digests of the key tables before it sends many keys.</summary>
    KeyDigests = 4096,

    /// <summary>The node forwards and withdraws requests to pace publishers.</summary>
    PauseRequests = 1 << 22,

    /// <summary>The node accepts message headers with an extension.</summary>
    HeaderExtensions = 1 << 23,

    /// <summary>The node reports starved nodes, and slows its publishers for them.</summary>
    StarvationReports = 1 << 26,

    /// <summary>With a store, the node sends and accepts messages of any age, and states their ages.</summary>
    WholeLog = 1 << 27,

    /// <summary>The node accepts the deadline of an addressed message whose path has a relay.</summary>
    RelayDeadlines = 1 << 28,

    /// <summary>The node keeps scheduled messages.</summary>
    Schedule = 1 << 29,

    /// <summary>With a store, the node tells other stores which topics it does not store.</summary>
    StoreRules = 1 << 30,
}

/// <summary>
/// The protocol version and features of a node, or those shared by both ends of a link. All decisions about what may be
/// sent to a peer go through this type, because a peer ends the link on any unknown record or flag.
/// </summary>
/// <remarks>
/// <para>Every node has the <see cref="Required"/> features. The checks of those features serve streams, which have
/// none, and the test kit's <see cref="Probe"/>.</para>
/// <para>To add a feature, give it a bit in <see cref="LinkFeatures"/>, and list any new record in
/// <see cref="Supports"/>. Check <see cref="Has"/> on the peer or its link before using the feature.</para>
/// </remarks>
/// <param name="Version">The highest supported version of link messages.</param>
/// <param name="Features">The supported features.</param>
internal readonly record struct ProtocolCapabilities(byte Version, LinkFeatures Features)
{
    /// <summary>The build to which a node without the <see cref="Required"/> features must be upgraded first.</summary>
    public const string UpgradeBuild = "7638116e";

    /// <summary>The 23 features of <see cref="UpgradeBuild"/>. Later features must stay optional.</summary>
    public const LinkFeatures Required = (LinkFeatures)0x7FD1_1DFF;

    /// <summary>The capabilities of a stream, and of a link before its handshake.</summary>
    public static ProtocolCapabilities None { get; } = new(LinkMessage.Version, LinkFeatures.None);

    /// <summary>The capabilities of the test kit's <c>FloodProbe</c>. No build of a node has had this set.</summary>
    public static ProtocolCapabilities Probe { get; } = new(LinkMessage.Version, LinkFeatures.HeaderExtensions);

    /// <summary>The capabilities of this build.</summary>
    public static ProtocolCapabilities Own { get; } = new(
        LinkMessage.Version, Enum.GetValues<LinkFeatures>().Aggregate((all, feature) => all | feature));

    /// <summary>Returns the capabilities that both sides support.</summary>
    public ProtocolCapabilities SharedWith(ProtocolCapabilities other) =>
        new(Math.Min(Version, other.Version), Features & other.Features);

    public bool Has(LinkFeatures feature) => (Features & feature) == feature;

    /// <summary>True if records of this type may be sent to a peer with these capabilities.</summary>
    public bool Supports(RecordType type) => type switch
    {
        <= RecordType.Early => true,
        RecordType.CaughtUp => Has(LinkFeatures.CaughtUp),
        RecordType.Place or RecordType.Mark or RecordType.Sync or RecordType.Synced => Has(LinkFeatures.Disks),
        RecordType.StoreRules => Has(LinkFeatures.StoreRules),
        RecordType.Have => Has(LinkFeatures.KeyIds),
        RecordType.Addressed => Has(LinkFeatures.Addressed),
        RecordType.AddressedWithDeadline => Has(LinkFeatures.RelayDeadlines),
        RecordType.Pause => Has(LinkFeatures.PauseRequests),
        RecordType.Starved => Has(LinkFeatures.StarvationReports),
        RecordType.Age => Has(LinkFeatures.WholeLog),
        RecordType.HeaderExtension => Has(LinkFeatures.HeaderExtensions),
        RecordType.ValueRoutes => Has(LinkFeatures.ValueRoutes),
        RecordType.KeyDigest => Has(LinkFeatures.KeyDigests),
        RecordType.Unhandled => Has(LinkFeatures.Unhandled),
        RecordType.SubscriberPositions or RecordType.PreviousPositions => Has(LinkFeatures.SubscriberPositions),
        RecordType.LastNumber => Has(LinkFeatures.LastNumber),
        RecordType.Progress => Has(LinkFeatures.Progress),
        RecordType.CatchUpRequest => Has(LinkFeatures.CatchUpRequests),
        _ => false,
    };
}

namespace FloodActors.Wire;

/// <summary>
/// Optional features added after protocol version 4. Each is a bit in the handshake, and is used only if both ends set
/// it. The values are part of the wire format and must never be reused.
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

    /// <summary>The node keeps scheduled messages. An earlier release would count them as the keys of a map.</summary>
    Schedule = 1 << 29,

    /// <summary>With a store, the node tells other stores which topics it does not store.</summary>
    StoreRules = 1 << 30,
}

/// <summary>
/// The protocol version and features of a node, or those shared by both ends of a link. All decisions about what may be
/// sent to a peer go through this type, because a version 4 peer ends the link on any unknown record, flag or cause.
/// </summary>
/// <remarks>
/// To add a feature, give it a bit in <see cref="LinkFeatures"/>, and list any new record or cause in
/// <see cref="Supports(RecordType)"/> or <see cref="Supports(LinkEnd)"/>. Check <see cref="Has"/> on the peer's cursor
/// or link before using the feature, and fall back to the version 4 behaviour.
/// </remarks>
/// <param name="Version">The highest supported version of link messages.</param>
/// <param name="Features">The supported optional features.</param>
internal readonly record struct ProtocolCapabilities(byte Version, LinkFeatures Features)
{
    /// <summary>The capabilities of a node that advertises none.</summary>
    public static ProtocolCapabilities Version4 { get; } = new(LinkMessage.Version, LinkFeatures.None);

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

    /// <summary>
    /// True if a peer with these capabilities understands this code for why a link is closed or refused.
    /// </summary>
    public bool Supports(LinkEnd cause) => cause switch
    {
        <= LinkEnd.Rejected => true,
        LinkEnd.OtherFlood => Has(LinkFeatures.Labels),
        _ => false,
    };

    /// <summary>
    /// Returns the code to send when closing or refusing a link. A code that the peer does not understand is replaced
    /// by a protocol error; the reason text is unchanged.
    /// </summary>
    public LinkEnd ToWireCause(LinkEnd cause) => Supports(cause) ? cause : LinkEnd.ProtocolError;
}

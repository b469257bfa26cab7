using System.Runtime.CompilerServices;
using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The phase of a link as its node sees it. <code>
///   Greeting --handshake complete--> Held --the competing link is decided--> Up
///      |                              |                                      |
///      '------------------------------'------- refused or closed ------------'--> Ending
///   Ending --the driver has stopped--> Gone
/// </code>
/// A link without a competitor does not stay in <see cref="Held"/>. The driver runs on another thread with its own
/// <c>LinkState</c>, which may end earlier or later; each side notifies the other.</summary>
internal enum LinkPhase : byte
{
    /// <summary>The handshake is not complete.</summary>
    Greeting,

    /// <summary>The link waits for the outcome of a simultaneous dial by the peer.</summary>
    Held,

    /// <summary>The link is admitted, and the peer is connected.</summary>
    Up,

    /// <summary>The link is closing or closed, but its driver (the actor that does its I/O) still exists.</summary>
    Ending,

    /// <summary>The link's driver (the actor that does its I/O) has stopped, and the link can be removed.</summary>
    Gone,
}

/// <summary>Why a link ended.</summary>
internal readonly record struct LinkCloseReason(LinkEnd Cause, string Reason)
{
    /// <summary>True if the peer or the driver closed the link, and not this node.</summary>
    public bool WasNotified { get; init; }

    /// <summary>
    /// True if this reason should be reported to users as a refusal when the link never came up. Requested closes and
    /// duplicate links are not refusals.
    /// </summary>
    public bool IsRefusal =>
        Cause is not (
            LinkEnd.Duplicate or LinkEnd.Leaving or LinkEnd.Disconnected or LinkEnd.Restarted or LinkEnd.Completed);
}

/// <summary>
/// A connection to another node, from the first handshake message on. <see cref="ExternalStreamLink"/> is the variant
/// for external streams of plain values.
/// </summary>
internal class Link
{
    private Peer? _peer;

    /// <summary>The number of frames that the peer has received, which the link's driver keeps up to date.</summary>
    public StrongBox<long> ArrivedFrames { get; init; } = new();

    /// <summary>
    /// The random id that this node chose for the link. The peer includes it in every message, so that messages from
    /// earlier links can be rejected.
    /// </summary>
    public required ulong Session { get; init; }

    /// <summary>
    /// For an inbound link: the random link id (session) that the remote node sent in its <c>Hello</c> handshake
    /// message.
    /// </summary>
    public ulong HelloSession { get; init; }

    /// <summary>The dialled address, or null for an inbound link.</summary>
    public DialledAddress? Target { get; init; }

    public virtual bool IsDialled => Target is not null;

    /// <summary>True if the peer is expected to return after the link ends.</summary>
    public virtual bool IsPeerExpectedBack => true;

    /// <summary>Whether the peer acknowledges each message.</summary>
    public virtual bool Acknowledges => true;

    public ILinkDriver Driver { get; set; } = null!;

    /// <summary>The remote node, once its handshake message has arrived.</summary>
    public NodeHandshakeInfo? Node { get; set; }

    /// <summary>The remote node's id in the paths of addressed messages.</summary>
    public ulong NodeId => field != 0 ? field : field = AddressedRecord.NodeIdOf(Node!.Address);

    /// <summary>When the peer's first message arrived, in milliseconds of the monotonic clock.</summary>
    public long HeardAt { get; set; }

    /// <summary>When the peer's latest batch arrived, in milliseconds of the monotonic clock.</summary>
    public long LastBatchAt { get; set; }

    /// <summary>
    /// The peer's verified address: the one that this node dialled, or the one from which the handshake came and to
    /// which the reply went. An address that a peer merely claims is not used. Null for an external stream.
    /// </summary>
    public FloodAddress? Address { get; init; }

    /// <summary>The remote address as text, for log lines, events and errors.</summary>
    public string Where => Address?.Text ?? Node?.Address ?? "";

    /// <summary>
    /// A lower bound on the number of messages that this node had evicted from its in-memory log, as it told the peer
    /// in the handshake.
    /// </summary>
    public long DroppedAnnounced { get; init; }

    /// <summary>
    /// The number of messages that this node had deleted from its store, as it told the peer in the handshake.
    /// </summary>
    public long DeletedAnnounced { get; init; }

    /// <summary>The peer, from when the link comes up until the peer counts as disconnected.</summary>
    public Peer? Peer => _peer?.Link == this ? _peer : null;

    /// <summary>
    /// The link's unanswered request for the next batch of records, or null if the link is not ready for one.
    /// </summary>
    public LinkBatchDemand? Demand { get; set; }

    /// <summary>
    /// Tracks the no-op records (probes) that are sent to confirm that the link works and to measure its round-trip
    /// time.
    /// </summary>
    public LinkProbeTracker Probes { get; } = new();

    /// <summary>When the link came up, by the local clock.</summary>
    public DateTimeOffset Since { get; private set; }

    /// <summary>When the link came up, in milliseconds of the monotonic clock.</summary>
    public long UpAt { get; private set; }

    public bool WasUp => Since != default;

    /// <summary>True if the link ended because the peer left the flood gracefully.</summary>
    public bool HasPeerLeft => End is { Cause: LinkEnd.Leaving, WasNotified: true };

    public LinkPhase Phase { get; private set; }

    /// <summary>True if the link is closing or closed.</summary>
    public bool HasEnded => Phase >= LinkPhase.Ending;

    /// <summary>The close reason; set when <see cref="HasEnded"/> is true.</summary>
    public LinkCloseReason End { get; private set; }

    public bool IsUp => Phase == LinkPhase.Up;

    /// <summary>True for an inbound link that is not up yet.</summary>
    public bool IsPending => !IsDialled && Phase is LinkPhase.Greeting or LinkPhase.Held;

    /// <summary>
    /// True if the link leads to the given node. Both the incarnation and the actor system must match, because any
    /// sender could claim an incarnation. The actor path is ignored, because a node may have several addresses within
    /// its system.
    /// </summary>
    public bool IsTo(NodeHandshakeInfo node, FloodAddress address) =>
        Node?.Incarnation == node.Incarnation && address.SystemText == Address?.SystemText;

    public void Hold() => Transition(LinkPhase.Held, Phase is LinkPhase.Greeting or LinkPhase.Held);

    /// <summary>Marks the link as admitted and its peer as connected.</summary>
    public void Up(Peer peer, MonotonicAndWallTime at)
    {
        Transition(LinkPhase.Up, Phase is LinkPhase.Greeting or LinkPhase.Held);
        (_peer, Since, UpAt) = (peer, new DateTimeOffset(at.WallTicks, TimeSpan.Zero), at.Now);
    }

    public void MarkEnding(LinkCloseReason end)
    {
        Transition(LinkPhase.Ending, !HasEnded);
        End = end;
    }

    /// <summary>Records that the link's driver (the actor that does its I/O) has stopped.</summary>
    public void MarkGone() => Transition(LinkPhase.Gone, Phase == LinkPhase.Ending);

    private void Transition(LinkPhase to, bool allowed)
    {
        if (!allowed) throw new InvalidOperationException($"A link cannot go from {Phase} to {to}.");
        Phase = to;
    }
}

/// <summary>A link to an external stream of plain values, which does not use the link protocol.</summary>
internal sealed class ExternalStreamLink(StreamPeer stream) : Link
{
    public StreamPeer Stream => stream;

    public override bool IsDialled => stream.Dialled;

    public override bool IsPeerExpectedBack => stream is { Remember: true, CatchUp: true };

    public override bool Acknowledges => false;
}

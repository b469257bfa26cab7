using System.Runtime.CompilerServices;
using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>
/// The side effects of a link. <see cref="LinkState"/> calls these methods synchronously, and they must not call back
/// into it.
/// </summary>
internal interface ILinkOutput
{
    /// <summary>Sends to the other end. The message may be lost, repeated or reordered.</summary>
    void Send(LinkMessage message);

    /// <summary>
    /// Asks the node to admit the link after the handshake. The node responds with <see cref="LinkState.Open"/> or
    /// <see cref="LinkState.End"/>.
    /// </summary>
    void Admit(NodeHandshakeInfo peer);

    /// <summary>
    /// Delivers received records to the node, in order. The node responds with <see cref="LinkState.OnProcessed"/>.
    /// </summary>
    void Deliver(ReceivedBatch batch);

    /// <summary>
    /// Asks the node for up to <paramref name="demandBytes"/> bytes of records to send. The node calls
    /// <see cref="LinkState.OnRecords"/> once, as soon as it has any.
    /// </summary>
    void RequestRecords(int demandBytes, long acked);

    /// <summary>Reports the log position that the peer has acknowledged, without asking for more records.</summary>
    void Acked(long acked);

    /// <summary>
    /// Reports that the dialled address has not responded for a while. The link keeps retrying the handshake.
    /// </summary>
    void ReportUnreachable();

    /// <summary>
    /// Schedules a call of <see cref="LinkState.Wake"/> at a monotonic time in milliseconds, replacing any earlier
    /// request.
    /// </summary>
    void WakeAt(long time);

    /// <summary>Returns a random number, which adds jitter to the delay between handshake attempts.</summary>
    ulong Random();

    /// <summary>
    /// Creates an empty batch for received records. Called when the link has no pooled batch to reuse.
    /// </summary>
    ReceivedBatch CreateBatch();

    /// <summary>
    /// Releases an encoded frame that the link no longer needs for processing or retransmission. Its buffer can be
    /// reused if <see cref="Frame.OwnsBuffer"/> is true.
    /// </summary>
    void Reuse(Frame frame)
    {
    }

    /// <summary>The link has ended. Nothing else is called afterwards.</summary>
    void Ended(LinkEnd cause, string reason);
}

/// <summary>The initial configuration of one end of a link.</summary>
/// <param name="Settings">The node's settings.</param>
/// <param name="Session">A random id for this end of this link, which tells it apart from earlier links.</param>
/// <param name="Self">This node's handshake information.</param>
/// <param name="Hash">Computes content ids; null if ids are sent with the messages.</param>
/// <param name="Memory">The node-wide memory budget for reassembling messages that span several frames.</param>
internal sealed record LinkSetup(
    FloodSettings Settings, ulong Session, NodeHandshakeInfo Self, ContentIdHash? Hash, ReassemblyBudget Memory)
{
    /// <summary>The dialling node's handshake information. Set only at the accepting end of the link.</summary>
    public NodeHandshakeInfo? Peer { get; init; }

    /// <summary>
    /// The random id that the dialling node chose for its end of the link. Set only at the accepting end.
    /// </summary>
    public ulong PeerSession { get; init; }

    /// <summary>
    /// True if the driver must first ask the remote system which address it advertises, and send a hello only if that
    /// is the dialled address. Set only at the dialling end.
    /// </summary>
    public bool VerifiesAddress { get; init; }

    /// <summary>The number of frames that the peer has received. The link writes it, and the node polls it.</summary>
    public StrongBox<long> ArrivedFrames { get; } = new();

    /// <summary>
    /// Returns how many messages have been dropped from the in-memory log and deleted from the store, for the
    /// handshake.
    /// <para>
    /// This is a callback because the handshake may be retried for hours and needs current values. Called on the link's
    /// thread.
    /// </para>
    /// </summary>
    public Func<(long Dropped, long Deleted)>? GetRemovedCounts { get; init; }
}

using FloodActors.Links;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;

namespace FloodActors.Nodes;

/// <summary>
/// The side effects of a <see cref="Node"/>. The node calls these methods synchronously, and they must not call back
/// into it.
/// </summary>
internal interface INodeDriver : INodeLogger
{
    /// <summary>True if the node shares its configuration with replicas that all advertise IP addresses.</summary>
    bool IsReplica => false;

    /// <summary>
    /// Starts a DNS lookup, whose result is passed to <see cref="Node.OnResolved"/>. A driver without DNS does nothing.
    /// </summary>
    void Resolve(string host)
    {
    }

    /// <summary>
    /// Starts to connect to this node's port on a host, and tells <see cref="Node.OnOwnAddressProbed"/> whether another
    /// node answers there with this node's address. A driver without a network does nothing.
    /// </summary>
    void ProbeOwnAddress(string host)
    {
    }

    /// <summary>Returns an unpredictable number, used for link session ids and backoff jitter.</summary>
    ulong Random();

    /// <summary>
    /// Creates the driver (the I/O side) of an outbound link to <paramref name="address"/>. The driver repeats its
    /// <c>Hello</c> handshake message until the remote node answers.
    /// </summary>
    ILinkDriver Dial(Link link, LinkSetup setup, string address);

    /// <summary>
    /// Creates the driver (the I/O side) of an inbound link. The driver answers the remote node's <c>Hello</c> with a
    /// <c>Welcome</c>, and answers again whenever the <c>Hello</c> is repeated.
    /// </summary>
    ILinkDriver Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler);

    /// <summary>Logs an event that is also published to subscribers.</summary>
    void Raised(FloodEvent @event);

    /// <summary>Logs progress. A driver without a log does nothing.</summary>
    void LogInformation(string text)
    {
    }

    /// <summary>Logs a problem that has no event. A driver without a log does nothing.</summary>
    void LogWarning(string text)
    {
    }

    /// <summary>Logs a problem that has no event, and that needs an operator.</summary>
    void LogError(string text) => LogWarning(text);

    void INodeLogger.LogEvent(FloodEvent @event) => Raised(@event);

    void INodeLogger.Warn(string text) => LogWarning(text);

    /// <summary>Replaces <see cref="Raised"/> if the node cannot join until an operator acts.</summary>
    void OnUnusableSeed(PeerRefused refused) => Raised(refused);

    /// <summary>
    /// The transport's explanation of why an address is unreachable, and whether that is a fault that waiting cannot
    /// fix.
    /// </summary>
    (string? Hint, bool IsFault) DiagnoseUnreachable(Link link);

    /// <summary>What the transport has found at the address of an outbound link.</summary>
    DialAnswer AnswerOf(Link link) => default;

    /// <summary>
    /// Logs a warning that an address is still unreachable after the time allowed for its node to start. No event is
    /// raised, because subscribers were notified when the address first failed to answer.
    /// </summary>
    void OnStillUnreachable(FloodAddress address, string? hint);

    /// <summary>Reports that the log entries from this position on are new messages from peers.</summary>
    void Received(long from);

    /// <summary>Counts a new message or keyed value of any origin. A driver without metrics does nothing.</summary>
    void CountMessage(FloodMessage message)
    {
    }

    /// <summary>Reports a newer keyed value or tombstone from a peer.</summary>
    void ReceivedKey(FloodMessage message);

    /// <summary>
    /// Requests an extra tick at this time, in milliseconds of the monotonic clock. Each call replaces the previous
    /// request.
    /// </summary>
    void WakeAt(long time);

    /// <summary>Holds publishers back for a time. Each call replaces their previous pause, and 0 ends it.</summary>
    void Pause(PublisherKind publishers, long durationMs);

    /// <summary>
    /// Like <see cref="Pause"/>, but each call waits for at most <see cref="FlowController.BriefPauseMs"/>, and the
    /// callers that a longer pause holds are released. The default implementation suits a driver without callers.
    /// </summary>
    void DelayCalls(PublisherKind publishers, long durationMs) =>
        Pause(publishers, Math.Min(durationMs, FlowController.BriefPauseMs));

    /// <summary>
    /// Starts a store write, whose result is passed back to the node as a <see cref="StoreResponse"/>. At most one
    /// write is in flight.
    /// </summary>
    void Write(WriteBatch writeBatch);

    /// <summary>
    /// Starts a read of the stored log, whose result is passed back as a <see cref="StoreResponse"/>. Several reads may
    /// be in flight.
    /// </summary>
    void Read(PendingRangeRead range);

    /// <summary>
    /// Reports that the graceful shutdown is complete: every peer was sent a <c>Bye</c> message, or the timeout
    /// expired. The node makes no further calls to the driver.
    /// </summary>
    void Left();
}

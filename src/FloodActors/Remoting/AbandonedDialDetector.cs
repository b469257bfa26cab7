using Akka.Event;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>
/// Watches one connection for signs that either system has abandoned a dial, and reports them to
/// <see cref="RemoteConnectionRegistry.OnDialAbandoned"/>.
/// </summary>
/// <remarks>
/// When Akka stops an endpoint writer, it neither cancels nor reports the writer's dial. Heartbeats keep the resulting
/// connection open, but nobody reads its messages. There are three signs:
/// <list type="bullet">
/// <item>No writer adopts an answered dial in <see cref="HandshakeInspectingAssociation.UnusedDialTimeout"/>.</item>
/// <item>Akka sends a message on a superseded connection, which reveals the fault before that timeout.</item>
/// <item>An inbound connection ends after its handshake without a message, so the remote system abandoned it.</item>
/// </list>
/// </remarks>
internal sealed class AbandonedDialDetector(
    HandshakeInspectingAssociation association, AssociationInspectionOptions watch)
{
    private volatile bool _isAdopted;
    private volatile bool _isSuperseded;
    private volatile bool _isSettled; // a message has arrived, or this side closed the connection
    private long _answeredAt; // when the remote side's handshake arrived

    /// <summary>Whether the connection is an open dial that no endpoint writer has adopted.</summary>
    public bool IsUnusedDial => association.IsDialled && association.IsOpen && !_isAdopted;

    private RemoteConnectionRegistry Connections => watch.FastPath.Connections;

    /// <summary>Starts the wait for an endpoint writer. Call this method before the connection opens.</summary>
    public void OnHandshake() => _answeredAt = Connections.Clock.GetTimestamp();

    /// <summary>
    /// Records that an endpoint writer has adopted a dial to this connection's address. A superseded dial ignores the
    /// report, which may belong to the other dial. One of the two is abandoned, so both must be closed anyway.
    /// </summary>
    public void OnAdopted()
    {
        if (IsUnusedDial && !_isSuperseded) _isAdopted = true;
    }

    /// <summary>Records that the connection coexists with an unused dial to the same uid.</summary>
    public void MarkSuperseded() => _isSuperseded = true;

    /// <summary>Records that this side is closing the connection, so its end reveals no abandoned dial.</summary>
    public void OnClosing() => _isSettled = true;

    public void OnReceived(ByteString pdu)
    {
        if (!_isSettled) _isSettled = !AkkaPdu.IsInstruction(pdu.Span);
    }

    /// <summary>Checks a PDU that Akka writes after its handshake. Akka's heartbeats drive the timeout.</summary>
    public void OnAkkaWrite(ByteString pdu)
    {
        // A message or an acknowledgement also proves adoption, because only an endpoint writer sends them.
        if (!AkkaPdu.IsInstruction(pdu.Span)) _isAdopted = true;
        if (!RevealsAbandonedDial(pdu)) return;
        watch.Log.Info("Reconnecting with {Address}, because Akka does not use a connection to it.", association.Peer);
        Connections.OnDialAbandoned(association.Peer!, association.RemoteUid, watch.Log);
    }

    /// <summary>
    /// Reports an inbound connection that carried a handshake but no message. Akka disassociates every connection at
    /// its end, after processing the handshake.
    /// </summary>
    public void OnDisassociated()
    {
        if (association.IsDialled || _isSettled || association.AnnouncedAddress is not { } remote) return;
        _isSettled = true;
        Connections.OnDialAbandoned(remote, association.RemoteUid, watch.Log);
    }

    private bool RevealsAbandonedDial(ByteString pdu)
    {
        // A message here shows that the other dial will stay unused, because Akka sends on one connection per address.
        if (_isSuperseded && association.IsOpen && AkkaPdu.IsMessage(pdu.Span)) return true;
        return IsUnusedDial && pdu.Equals(AkkaPdu.Heartbeat)
            && Connections.Clock.GetElapsedTime(_answeredAt) >= HandshakeInspectingAssociation.UnusedDialTimeout;
    }
}

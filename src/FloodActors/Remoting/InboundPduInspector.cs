using System.Text;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>
/// Checks each PDU that a <see cref="HandshakeInspectingAssociation"/> receives, and passes the PDU to Akka or directly
/// to a peer link. The class needs no lock, because the transport makes one call at a time.
/// </summary>
internal sealed class InboundPduInspector(
    HandshakeInspectingAssociation association, IHandleEventListener listener, AssociationInspectionOptions watch,
    InboundConnectionLimiter.InboundConnectionPermit? permit)
    : IHandleEventListener
{
    private readonly FastPathReader? _fastPath =
        watch.FastPath.IsOn ? new FastPathReader(watch.FastPath, association.Copies) : null;

    private long _heartbeatAt;
    private bool _ended;
    private bool _dropped;
    private byte[] _senderPrefix = []; // the remote address, as the start of an actor path; empty before the handshake
    private AddressOwnershipTracker.AddressOwner? _holder;

    public void Notify(IHandleEvent ev)
    {
        var isForAll = ev is Disassociated;
        if (ev is InboundPayload { Payload: var payload })
        {
            if (!Accept(payload)) return;
            association.DialDetector.OnReceived(payload);
            if (association.IsOpen && _fastPath?.TryDeliver(payload.Memory) == true)
            {
                SendHeartbeatToAkka();
                return;
            }
            if (watch.Misaddressed.ShouldDrop(payload.Span, association.AnnouncedAddress)) return;
            isForAll = AkkaPdu.IsInstruction(payload.Span);
            association.HasRemoteShutDown |= isForAll && AkkaPdu.IsShutdown(payload.Span);
        }
        if (ev is Disassociated)
        {
            association.OnDisconnected();
            if (Interlocked.Exchange(ref _holder, null) is { } holder) watch.Claims!.Release(holder);
            permit?.Leave();
        }
        listener.Notify(ev);
        if (isForAll) association.SecondListener?.Notify(ev);
    }

    /// <summary>
    /// Sends Akka a synthetic heartbeat. Messages that go directly to a peer link bypass Akka, which would
    /// otherwise consider the connection silent and close it.
    /// </summary>
    private void SendHeartbeatToAkka()
    {
        var now = Environment.TickCount64;
        if (now - _heartbeatAt < watch.HeartbeatInterval.TotalMilliseconds) return;
        _heartbeatAt = now;
        listener.Notify(new InboundPayload(AkkaPdu.Heartbeat));
        association.SecondListener?.Notify(new InboundPayload(AkkaPdu.Heartbeat));
    }

    private bool Accept(ByteString pdu)
    {
        if (_ended) return false;
        return _senderPrefix.Length == 0 ? AcceptHandshake(pdu) : AcceptMessage(pdu.Span);
    }

    /// <summary>
    /// Reads the remote address and uid from the handshake, and returns false if the connection must be refused.
    /// Anything that arrives before the handshake is passed on, because Akka rejects it anyway.
    /// </summary>
    private bool AcceptHandshake(ByteString pdu)
    {
        if (!AkkaPdu.TryReadOrigin(pdu.Span, out var origin, out var uid))
            return !watch.IsStrict || End("its handshake is malformed");
        if (origin is null) return true;
        if (origin.System == HandshakeProbe.SystemName)
        {
            _ended = true;
            association.WriteDirectly(watch.FastPath.Probe!.Reply);
            return false;
        }
        if (watch.Claims is { } claims)
        {
            if (!claims.TryClaim(origin, uid, association.IsDialled, out var holder))
                return End("it claims the address of a system that is active on another connection");
            _holder = holder;
        }
        _senderPrefix = Encoding.UTF8.GetBytes($"{origin}/");
        permit?.OnHandshake();
        watch.Announced?.Invoke(origin);
        association.OnHandshake(pdu, origin, uid);
        if (!association.IsDialled
            || !watch.FastPath.Connections.WasDialAbandoned(watch.Dialled!, uid, watch.DialledAt)) return true;
        association.EndUnread(watch.Log);
        return false;
    }

    private bool AcceptMessage(ReadOnlySpan<byte> pdu)
    {
        if (_holder is { } holder) watch.Claims!.RecordActivity(holder);
        if (!watch.CheckMessages) return true;
        if (!AkkaPdu.TryReadMessage(pdu, out var sender, out var isSystemMessage))
            return End("it sent a malformed message");
        if (isSystemMessage)
            return Drop("an Akka system message (such as a remote watch), which hardened nodes reject");
        return sender.IsEmpty || sender.StartsWith(_senderPrefix) ||
            Drop("a message with a sender at another address (as when forwarded), which hardened nodes reject");
    }

    /// <summary>
    /// Drops a message but keeps the connection open, because the message may be a legitimate peer's mistake.
    /// </summary>
    private bool Drop(string what)
    {
        if (!_dropped)
        {
            watch.Log.Warning(
                "Dropped from {Address}: {Reason}. Logged once per connection.", association.RemoteAddress, what);
        }
        _dropped = true;
        return false;
    }

    private bool End(string why)
    {
        _ended = true;
        watch.Log.Warning("The connection with {Address} ends: {Reason}.", association.RemoteAddress, why);
        association.Disassociate(why, watch.Log);
        return false;
    }
}

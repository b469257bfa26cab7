using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>The checks and callbacks of a <see cref="HandshakeInspectingAssociation"/>.</summary>
/// <param name="Dialled">The dialled address; null for an inbound connection.</param>
/// <param name="CheckMessages">
/// Whether to drop Akka system messages and messages with a sender at another address.
/// </param>
/// <param name="Claims">Tracks which remote system owns each address; null disables the check for hijacked
/// addresses.</param>
/// <param name="Log">
/// Receives one line per connection about dropped messages, and a line when a connection is closed.
/// </param>
/// <param name="Announced">Called once with the address that the remote side announces.</param>
/// <param name="Misaddressed">Drops messages that are addressed to another system.</param>
/// <param name="FastPath">Tracks the system's connections and delivers link messages directly.</param>
internal sealed record AssociationInspectionOptions(
    Address? Dialled, bool CheckMessages, AddressOwnershipTracker? Claims, ILoggingAdapter Log,
    Action<Address>? Announced,
    MisaddressedMessageFilter Misaddressed, TransportFastPath FastPath)
{
    /// <summary>
    /// How often to give Akka a synthetic heartbeat while all traffic on a connection bypasses it. Heartbeats are
    /// rate-limited, because each one wakes an actor.
    /// </summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>The <see cref="RemoteConnectionRegistry.Version"/> when this side began to dial.</summary>
    public long DialledAt { get; init; }

    /// <summary>Recovers from network outages; null if the transport does not support recovery.</summary>
    public StalledConnectionRecovery? Recovery { get; init; }

    /// <summary>Ends the links to a killed peer; null if the transport cannot test an address.</summary>
    public ClosedConnectionMonitor? Closures { get; init; }

    /// <summary>Whether any check is enabled that can close the connection.</summary>
    public bool IsStrict => CheckMessages || Claims is not null;
}

/// <summary>
/// Wraps a connection to read the remote address from the handshake and, optionally, to check the senders of messages.
/// Links write to and read from the connection directly: see <see cref="TransportFastPath"/>.
/// </summary>
internal sealed class HandshakeInspectingAssociation : AssociationHandle
{
    /// <summary>
    /// How long an answered dial may wait for an endpoint writer to adopt it. Akka reports an adoption at once, but
    /// never reports that it has abandoned a dial.
    /// </summary>
    internal static readonly TimeSpan UnusedDialTimeout = TimeSpan.FromSeconds(10);

    private readonly AssociationHandle _tcp;
    private readonly AssociationInspectionOptions _watch;
    private readonly Lock _gate = new();
    private Address? _other; // set by the remote side's handshake
    private bool _hasWritten;
    private volatile bool _isSettled; // a message has arrived, or this side closed the connection
    private volatile bool _isOpen;
    private volatile bool _hasEnded;
    private volatile bool _isUnread;
    private volatile bool _isSuperseded;
    private volatile bool _isAdopted;
    private long _answeredAt; // when the remote side's handshake arrived
    private bool _hasSentShutdown;
    private long _checkedAt = Environment.TickCount64;
    private IHandleEventListener? _secondListener;

    public HandshakeInspectingAssociation(
        AssociationHandle tcp, AssociationInspectionOptions watch,
        InboundConnectionLimiter.InboundConnectionPermit? permit = null)
        : base(tcp.LocalAddress, tcp.RemoteAddress)
    {
        (_tcp, _watch) = (tcp, watch);
        watch.Closures?.OnChanged(this);
        ReadHandlerSource.Task.ContinueWith(
            listener =>
                tcp.ReadHandlerSource.TrySetResult(new InboundPduInspector(this, listener.Result, watch, permit)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <summary>The remote system's address: the dialled address, or else the announced address.</summary>
    public Address? Peer => _watch.Dialled ?? _other;

    public bool IsDialled => _watch.Dialled is not null;

    /// <summary>
    /// Whether links may write to the connection: the handshake is complete and the connection has not ended.
    /// </summary>
    public bool IsOpen => _isOpen;

    public bool HasEnded => _hasEnded;

    /// <summary>
    /// Completes when the connection has ended, or immediately if the transport does not report that.
    /// </summary>
    public Task Ended => _tcp is SocketAssociation socket ? socket.Ended : Task.CompletedTask;

    /// <summary>
    /// True if frame buffers can be reused, because the transport keeps no reference to the data that it writes or
    /// reads.
    /// </summary>
    public bool Copies => _tcp is SocketAssociation;

    /// <summary>
    /// Whether the remote side may have stopped reading this connection. Set by <see cref="RemoteConnectionRegistry"/>.
    /// </summary>
    public bool IsUnread
    {
        get => _isUnread;
        set => _isUnread = value;
    }

    /// <summary>Whether this is an open outbound connection that no endpoint writer has adopted.</summary>
    public bool IsUnusedDial => IsDialled && _isOpen && !_isAdopted;

    /// <summary>
    /// Whether this connection has coexisted with an unused dial to the same uid. Set by
    /// <see cref="RemoteConnectionRegistry"/>.
    /// </summary>
    public bool IsSuperseded
    {
        get => _isSuperseded;
        set => _isSuperseded = value;
    }

    /// <inheritdoc cref="TcpStallDetector.IsStalled"/>
    public bool IsStalled => _tcp is SocketAssociation { IsStalled: true };

    /// <inheritdoc cref="TcpStallDetector.TimeToRetransmit"/>
    public TimeSpan TimeToRetransmit => _tcp is SocketAssociation socket ? socket.TimeToRetransmit : TimeSpan.MaxValue;

    /// <inheritdoc cref="TcpStallDetector.LastReceivedAt"/>
    public long LastReceivedAt => _tcp is SocketAssociation socket ? socket.LastReceivedAt : 0;

    /// <summary>Whether the remote side has announced its shutdown.</summary>
    public bool HasRemoteShutDown { get; private set; }

    /// <summary>The remote side's handshake PDU.</summary>
    public ByteString RemoteHandshake { get; private set; } = ByteString.Empty;

    /// <summary>The uid of the remote system's incarnation; null before its handshake.</summary>
    public ulong? RemoteUid { get; private set; }

    public override bool Write(ByteString payload)
    {
        if (_hasWritten)
        {
            if (!AkkaPdu.IsInstruction(payload.Span)) _isAdopted = true;
            if (RevealsAbandonedDial(payload))
            {
                _watch.Log.Info("Reconnecting with {Address}, because Akka does not use a connection to it.", Peer);
                _watch.FastPath.Connections.OnDialAbandoned(Peer!, RemoteUid, _watch.Log);
            }
            return IsDuplicateShutdown(payload) || WriteDirectly(payload);
        }
        // Akka's first write is this side's handshake. Register an outbound connection before sending it, because the
        // remote side may react immediately.
        if (IsDialled) Change(hasWritten: true);
        if (!_hasEnded && _tcp.Write(payload)) Change(hasWritten: true);
        // The first write fails only if the connection is ending, so a disconnect follows. Report success, because Akka
        // ignores a disconnect while it retries its handshake, and would redial only after its 15 s timeout.
        return true;
    }

    /// <summary>Records that an endpoint writer owns this connection.</summary>
    public void OnAdopted() => _isAdopted = true;

    /// <summary>Writes to an open connection. Links call this method; Akka calls <see cref="Write"/>.</summary>
    [MethodImpl(Compilation.Untiered)]
    public bool WriteDirectly(ByteString payload)
    {
        CheckForStall();
        return _tcp.Write(payload);
    }

    [Obsolete("Obsolete in Akka: use the overload that takes a reason.")]
    public override void Disassociate()
    {
        if (_watch.FastPath.IsShuttingDown) SendShutdown();
        Change(hasEnded: true);
        _tcp.Disassociate();
        // Detect an abandoned connection attempt: an inbound connection that sent a handshake but no message. Akka
        // calls this method at the end of every connection, after it has processed the handshake.
        if (IsDialled || _isSettled || _other is not { } other) return;
        _isSettled = true;
        _watch.FastPath.Connections.OnDialAbandoned(other, RemoteUid, _watch.Log);
    }

    /// <summary>
    /// Tells the remote side that this system is shutting down, unless Akka already has. Akka may stop its connection
    /// actors before they send this notice, and the remote side would then log an error.
    /// </summary>
    public void SendShutdown()
    {
        if (_isOpen) Write(AkkaPdu.Shutdown);
    }

    /// <summary>
    /// Closes a connection that Akka may have stopped reading on one side, so that the other side stops sending on it.
    /// </summary>
    public void EndUnread(ILoggingAdapter log)
    {
        _isSettled = true;
        Disassociate("one side may no longer read what the other side writes to it", log);
    }

    /// <summary>
    /// Aborts a connection that is stuck in TCP retransmission backoff after a network outage. Unsent data is lost.
    /// </summary>
    public void Abandon()
    {
        _isSettled = true;
        Change(hasEnded: true);
        ((SocketAssociation)_tcp).Abandon();
    }

    /// <summary>
    /// Registers a second Akka listener on this connection. That listener receives only control PDUs, heartbeats and
    /// the disconnect.
    /// </summary>
    public void Share(IHandleEventListener listener)
    {
        lock (_gate) _secondListener = listener;
        if (_hasEnded) listener.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    /// <summary>
    /// True if the payload is a shutdown notice and one was already sent. The remote side closes after the first
    /// notice, so it would log the second as an Akka dead letter.
    /// </summary>
    private bool IsDuplicateShutdown(ByteString payload) =>
        payload.Length == AkkaPdu.Shutdown.Length && payload.Equals(AkkaPdu.Shutdown)
            && Interlocked.Exchange(ref _hasSentShutdown, true);

    /// <summary>
    /// True if a write shows that Akka has stopped a writer during its dial. Akka neither cancels nor reports that
    /// dial, and keeps its connection alive with heartbeats.
    /// </summary>
    private bool RevealsAbandonedDial(ByteString payload)
    {
        // Akka sends its messages to an address on one connection. If that is this one, it will never use the dial.
        if (_isSuperseded && _isOpen && AkkaPdu.IsMessage(payload.Span)) return true;
        return IsUnusedDial && payload.Equals(AkkaPdu.Heartbeat)
            && _watch.FastPath.Connections.Clock.GetElapsedTime(_answeredAt) >= UnusedDialTimeout;
    }

    private void CheckForStall()
    {
        if (_watch.Recovery is not { } recovery || !_isOpen) return;
        var now = Environment.TickCount64;
        if (now - Volatile.Read(ref _checkedAt) < StalledConnectionRecovery.CheckIntervalMs) return;
        Volatile.Write(ref _checkedAt, now);
        recovery.Check(this);
    }

    private void Change(Address? other = null, bool hasWritten = false, bool hasEnded = false)
    {
        lock (_gate)
        {
            if (_hasEnded) return;
            _other ??= other;
            _hasWritten |= hasWritten;
            _hasEnded = hasEnded;
            _isOpen = _hasWritten && _other is not null && !_hasEnded;
            _watch.FastPath.Connections.Changed(this);
            _watch.Closures?.OnChanged(this);
        }
    }

    /// <summary>
    /// Checks each PDU that the connection receives, and passes it to Akka or directly to a peer link. The transport
    /// makes one call at a time.
    /// </summary>
    private sealed class InboundPduInspector(
        HandshakeInspectingAssociation association, IHandleEventListener listener, AssociationInspectionOptions watch,
        InboundConnectionLimiter.InboundConnectionPermit? permit)
        : IHandleEventListener
    {
        private readonly FastPathReader? _fastPath =
            watch.FastPath.IsOn ? new FastPathReader(watch.FastPath, association.Copies) : null;

        private long _heartbeatAt;
        private bool _ended;
        private bool _dropped;
        private byte[] _own = [];
        private AddressOwnershipTracker.AddressOwner? _holder;

        [MethodImpl(Compilation.Untiered)]
        public void Notify(IHandleEvent ev)
        {
            var isForAll = ev is Disassociated;
            if (ev is InboundPayload { Payload: var payload })
            {
                if (!Accept(payload)) return;
                if (!association._isSettled) association._isSettled = !AkkaPdu.IsInstruction(payload.Span);
                if (association.IsOpen && _fastPath?.TryDeliver(payload.Memory) == true)
                {
                    SendHeartbeatToAkka();
                    return;
                }
                if (watch.Misaddressed.ShouldDrop(payload.Span, association._other)) return;
                isForAll = AkkaPdu.IsInstruction(payload.Span);
                association.HasRemoteShutDown |= isForAll && AkkaPdu.IsShutdown(payload.Span);
            }
            if (ev is Disassociated)
            {
                association.Change(hasEnded: true);
                if (Interlocked.Exchange(ref _holder, null) is { } holder) watch.Claims!.Release(holder);
                permit?.Leave();
            }
            listener.Notify(ev);
            if (isForAll) association._secondListener?.Notify(ev);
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
            association._secondListener?.Notify(new InboundPayload(AkkaPdu.Heartbeat));
        }

        private bool Accept(ByteString pdu)
        {
            if (_ended) return false;
            return _own.Length == 0 ? AcceptHandshake(pdu) : AcceptMessage(pdu.Span);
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
            if (origin.System == OwnAddressProbe.SystemName)
            {
                _ended = true;
                association._tcp.Write(watch.FastPath.OwnAddress!.Reply);
                return false;
            }
            if (watch.Claims is { } claims)
            {
                if (!claims.TryClaim(origin, uid, association.IsDialled, out var holder))
                    return End("it claims the address of a system that is active on another connection");
                _holder = holder;
            }
            _own = Encoding.UTF8.GetBytes($"{origin}/");
            permit?.OnHandshake();
            watch.Announced?.Invoke(origin);
            (association.RemoteHandshake, association.RemoteUid) = (pdu, uid);
            association._answeredAt = watch.FastPath.Connections.Clock.GetTimestamp();
            association.Change(other: origin);
            if (!association.IsDialled
                || !watch.FastPath.Connections.WasDialAbandoned(watch.Dialled!, uid, watch.DialledAt)) return true;
            association.EndUnread(watch.Log);
            return false;
        }

        [MethodImpl(Compilation.Untiered)]
        private bool AcceptMessage(ReadOnlySpan<byte> pdu)
        {
            if (_holder is { } holder) watch.Claims!.RecordActivity(holder);
            if (!watch.CheckMessages) return true;
            if (!AkkaPdu.TryReadMessage(pdu, out var sender, out var isSystemMessage))
                return End("it sent a malformed message");
            if (isSystemMessage)
                return Drop("an Akka system message (such as a remote watch), which hardened nodes reject");
            return sender.IsEmpty || sender.StartsWith(_own) ||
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
}

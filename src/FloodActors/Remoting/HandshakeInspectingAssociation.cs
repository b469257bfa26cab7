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
/// Wraps a connection, and reports its state to <see cref="RemoteConnectionRegistry"/>. An
/// <see cref="InboundPduInspector"/> reads the remote address from the handshake, and checks the received messages.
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
    private bool _hasWritten;
    private volatile bool _isOpen;
    private volatile bool _hasEnded;
    private volatile bool _isUnread;
    private bool _hasSentShutdown;
    private long _checkedAt = Environment.TickCount64;

    public HandshakeInspectingAssociation(
        AssociationHandle tcp, AssociationInspectionOptions watch,
        InboundConnectionLimiter.InboundConnectionPermit? permit = null)
        : base(tcp.LocalAddress, tcp.RemoteAddress)
    {
        (_tcp, _watch) = (tcp, watch);
        DialDetector = new AbandonedDialDetector(this, watch);
        watch.Closures?.OnChanged(this);
        ReadHandlerSource.Task.ContinueWith(
            listener =>
                tcp.ReadHandlerSource.TrySetResult(new InboundPduInspector(this, listener.Result, watch, permit)),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <summary>The remote system's address: the dialled address, or else the announced address.</summary>
    public Address? Peer => _watch.Dialled ?? AnnouncedAddress;

    /// <summary>The address in the remote side's handshake; null before that handshake.</summary>
    public Address? AnnouncedAddress { get; private set; }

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

    public AbandonedDialDetector DialDetector { get; }

    /// <summary>The listener that <see cref="Share"/> registered, if any.</summary>
    public IHandleEventListener? SecondListener { get; private set; }

    /// <inheritdoc cref="TcpStallDetector.IsStalled"/>
    public bool IsStalled => _tcp is SocketAssociation { IsStalled: true };

    /// <inheritdoc cref="TcpStallDetector.TimeToRetransmit"/>
    public TimeSpan TimeToRetransmit => _tcp is SocketAssociation socket ? socket.TimeToRetransmit : TimeSpan.MaxValue;

    /// <inheritdoc cref="TcpStallDetector.LastReceivedAt"/>
    public long LastReceivedAt => _tcp is SocketAssociation socket ? socket.LastReceivedAt : 0;

    /// <summary>Whether the remote side has announced its shutdown.</summary>
    public bool HasRemoteShutDown { get; set; }

    /// <summary>The remote side's handshake PDU.</summary>
    public ByteString RemoteHandshake { get; private set; } = ByteString.Empty;

    /// <summary>The uid of the remote system's incarnation; null before its handshake.</summary>
    public ulong? RemoteUid { get; private set; }

    public override bool Write(ByteString payload)
    {
        if (_hasWritten)
        {
            DialDetector.OnAkkaWrite(payload);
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

    /// <summary>Writes a link's message or the reply to a probe. Akka calls <see cref="Write"/>.</summary>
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
        DialDetector.OnDisassociated();
    }

    /// <summary>Records the remote side's handshake. The connection opens once both sides have sent theirs.</summary>
    public void OnHandshake(ByteString pdu, Address origin, ulong uid)
    {
        (RemoteHandshake, RemoteUid) = (pdu, uid);
        DialDetector.OnHandshake();
        Change(announced: origin);
    }

    /// <summary>Records that the wrapped transport has reported the end of the connection.</summary>
    public void OnDisconnected() => Change(hasEnded: true);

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
        DialDetector.OnClosing();
        Disassociate("one side may no longer read what the other side writes to it", log);
    }

    /// <summary>
    /// Aborts a connection that is stuck in TCP retransmission backoff after a network outage. Unsent data is lost.
    /// </summary>
    public void Abandon()
    {
        DialDetector.OnClosing();
        Change(hasEnded: true);
        ((SocketAssociation)_tcp).Abandon();
    }

    /// <summary>
    /// Registers a second Akka listener on this connection. That listener receives only control PDUs, heartbeats and
    /// the disconnect.
    /// </summary>
    public void Share(IHandleEventListener listener)
    {
        lock (_gate) SecondListener = listener;
        if (_hasEnded) listener.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    /// <summary>
    /// True if the payload is a shutdown notice and one was already sent. The remote side closes after the first
    /// notice, so it would log the second as an Akka dead letter.
    /// </summary>
    private bool IsDuplicateShutdown(ByteString payload) =>
        payload.Length == AkkaPdu.Shutdown.Length && payload.Equals(AkkaPdu.Shutdown)
            && Interlocked.Exchange(ref _hasSentShutdown, true);

    private void CheckForStall()
    {
        if (_watch.Recovery is not { } recovery || !_isOpen) return;
        var now = Environment.TickCount64;
        if (now - Volatile.Read(ref _checkedAt) < StalledConnectionRecovery.CheckIntervalMs) return;
        Volatile.Write(ref _checkedAt, now);
        recovery.Check(this);
    }

    private void Change(Address? announced = null, bool hasWritten = false, bool hasEnded = false)
    {
        lock (_gate)
        {
            if (_hasEnded) return;
            AnnouncedAddress ??= announced;
            _hasWritten |= hasWritten;
            _hasEnded = hasEnded;
            _isOpen = _hasWritten && AnnouncedAddress is not null && !_hasEnded;
            _watch.FastPath.Connections.Changed(this);
            _watch.Closures?.OnChanged(this);
        }
    }
}

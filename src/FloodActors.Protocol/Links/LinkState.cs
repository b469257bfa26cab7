using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>
/// The state machine of one end of a link: a reliable, ordered, flow-controlled record stream over a transport that may
/// lose, duplicate or reorder messages. Messages and the time are its only inputs, and calls to
/// <see cref="ILinkOutput"/> its only outputs.
/// </summary>
/// <remarks>
/// This class handles the handshake, keepalive and close. <see cref="LinkSender"/> and <see cref="LinkReceiver"/>
/// implement a sliding window with cumulative acknowledgements. <see cref="LossRecovery"/> retransmits lost frames,
/// <see cref="CongestionWindow"/> limits queueing delay, and <see cref="NegotiatedWindow"/> enlarges the flow-control
/// window on high-latency paths.
/// </remarks>
internal sealed class LinkState : IDisposable
{
    /// <summary>A dialled address that has not answered for this long is reported as unreachable.</summary>
    private const long UnreachableAfterMs = 2000;

    /// <summary>
    /// The maximum number of full frames in flight, so that many tiny frames do not queue up on a slow link.
    /// </summary>
    private const int MaxFullFramesInFlight = 64;

    private readonly LinkSetup _setup;
    private readonly FloodSettings _settings;
    private readonly ILinkOutput _output;
    private readonly LinkSender _sending;
    private readonly LinkReceiver _receiving;
    private readonly ReceiveRateEstimator _receiveRate = new();
    private LinkLifecyclePhase _phase;
    private long _pingIntervalMs;
    private int _handshakesSent;
    private int _leavingRefusals; // refusals received from a peer that is leaving
    private NodeHandshakeInfo? _firstSentInfo; // sent in the first handshake message
    private NodeHandshakeInfo? _lastSentInfo; // sent in the first handshake message with the latest Dropped count
    private long _started;
    private long _nextHandshakeAt;
    private bool _reportedUnreachable;
    private long _lastReceivedAt;
    private long _tickedAt;
    private long _lastSentAt;

    public LinkState(LinkSetup setup, ILinkOutput output)
    {
        _setup = setup;
        _settings = setup.Settings;
        _output = output;
        Peer = setup.Peer;
        PeerSession = setup.PeerSession;
        _sending = new LinkSender(this, setup, output);
        _receiving = new LinkReceiver(this, setup, output);
        Windows = new NegotiatedWindow(setup);
        if (setup.Peer is { } peer) Negotiate(peer);
    }

    private enum LinkLifecyclePhase : byte
    {
        Handshake,
        Admitting,
        Up,
        Ended,
    }

    /// <summary>
    /// A random id for this end of this link. Incoming messages with another id belong to a different link, such as an
    /// earlier one, and are ignored.
    /// </summary>
    public ulong Session => _setup.Session;

    /// <summary>The peer's handshake information, or null until it has been received.</summary>
    public NodeHandshakeInfo? Peer { get; private set; }

    /// <summary>True to pass records as objects without serializing them, as is possible within one process.</summary>
    public bool UseRecords { get; set; }

    /// <summary>The bytes that encoded frames reserve for the transport's envelope.</summary>
    public TransportEnvelopeOverhead Envelope { get; set; }

    /// <summary>The protocol version and features that both ends support. The link uses only these.</summary>
    public ProtocolCapabilities Capabilities { get; private set; } = ProtocolCapabilities.None;

    public bool IsUp => _phase == LinkLifecyclePhase.Up;

    /// <inheritdoc cref="LossRecovery.Resent"/>
    public long FramesResent => _sending.FramesResent;

    /// <inheritdoc cref="LinkSender.AckedPosition"/>
    public long AckedPosition => _sending.AckedPosition;

    /// <inheritdoc cref="LinkSender.InFlight"/>
    public int InFlight => _sending.InFlight;

    /// <summary>The estimated bandwidth and latency of the network path to the peer.</summary>
    public BandwidthLatencyEstimate OutboundPath =>
        new(_sending.Congestion.BytesPerSecond, (int)(_sending.Congestion.RoundTripMs / 2))
        {
            Window = Window, RecentMinRttMs = _sending.Congestion.RecentMinRttMs,
        };

    /// <summary>The estimated bandwidth and latency of the network path from the peer.</summary>
    public BandwidthLatencyEstimate InboundPath => OutboundPath with { BytesPerSecond = _receiveRate.BytesPerSecond };

    /// <inheritdoc cref="LinkReceiver.PooledBatchCount"/>
    internal int PooledBatchCount => _receiving.PooledBatchCount;

    /// <summary>The monotonic time in milliseconds that was passed to the current call.</summary>
    internal long Now { get; private set; }

    /// <summary>The random id that the peer chose for its end of this link; 0 until the handshake reveals it.</summary>
    internal ulong PeerSession { get; private set; }

    /// <summary>The maximum frame size in bytes that both ends accept.</summary>
    internal int FrameLimit { get; private set; }

    /// <summary>Bytes that may be in flight, in each direction.</summary>
    internal int Window => _sending.Window;

    /// <summary>Negotiates larger flow-control windows with the peer when the initial size limits throughput.</summary>
    internal NegotiatedWindow Windows { get; }

    private bool IsDialler => _setup.Peer is null;

    /// <summary>
    /// Sends this end's handshake message. The dialling end sends a hello, and repeats it with backoff until it is
    /// answered. The accepting end sends a welcome.
    /// <para>
    /// If the link is already established, retransmits the oldest unacknowledged frame or sends a ping instead. The
    /// underlying connection may have been replaced, and its in-flight data lost.
    /// </para>
    /// </summary>
    public void SendHandshake(long now)
    {
        if (_phase is not (LinkLifecyclePhase.Handshake or LinkLifecyclePhase.Up)) return;
        Now = now;
        if (IsUp)
        {
            if (!_sending.RetransmitOldest()) Send(new Ping(PeerSession, CaptureAcks()));
            return;
        }
        if (_handshakesSent == 0) _started = _tickedAt = _lastReceivedAt = now;
        _nextHandshakeAt = now + _settings.RedialWaitMs(_handshakesSent++, _output.Random());
        var self = _setup.Self;
        if (_setup.GetRemovedCounts?.Invoke() is var (dropped, deleted))
            self = self with { Dropped = dropped, Deleted = deleted };
        // The peer echoes only Dropped, so it may have heard the lowest Deleted that was sent with that count.
        if (_lastSentInfo?.Dropped != self.Dropped) _lastSentInfo = self;
        _firstSentInfo ??= self;
        Send(IsDialler ? new Hello(Session, LinkMessage.Version, self) : new Welcome(PeerSession, Session, self));
    }

    /// <summary>Opens the link after the node has admitted it.</summary>
    public void Open(long now)
    {
        if (_phase != LinkLifecyclePhase.Admitting) return;
        Now = now;
        _phase = LinkLifecyclePhase.Up;
        if (IsDialler) Send(new Ping(PeerSession, default));
        _sending.Continue();
    }

    /// <summary>Ends the link and, by default, sends the reason to the peer.</summary>
    public void End(LinkEnd cause, string reason, bool notifyPeer = true)
    {
        if (_phase == LinkLifecyclePhase.Ended) return;
        // A peer that is leaving at the same time needs this end's final acknowledgement.
        if (notifyPeer && _phase == LinkLifecyclePhase.Up && cause == LinkEnd.Leaving) _receiving.SendFinalAck();
        var refuse = _phase != LinkLifecyclePhase.Up && !IsDialler;
        _phase = LinkLifecyclePhase.Ended;
        Release();
        if (notifyPeer && PeerSession != 0)
            _output.Send(refuse ? new Refused(PeerSession, cause, reason) : new Bye(PeerSession, cause, reason));
        _output.Ended(cause, reason);
    }

    /// <summary>Handles a message from the other end.</summary>
    public void On(LinkMessage message, long now)
    {
        if (_phase == LinkLifecyclePhase.Ended) return;
        Now = now;
        if (message is MalformedLinkMessage malformed)
        {
            End(LinkEnd.ProtocolError, malformed.Reason);
            return;
        }
        if (message.Session != Session) return;
        _lastReceivedAt = now;
        if (_phase == LinkLifecyclePhase.Handshake && !OnHandshakeMessage(message)) return;
        switch (message)
        {
            case Frame frame:
                _sending.OnAck(frame.Acks, AckReason.Due);
                if (_phase == LinkLifecyclePhase.Ended) break;
                if (frame.Size >= FrameLimit / 2) _sending.OnPeerFullFrame(frame.Size, _receiving.IsRepeated(frame));
                _receiveRate.OnFrame(frame.Size, _receiving.IsUnfinished, now);
                _receiving.OnFrame(frame);
                break;
            case Ack ack:
                _sending.OnAck(ack.Acks, ack.Reason);
                break;
            case Ping ping:
                _sending.OnAck(ping.Acks, AckReason.Due);
                OnWindow(ping);
                break;
            case Bye bye:
                End(bye.Cause, bye.Reason, notifyPeer: false);
                break;
            case Refused refused:
                End(refused.Cause, refused.Reason, notifyPeer: false);
                break;
        }
    }

    /// <summary>Queues records in response to <see cref="ILinkOutput.RequestRecords"/>.</summary>
    /// <param name="records">At least one record.</param>
    /// <param name="upTo">The batch number to report when the peer has acknowledged these records.</param>
    /// <param name="now">Monotonic time in milliseconds.</param>
    /// <param name="confirm">True to request an immediate acknowledgement, as <see cref="RequestAck"/> does.</param>
    public void OnRecords(ReadOnlySpan<LinkRecord> records, long upTo, long now, bool confirm = false)
    {
        if (_phase != LinkLifecyclePhase.Up) return;
        Now = now;
        _sending.OnRecords(records, upTo, confirm);
    }

    /// <summary>
    /// Requests that the peer acknowledge all in-flight data as soon as it has been processed, for example for a flush.
    /// </summary>
    public void RequestAck(long now)
    {
        if (_phase != LinkLifecyclePhase.Up) return;
        Now = now;
        _sending.RequestAck();
    }

    /// <inheritdoc cref="LinkReceiver.OnHeld"/>
    public void OnHeld(in HeldBackBatchInfo held, long now)
    {
        if (_phase == LinkLifecyclePhase.Ended) return;
        Now = now;
        _receiving.OnHeld(held);
    }

    /// <inheritdoc cref="LinkReceiver.OnProcessed"/>
    public void OnProcessed(ReceivedBatch batch, long now)
    {
        if (_phase == LinkLifecyclePhase.Ended) return;
        Now = now;
        _receiving.OnProcessed(batch);
    }

    /// <summary>Handles the timer set by <see cref="ILinkOutput.WakeAt"/>.</summary>
    public void Wake(long now)
    {
        if (_phase != LinkLifecyclePhase.Up) return;
        Now = now;
        _sending.Continue();
    }

    /// <summary>
    /// True if the link is established and idle, so that <see cref="Tick"/> would at most send a ping or an
    /// acknowledgement.
    /// </summary>
    public bool IsQuietAt(long now) =>
        _phase == LinkLifecyclePhase.Up && now - _lastReceivedAt < _settings.PeerTimeoutMs
        && _sending.HasAllArrived && !_receiving.IsUnfinished;

    /// <summary>Runs the periodic work: keepalive, retransmission and the peer timeout.</summary>
    public void Tick(long now)
    {
        if (_phase == LinkLifecyclePhase.Ended) return;
        Now = now;
        // Do not count a local pause toward the peer timeout. Ticks normally occur several times per timeout, so a long
        // gap means that this process or machine was suspended. The peer's messages from that period may still be
        // queued.
        if (now - _tickedAt >= _settings.PeerTimeoutMs / 2)
            _lastReceivedAt = Math.Min(now, _lastReceivedAt + now - _tickedAt);
        _tickedAt = now;
        if (Peer is null && now >= _nextHandshakeAt) SendHandshake(now);
        if (Peer is null && !_reportedUnreachable && now - _started >= UnreachableAfterMs)
        {
            _reportedUnreachable = true;
            _output.ReportUnreachable();
        }
        // Apply the peer timeout, except while dialling: the dialling end waits indefinitely for the first response.
        if (!(IsDialler && _phase == LinkLifecyclePhase.Handshake) && now - _lastReceivedAt >= _settings.PeerTimeoutMs)
        {
            End(
                LinkEnd.Timeout,
                $"nothing heard for {now - _lastReceivedAt} ms (flood.peer-timeout is {_settings.PeerTimeoutMs} ms)");
            return;
        }
        if (_phase != LinkLifecyclePhase.Up) return;
        _receiving.Tick();
        if (_receiving.ReassemblyTimeoutReason is { } stallReason) End(LinkEnd.Unfinished, stallReason);
        else if (_sending.Tick() is { } lossReason) End(LinkEnd.FrameLost, lossReason);
        else if (!_receiving.AckIfDue() && now - _lastSentAt >= _pingIntervalMs)
            Send(new Ping(PeerSession, CaptureAcks()));
        if (_phase == LinkLifecyclePhase.Up && _sending.NextWindowRequest() is > 0 and var wanted)
            Send(new Ping(PeerSession, CaptureAcks()) { RequestedWindow = wanted });
    }

    /// <inheritdoc cref="LinkReceiver.CaptureAcks"/>
    internal AckNumbers CaptureAcks() => _receiving.CaptureAcks();

    internal void Send(LinkMessage message)
    {
        _lastSentAt = Now;
        _output.Send(message);
    }

    private void OnWindow(Ping ping)
    {
        if (_phase != LinkLifecyclePhase.Up) return;
        if (ping.RequestedWindow > 0 && Windows.OnRequest(ping.RequestedWindow) is > 0 and var window)
        {
            _sending.PeerWindow = window;
            Send(new Ping(PeerSession, CaptureAcks()) { Window = window });
        }
        if (Windows.OnGrant(ping.Window, Window, Now) is not (> 0 and var more)) return;
        _sending.Window += more;
        _sending.Continue();
    }

    /// <summary>
    /// Returns the link's share of the node-wide memory budgets. Called when the actor or simulator that runs the link
    /// stops for any reason.
    /// </summary>
    public void Dispose()
    {
        _phase = LinkLifecyclePhase.Ended;
        Release();
    }

    private void Release()
    {
        _receiving.Release();
        Windows.End();
    }

    /// <summary>
    /// Uses the smaller of the two ends' limits, so that any two nodes can link regardless of their settings.
    /// </summary>
    private void Negotiate(NodeHandshakeInfo peer)
    {
        var window = Math.Min(_setup.Self.Window, peer.Window);
        FrameLimit = Math.Min(window, Math.Min(_setup.Self.MaxFrame, peer.MaxFrame));
        _sending.Window = (int)Math.Min(window, (long)MaxFullFramesInFlight * FrameLimit);
        _pingIntervalMs = Math.Min(_settings.PingIntervalMs, Math.Max(1, peer.PeerTimeoutMs / 3));
        _receiving.Capabilities = Capabilities = _setup.Self.Capabilities.SharedWith(peer.Capabilities);
        Windows.Begin(peer, Capabilities, (long)MaxFullFramesInFlight * FrameLimit);
    }

    /// <summary>Handles a message during the handshake. Returns true if the message needs further processing.</summary>
    private bool OnHandshakeMessage(LinkMessage message)
    {
        // Take the first RTT sample from the handshake, before data can congest the path. Skip it if the handshake was
        // repeated, because the response could belong to either attempt (Karn's algorithm).
        if (_handshakesSent == 1) _sending.Congestion.OnRttSample(Now - _started, isProbe: true, Now);
        if (IsDialler)
        {
            switch (message)
            {
                case Welcome welcome:
                    // Each hello states how many messages have left this node's log, and the peer echoes the count from
                    // the hello that it answered. Clamp the echo to the range that was actually sent.
                    var heard = Math.Clamp(welcome.Node.DroppedEcho, _firstSentInfo!.Dropped, _lastSentInfo!.Dropped);
                    Peer = welcome.Node with
                    {
                        DroppedEcho = heard,
                        DeletedEcho = heard == _lastSentInfo.Dropped ? _lastSentInfo.Deleted : _firstSentInfo.Deleted,
                    };
                    PeerSession = welcome.OwnSession;
                    Negotiate(Peer);
                    _phase = LinkLifecyclePhase.Admitting;
                    _output.Admit(Peer);
                    return false;
                // Ignore the first refusal from a leaving peer if the hello was sent more than once. Another response
                // will follow, possibly from the restarted peer.
                case Refused { Cause: LinkEnd.Leaving } when ++_leavingRefusals < Math.Min(_handshakesSent, 2):
                    return false;
                case Refused refused:
                    End(refused.Cause, refused.Reason, notifyPeer: false);
                    return false;
                default:
                    return message is Bye;
            }
        }
        if (message is not (Ping or Frame or Ack)) return message is Bye;
        _phase = LinkLifecyclePhase.Admitting;
        _output.Admit(Peer!);
        return _phase != LinkLifecyclePhase.Ended;
    }
}

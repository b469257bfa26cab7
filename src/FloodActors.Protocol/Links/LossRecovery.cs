using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>Detects lost frames and retransmits them.</summary>
/// <remarks>A TCP connection is reliable and ordered, but frames can still be lost silently:
/// <list type="bullet"><item>A link outlives its connections. Data buffered in a broken connection is lost, as is
/// everything sent while Akka gates the address (<c>retry-gate-closed-for</c>).</item>
/// <item>When both systems dial, Akka stops reading one of the two connections but leaves it open.</item>
/// <item>
/// The receiver discards a frame for which it has no reassembly memory (<see cref="AckReason.NoRoom"/>), and a full
/// <c>FloodMailbox</c> drops messages. Both rely on retransmission.
/// </item>
/// <item>A frame sent over a new connection may overtake earlier frames.</item>
/// </list>
/// Ending the link at the first gap and resuming from the peer's cursor would be simpler. But every broken connection
/// would then cause visible disconnects, failed flushes, and skipped messages that had left the log in the meantime.
/// Nodes of all versions retransmit, and expect their peers to do so.</remarks>
internal sealed class LossRecovery(SendWindow window, FloodSettings settings, Action<Frame> send)
{
    /// <summary>
    /// The number of transmissions after which a frame counts as undeliverable and the link ends. The link ends only
    /// if, in addition, no frame has arrived for twice <c>peer-timeout</c>.
    /// </summary>
    internal const int MaxSends = 9;

    /// <summary>
    /// The minimum retransmission timeout for frames that did not request an immediate acknowledgement. The peer may
    /// delay that acknowledgement for two timer ticks.
    /// </summary>
    private const long DelayedAckTimeoutMs = 600;

    private long _resentFrom;
    private long _resentTo; // last frame retransmitted in this recovery
    private long _lostTo; // last frame presumed lost
    private int _roundSize; // frames to retransmit in the next round
    private long _lastDeliveryMs; // ms taken by the last frame that was sent only once
    private int _backoff;
    private int _sends; // sends of the oldest unacknowledged frame
    private long _lastProgressAt; // time of the last progress; initially, when the oldest frame was sent
    private long _timeoutStart; // time of the last progress, or of the peer's last report of a missing frame
    private long _peerBusyAt; // when the peer was last seen to have more data to send
    private long _peerFrameIntervalMs; // estimated ms between the peer's full frames
    private long _peerBytes; // bytes of full frames received since the oldest frame was last sent
    private bool _isProbing; // only the oldest frame was retransmitted, as a probe
    private bool _isProbeAcked; // the probe was acknowledged

    /// <summary>The number of retransmitted frames.</summary>
    public long Resent { get; private set; }

    /// <summary>True during recovery. New frames must wait, because the peer discards out-of-order frames.</summary>
    public bool IsResending => window.Arrived < _lostTo;

    /// <summary>The peer's enlarged send window in bytes, or 0 if it has not grown.</summary>
    public int PeerWindow { get; set; }

    private int MaxPeerBytesInFlight => Math.Max(window.Limit, PeerWindow);

    /// <summary>
    /// Resets the retransmission timer because a frame reached the peer. The link is alive, so the oldest
    /// unacknowledged frame may merely be queued.
    /// </summary>
    public void OnProgress(long now) => (_sends, _lastProgressAt, _timeoutStart, _peerBytes) = (1, now, now, 0);

    /// <summary>
    /// Postpones the retransmission timeout when a full frame arrives from the peer. On a slow link, the peer's
    /// acknowledgements are queued behind its data, so they are late rather than lost.
    /// <para>
    /// The postponement lasts for at most one window of the peer's data. To send more than that, the peer must have
    /// received something that was sent after the awaited frame.
    /// </para>
    /// <para>
    /// A frame that the peer retransmitted counts as only a quarter of its size, because retransmissions can delay
    /// acknowledgements several times.
    /// </para>
    /// </summary>
    public void OnPeerFullFrame(int bytes, bool isRepeated, long now)
    {
        if (_peerBytes < MaxPeerBytesInFlight)
        {
            // Raise the estimate only gradually, because a long interval between frames may mean an idle peer rather
            // than a slow link.
            _peerFrameIntervalMs = Math.Min(
                now - _peerBusyAt, Math.Max(settings.ResendTimeoutMs, 2 * _peerFrameIntervalMs));
            _peerBusyAt = now;
        }
        _peerBytes += isRepeated ? bytes / 4 : bytes;
    }

    /// <summary>Checks the retransmission timeout. Returns a reason to end the link, or null.</summary>
    /// <param name="now">Monotonic time in milliseconds.</param>
    /// <param name="isAckRequested">True if an acknowledgement was requested for the outstanding frames.</param>
    /// <remarks>
    /// On timeout, only the oldest frame is retransmitted; the others follow once it is acknowledged. Otherwise a peer
    /// that is alive but accepts nothing would cause many copies of the window to fill the transport's buffers. Nothing
    /// is retransmitted while frames get through, because on a slow link that would only delay the frames in flight.
    /// </remarks>
    public string? Tick(long now, bool isAckRequested = true)
    {
        if (window.HasAllArrived) return null;
        var backoffMs = Math.Max(settings.ResendTimeoutMs << Math.Min(_backoff, 10), 2 * _lastDeliveryMs);
        if (!isAckRequested) backoffMs = Math.Max(backoffMs, DelayedAckTimeoutMs);
        var timeout = Math.Min(backoffMs, settings.PeerTimeoutMs);
        ref var oldest = ref window[window.Arrived + 1];
        if (now - Math.Max(oldest.SentAt, _timeoutStart) < timeout) return null;
        // Keep waiting while the peer's frames arrive at their usual rate, because the acknowledgement may be queued
        // behind them. The full timeout is unsuitable for this check: it is very long after an outage, and every frame
        // from the peer would restart it.
        if (now - _peerBusyAt < Math.Min(timeout, Math.Max(settings.ResendTimeoutMs, 2 * _peerFrameIntervalMs)))
            return null;
        if (_sends >= MaxSends && now - _lastProgressAt >= 2 * settings.PeerTimeoutMs)
        {
            return $"a frame of {oldest.Size} bytes was sent {_sends} times in {now - _lastProgressAt} ms without "
                + $"being "
                + $"acknowledged, although the peer is responding. The path may accept only smaller frames: check "
                + $"akka.remote.dot-netty.tcp.maximum-frame-size on both sides, or lower flood.max-frame";
        }
        _sends++;
        var next = _backoff + 1;
        Probe(now);
        _backoff = next;
        return null;
    }

    /// <summary>
    /// Retransmits the oldest unacknowledged frame and resets the backoff. Returns false if there is no such frame.
    /// </summary>
    public bool Probe(long now)
    {
        if (window.HasAllArrived) return false;
        // Reset the count of bytes received from the peer, so that the timeout can be postponed again. The
        // acknowledgement of this retransmission may also be queued behind a full window of the peer's data.
        (_backoff, _isProbing, _peerBytes) = (0, true, 0);
        Retransmit(ref window[window.Arrived + 1], now, isLast: true);
        return true;
    }

    /// <summary>
    /// Handles the peer's acknowledgement that all frames up to <c>upTo</c> have arrived. The caller must call
    /// <see cref="Continue"/> next.
    /// </summary>
    public void OnArrived(long upTo, AckReason reason, long now)
    {
        _isProbeAcked = _isProbing && upTo > window.Arrived;
        if (upTo > window.Arrived)
        {
            _isProbing = false;
            window.MarkArrived(upTo);
            // Measure the delivery time only for a frame that was sent once (Karn's algorithm). Include the time since
            // the last progress, because frames arrive in bursts when several links share a path.
            if (!window[upTo].IsResent)
                (_backoff, _lastDeliveryMs) = (0, now - Math.Min(_lastProgressAt, window[upTo].SentAt));
            OnProgress(now);
        }
        else if (reason is AckReason.Repeated)
        {
            OnProgress(now);
        }
    }

    /// <summary>Retransmits the frames that the last acknowledgement shows to be lost.</summary>
    public void Continue(AckReason reason, long now)
    {
        // The peer received the frame but discarded it for lack of memory, so no acknowledgement is pending.
        if (reason == AckReason.NoRoom)
        {
            OnProgress(now);
            (_backoff, _peerBytes) = (0, MaxPeerBytesInFlight);
        }
        if (reason == AckReason.Missing && !window.HasAllArrived)
        {
            if (_resentFrom != window.Arrived + 1) _isProbeAcked = true;
            // Restart the retransmission timeout. The peer reported a missing frame because it received a later one,
            // and the retransmissions may still be in flight behind that frame. This cannot repeat forever, because no
            // new frames are sent during recovery.
            _timeoutStart = now;
        }
        // Start recovery only if frames are unacknowledged. Otherwise, if the next frame were lost, it would look as if
        // it had already been retransmitted.
        if (_isProbeAcked && !window.HasAllArrived) BeginRecovery();
        Resend(now);
    }

    private void BeginRecovery()
    {
        (_resentFrom, _peerBytes) = (window.Arrived + 1, 0);
        (_resentTo, _lostTo, _roundSize) = (window.Arrived, window.Next - 1, 1);
    }

    /// <summary>
    /// Retransmits frames presumed lost, starting with one and doubling after each successful round. On a slow link
    /// most frames may still be in flight, and resending a whole window per loss would block the link for minutes.
    /// </summary>
    private void Resend(long now)
    {
        if (!IsResending || window.Arrived < _resentTo) return;
        // The peer acknowledged frames that were not retransmitted, so they were only delayed. End the recovery.
        if (window.Arrived > _resentTo)
        {
            _lostTo = 0;
            return;
        }
        for (var last = Math.Min(_lostTo, window.Arrived + _roundSize); _resentTo < last;)
            Retransmit(ref window[++_resentTo], now, isLast: _resentTo == last);
        _roundSize = Math.Min(2 * _roundSize, SendWindow.MaxFrames);
    }

    /// <summary>
    /// Retransmits a frame. The last frame of a round requests the acknowledgement that starts the next round.
    /// </summary>
    private void Retransmit(ref SentFrame sent, long now, bool isLast)
    {
        (sent.Frame, sent.Segments) = (sent.Frame ?? sent.Segments!.ToFrame(), null);
        if (isLast) sent.Frame = sent.Frame.WithPush();
        (sent.SentAt, sent.IsResent) = (now, true);
        Resent++;
        send(sent.Frame);
    }
}

using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>Finds out which frames of a window were lost, and sends them again.</summary>
/// <remarks>
/// A connection keeps its order and loses nothing while it lasts. Frames are lost all the same, and nobody is told:
/// <list type="bullet">
/// <item>A link outlives its connections. What was in the buffers of a broken one is gone, and while Akka gates the
/// address (<c>retry-gate-closed-for</c>) everything is.</item>
/// <item>When both systems dial, Akka stops reading one of the two connections, which stays open.</item>
/// <item>The receiver takes no frame for which it has no room (<see cref="AckReason.NoRoom"/>), and a full
/// <c>FloodMailbox</c> drops what comes. Both count on the sender.</item>
/// <item>A frame may change from one connection to another, and overtake those before it.</item>
/// </list>
/// The link could end at the first gap, and the next one continue at the peer's place in the log. But then users would
/// see peers come and go, flushes would fail, and messages that have left the log meanwhile would be skipped, each time
/// that a connection breaks. Nodes of all versions retransmit, and expect it.
/// </remarks>
internal sealed class LossRecovery(SendWindow window, FloodSettings settings, Action<Frame> send)
{
    /// <summary>
    /// A frame that was sent this often, over twice <c>peer-timeout</c> without any frame getting through, will never
    /// get through.
    /// </summary>
    internal const int HopelessSends = 9;

    /// <summary>
    /// A peer that is not asked for it acknowledges within two of its ticks: until then nothing seems lost.
    /// </summary>
    private const long QuietMs = 600;

    private long _resentFrom;
    private long _resentTo; // frames that seem lost were sent again up to here
    private long _lostTo; // and are to be up to here
    private int _resends; // so many at a time
    private long _pace; // milliseconds that the last frame took that was sent once
    private int _backoff;
    private int _sends; // of the oldest frame that has not arrived
    private long _passedAt; // when frames were last seen to get through; at first, when that one was sent
    private long _waitsFrom; // the same, or when the peer last said that it lacks that frame
    private long _busyAt; // when the peer was last seen to have more to say
    private long _peerPace; // milliseconds between full frames of the peer, as far as that is known
    private long _peerBytes; // of full frames that came since the oldest frame was last sent
    private bool _isProbing; // the oldest frame was sent again, alone
    private bool _isBack; // and has arrived

    /// <summary>Frames that were sent again.</summary>
    public long Resent { get; private set; }

    /// <summary>
    /// The peer keeps no frame that comes before one that it lacks: until it has that one, new frames wait.
    /// </summary>
    public bool IsResending => window.Arrived < _lostTo;

    /// <summary>Bytes that the peer may have under way, if they have become more; else 0.</summary>
    public int PeerWindow { get; set; }

    private int MostOfPeer => Math.Max(window.Limit, PeerWindow);

    /// <summary>
    /// Some frame got through, so the link is alive, however slow it is: the oldest frame that has not arrived may be
    /// queued behind others.
    /// </summary>
    public void FramesPass(long now) => (_sends, _passedAt, _waitsFrom, _peerBytes) = (1, now, now, 0);

    /// <summary>
    /// A full frame came, so the peer has more to send, and on a slow link its acknowledgements are queued behind that:
    /// behind no more than a window. To send more, the peer must have received what we sent after the frame that we
    /// wait for. The frames that it retransmits delay its acknowledgements as well, perhaps a few times.
    /// </summary>
    public void PeerIsBusy(int bytes, bool isRepeated, long now)
    {
        if (_peerBytes < MostOfPeer)
        {
            // After a pause the link may be slow, or the peer had nothing to say. So the pace rises step by step.
            _peerPace = Math.Min(now - _busyAt, Math.Max(settings.ResendTimeoutMs, 2 * _peerPace));
            _busyAt = now;
        }
        _peerBytes += isRepeated ? bytes / 4 : bytes;
    }

    /// <summary>Time passes. Returns why the link is to end; null when it continues.</summary>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    /// <param name="isAnswerDue">Whether the peer was asked to acknowledge what has not arrived.</param>
    /// <remarks>
    /// Retransmits the oldest frame when it was not acknowledged in time, and the others when it is. Otherwise
    /// a peer that shows signs of life and takes nothing would fill the transport's buffers with many copies of the
    /// window. As long as frames get through, nothing is retransmitted: on a slow link that would only delay frames
    /// that are still to arrive.
    /// </remarks>
    public string? Tick(long now, bool isAnswerDue = true)
    {
        if (window.HasAllArrived) return null;
        var patience = Math.Max(settings.ResendTimeoutMs << Math.Min(_backoff, 10), 2 * _pace);
        if (!isAnswerDue) patience = Math.Max(patience, QuietMs);
        var timeout = Math.Min(patience, settings.PeerTimeoutMs);
        ref var oldest = ref window[window.Arrived + 1];
        if (now - Math.Max(oldest.SentAt, _waitsFrom) < timeout) return null;
        // An acknowledgement that is queued behind the peer's frames comes as fast as they do. After an outage the
        // timeout is far longer, and each of them would begin it anew.
        if (now - _busyAt < Math.Min(timeout, Math.Max(settings.ResendTimeoutMs, 2 * _peerPace))) return null;
        if (_sends >= HopelessSends && now - _passedAt >= 2 * settings.PeerTimeoutMs)
        {
            return $"a frame of {oldest.Size} bytes was sent {_sends} times in {now - _passedAt} ms and never "
                + "confirmed, although the peer answers: "
                + "does something on the way take only smaller ones (akka.remote.dot-netty.tcp.maximum-frame-size on "
                + "both sides)? Lower flood.max-frame";
        }
        _sends++;
        var next = _backoff + 1;
        Probe(now);
        _backoff = next;
        return null;
    }

    /// <summary>
    /// Sends the oldest frame again that has not arrived, and forgets how long the last attempts have waited. Returns
    /// whether there is one.
    /// </summary>
    public bool Probe(long now)
    {
        if (window.HasAllArrived) return false;
        // The acknowledgement of this copy may be queued behind a window, too.
        (_backoff, _isProbing, _peerBytes) = (0, true, 0);
        SendAgain(ref window[window.Arrived + 1], now, isLast: true);
        return true;
    }

    /// <summary>The peer says which frames have arrived; <see cref="Continue"/> follows.</summary>
    public void OnArrived(long upTo, AckReason reason, long now)
    {
        _isBack = _isProbing && upTo > window.Arrived;
        if (upTo > window.Arrived)
        {
            _isProbing = false;
            window.Arrive(upTo);
            // If a frame was sent twice, nobody knows which copy was acknowledged, nor how long that took.
            // On a line that others share, the frames of a link come together, and the next ones as much later again.
            if (!window[upTo].IsResent) (_backoff, _pace) = (0, now - Math.Min(_passedAt, window[upTo].SentAt));
            FramesPass(now);
        }
        else if (reason is AckReason.Repeated)
        {
            FramesPass(now);
        }
    }

    /// <summary>Retransmits what the last acknowledgement shows to be lost.</summary>
    public void Continue(AckReason reason, long now)
    {
        // The frame arrived, but the peer had no room to keep it: no acknowledgement of it is on its way.
        if (reason == AckReason.NoRoom)
        {
            FramesPass(now);
            (_backoff, _peerBytes) = (0, MostOfPeer);
        }
        if (reason == AckReason.Missing && !window.HasAllArrived)
        {
            if (_resentFrom != window.Arrived + 1) _isBack = true;
            // A frame that came without it was sent before, and so precedes the retransmitted ones. Nothing new
            // follows meanwhile, so this ends on a busy link, too.
            _waitsFrom = now;
        }
        // When all has arrived, the next frame has still to be sent: its loss would be taken for known.
        if (_isBack && !window.HasAllArrived) Begin();
        Resend(now);
    }

    private void Begin()
    {
        (_resentFrom, _peerBytes) = (window.Arrived + 1, 0);
        (_resentTo, _lostTo, _resends) = (window.Arrived, window.Next - 1, 1);
    }

    /// <summary>
    /// Retransmits frames that seem lost: one frame, and twice as many whenever those got through. Perhaps little was
    /// lost, and on a slow link the rest is still in flight: a whole window for each loss would block the link for
    /// minutes.
    /// </summary>
    private void Resend(long now)
    {
        if (!IsResending || window.Arrived < _resentTo) return;
        // Frames that were not retransmitted have arrived: they were not lost.
        if (window.Arrived > _resentTo)
        {
            _lostTo = 0;
            return;
        }
        for (var last = Math.Min(_lostTo, window.Arrived + _resends); _resentTo < last;)
            SendAgain(ref window[++_resentTo], now, isLast: _resentTo == last);
        _resends = Math.Min(2 * _resends, SendWindow.MaxFrames);
    }

    /// <summary>The last frame asks for the acknowledgement that the next ones wait for.</summary>
    private void SendAgain(ref SentFrame sent, long now, bool isLast)
    {
        if (isLast) sent.Frame = sent.Frame!.WithPush();
        (sent.SentAt, sent.IsResent) = (now, true);
        Resent++;
        send(sent.Frame!);
    }
}

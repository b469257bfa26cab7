namespace FloodActors.Links;

/// <summary>
/// Delay-based congestion control for one link. Allows enough bytes in flight to fill the network path, while keeping
/// the queueing delay low for other traffic on that path, such as cluster heartbeats.
/// </summary>
/// <remarks><para>The window grows while frames are acknowledged within <see cref="TargetRttMs"/>, and shrinks
/// otherwise. All links that share a bottleneck see the same delay, so together they meet the target regardless of
/// their number.</para>
/// <para>A single sample has limited effect: a late acknowledgement at most halves the window, and a timely one at most
/// doubles it.</para></remarks>
internal sealed class CongestionWindow
{
    /// <summary>
    /// The initial window, close to TCP's. It is small because a dozen links may start together on one slow path.
    /// </summary>
    internal const int InitialBytes = 3 * MinBytes;

    /// <summary>
    /// The minimum congestion window in bytes. Frames are not limited to less than this either, because smaller frames
    /// have too much overhead.
    /// </summary>
    internal const int MinBytes = 4 << 10;

    /// <summary>The default window, which is sufficient for a fast, short path.</summary>
    internal const int DefaultBytes = 512 << 10;

    /// <summary>
    /// Sizes the burst that a link may always send: as many bytes as the network path was measured to carry in this
    /// time.
    /// <para>
    /// The burst is allowed even after an idle period, or when a dozen links share the path. On a fast, low-latency
    /// path, the window therefore opens fully after one acknowledgement.
    /// </para>
    /// </summary>
    internal const long BurstMs = 100;

    /// <summary>The target queueing delay on a slow path. A high-latency path allows up to twice as much.</summary>
    private const long TargetQueueDelayMs = 250;

    /// <summary>
    /// After this idle time the window is reduced, because other traffic on the path may have changed since the last
    /// measurement.
    /// </summary>
    private const long IdleRestartMs = 2000;

    /// <summary>
    /// How long the base (minimum) RTT stays valid without a similar sample. After that it may be raised.
    /// </summary>
    private const long BaseRttExpiryMs = 5000;

    /// <summary>
    /// The base RTT is never raised above this value. Queueing caused by other links looks like a longer path, so
    /// without a limit competing links would inflate their windows indefinitely.
    /// </summary>
    private const long MaxBaseRttMs = 600;

    /// <summary>
    /// The length of the periods over which the maximum delivery rate is tracked. The estimate uses the current and the
    /// previous period.
    /// </summary>
    private const long RatePeriodMs = 2000;

    /// <summary>The minimum length of each of the two periods that <see cref="RecentMinRttMs"/> covers.</summary>
    private const long RttPeriodMs = 2000;

    private (long Current, long Previous, long PeriodEndsAt) _recentMinRtt = (long.MaxValue, long.MaxValue, 0);
    private long _maxRate; // highest rate of the current period
    private long _previousMaxRate;
    private long _periodStart;
    private long _minRttMs = long.MaxValue; // minimum of all RTT samples
    private long _baseRttSeenAt; // time of the last sample close to the base RTT
    private long _usedAt; // last time that a quarter of the window was in use
    private long _burstBytes; // largest safe burst measured since _usedAt, in bytes

    /// <summary>
    /// The highest recent delivery rate while the window was full, or 0 if it has never been full. Application-limited
    /// samples are ignored, because they do not show the path's capacity.
    /// </summary>
    public long BytesPerSecond { get; private set; }

    /// <summary>The base RTT without queueing, or 0 if unknown.</summary>
    public long RoundTripMs { get; private set; }

    /// <summary>
    /// The shortest RTT of recent frames, or <see cref="long.MaxValue"/> if unknown. Unlike the base RTT, it includes
    /// lasting queueing delay.
    /// </summary>
    public long RecentMinRttMs => Math.Min(_recentMinRtt.Current, _recentMinRtt.Previous);

    /// <summary>Bytes that may be in flight.</summary>
    public long Window { get; private set; } = InitialBytes;

    private long TargetRttMs => RoundTripMs + TargetQueueDelayMs + Math.Min(RoundTripMs, TargetQueueDelayMs);

    /// <summary>Records an RTT sample.</summary>
    /// <param name="milliseconds">The measured RTT.</param>
    /// <param name="isProbe">
    /// True if the message was small, had nothing in flight before it, and requested an immediate acknowledgement.
    /// </param>
    /// <param name="now">Monotonic time in milliseconds.</param>
    public void OnRttSample(long milliseconds, bool isProbe, long now)
    {
        milliseconds = Math.Max(1, milliseconds);
        _minRttMs = Math.Min(_minRttMs, milliseconds);
        if (RoundTripMs == 0 || milliseconds < RoundTripMs) RoundTripMs = milliseconds;
        else if (isProbe && now - _baseRttSeenAt >= BaseRttExpiryMs)
            RoundTripMs = Math.Max(RoundTripMs, Math.Min(milliseconds, MaxBaseRttMs));
        if (IsAbout(milliseconds, RoundTripMs)) _baseRttSeenAt = now;
    }

    /// <summary>
    /// Updates the window when a frame that was never retransmitted is released, together with all earlier frames.
    /// </summary>
    /// <param name="frame">The frame.</param>
    /// <param name="bytes">The total bytes released, including this frame.</param>
    /// <param name="wasFull">True if the window has blocked the sender since the frame was sent.</param>
    /// <param name="now">Monotonic time in milliseconds.</param>
    public void OnFrameFreed(in SentFrame frame, int bytes, bool wasFull, long now)
    {
        var rttMs = Math.Max(1, now - frame.SentAt);
        var rate = Math.Max(1, frame.InFlight * 1000L / Math.Max(1, now - frame.FreedAt));
        OnRttSample(rttMs, frame.RequestsAck && frame.InFlight <= MinBytes && frame.InFlight == frame.Size, now);
        if (wasFull) OnRateSample(rate, now);
        // The peer may delay other acknowledgements on purpose, so only a requested one begins a new period.
        if (frame.RequestsAck && now >= _recentMinRtt.PeriodEndsAt)
            _recentMinRtt = (rttMs, _recentMinRtt.Current, now + RttPeriodMs);
        _recentMinRtt.Current = Math.Min(_recentMinRtt.Current, rttMs);

        var burstBytes = Math.Max(rate * BurstMs / 1000, frame.Size * BurstMs / rttMs);
        // Frames are not split to fit, so even a full window has some unused bytes.
        long used = frame.FillsWindow ? Math.Max(frame.Window, frame.InFlight) : frame.InFlight;
        if (frame.RequestsAck && 4 * used >= frame.Window) (_usedAt, _burstBytes) = (now, burstBytes);
        else _burstBytes = Math.Max(_burstBytes, burstBytes);
        if (rttMs <= TargetRttMs)
        {
            // Grow the window only in proportion to the bytes just acknowledged. One fast frame may have met an empty
            // queue, which says little about the delay of later frames.
            var next = Math.Min(2 * used, NextWindow(used, rttMs));
            var grown = Math.Min(next, Window + ((next - used) * bytes / Math.Max(1, frame.InFlight)));
            Window = Math.Max(Window, Math.Max(Math.Min(DefaultBytes, burstBytes), grown));
        }
        // Shrink the window only if the frame requested an immediate acknowledgement. The peer may delay other
        // acknowledgements on purpose, so their RTT does not show congestion.
        else if (frame.RequestsAck)
        {
            Window = Math.Clamp(frame.Window * Math.Max(TargetRttMs, rttMs / 2) / rttMs, MinBytes, Window);
        }
    }

    /// <summary>
    /// Called when there is data to send. After an idle period, reduces the window to the safe burst size.
    /// </summary>
    public void OnDataQueued(long now)
    {
        if (now - _usedAt < IdleRestartMs + TargetRttMs) return;
        (_usedAt, Window) = (now, Math.Max(InitialBytes, Math.Min(Window, _burstBytes)));
    }

    private static bool IsAbout(long rttMs, long before) => rttMs <= before * 5 / 4;

    /// <summary>Returns the next window size, given the bytes in flight and their RTT in milliseconds.</summary>
    private long NextWindow(long used, long rttMs)
    {
        // Aim for twice the bandwidth-delay product, which leaves headroom to detect a higher rate.
        if (used >= DefaultBytes) return used * 2 * RoundTripMs / rttMs;
        // If there is queueing, move only halfway to the target, because competing links adjust at the same time.
        return IsAbout(rttMs, _minRttMs)
            ? DefaultBytes : Math.Min(DefaultBytes, used * (TargetRttMs + rttMs) / (2 * rttMs));
    }

    private void OnRateSample(long rate, long now)
    {
        if (now - _periodStart >= Math.Max(RatePeriodMs, 8 * RoundTripMs))
            (_previousMaxRate, _maxRate, _periodStart) = (_maxRate, 0, now);
        _maxRate = Math.Max(_maxRate, rate);
        BytesPerSecond = Math.Max(_maxRate, _previousMaxRate);
    }
}

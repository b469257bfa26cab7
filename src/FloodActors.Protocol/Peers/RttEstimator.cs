namespace FloodActors.Peers;

/// <summary>
/// Estimates a peer's round-trip time (RTT) with probes, sent when the link comes up and then with exponential backoff.
/// </summary>
/// <remarks>
/// Busy and starting nodes respond late. A shorter sample therefore applies immediately, while longer samples raise the
/// estimate gradually. This keeps routing decisions stable. The probe interval grows to ten minutes, so one probe that
/// a burst or a GC pause delays could mark a nearby peer as distant for that long. A <see cref="FrameRttMs"/> that
/// shows the peer to be nearby therefore caps the estimate.
/// </remarks>
internal sealed class RttEstimator
{
    /// <summary>A peer with an RTT below this value always counts as nearby.</summary>
    internal const long NearMs = 10;

    /// <summary>
    /// The number of samples needed for an estimate, because single samples and samples at startup are unreliable.
    /// </summary>
    private const int MinSamples = 5;

    private const long InitialIntervalMs = 250;
    private const long MaxIntervalMs = 640_000;
    private const long MinExtraProbeIntervalMs = 1000;

    private long _intervalMs;
    private long _probedAt;
    private long _probeNumber;
    private int _attempts;
    private int _samples;
    private long _estimateMs;
    private long _scheduledProbeAt;
    private bool _isExtraProbeDue;
    private bool _isExtraProbeOutstanding;

    /// <summary>The time of the next probe, in milliseconds of the monotonic clock.</summary>
    public long NextProbeAt => _isExtraProbeDue ? 0 : _scheduledProbeAt;

    /// <summary>The shortest RTT of the link's recent frames, which give a sample far more often than probes.</summary>
    public long FrameRttMs { get; set; } = long.MaxValue;

    /// <summary>The estimated RTT in milliseconds, or 0 if it is not known yet.</summary>
    public long RoundTripMs =>
        _samples < MinSamples ? 0 : FrameRttMs < NearMs ? Math.Min(_estimateMs, FrameRttMs) : _estimateMs;

    /// <summary>True if the RTT is high enough that another peer could be significantly closer.</summary>
    public bool IsFar => RoundTripMs >= NearMs;

    /// <summary>True if the RTT is known, and the peer is not distant.</summary>
    public bool IsNear => RoundTripMs is > 0 and < NearMs;

    /// <summary>True if the other RTT is at least four times this one, plus a margin.</summary>
    public bool IsMuchCloserThan(RttEstimator other) =>
        RoundTripMs > 0 && other.RoundTripMs >= (4 * RoundTripMs) + NearMs;

    /// <summary>
    /// Schedules the next RTT measurement. Also requests a probe (a no-op record that the peer acknowledges) now, if
    /// the link supports probes and none is outstanding.
    /// </summary>
    public void Probe(LinkProbeTracker? probes, long now)
    {
        if (!_isExtraProbeDue)
        {
            _intervalMs = _attempts++ < MinSamples ? InitialIntervalMs : Math.Min(2 * _intervalMs, MaxIntervalMs);
            _scheduledProbeAt = now + _intervalMs;
        }
        if (probes is not null && _probeNumber == 0)
            (_probeNumber, _probedAt, _isExtraProbeOutstanding) = (probes.Request(), now, _isExtraProbeDue);
        _isExtraProbeDue = false;
    }

    /// <summary>
    /// Asks for a probe outside the schedule. Its sample can only lower the estimate, because the caller may be waiting
    /// for a congested path.
    /// </summary>
    public void ProbeSoon(long now) =>
        _isExtraProbeDue |= _probeNumber == 0 && now - _probedAt >= MinExtraProbeIntervalMs;

    /// <summary>Updates the RTT estimate if the peer has acknowledged the record that was sent to measure it.</summary>
    public void OnAck(LinkProbeTracker probes, long now)
    {
        if (_probeNumber == 0 || probes.AckedCount < _probeNumber) return;
        _probeNumber = 0;
        var took = Math.Max(1, now - _probedAt);
        if (_isExtraProbeOutstanding && took >= _estimateMs) return;
        _estimateMs = _samples++ == 0 || took < _estimateMs ? took : _estimateMs + ((took - _estimateMs) / 8);
    }
}

namespace FloodActors.Ingest;

/// <summary>
/// Detects that peers are pushing a backlog to this node. A neighbour that is further ahead then announces
/// messages that are still queued on the eager link. Requesting them would graft a second link, and double the work of
/// a node that is already behind.
/// </summary>
internal sealed class InboundBacklogDetector
{
    /// <summary>The longest deferral of a request, so that a broken or slow route is still replaced.</summary>
    internal const long MaxDeferralMs = 1000;

    internal const long IntervalMs = 250;

    /// <summary>A link sends frames of this size only if that much is waiting.</summary>
    private const int MinFrameBytes = 32 << 10;

    private const int MinBytesPerInterval = 256 << 10;

    private (long EndsAt, long Bytes) _interval;
    private long _backlogUntil;

    /// <summary>Counts a frame whose messages have extended the log without having been requested.</summary>
    public void OnPushed(int frameBytes, long now)
    {
        if (frameBytes < MinFrameBytes) return;
        if (now >= _interval.EndsAt) _interval = (now + IntervalMs, 0);
        _interval.Bytes += frameBytes;
        if (_interval.Bytes >= MinBytesPerInterval) _backlogUntil = now + IntervalMs;
    }

    /// <summary>Returns the earliest time at which to request a message that was announced at a given time.</summary>
    public long EarliestRequestAt(long announcedAt) => Math.Min(_backlogUntil, announcedAt + MaxDeferralMs);
}

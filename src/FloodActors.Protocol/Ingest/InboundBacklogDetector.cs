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

    /// <summary>One frame adds this much only if that much was waiting at the sender.</summary>
    private const int MinFrameBytes = 32 << 10;

    private const int MinBytesPerInterval = 256 << 10;

    private (long EndsAt, long Bytes) _interval;
    private long _backlogUntil;
    private (long At, long LogBytes) _checkpoint;
    private long _overdueBefore; // the time of the previous checkpoint

    /// <summary>Counts the accounted bytes that a frame has added to the log.</summary>
    public void OnPushed(long frameBytes, long now)
    {
        if (frameBytes < MinFrameBytes) return;
        if (now >= _interval.EndsAt) _interval = (now + IntervalMs, 0);
        _interval.Bytes += frameBytes;
        if (_interval.Bytes >= MinBytesPerInterval) _backlogUntil = now + IntervalMs;
    }

    /// <summary>
    /// Ends every wait once the log has grown by a sixth to a third of <c>max-lag</c>. The announcer's log grows as
    /// fast, and must still have the message when it is requested. Returns true if a wait may have ended.
    /// </summary>
    public bool OnLogGrown(long logBytes, long maxLag, long now)
    {
        if (logBytes - _checkpoint.LogBytes < maxLag / 6) return false;
        (_overdueBefore, _checkpoint) = (_checkpoint.At, (now, logBytes));
        return now < _backlogUntil;
    }

    /// <summary>Returns when to request an announced message for the first time.</summary>
    public long RequestTimeOf(in AnnouncedMessageFetchState announced, long now)
    {
        if (now >= _backlogUntil) return announced.RequestAt;
        if (announced.Since < _overdueBefore) return now;
        return Math.Max(announced.RequestAt, Math.Min(_backlogUntil, announced.Since + MaxDeferralMs));
    }
}

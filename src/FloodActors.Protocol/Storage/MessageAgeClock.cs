namespace FloodActors.Storage;

/// <summary>
/// Measures the ages that a node states when other stores copy its messages. Unlike the store's own
/// <see cref="RetentionClock"/>, this clock never counts downtime, so a wrong date deletes nothing on another node.
/// </summary>
/// <param name="snapshot">The last stored result of <see cref="TakeSnapshot"/>, if any.</param>
/// <param name="end">The end of the stored log.</param>
internal sealed class MessageAgeClock(byte[]? snapshot, long end)
{
    /// <summary>The most uptime that the ages can lose when the process is killed.</summary>
    private const long SnapshotIntervalMs = 600_000;

    /// <summary>The retention period for which a <see cref="RetentionClock"/> takes one sample a second.</summary>
    private static readonly TimeSpan s_samplingPeriod = TimeSpan.FromSeconds(100);

    private readonly RetentionClock _clock = RetentionClock.Read(snapshot, end);
    private long _nextSnapshotUptimeMs;

    /// <summary>Records the end of the log at a time of the monotonic clock.</summary>
    public void Tick(long now, long logEnd)
    {
        _clock.Advance(new MonotonicAndWallTime(now, WallTicks: 0));
        _clock.Record(logEnd, s_samplingPeriod);
    }

    /// <summary>Returns a lower bound for the seconds since a message was published.</summary>
    public long SecondsOf(FloodMessage message) =>
        message.AgeOnArrival.Seconds + (message.Position < 0 ? 0 : (long)_clock.AgeOf(message.Position).TotalSeconds);

    /// <summary>Returns a snapshot for the next write, or null if none is due.</summary>
    public byte[]? TakeSnapshot(long uptimeMs, bool isFinal)
    {
        if (!isFinal && uptimeMs < _nextSnapshotUptimeMs) return null;
        _nextSnapshotUptimeMs = uptimeMs + SnapshotIntervalMs;
        return _clock.Write();
    }
}

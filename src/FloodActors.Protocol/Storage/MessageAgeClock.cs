using FloodActors.Wire;

namespace FloodActors.Storage;

/// <summary>
/// Measures the ages that a node states when other stores copy its messages. Unlike the store's own
/// <see cref="RetentionClock"/>, it counts only the downtime that peers confirm, so one wrong clock deletes nothing on
/// another node.
/// </summary>
/// <remarks>
/// Both ends of the downtime are read from two wall clocks: this node's and a peer's. The stop takes the later reading
/// and the start the earlier one, so the result is a lower bound if either clock is right. Nodes on one machine share a
/// clock, so any downtime beyond the peer's uptime is added as gradually as the store adds it.
/// </remarks>
internal sealed class MessageAgeClock
{
    /// <summary>The longest time by which a stored message can follow the last snapshot.</summary>
    private const long SnapshotIntervalMs = 60_000;

    private const long TicksPerMs = TimeSpan.TicksPerMillisecond;

    /// <summary>The retention period for which a <see cref="RetentionClock"/> takes one sample a second.</summary>
    private static readonly TimeSpan s_samplingPeriod = TimeSpan.FromSeconds(100);

    private readonly RetentionClock _clock;
    private readonly long? _stoppedTicks; // the time of the last snapshot, if a peer's clock confirmed it
    private long? _startedTicks; // the start of this run by the local clock
    private long? _startedTicksByPeer;
    private long _nextSnapshotUptimeMs;
    private long _logEnd;

    public MessageAgeClock(RecoveredState? stored)
    {
        _clock = RetentionClock.Read(stored?.AgeClock ?? stored?.RetentionClockSnapshot, stored?.Next ?? 0);
        if (stored?.AgeClock is not null && _clock.WallTicks > 0) _stoppedTicks = _clock.WallTicks;
        _clock.RequireConfirmation();
    }

    /// <summary>The wall-clock time of the last <see cref="Tick"/>.</summary>
    public long WallTicks => _clock.WallTicks;

    /// <summary>Records the end of the log at the current time.</summary>
    public void Tick(MonotonicAndWallTime at, long logEnd)
    {
        _startedTicks ??= at.WallTicks;
        _logEnd = logEnd;
        _clock.Advance(at);
        _clock.Record(logEnd, s_samplingPeriod);
    }

    /// <summary>Adds the downtime that a peer's clock confirms.</summary>
    /// <param name="peer">The peer's clocks, as of now.</param>
    /// <param name="uptimeMs">How long this node has been running.</param>
    public void OnPeerClock(ClockReading peer, long uptimeMs)
    {
        if (_startedTicksByPeer is null) _nextSnapshotUptimeMs = 0;
        _startedTicksByPeer = peer.WallTicks - (uptimeMs * TicksPerMs);
        if (_stoppedTicks is not { } stopped || _startedTicks is not { } started) return;
        _clock.ConfirmDowntime(
            Math.Min(started, _startedTicksByPeer.Value) - stopped, atOnce: (peer.UptimeMs - uptimeMs) * TicksPerMs);
    }

    /// <summary>Returns a lower bound for the seconds since a message was published.</summary>
    public long SecondsOf(FloodMessage message) =>
        message.AgeOnArrival.Seconds + (message.Position < 0 ? 0 : (long)_clock.AgeOf(message.Position).TotalSeconds);

    /// <summary>Returns a snapshot for the next write, or null if none is due.</summary>
    public byte[]? TakeSnapshot(long uptimeMs, bool isFinal)
    {
        if (!isFinal && uptimeMs < _nextSnapshotUptimeMs) return null;
        _nextSnapshotUptimeMs = uptimeMs + SnapshotIntervalMs;
        _clock.Record(_logEnd, TimeSpan.Zero);
        return _clock.Write(
            _startedTicksByPeer is { } started ? Math.Max(WallTicks, started + (uptimeMs * TicksPerMs)) : 0);
    }
}

namespace FloodActors.Log;

/// <summary>
/// State shared by all components of a node: the time of the current call, the counters, the events, the logger and
/// the pending work.
/// </summary>
internal sealed class SharedNodeContext
{
    private long _lastTicks;

    /// <param name="eventBuffer">The number of recent events to keep for subscribers that are behind.</param>
    public SharedNodeContext(int eventBuffer) => Events = new NodeEventRingBuffer(eventBuffer, () => Now);

    /// <summary>Milliseconds of the monotonic clock.</summary>
    public long Now { get; set; }

    /// <summary>When the node started, in milliseconds of the monotonic clock.</summary>
    public long StartedAt { get; set; }

    public long UptimeMs => Now - StartedAt;

    /// <summary>The progress of the stop. Only <c>Subscribers.AdvanceNodePhase</c> sets it, and never back.</summary>
    public ShutdownPhase Phase { get; set; }

    /// <summary>The effective <c>max-lag</c> in bytes, which is below the setting while memory is short.</summary>
    public long MaxLag { get; set; }

    public NodeCounters Counters { get; } = new();

    public NodeEventRingBuffer Events { get; }

    /// <summary>The node's driver, or null if the state belongs to no node.</summary>
    public INodeLogger? Logger { private get; init; }

    /// <summary>Called for each new message and keyed value. Null unless a node has unstored topics.</summary>
    public Action<FloodMessage>? MessageAdded { get; set; }

    /// <summary>For the simulator: called for each message that is left out of the log as surplus history.</summary>
    public Action<MessageId>? SurplusObserver { get; set; }

    /// <summary>
    /// Work that must be done when the node has finished handling its current input, such as sending new messages.
    /// </summary>
    public PendingWork PendingWork { get; set; }

    /// <inheritdoc cref="INodeLogger.LogEvent"/>
    public void LogEvent(FloodEvent @event) => Logger?.LogEvent(@event);

    /// <inheritdoc cref="INodeLogger.Warn"/>
    public void LogWarning(string text) => Logger?.Warn(text);

    /// <summary>Restores the last receive timestamp issued before a restart.</summary>
    public void ContinueAfter(long ticks) => _lastTicks = ticks;

    /// <summary>
    /// Returns a lower bound for a message's age in milliseconds, given its <see cref="FloodMessage.PublishedAtMs"/>.
    /// One millisecond is deducted, because both times are rounded down.
    /// </summary>
    public int AgeOf(long publishedAtMs) => (int)Math.Clamp(UptimeMs - publishedAtMs - 1, 0, int.MaxValue);

    /// <summary>
    /// Returns the receive timestamp for a new message, in UTC ticks. Each timestamp is normally greater than the
    /// previous one.
    /// <para>
    /// If the wall clock was set back by more than a minute, the previous timestamp is assumed to be wrong, and
    /// timestamps restart from the clock.
    /// </para>
    /// </summary>
    public long NextTicks(MonotonicAndWallTime at) => _lastTicks =
        at.WallTicks < _lastTicks - TimeSpan.TicksPerMinute ? at.WallTicks : Math.Max(at.WallTicks, _lastTicks + 1);
}

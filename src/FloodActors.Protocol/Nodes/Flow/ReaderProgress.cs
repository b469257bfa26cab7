namespace FloodActors.Nodes;

/// <summary>
/// What <see cref="FlowController"/> knows about one peer or subscriber. Times are milliseconds of the monotonic clock.
/// <para>
/// A reader falls behind when its lag has grown by an eighth of <c>max-lag</c>, and recovers at half of that. The lag
/// with which it joined or returned from a stall does not count, so a reader that is catching up slows nobody. A reader
/// at three quarters of <c>max-lag</c> cannot keep up even with a paced publisher, and is ignored unless the flood
/// is overloaded. A peer's eighth is divided among the publishing nodes, whose backlogs it must all work off.
/// </para>
/// </summary>
/// <param name="initialLag">The lag with which the reader joined, in accounted bytes.</param>
internal sealed class ReaderProgress(long initialLag)
{
    /// <summary>A reader without progress for this long is stalled. A live link acknowledges twice as often.</summary>
    public const long StallTimeoutMs = 1000;

    private const long FirstWarningMs = 60_000;

    private long _toleratedLag = initialLag;
    private (long, long)? _handled;
    private long _frames;
    private long _skippedBeforeNearLoss;

    /// <summary>The accounted bytes that wait, or <see cref="long.MaxValue"/> if that is unknown.</summary>
    public long Lag { get; private set; }

    /// <summary>True if <see cref="Lag"/> has reached <see cref="FlowThresholds.FarBehind"/>.</summary>
    public bool IsFarBehind { get; private set; }

    /// <summary>
    /// For a peer that is catching up, the number of messages exchanged with it, its estimated position, and the
    /// position that it would have reached if it had begun without a backlog; otherwise null.
    /// </summary>
    public (long Exchanged, long Reached, long Credited)? CatchUp { get; set; }

    /// <summary>False if the store serves the reader once it is <c>max-lag</c> behind.</summary>
    public bool MayLoseMessages { get; set; }

    /// <summary>False if the reader's backlog may wait in the store instead of slowing <c>PublishAsync</c>.</summary>
    public bool SlowsPublishers { get; set; }

    public ReaderStarvation Starvation { get; } = new();

    /// <summary>When the reader last finished a message or a batch.</summary>
    public long AdvancedAt { get; private set; }

    /// <summary>When the reader last advanced, received part of a batch, or had nothing to read.</summary>
    public long ActiveAt { get; private set; }

    /// <summary>When the reader began to fall behind; null if it keeps up or is ignored.</summary>
    public long? BehindSince { get; private set; }

    /// <summary>When the lag passed <see cref="FlowThresholds.AtRisk"/>; null unless the reader is behind.</summary>
    public long? AtRiskSince { get; private set; }

    /// <summary>
    /// Since when a peer has been at least seven eighths of <c>max-lag</c> behind without receiving a frame; otherwise
    /// null. <see cref="ActiveAt"/> cannot tell that, because skipped messages also advance the peer's cursor. Once the
    /// peer skips messages, frames no longer count, because other publishers could keep it that far behind forever.
    /// </summary>
    public long? NearLossSince { get; private set; }

    /// <summary>The oldest log position that the reader needs in memory.</summary>
    public long Needed { get; set; }

    /// <summary>With <c>on-lag = wait</c>, when the reader was first found to block appends; otherwise null.</summary>
    public long? BlockingSince { get; set; }

    /// <summary>How long the reader may block appends without progress before the next warning.</summary>
    public long WarnAfterMs { get; set; }

    /// <param name="lag">The accounted bytes between the reader and the end of the log.</param>
    /// <param name="handled">A value that changes whenever the reader finishes a message or a batch.</param>
    /// <param name="frames">The number of frames that a peer has received. One batch can take seconds.</param>
    /// <param name="skipped">A value that changes whenever messages are skipped for a peer.</param>
    /// <param name="sources">The number of nodes that may each have such a lag for the reader.</param>
    /// <param name="limits">The thresholds.</param>
    /// <param name="now">The current time.</param>
    public void Update(
        long lag, (long, long) handled, long frames, long skipped, int sources, FlowThresholds limits, long now)
    {
        if (handled != _handled) (AdvancedAt, WarnAfterMs) = (now, FirstWarningMs);
        if (handled != _handled || frames != _frames || Lag == 0) ActiveAt = now;
        if (lag < limits.NearLoss || lag == long.MaxValue) NearLossSince = null;
        else if (NearLossSince is null) (NearLossSince, _skippedBeforeNearLoss) = (now, skipped);
        else if (frames != _frames && skipped == _skippedBeforeNearLoss) NearLossSince = now;
        (_handled, _frames, Lag, IsFarBehind) = (handled, frames, lag, lag >= limits.FarBehind);
        var isIgnored = now - ActiveAt >= StallTimeoutMs || IsFarBehind;
        _toleratedLag = Math.Min(limits.Tolerated, isIgnored ? lag : Math.Min(lag, _toleratedLag));
        var threshold = limits.Behind / sources / (BehindSince is null ? 1 : 2);
        if (isIgnored || lag - _toleratedLag <= threshold)
        {
            (BehindSince, AtRiskSince) = (null, null);
            return;
        }
        BehindSince ??= now;
        if (lag > limits.AtRisk) AtRiskSince ??= now;
    }
}

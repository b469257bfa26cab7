using System.Runtime.CompilerServices;

namespace FloodActors.Nodes;

/// <summary>
/// What <see cref="FlowController"/> knows about one peer or subscriber. Times are milliseconds of the monotonic clock.
/// <para>
/// A reader falls behind when its lag has grown by an eighth of <c>max-lag</c>, and recovers at half of that. The lag
/// with which it joined or returned from a stall does not count, so a reader that is catching up slows nobody. A reader
/// at three quarters of <c>max-lag</c> cannot keep up even with a paced publisher, and is ignored unless the flood
/// is overloaded.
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
    private long _newLag; // the lag that counts as falling behind; 0 while the reader is ignored
    private long _frames;
    private long? _skippedBeforeNearLoss;
    private bool _wasIdle;

    /// <summary>The accounted bytes that wait, or <see cref="long.MaxValue"/> if that is unknown.</summary>
    public long Lag { get; private set; }

    /// <summary>
    /// For a peer that is catching up, the number of messages exchanged with it, its estimated position, and the
    /// position that it would have reached if it had begun without a backlog; otherwise null.
    /// </summary>
    public (long Exchanged, long Reached, long Credited)? CatchUp { get; set; }

    /// <summary>False if the store serves the reader once it is <c>max-lag</c> behind.</summary>
    public bool MayLoseMessages { get; set; }

    /// <summary>False if the reader's backlog may wait in the store instead of slowing <c>PublishAsync</c>.</summary>
    public bool SlowsPublishers { get; set; }

    /// <summary>
    /// True once an overload has left this peer's backlog to the store. Until the link ends, the publishers then wait
    /// whenever that room is used up, even if the flood does not seem overloaded: a peer that the store serves receives
    /// in bursts, so its rates say little.
    /// </summary>
    public bool UsesStoreRoom { get; set; }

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
    /// <param name="limits">The thresholds.</param>
    /// <param name="now">The current time.</param>
    [MethodImpl(Compilation.Untiered)]
    public void Update(long lag, (long, long) handled, long frames, long skipped, FlowThresholds limits, long now)
    {
        if (handled != _handled) (AdvancedAt, WarnAfterMs) = (now, FirstWarningMs);
        if (handled != _handled || frames != _frames || _wasIdle) ActiveAt = now;
        var isNearLoss = lag >= limits.NearLoss && lag != long.MaxValue;
        _skippedBeforeNearLoss = isNearLoss ? _skippedBeforeNearLoss ?? skipped : null;
        var isRecovering = frames != _frames && skipped == _skippedBeforeNearLoss;
        NearLossSince = !isNearLoss ? null : isRecovering ? now : NearLossSince ?? now;
        (_handled, _frames, _wasIdle) = (handled, frames, lag == 0);
        var isIgnored = now - ActiveAt >= StallTimeoutMs || lag >= limits.FarBehind;
        _toleratedLag = Math.Min(limits.Tolerated, isIgnored ? lag : Math.Min(lag, _toleratedLag));
        (Lag, _newLag) = (lag, isIgnored ? 0 : lag - _toleratedLag);
        var isBehind = _newLag > limits.Behind / (BehindSince is null ? 1 : 2);
        BehindSince = isBehind ? BehindSince ?? now : null;
        AtRiskSince = !isBehind ? null : lag > limits.AtRisk ? AtRiskSince ?? now : AtRiskSince;
    }

    /// <summary>Returns whether the reader needs pacing, if this many nodes share the floor.</summary>
    public LagState Classify(FlowThresholds limits, int shares, long now) =>
        !SlowsPublishers || now - ActiveAt >= FlowController.PacingTimeoutMs ? LagState.Unpaced
        : BehindSince is not null ? LagState.Behind
        : _newLag > limits.Behind / shares ? LagState.Backlogged : LagState.Unpaced;
}

namespace FloodActors.Nodes;

/// <summary>How far a reader has come.</summary>
/// <param name="At">The time, in milliseconds of the monotonic clock.</param>
/// <param name="Position">The reader's log position.</param>
/// <param name="Bytes">The accounted size of the log before that position.</param>
/// <param name="Backlog">The accounted size of the log from that position on.</param>
internal readonly record struct ReaderSample(long At, long Position, long Bytes, long Backlog)
{
    /// <summary>The part of the backlog that is not in flight.</summary>
    public long Lag { get; init; }

    /// <summary>True if the reader lags by <see cref="FlowThresholds.FarBehind"/>, and no store can serve it.</summary>
    public bool IsFarBehindWithoutStore { get; init; }

    /// <summary>The time that a subscriber has spent in the application's code.</summary>
    public long HandlerMs { get; init; }

    /// <summary>Up to this backlog, a reader is never <see cref="StarvationState.Delayed"/>.</summary>
    public long ShortBytes { get; init; } = long.MaxValue;

    /// <summary>The backlog that can wait in the store without a risk.</summary>
    public long StorableBytes { get; init; }
}

/// <summary>
/// Finds a reader's <see cref="StarvationState"/>. A backlog threatens a loss if it exceeds
/// <see cref="FlowThresholds.AtRisk"/> and <see cref="ReaderSample.StorableBytes"/>, and its growth would soon take it
/// beyond <see cref="FlowThresholds.Tolerated"/>.
/// </summary>
internal sealed class ReaderStarvation
{
    /// <summary>How far ahead the growth of a backlog is projected.</summary>
    private const long HorizonMs = 10_000;

    /// <summary>
    /// A reader is at risk only if its backlog exceeds the smaller of what it reads in this time and
    /// <see cref="FlowThresholds.Behind"/>. That backlog keeps the reader busy until paused publishers resume.
    /// </summary>
    private const long TargetBacklogMs = 500;

    private ReaderSample? _periodStart;
    private long _targetBytes;
    private long _slowUntil;
    private long _growingUntil;

    public StarvationState State { get; private set; }

    /// <summary>The <see cref="ReaderSample.Backlog"/> at the last measurement; 0 without a backlog.</summary>
    public long Backlog => _periodStart?.Backlog ?? 0;

    /// <summary>Stops measuring a reader that is exempt.</summary>
    public StarvationState Reset()
    {
        _periodStart = null;
        return State = StarvationState.None;
    }

    /// <param name="sample">The reader's progress.</param>
    /// <param name="weight">The reader's estimated backlog on all nodes, as a multiple of the sample's.</param>
    /// <param name="limits">The thresholds.</param>
    public StarvationState Classify(ReaderSample sample, double weight, FlowThresholds limits)
    {
        // Check Backlog too, because Lag omits what is in flight, and a few ids in flight can stand for many bytes.
        if (sample.Backlog <= limits.AtRisk && sample.Lag <= limits.Measured / (_periodStart is null ? 1 : 2))
            return Reset();
        Measure(_periodStart ??= sample, sample, weight, limits);
        // The pause itself stops the growth, so only a smaller backlog ends the risk.
        if (State >= StarvationState.AtRisk) _growingUntil = sample.At + StarvedNodes.MemoryMs;
        if (sample.At >= _slowUntil) return State = StarvationState.None;
        var safeBytes = Math.Max(limits.AtRisk, sample.StorableBytes) / weight;
        if (sample.Backlog > Math.Max(safeBytes, _targetBytes) && sample.At < _growingUntil)
            return State = sample.IsFarBehindWithoutStore ? StarvationState.FarBehind : StarvationState.AtRisk;
        var isDelayed = sample.Backlog > Math.Max(sample.ShortBytes, _targetBytes);
        return State = isDelayed ? StarvationState.Delayed : StarvationState.Starved;
    }

    private void Measure(ReaderSample start, ReaderSample end, double weight, FlowThresholds limits)
    {
        // Publishers at the floor must add only a small part of max-lag while the rate is measured.
        var elapsedMs = end.At - start.At;
        if (elapsedMs < Math.Clamp(limits.Behind / PacingFloor.CostPerMs, 50, 500)) return;
        var cost = PacingFloor.CostOf(end.Position - start.Position, end.Bytes - start.Bytes);
        var isHandlerSlow = end.HandlerMs - start.HandlerMs >= elapsedMs / 2;
        // Remember the results, so that a backlog that clears and soon returns need not be measured again first.
        var validUntil = end.At + StarvedNodes.MemoryMs;
        _slowUntil = cost < elapsedMs * PacingFloor.CostPerMs && !isHandlerSlow ? validUntil : 0;
        if (weight * (end.Backlog + ((end.Backlog - start.Backlog) * HorizonMs / elapsedMs)) > limits.Tolerated)
            _growingUntil = validUntil;
        _targetBytes = Math.Min(limits.Behind, (end.Bytes - start.Bytes) * TargetBacklogMs / elapsedMs);
        _periodStart = end;
    }
}

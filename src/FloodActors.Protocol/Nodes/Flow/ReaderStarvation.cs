namespace FloodActors.Nodes;

/// <summary>How far a reader has come, as totals that only grow.</summary>
/// <param name="At">The time, in milliseconds of the monotonic clock.</param>
/// <param name="Position">The reader's log position.</param>
/// <param name="Bytes">The accounted size of the log before that position.</param>
/// <param name="HandlerMs">The time that the reader has spent in the application's code; 0 for a peer.</param>
internal readonly record struct ReaderSample(long At, long Position, long Bytes, long HandlerMs);

/// <summary>
/// Detects that a reader is starved of CPU time or bandwidth: it has a backlog, it reads more slowly than the
/// <see cref="PacingFloor"/>, and the application's handler is not the cause.
/// </summary>
internal sealed class ReaderStarvation
{
    /// <summary>
    /// A reader is starved only if its backlog exceeds this much reading time, or an eighth of <c>max-lag</c>. The
    /// remaining backlog keeps the reader busy until paused publishers resume.
    /// </summary>
    private const long TargetBacklogMs = 500;

    private ReaderSample? _periodStart;
    private long _targetBytes;
    private long _slowUntil;

    public StarvationState State { get; private set; }

    /// <param name="backlog">The accounted bytes that wait for the reader.</param>
    /// <param name="lag">The part of the backlog that has not been sent.</param>
    /// <param name="threshold">A backlog begins at this size, and ends at half of it.</param>
    /// <param name="limits">The thresholds.</param>
    /// <param name="sample">The reader's progress.</param>
    public void Update(long backlog, long lag, long threshold, FlowThresholds limits, ReaderSample sample)
    {
        // Publishers at the floor must add only a small part of max-lag while the rate is measured.
        var periodMs = Math.Clamp(limits.Behind / PacingFloor.CostPerMs, 50, 500);
        _periodStart = backlog > (_periodStart is null ? threshold : threshold / 2) ? _periodStart ?? sample : null;
        if (_periodStart is { } start && sample.At - start.At is var elapsedMs && elapsedMs >= periodMs)
        {
            var cost = PacingFloor.CostOf(sample.Position - start.Position, sample.Bytes - start.Bytes);
            var isHandlerSlow = sample.HandlerMs - start.HandlerMs >= elapsedMs / 2;
            // The result also applies to a backlog that soon returns, which would otherwise grow for another period.
            _slowUntil = cost < elapsedMs * PacingFloor.CostPerMs && !isHandlerSlow
                ? sample.At + StarvedNodes.MemoryMs : 0;
            _targetBytes = Math.Min(limits.Behind, (sample.Bytes - start.Bytes) * TargetBacklogMs / elapsedMs);
            _periodStart = sample;
        }
        State = _periodStart is null ? StarvationState.None
            : backlog <= _targetBytes || sample.At >= _slowUntil ? StarvationState.Measured
            : lag < limits.FarBehind ? StarvationState.Starved : StarvationState.FarBehind;
    }
}

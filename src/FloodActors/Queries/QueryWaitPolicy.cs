namespace FloodActors.Queries;

/// <summary>
/// Decides how long a query may wait in a responder's FIFO queue. Without a limit below the timeout, an overloaded
/// responder would start only calls that finish too late. Times are in milliseconds. Thread-safe.
/// </summary>
/// <remarks>
/// The policy is CoDel (controlled delay) in its form for request queues: a long limit absorbs bursts, and a short
/// limit applies during an overload. CoDel treats every standing queue as an overload. Here an overload begins only
/// when the wait makes a query miss its timeout. It ends when the queue is almost empty, or when it expires.
/// </remarks>
/// <param name="concurrency">The number of calls that run at once.</param>
/// <param name="clock">Returns the monotonic time.</param>
internal sealed class QueryWaitPolicy(int concurrency, Func<double> clock)
{
    /// <summary>
    /// An overload expires this many timeouts after its last miss, because the short limit hides whether a standing
    /// queue would now meet its timeouts. If it does not, the next miss begins a new overload. Each such trial costs
    /// answers: with three timeouts, a responder whose calls vary widely delivers less than 90% of its capacity.
    /// </summary>
    private const int OverloadTimeouts = 5;

    private readonly Lock _gate = new();

    // A sample has more calls than run at once, so that one stall of all running calls does not raise its minimum.
    private readonly int _sampleSize = Math.Max(2 * concurrency, 8);
    private (int Count, double Total, double Fastest) _sample;
    private double _fastestCallMs;
    private double _meanCallMs;

    // The longest timeout that a query has missed in the current overload, or 0. Queries with a longer timeout keep the
    // long limit, so that an impatient caller cannot make them fail.
    private double _missedTimeoutMs;
    private double _missedAt;

    /// <summary>
    /// Returns the limit for a query's wait, which is normally its timeout. In an overload, the limit is half of the
    /// time that a mean call leaves. The other half is the margin for slower calls and for the network.
    /// </summary>
    public double MaxWaitMs(double timeoutMs)
    {
        lock (_gate)
            return timeoutMs > _missedTimeoutMs
                ? timeoutMs : Math.Max((timeoutMs - _meanCallMs) / 2, TargetMs(timeoutMs));
    }

    /// <summary>
    /// Decides about a query whose turn has come. Returns false if its wait has exceeded the limit, or if even the
    /// fastest recent call would now finish too late.
    /// </summary>
    public bool TryStart(double waitedMs, double timeoutMs)
    {
        lock (_gate)
        {
            if (waitedMs < TargetMs(_missedTimeoutMs) || clock() - _missedAt > OverloadTimeouts * _missedTimeoutMs)
                _missedTimeoutMs = 0;
            return waitedMs < TargetMs(timeoutMs)
                || waitedMs < Math.Min(MaxWaitMs(timeoutMs), timeoutMs - _fastestCallMs);
        }
    }

    /// <summary>Records a query that was not started. It is a miss unless only the short limit refused it.</summary>
    public void OnRefused(double waitedMs, double timeoutMs)
    {
        lock (_gate)
            if (timeoutMs - waitedMs - _fastestCallMs <= TargetMs(timeoutMs)) OnMissed(timeoutMs);
    }

    /// <summary>Records a call that has returned or thrown.</summary>
    public void OnFinished(double waitedMs, double callMs, double timeoutMs)
    {
        // A call that hangs for minutes must not dominate the mean.
        callMs = Math.Min(callMs, timeoutMs);
        lock (_gate)
        {
            // An unusually slow call proves no overload, so a mean call must also have been too late.
            if (callMs < timeoutMs && waitedMs + Math.Min(callMs, _meanCallMs) >= timeoutMs) OnMissed(timeoutMs);
            _fastestCallMs = Math.Min(_fastestCallMs, callMs);
            var (count, total, fastest) = _sample;
            _sample = (count + 1, total + callMs, count == 0 ? callMs : Math.Min(fastest, callMs));
            if (_sample.Count < _sampleSize) return;
            (_fastestCallMs, _meanCallMs, _sample) = (_sample.Fastest, _sample.Total / _sampleSize, default);
        }
    }

    private void OnMissed(double timeoutMs)
    {
        if (timeoutMs >= _missedTimeoutMs) (_missedTimeoutMs, _missedAt) = (timeoutMs, clock());
    }

    /// <summary>CoDel's target of 5%: a shorter wait is always allowed, and ends an overload.</summary>
    private static double TargetMs(double timeoutMs) => timeoutMs / 20;
}

namespace FloodActors.Nodes;

/// <summary>Limits a node's publishers to a fraction of the <see cref="PacingFloor"/>.</summary>
internal sealed class TokenBucket
{
    /// <summary>Appends that are not paced, and very large ones, must not add to a pause without limit.</summary>
    private const long DefaultMaxDebt = 1000 * PacingFloor.CostPerMs;

    private double _tokens; // negative during a pause
    private double _costPerMs = PacingFloor.CostPerMs;
    private long _refilledAt = int.MinValue; // the bucket starts full

    public bool HasDebt => _tokens < 0;

    /// <summary>When the bucket has tokens again, if the rate stays the same.</summary>
    public long PausedUntil => _refilledAt - (long)Math.Min(0, _tokens / _costPerMs);

    /// <summary>
    /// Refills the bucket at the previous rate, and then sets the rate to <see cref="PacingFloor.CostPerMs"/> divided
    /// by <paramref name="divisor"/>.
    /// </summary>
    public void SetRate(int divisor, long now)
    {
        _tokens += (now - _refilledAt) * _costPerMs;
        (_refilledAt, _costPerMs) = (now, (double)PacingFloor.CostPerMs / divisor);
    }

    public void Take(long cost, long bucketSize, long maxDebt = DefaultMaxDebt) =>
        _tokens = Math.Max(-maxDebt, Math.Min(_tokens, bucketSize) - cost);

    public void ForgiveDebt() => _tokens = Math.Max(0, _tokens);
}

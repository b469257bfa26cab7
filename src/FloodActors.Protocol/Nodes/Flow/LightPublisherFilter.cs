namespace FloodActors.Nodes;

/// <summary>
/// Exempts up to 50 messages and 256,000 bytes a second for each topic from a <see cref="PublisherKind.Bulk"/> pause. A
/// caller that exceeds this allowance waits for the pause to end. Meanwhile the allowance refills for other callers.
/// Small and large messages have separate allowances, because one large message uses up seconds. Thread-safe.
/// </summary>
internal sealed class LightPublisherFilter
{
    private const long MsPerMessage = 20;
    private const long BytesPerMs = 256;
    private const long BurstMs = 200;

    // When each allowance is full again. Topics share a fixed number of them, as in stochastic fair queueing.
    private readonly long[] _fullAt = new long[64];

    public bool TryPass(ReadOnlySpan<byte> topic, long bytes, long now)
    {
        var hash = bytes > MsPerMessage * BytesPerMs ? 1u : 0u;
        foreach (var letter in topic) hash = unchecked((hash * 31) + letter);
        lock (_fullAt)
        {
            ref var fullAt = ref _fullAt[hash % _fullAt.Length];
            if (fullAt - now >= BurstMs) return false;
            fullAt = Math.Max(fullAt, now) + Math.Max(MsPerMessage, bytes / BytesPerMs);
            return true;
        }
    }
}

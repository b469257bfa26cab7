namespace FloodActors.Links;

/// <summary>The measured capacity of a link's network path in one direction. The default value means unknown.</summary>
/// <param name="BytesPerSecond">The bandwidth, or 0 if unknown.</param>
/// <param name="DelayMs">The one-way latency of an empty message.</param>
internal readonly record struct BandwidthLatencyEstimate(long BytesPerSecond, int DelayMs)
{
    /// <summary>The bytes that may be in flight.</summary>
    public int Window { get; init; }

    /// <summary>The link's <see cref="CongestionWindow.RecentMinRttMs"/>; 0 in the default value.</summary>
    public long RecentMinRttMs { get; init; }

    /// <summary>
    /// Estimates the milliseconds needed to deliver this many bytes. Returns 0 if the bandwidth is unknown.
    /// </summary>
    public long TransferTimeMs(long bytes) => BytesPerSecond == 0 ? 0 : DelayMs + (bytes * 1000 / BytesPerSecond);
}

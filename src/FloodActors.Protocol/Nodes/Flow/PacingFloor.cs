namespace FloodActors.Nodes;

/// <summary>
/// The rate below which one slow reader cannot force the publishers: 10,000 messages or 12.5 MiB per second. Both
/// limits use one unit, the cost, which is the accounted size with a minimum for each message.
/// </summary>
internal static class PacingFloor
{
    public const long CostPerMs = (25 << 20) / 2000;

    /// <summary>
    /// The minimum cost of a message. A reader's work for a small message does not depend on its size.
    /// </summary>
    public const long MinMessageCost = CostPerMs / 10;

    public static long CostOf(long count, long bytes) => Math.Max(bytes, count * MinMessageCost);

    /// <summary>
    /// The size of a token bucket, which allows <see cref="FlowThresholds.Burst"/> in messages like these. A brief
    /// backlog, such as that of a subscriber whose node has just caught up, therefore pauses no steady publisher.
    /// </summary>
    public static long BurstOf(long count, long bytes, FlowThresholds limits) =>
        Math.Max(limits.Burst * (CostOf(count, bytes) / bytes), 20 * CostPerMs);
}

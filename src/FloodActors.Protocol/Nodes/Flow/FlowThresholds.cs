namespace FloodActors.Nodes;

/// <summary>Every size at which flow control acts, in accounted bytes.</summary>
/// <param name="MaxLag">The value of <c>max-lag</c>.</param>
internal readonly record struct FlowThresholds(long MaxLag)
{
    /// <summary>The growth of the log after which the readers are examined.</summary>
    public long ScanInterval => Math.Max(Measured, PauseRequests.MinBytes);

    /// <summary>The lag from which a reader's rate is measured.</summary>
    public long Measured => MaxLag / 128;

    /// <summary>The burst that publishers may add before they are paced.</summary>
    public long Burst => MaxLag / 16;

    /// <summary>
    /// The growth of its lag at which a reader is behind, which slows publishers to the <c>PacingFloor</c>.
    /// </summary>
    public long Behind => MaxLag / 8;

    /// <summary>The backlog, summed over all publishing nodes, above which a reader may risk losing messages.</summary>
    public long AtRisk => MaxLag / 4;

    /// <summary>
    /// A reader may join or return with this lag, and a backlog may slowly grow to this size, without holding anybody.
    /// </summary>
    public long Tolerated => MaxLag / 2;

    /// <summary>A reader with this lag cannot keep up even with paced publishers.</summary>
    public long FarBehind => MaxLag / 4 * 3;

    /// <summary>The lag at which adapters wait even for a stalled link.</summary>
    public long NearLoss => MaxLag / 8 * 7;
}

namespace FloodActors.Nodes;

/// <summary>Every size at which flow control acts, in accounted bytes.</summary>
/// <param name="MaxLag">The value of <c>max-lag</c>.</param>
internal readonly record struct FlowThresholds(long MaxLag)
{
    /// <summary>The growth of the log after which the readers are examined.</summary>
    public long ScanInterval => Math.Max(MaxLag / 64, PauseRequests.MinBytes);

    /// <summary>The lag from which a subscriber's rate is measured.</summary>
    public long MeasuredSubscriber => MaxLag / 32;

    /// <summary>A peer is measured sooner, because it must work off the sum of all publishers' backlogs.</summary>
    public long MeasuredPeer => MaxLag / 128;

    /// <summary>The burst that publishers may add before they are paced.</summary>
    public long Burst => MaxLag / 16;

    /// <summary>The new lag at which a reader is <see cref="LagState.Behind"/>.</summary>
    public long Behind => MaxLag / 8;

    /// <summary>The unacknowledged or unwritten bytes that count as a backlog.</summary>
    public long AtRisk => MaxLag / 4;

    /// <summary>The most lag with which a reader may join or return without slowing or blocking anybody.</summary>
    public long Tolerated => MaxLag / 2;

    /// <summary>A reader with this lag cannot keep up even with paced publishers.</summary>
    public long FarBehind => MaxLag / 4 * 3;

    /// <summary>The lag at which adapters wait even for a stalled link.</summary>
    public long NearLoss => MaxLag / 8 * 7;
}

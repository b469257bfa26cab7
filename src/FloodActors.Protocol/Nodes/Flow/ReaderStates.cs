namespace FloodActors.Nodes;

/// <summary>Whether a reader needs the publishers to keep to the <see cref="PacingFloor"/>.</summary>
internal enum LagState
{
    /// <summary>The reader keeps up, catches up, or would not be helped by pacing.</summary>
    Unpaced,

    /// <summary>
    /// The reader would be <see cref="Behind"/> if every publishing node had this backlog for it. Without this state,
    /// a dozen nodes together could exceed <c>max-lag</c> before any of them is paced.
    /// </summary>
    Backlogged,

    /// <summary>The reader makes progress, but its lag has grown by <see cref="FlowThresholds.Behind"/>.</summary>
    Behind,
}

/// <summary>Whether a reader needs the publishers to go below the <see cref="PacingFloor"/>, by severity.</summary>
internal enum StarvationState
{
    /// <summary>The reader has no backlog, or is frozen or exempt.</summary>
    None,

    /// <summary>The reader has a backlog, so its rate is being measured.</summary>
    Measured,

    /// <summary>
    /// The reader is slower than the floor, and the application's handler is not the cause. This state is evidence of
    /// an overload, but holds nobody.
    /// </summary>
    Starved,

    /// <summary>
    /// The starved peer's backlog delays the records of groups, or would threaten a loss if every node had one like it.
    /// Each call pauses briefly, which slows a loop of publishes and holds no independent caller.
    /// </summary>
    Delayed,

    /// <summary>The starved reader's backlog threatens to outgrow <c>max-lag</c>.</summary>
    AtRisk,

    /// <summary>The starved reader is much slower than the others, and is awaited only together with them.</summary>
    FarBehind,
}

namespace FloodActors.Nodes;

/// <summary>Whether a reader needs the publishers to go below the <see cref="PacingFloor"/>, by severity.</summary>
internal enum StarvationState
{
    /// <summary>The reader has no backlog, reads at the floor, or is exempt.</summary>
    None,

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

    /// <summary>The starved reader's backlog threatens to outgrow its room.</summary>
    AtRisk,

    /// <summary>The starved reader is much slower than the others, and is awaited only together with them.</summary>
    FarBehind,
}

namespace FloodActors.Simulation;

/// <summary>
/// The fault profile of a randomly generated simulation: continuous, temporary or no faults. It also determines which
/// deadlines are checked.
/// </summary>
public enum Weather
{
    /// <summary>Every kind of fault, throughout the run. All nodes must have caught up by the end.</summary>
    Rough,

    /// <summary>Temporary faults. Soon after the last fault, the rules of <see cref="Good"/> apply.</summary>
    Passing,

    /// <summary>No faults. No node may raise a warning event, and every operation has a deadline.</summary>
    Good,
}

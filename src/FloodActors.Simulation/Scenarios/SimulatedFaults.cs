namespace FloodActors.Simulation;

/// <summary>A fault to inject into a simulation.</summary>
/// <param name="At">The start, measured from the start of the simulation.</param>
/// <param name="For">The duration.</param>
public abstract record SimulatedFault(TimeSpan At, TimeSpan For);

/// <summary>A network partition between these nodes and all others.</summary>
public sealed record PartitionFault(TimeSpan At, TimeSpan For, params IReadOnlyList<int> Nodes)
    : SimulatedFault(At, For);

/// <summary>
/// Drops all traffic from a node to its neighbour, and with <paramref name="BothWays"/> also in reverse.
/// </summary>
internal sealed record CutFault(TimeSpan At, TimeSpan For, int From, int To, bool BothWays) : SimulatedFault(At, For);

/// <summary>Drops all traffic to and from a node, as if its cable were unplugged.</summary>
internal sealed record BlackholeFault(TimeSpan At, TimeSpan For, int Node) : SimulatedFault(At, For);

/// <summary>Adds latency between two neighbours, in both directions.</summary>
internal sealed record SlowLinkFault(TimeSpan At, TimeSpan For, int Node, int Neighbour, TimeSpan Longer)
    : SimulatedFault(At, For);

/// <summary>
/// Stops a node. With <paramref name="Restarts"/>, the node starts again with an empty log when the fault ends.
/// </summary>
public abstract record StopFault(TimeSpan At, TimeSpan For, int Node, bool Restarts) : SimulatedFault(At, For)
{
    /// <summary>The node's settings after the restart, or null to keep the previous settings.</summary>
    public FloodSettings? Then { get; init; }
}

/// <summary>The node's process is killed without warning.</summary>
public sealed record CrashFault(TimeSpan At, TimeSpan For, int Node, bool Restarts)
    : StopFault(At, For, Node, Restarts);

/// <summary>The node's main actor fails, but its process continues. All pending calls to the node complete.</summary>
internal sealed record FailFault(TimeSpan At, TimeSpan For, int Node, bool Restarts)
    : StopFault(At, For, Node, Restarts);

/// <summary>The node shuts down gracefully: it sends its remaining messages and then closes its links.</summary>
internal sealed record LeaveFault(TimeSpan At, TimeSpan For, int Node, bool Restarts)
    : StopFault(At, For, Node, Restarts);

/// <summary>
/// A node freezes, like a process that is suspended or swapping. Messages that arrive meanwhile wait.
/// </summary>
public sealed record FreezeFault(TimeSpan At, TimeSpan For, int Node) : SimulatedFault(At, For);

/// <summary>A node becomes slow: it takes <c>EachMessage</c> to handle each mailbox message.</summary>
internal sealed record SlowFault(TimeSpan At, TimeSpan For, int Node, TimeSpan EachMessage) : SimulatedFault(At, For);

/// <summary>A node's wall clock is set forwards or back.</summary>
internal sealed record ClockFault(TimeSpan At, int Node, TimeSpan By) : SimulatedFault(At, TimeSpan.Zero);

/// <summary>The actor at one end of a link fails without notifying the other end.</summary>
internal sealed record LinkFailureFault(TimeSpan At, int Node, int Neighbour) : SimulatedFault(At, TimeSpan.Zero);

/// <summary>A user explicitly disconnects a peer, and reconnects it later.</summary>
/// <param name="At">The time since the start of the simulation.</param>
/// <param name="For">The time until the reconnect.</param>
/// <param name="Node">The node that disconnects.</param>
/// <param name="Neighbour">The peer.</param>
/// <param name="ByAddress">Whether the peer is identified by its address instead of its id.</param>
internal sealed record UnlinkFault(TimeSpan At, TimeSpan For, int Node, int Neighbour, bool ByAddress = false)
    : SimulatedFault(At, For);

/// <summary>
/// A malicious peer that repeatedly starts handshakes under another node's name, and otherwise follows the protocol.
/// <para>
/// If <paramref name="Begins"/> is positive, the peer uses its own name instead. It starts sending a message of that
/// many bytes and never finishes it.
/// </para>
/// </summary>
internal sealed record ImpostorFault(TimeSpan At, TimeSpan For, int Node, int Victim, int Pretends, int Begins = 0)
    : SimulatedFault(At, For);

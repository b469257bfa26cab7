using FloodActors.Core;
using FloodActors.Durability;
using FloodActors.Log;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// The state shared by a node's components: identity, settings, current time, replication state, links and the driver.
/// A component knows this context and the components below it; only <see cref="Node"/> knows all of them.
/// </summary>
internal sealed class NodeServices(
    FloodSettings settings, INodeDriver driver, FloodAddress address, NodeHandshakeInfo self, FloodState state,
    DurabilityCoordinator durability)
{
    public FloodSettings Settings => settings;

    public INodeDriver Driver => driver;

    /// <summary>The address of the local flood.</summary>
    public FloodAddress Address => address;

    /// <summary>The node's handshake information.</summary>
    public NodeHandshakeInfo Self => self;

    public string Name => self.NodeName;

    /// <summary>The replication state: the message log, the deduplication cache and the peers.</summary>
    public FloodState State => state;

    /// <summary>
    /// Manages replication checkpoints, peers' confirmations that messages are on disk, and the buffer of changes to
    /// write to the store.
    /// </summary>
    public DurabilityCoordinator Durability => durability;

    public LinkTable Links { get; } = new(
        driver, settings, self, state, state.StoredLog.HasStore ? durability.Checkpoints : null);

    /// <summary>The time that the driver passed with the call that the node is currently processing.</summary>
    public MonotonicAndWallTime At { get; private set; }

    /// <summary>True once a graceful leave has started.</summary>
    public bool IsLeaving => state.Shared.Phase == ShutdownPhase.Leaving;

    /// <summary>The error with which every append is currently rejected, or null while appends are accepted.</summary>
    public FloodRejection? AppendRejection { get; set; }

    /// <summary>The reason given to peers whose links are refused while this node is shutting down.</summary>
    public string LeavingReason => $"{Name} is leaving the flood";

    /// <summary>Records the time that the driver passed with the call that the node is about to process.</summary>
    public void SetTime(MonotonicAndWallTime at) => At = at;

    public void Raise(FloodEvent @event)
    {
        state.Events.Raise(@event, state.Log.Next);
        driver.Raised(@event);
    }

    /// <summary>Notifies the driver of received messages if the log has grown beyond the position.</summary>
    public void ReportReceivedFrom(long position)
    {
        if (state.Log.Next > position) driver.Received(position);
    }
}

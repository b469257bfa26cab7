using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <content>Messages for a single node, which follow one path and never enter a log.</content>
internal sealed partial class Node
{
    /// <summary>
    /// Sends addressed messages whose paths start at this node. The caller must retry lost messages. Returns false if
    /// the node has stopped.
    /// </summary>
    public bool SendAddressed(
        IEnumerable<(AddressedRecord Message, AddressedMessageTicket? Ticket)> messages, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return false;
        foreach (var (message, ticket) in messages) State.Addressed.Forward(message, ticket);
        RunPendingWork();
        return true;
    }
}

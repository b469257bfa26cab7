using FloodActors.Peers;

namespace FloodActors.Scheduling;

/// <summary>
/// The flood rule: a node forwards each new message to every peer that is not known to have it.
/// </summary>
/// <remarks>
/// <c>LogIngest</c> drops a message whose id has been seen, and appends any other to the log. <c>LogSender</c> then
/// applies the rule for each peer. It does so at send time, to use what was learnt while the message waited. On a lazy
/// route of <c>BroadcastTrees</c>, it sends only the id (IHAVE).
/// </remarks>
internal class FloodRule
{
    /// <summary>
    /// Sends a message to every connected peer that is not known to have it. The sender is known to have it, so a graph
    /// of N nodes and E links needs at most 2E - N + 1 transmissions.
    /// </summary>
    /// <param name="message">A message in the log.</param>
    /// <param name="peer">The destination.</param>
    /// <param name="peerHasIt">True if the peer sent or announced the message to this node.</param>
    public virtual bool ShouldSend(FloodMessage message, Peer peer, bool peerHasIt) => !peerHasIt;
}

using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of client calls and of handshake negotiation.</summary>
internal static partial class Mutations
{
    /// <summary>Processes queued appends newest first.</summary>
    public sealed class ReordersAppends : Mutation
    {
        public override void ProcessingAppends(SimNode node) => PrivateStateAccessors.Added(node.Queue).Reverse();
    }

    /// <summary>Refused appends are not counted.</summary>
    public sealed class DoesNotCountRejectedAppends : Mutation
    {
        public override void ProcessingAppends(SimNode node) =>
            Array.Clear(PrivateStateAccessors.Counts(node.RejectedAppends));
    }

    /// <summary>Counts rejected appends, but raises no event.</summary>
    public sealed class DoesNotReportRejections : Mutation
    {
        public override void ProcessingAppends(SimNode node) =>
            PrivateStateAccessors.Counts(node.RejectedAppends).CopyTo(
                PrivateStateAccessors.Reported(node.RejectedAppends), 0);
    }

    /// <summary>Does not resume appends when backpressure ends.</summary>
    public sealed class NeverResumesAppends : Mutation
    {
        public override void Stepped(SimNode node) =>
            PrivateStateAccessors.AppendsHeld(node.Node.AppendProcessor) = false;
    }

    /// <summary>Completes a flush immediately.</summary>
    public sealed class FlushesTooEarly : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var flush in PrivateStateAccessors.Flushes(node.Node.PendingCalls))
                foreach (var peer in PrivateStateAccessors.PeersOf(flush)) peer.End(FlushOutcome.Taken);
        }
    }

    /// <summary>Reports a peer whose link was lost as having acknowledged everything.</summary>
    public sealed class CountsLostLinkAsAcked : Mutation
    {
        public override void Ended(SimLink link)
        {
            foreach (var flush in PrivateStateAccessors.Flushes(link.Owner.Node.PendingCalls))
            {
                foreach (var peer in PrivateStateAccessors.PeersOf(flush))
                    if (ReferenceEquals(peer.Peer, link.Record.Peer)) peer.End(FlushOutcome.Taken);
            }
        }
    }

    /// <summary>Sends frames larger than the maximum size that the peer stated in the handshake.</summary>
    public sealed class IgnoresPeerFrameSizeLimit : Mutation
    {
        public override LinkMessage Rewrite(SimLink link, LinkMessage message) =>
            RewriteHandshake(message, node => node with { MaxFrame = 64_000, Window = Math.Max(64_000, node.Window) });
    }

    /// <summary>Ignores the timeout that the peer stated in the handshake, and so pings the peer too seldom.</summary>
    public sealed class IgnoresPeerHeartbeatTimeout : Mutation
    {
        public override LinkMessage Rewrite(SimLink link, LinkMessage message) =>
            RewriteHandshake(message, node => node with { PeerTimeoutMs = 600_000 });
    }

    /// <summary>
    /// Does not tell a connecting peer how many messages have been evicted from the log, and assumes that the peer
    /// already knows.
    /// </summary>
    public sealed class HidesDroppedHistory : Mutation
    {
        public override LinkMessage Rewrite(SimLink link, LinkMessage message) =>
            RewriteHandshake(message, node => node with { Dropped = 0, DroppedEcho = long.MaxValue });
    }

    /// <summary>Leaks the reassembly memory of a closed link.</summary>
    public sealed class LeaksReassemblyMemory : Mutation
    {
        private readonly Dictionary<SimLink, int> _reserved = [];

        public override void Stepped(SimNode node)
        {
            foreach (var link in node.Links.OfType<SimLink>())
                _reserved[link] = PrivateStateAccessors.Reserved(PrivateStateAccessors.Receiving(link.State));
        }

        public override void Disposing(SimLink link)
        {
            if (_reserved.GetValueOrDefault(link) > 0) link.Owner.Node.Reassembly.TryReserve(_reserved[link]);
        }
    }

    /// <summary>Keeps delivering to a subscriber that has unsubscribed.</summary>
    public sealed class DeliversAfterUnsubscribe : Mutation
    {
        public override void Unsubscribed(SimNode node, SimSubscriber subscriber)
        {
            PrivateStateAccessors.Subscribers(node.Node.Outbound).Add(subscriber.Subscriber);
            PrivateStateAccessors.Open(node.Node.State.Subscribers).Add(subscriber.Subscriber);
        }
    }

    /// <summary>Keeps tracking a call that waits for peers after the caller has cancelled it.</summary>
    public sealed class LeaksCancelledWaits : Mutation
    {
        public override void CallCancelled(SimNode node, SimPendingCall answer)
        {
            if (answer is ICompletion<bool> waiting)
                PrivateStateAccessors.Conditions(node.Node.PendingCalls).Add((() => false, waiting));
        }
    }

    /// <summary>Leaves without draining pending messages to peers.</summary>
    public sealed class LeavesWithoutFlushing : Mutation
    {
        public override void Leaving(SimNode node)
        {
            if (node.Node.HasEnded) return;
            PrivateStateAccessors.CloseDeadline(node.Node.GracefulLeave) = 0;
            node.Node.ContinueLeaving();
        }
    }

    /// <summary>A relay overwrites the author of forwarded messages.</summary>
    public sealed class OverwritesAuthorWhenForwarding : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            foreach (var record in records)
            {
                if (record.Message is not { IsOwn: false } message) continue;
                ref var source = ref PrivateStateAccessors.Source(message);
                source = source with { Author = new Origin(message.Author.Incarnation, "somebody", "") };
            }
        }
    }

    /// <summary>
    /// Trusts the sender address that a handshake request claims, instead of using the actual address.
    /// </summary>
    public sealed class TrustsClaimedAddress : Mutation
    {
        public override string PathOf(ISimNetworkEndpoint sender) =>
            sender is SimMaliciousPeer { ClaimedAddress: var claimed } ? claimed : sender.Path;
    }

    private static LinkMessage RewriteHandshake(
        LinkMessage message, Func<NodeHandshakeInfo, NodeHandshakeInfo> change) => message switch
    {
        Hello hello => new Hello(hello.Session, hello.ProtocolVersion, change(hello.Node)),
        Welcome welcome => new Welcome(welcome.Session, welcome.OwnSession, change(welcome.Node)),
        _ => message,
    };
}

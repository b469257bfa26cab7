using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations that reproduce bugs found in real use.</summary>
internal static partial class Mutations
{
    /// <summary>Posts a mailbox message for every rejected append.</summary>
    public sealed class FloodsMailboxWithRejectedAppends : Mutation
    {
        public override void Refused(SimNode node) => node.Post(() => node.Node.ProcessAppends(node.Time));
    }

    /// <summary>Appends under backpressure no longer count towards the queue limit.</summary>
    public sealed class HoldsAppendsWithoutBound : Mutation
    {
        public override void ProcessingAppends(SimNode node)
        {
            if (node.Node.State.Retention.MustAppendsWait)
                (PrivateStateAccessors.Count(node.Queue), PrivateStateAccessors.Bytes(node.Queue)) = (0, 0);
        }
    }

    /// <summary>
    /// Applies backpressure to appends made by a subscriber's handler, so that a slow subscriber can deadlock on its
    /// own append.
    /// </summary>
    public sealed class BlocksHandlerAppends : Mutation
    {
        public override AppendCallerKind CallerOf(AppendCallerKind by) => AppendCallerKind.Other;
    }

    /// <summary>Resumes appends that backpressure has blocked only at the node's next timer tick.</summary>
    public sealed class ResumesAppendsAtTheTick : Mutation
    {
        public override void Ticking(SimNode node) =>
            PrivateStateAccessors.AppendsHeld(node.Node.AppendProcessor) = node.Queue.Count > 0;

        public override void Stepped(SimNode node) =>
            PrivateStateAccessors.AppendsHeld(node.Node.AppendProcessor) = false;
    }

    /// <summary>Ignores the transport's frame size limit.</summary>
    public sealed class IgnoresTransportFrameLimit : Mutation
    {
        public override int TransportFrame(int bytes) => int.MaxValue;
    }

    /// <summary>Retransmits an undeliverable frame forever.</summary>
    public sealed class RetransmitsForever : Mutation
    {
        public override void Ticking(SimLink link) =>
            PrivateStateAccessors.Sends(PrivateStateAccessors.Recovery(PrivateStateAccessors.Sending(link.State))) = 1;
    }

    /// <summary>Does not report messages that leave the log during the handshake.</summary>
    public sealed class HidesEvictionsDuringHandshake : Mutation
    {
        public override LinkMessage Rewrite(SimLink link, LinkMessage message) =>
            RewriteHandshake(message, node => node with { DroppedEcho = long.MaxValue });
    }

    /// <summary>Makes a flush report messages as acknowledged that were skipped for a slow peer.</summary>
    public sealed class CountsSkippedAsAcked : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
                PrivateStateAccessors.Count(peer.SkipCounts) = peer.SkipCounts.ReportedByFlush;
        }
    }

    /// <summary>Outbound links do not count towards <c>max-peers</c>.</summary>
    public sealed class ExemptsOutboundLinksFromMaxPeers : Mutation
    {
        public override void Admitting(SimNode node, Link? link) =>
            PrivateStateAccessors.Settings(PrivateStateAccessors.Admission(node.Node.LinkLifecycle)) =
                link is { IsDialled: true } ? node.Settings with { MaxPeers = int.MaxValue } : node.Settings;
    }

    /// <summary>Unreachable addresses count towards <c>max-peers</c>.</summary>
    public sealed class CountsUnreachableAddressesAsPeers : Mutation
    {
        public override void Admitting(SimNode node, Link? link)
        {
            var dead = node.Node.Dialer.Targets.Count(target => target.Current is not { IsUp: true });
            PrivateStateAccessors.Settings(PrivateStateAccessors.Admission(node.Node.LinkLifecycle)) =
                node.Settings with { MaxPeers = node.Settings.MaxPeers - dead };
        }
    }

    /// <summary>Leaks cancelled connect calls.</summary>
    public sealed class LeaksCancelledConnects : Mutation
    {
        public override void CallCancelled(SimNode node, SimPendingCall answer)
        {
            if (answer is not ICompletion<ConnectResult> waiting) return;
            foreach (var target in node.Node.Dialer.Targets.Take(1)) target.Callers.Add(waiting);
        }
    }

    /// <summary>A leaving node does not complete calls that wait for peers.</summary>
    public sealed class LeavesWithoutCompletingCalls : Mutation
    {
        public override void Leaving(SimNode node) => PrivateStateAccessors.Conditions(node.Node.PendingCalls).Clear();
    }
}

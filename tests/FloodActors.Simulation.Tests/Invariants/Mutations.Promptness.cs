using FloodActors.Nodes;
using FloodActors.Peers;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Injected bugs that lose no messages, and so show only as delays or warnings in runs without faults.
/// </summary>
internal static partial class Mutations
{
    /// <summary>
    /// Treats a peer as a slow consumer whenever a message leaves the log before the peer has acknowledged it.
    /// </summary>
    public sealed class TreatsHealthyPeersAsLagging : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) => settings with { MaxLag = 0 };
    }

    /// <summary>Delays the completion of every flush until the node's next timer tick.</summary>
    public sealed class CompletesFlushesAtTick : Mutation
    {
        private readonly Dictionary<SimNode, List<PendingFlush>> _flushes = [];

        public override void Stepped(SimNode node)
        {
            ref var flushes = ref PrivateStateAccessors.Flushes(node.Node.PendingCalls);
            if (flushes.Count == 0) return;
            _flushes.TryAdd(node, []);
            _flushes[node].AddRange(flushes);
            flushes.Clear();
        }

        public override void Ticking(SimNode node)
        {
            if (_flushes.Remove(node, out var rows))
                PrivateStateAccessors.Flushes(node.Node.PendingCalls).AddRange(rows);
        }
    }

    /// <summary>Sends only message ids instead of payloads, so that peers must request every message.</summary>
    public sealed class SendsIdsInsteadOfPayloads : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
                for (var route = 0; route < node.Node.State.Routes.Count; route++) peer.Routes.Lazy.Add(route);
        }
    }

    /// <summary>Discards RTT samples, so that all peers appear equally near.</summary>
    public sealed class IgnoresRtt : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers) PrivateStateAccessors.SampleCount(peer.Rtt) = 0;
        }
    }

    /// <summary>
    /// Makes a graceful shutdown wait until no message is in flight, which takes long under continuous load.
    /// </summary>
    public sealed class WaitsForIdleToLeave : Mutation
    {
        public override void Leaving(SimNode node) =>
            PrivateStateAccessors.HoldBackEnds(node.Node.GracefulLeave) = long.MaxValue;
    }

    /// <summary>Retransmits every frame that is not acknowledged immediately.</summary>
    public sealed class SendsEverythingTwice : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) =>
            settings with { ResendTimeout = TimeSpan.FromMilliseconds(1) };
    }

    /// <summary>Disconnects a peer for invalid messages from before the link came up.</summary>
    public sealed class DisconnectsForOldInvalidMessages : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
                if (peer.ValidationFailures is { } verdicts)
                    PrivateStateAccessors.History(verdicts) = ValidationFailureCounts.MaxHistoryRejections;
        }
    }

    /// <summary>Logs a warning about a healthy node.</summary>
    public sealed class LogsFalseWarning : Mutation
    {
        public override void Stepped(SimNode node)
        {
            if (node.Warnings.Count == 0) node.Node.State.Shared.LogWarning("A subscriber may have missed messages");
        }
    }

    /// <summary>Waits 30 seconds before reconnecting to a lost peer.</summary>
    public sealed class ReconnectsTooSlowly : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) => settings with
        {
            RedialMin = TimeSpan.FromSeconds(30), RedialMax = TimeSpan.FromSeconds(30),
        };
    }
}

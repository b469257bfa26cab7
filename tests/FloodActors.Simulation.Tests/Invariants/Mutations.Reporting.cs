using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Injected bugs that lose messages while raising events or returning results that look legitimate.</summary>
internal static partial class Mutations
{
    /// <summary>
    /// A protocol record without effect, which an injected bug sends in place of the record that it drops.
    /// </summary>
    private static readonly LinkRecord s_nothing = new(RecordType.Graft, null, default);

    /// <summary>Silently drops one more message for a peer that has skipped messages.</summary>
    public sealed class LosesMoreThanIsReported : Mutation
    {
        private readonly HashSet<Peer> _done = [];

        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            var lost = records.FindIndex(record => record.Type == RecordType.Message);
            if (lost >= 0 && cursor.SkipCounts.Count > 0 && _done.Add(cursor)) records[lost] = s_nothing;
        }
    }

    /// <summary>Stops sending newer values of a key once any node has evicted its tombstone.</summary>
    public sealed class DropsValuesOfEvictedKeys : Mutation
    {
        private readonly HashSet<SimNode> _nodes = [];

        public override void Opened(SimNode node, Link link) => _nodes.Add(node);

        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++)
                if (records[i].Message is { HasKey: true } value && _nodes.Any(node => IsNewer(value, node)))
                    records[i] = s_nothing;
        }

        private static bool IsNewer(FloodMessage value, SimNode node) =>
            node.Record.EvictedTombstones.TryGetValue(KeyedValues.NameOf(value), out var forgotten)
                && KeyedValues.VersionOf(value).CompareTo(forgotten) > 0;
    }

    /// <summary>
    /// Reports a graceful shutdown as fully acknowledged without considering messages appended after the shutdown
    /// began.
    /// </summary>
    public sealed class IgnoresAppendsDuringLeave : Mutation
    {
        public override void Leaving(SimNode node)
        {
            if (node.Node.HasEnded
                || PrivateStateAccessors.LeaveFlush(node.Node.GracefulLeave) is not { Completions: [var answer] } flush)
                return;
            PrivateStateAccessors.LeaveFlush(node.Node.GracefulLeave) = new PendingFlush(
                node.Node.State.Log.Next, node.Node.State.Keys.Changes, answer,
                PrivateStateAccessors.PeersOf(flush).Select(peer => new PeerFlushProgress(peer.Peer)));
        }
    }

    /// <summary>Gives a new keyed value a version that was already used, as a clock that was set back would.</summary>
    public sealed class ReusesVersions : Mutation
    {
        public override void ProcessingAppends(SimNode node)
        {
            var versions = PrivateStateAccessors.Table(node.Node.State.Keys).Versions;
            if (versions.Highest == 0) return;
            (PrivateStateAccessors.Last(versions), PrivateStateAccessors.LastAt(versions)) =
                (versions.Highest - 1, node.Now);
        }
    }

    /// <summary>
    /// Tells a slow subscriber that it has skipped messages, but never delivers the remaining messages.
    /// </summary>
    public sealed class DeliversOnlyLagEvents : Mutation
    {
        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
        {
            if (notices is not [{ Event: SubscriberLagged }, .., { Message: { HasKey: false } last, IsDrop: false }])
                return;
            notices.RemoveRange(1, notices.Count - 1);
            subscriber.Subscriber.Next = last.Position;
        }
    }

    /// <summary>Sends <c>CaughtUp</c> before the initial sync is complete.</summary>
    public sealed class SendsCaughtUpEarly : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            if (records.Exists(record => record.Type == RecordType.Offer)
                && cursor.Capabilities.Has(LinkFeatures.CaughtUp))
                records.Insert(0, new LinkRecord(RecordType.CaughtUp, null, new byte[] { 1 }));
        }
    }
}

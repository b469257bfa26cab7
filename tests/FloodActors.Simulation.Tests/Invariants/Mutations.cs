using FloodActors.Deduplication;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Realistic bugs to inject, at least one for each guarantee.</summary>
internal static partial class Mutations
{
    /// <summary>Sends a message back to the peer that supplied it.</summary>
    public sealed class ForwardsToTheSender : Mutation
    {
        public override ForwardingAndKeyConflictPolicy Rule { get; } = new EchoToSenderRule();

        private sealed class EchoToSenderRule : ForwardingAndKeyConflictPolicy
        {
            public override bool ShouldSend(FloodMessage message, Peer peer, bool peerHasIt) =>
                !peerHasIt || message.From == peer.Id;
        }
    }

    /// <summary>Marks a message as seen only on its second arrival.</summary>
    public sealed class MarksSeenTooLate : Mutation
    {
        public override SeenSet SeenSet(SeenSet seen) => new SecondArrivalSeenSet(seen);

        private sealed class SecondArrivalSeenSet(SeenSet seen) : SeenSet
        {
            private readonly HashSet<MessageId> _once = [];

            public override int Count => seen.Count;

            public override DeduplicationResult TryAdd(
                in MessageId id, long position, long now, int bringer, out long known)
            {
                known = NoPosition;
                return _once.Add(id) ? DeduplicationResult.New : seen.TryAdd(id, position, now, bringer, out known);
            }

            public override bool Contains(in MessageId id, long now, out long known) =>
                seen.Contains(id, now, out known);

            public override void OnRemovedFromLog(in MessageId id) => seen.OnRemovedFromLog(id);
        }
    }

    /// <summary>Never retransmits lost frames.</summary>
    public sealed class SkipsResends : Mutation
    {
        public override LinkMessage? Rewrite(SimLink link, LinkMessage message) =>
            message is Frame frame && frame.Seq <= link.HighestSent ? null : message;
    }

    /// <summary>Assumes that a reconnecting peer has every message.</summary>
    public sealed class LosesTheCursorOnReconnect : Mutation
    {
        private readonly HashSet<Peer> _known = [];

        public override void Opened(SimNode node, Link link)
        {
            if (_known.Add(link.Peer!)) return;
            var cursor = link.Peer!;
            cursor.Restart(node.Node.State.Log.Next);
        }
    }

    /// <summary>Offers the newest messages first during the initial sync.</summary>
    public sealed class CatchesUpOutOfOrder : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteIds(records, RecordType.Offer, LinkRecord.AnnouncementSize, ids => Enumerable.Reverse(ids));
    }

    /// <summary>Never skips messages, however far a peer is behind.</summary>
    public sealed class IgnoresMaxPeerLag : Mutation
    {
        public override FloodSettings Settings(FloodSettings settings) => settings with { MaxLag = long.MaxValue };
    }

    /// <summary>Does not report skipped messages.</summary>
    public sealed class ForgetsToReportSkips : Mutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers) peer.SkipCounts.MarkReported();
        }
    }

    /// <summary>A message that was dropped is not counted.</summary>
    public sealed class ForgetsToCountDrops : Mutation
    {
        public override void Ticking(SimNode node) => node.Node.State.Counters.Dropped = 0;
    }

    /// <summary>Never times out silent links.</summary>
    public sealed class KeepsDeadLinks : Mutation
    {
        public override bool TicksLinks => false;
    }

    /// <summary>A lost peer is not dialled again.</summary>
    public sealed class DoesNotRedial : Mutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var target in node.Node.Dialer.Targets) target.NotBefore = long.MaxValue;
        }
    }

    /// <summary>Every mutation, with the guarantee that it violates and the fault profile that exposes it.</summary>
    public static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks, Weather Weather)> All { get; } =
    [
        .. GeneralMutations.Concat(StoreMutations).Concat(SubscriptionMutations).Concat(ExpiryMutations)
            .Concat(RegionMutations).Concat(LossNoticeMutations)
            .Select(bug => (bug.Plant, bug.Breaks, Weather.Rough)),
        (() => new TreatsHealthyPeersAsLagging(), Guarantee.Prompt, Weather.Good),
        (() => new LogsFalseWarning(), Guarantee.Prompt, Weather.Good),
        (() => new CompletesFlushesAtTick(), Guarantee.Prompt, Weather.Good),
        (() => new SendsIdsInsteadOfPayloads(), Guarantee.Prompt, Weather.Good),
        (() => new WaitsForIdleToLeave(), Guarantee.Prompt, Weather.Good),
        (() => new IgnoresRtt(), Guarantee.Cheap, Weather.Good),
        (() => new SendsEverythingTwice(), Guarantee.Prompt, Weather.Good),
        (() => new DisconnectsForOldInvalidMessages(), Guarantee.Prompt, Weather.Good),
        (() => new ReconnectsTooSlowly(), Guarantee.Prompt, Weather.Passing),
    ];

    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> GeneralMutations =>
    [
        (() => new ForwardsToTheSender(), Guarantee.Cheap),
        (() => new LosesMoreThanIsReported(), Guarantee.Everywhere),
        (() => new DropsValuesOfEvictedKeys(), Guarantee.Everywhere),
        (() => new IgnoresAppendsDuringLeave(), Guarantee.NothingSilent),
        (() => new SendsCaughtUpEarly(), Guarantee.NothingSilent),
        (() => new ReusesVersions(), Guarantee.Once),
        (() => new DeliversOnlyLagEvents(), Guarantee.Alive),
        (() => new AliasesReusedFrameBuffers(), Guarantee.Everywhere),
        (() => new MarksSeenTooLate(), Guarantee.Once),
        (() => new SkipsResends(), Guarantee.Alive),
        (() => new LosesTheCursorOnReconnect(), Guarantee.Everywhere),
        (() => new CatchesUpOutOfOrder(), Guarantee.InOrder),
        (() => new IgnoresMaxPeerLag(), Guarantee.Bounded),
        (() => new ForgetsToReportSkips(), Guarantee.NothingSilent),
        (() => new ForgetsToCountDrops(), Guarantee.NothingSilent),
        (() => new KeepsDeadLinks(), Guarantee.Alive),
        (() => new DoesNotRedial(), Guarantee.Alive),
        (() => new ReordersAppends(), Guarantee.InOrder),
        (() => new DoesNotCountRejectedAppends(), Guarantee.NothingSilent),
        (() => new DoesNotReportRejections(), Guarantee.NothingSilent),
        (() => new NeverResumesAppends(), Guarantee.Alive),
        (() => new FlushesTooEarly(), Guarantee.NothingSilent),
        (() => new CountsLostLinkAsAcked(), Guarantee.NothingSilent),
        (() => new IgnoresPeerFrameSizeLimit(), Guarantee.Alive),
        (() => new IgnoresPeerHeartbeatTimeout(), Guarantee.Alive),
        (() => new LeaksReassemblyMemory(), Guarantee.Bounded),
        (() => new DeliversAfterUnsubscribe(), Guarantee.NothingSilent),
        (() => new LeaksCancelledWaits(), Guarantee.Bounded),
        (() => new LeavesWithoutFlushing(), Guarantee.NothingSilent),
        (() => new OverwritesAuthorWhenForwarding(), Guarantee.Once),
        (() => new TrustsClaimedAddress(), Guarantee.NothingSilent),
        (() => new HidesDroppedHistory(), Guarantee.NothingSilent),
        (() => new FloodsMailboxWithRejectedAppends(), Guarantee.Bounded),
        (() => new HoldsAppendsWithoutBound(), Guarantee.Bounded),
        (() => new ResumesAppendsAtTheTick(), Guarantee.Alive),
        (() => new BlocksHandlerAppends(), Guarantee.Alive),
        (() => new IgnoresTransportFrameLimit(), Guarantee.Alive),
        (() => new RetransmitsForever(), Guarantee.Alive),
        (() => new HidesEvictionsDuringHandshake(), Guarantee.NothingSilent),
        (() => new CountsSkippedAsAcked(), Guarantee.NothingSilent),
        (() => new ExemptsOutboundLinksFromMaxPeers(), Guarantee.Bounded),
        (() => new CountsUnreachableAddressesAsPeers(), Guarantee.Alive),
        (() => new LeaksCancelledConnects(), Guarantee.Bounded),
        (() => new LeavesWithoutCompletingCalls(), Guarantee.NothingSilent),
        (() => new RevalidatesRefusedMessages(), Guarantee.Once),
        (() => new DropsUnsentKeyUpdates(), Guarantee.Everywhere),
        (() => new CorruptsKeyVersionsInFlight(), Guarantee.Everywhere),
        (() => new LastArrivedKeyValueWins(), Guarantee.InOrder),
        (() => new OlderKeyVersionWins(), Guarantee.InOrder),
        (() => new BreaksVersionTiesByArrival(), Guarantee.InOrder),
        (() => new TreatsVersionTiesAsDuplicates(), Guarantee.Everywhere),
        (() => new EvictsTombstonesEarly(), Guarantee.Everywhere),
        (() => new ForgetsEvictedTombstones(), Guarantee.Everywhere),
        (() => new IgnoresTopicBuffers(), Guarantee.Bounded),
        (() => new OmitsTopicBuffersFromCatchUp(), Guarantee.Everywhere),
        (() => new DoesNotCountEvictions(), Guarantee.NothingSilent),
        (() => new SendsTombstonesAsValues(), Guarantee.Everywhere),
        (() => new IgnoresKeyQuota(), Guarantee.Bounded),
        (() => new DoesNotValidateKeys(), Guarantee.NothingSilent),
        (() => new DoesNotValidateAppends(), Guarantee.NothingSilent),
        (() => new DoesNotValidatePeerMessages(), Guarantee.NothingSilent),
        (() => new DoesNotReportConflation(), Guarantee.NothingSilent),
        (() => new CountsSentAsConflated(), Guarantee.NothingSilent),
        (() => new AnnouncesOutOfOrder(), Guarantee.InOrder),
        (() => new DeliversBeforeCausalPredecessors(), Guarantee.InOrder),
        (() => new NeverRequestsMissingMessages(), Guarantee.Everywhere),
        (() => new NeverRetriesMessageRequests(), Guarantee.Everywhere),
        (() => new IgnoresRequestsForEvictedMessages(), Guarantee.Everywhere),
        (() => new DropsPendingAnnouncements(), Guarantee.Everywhere),
        (() => new SendsNoIdAnnouncements(), Guarantee.Everywhere),
        (() => new IgnoresInFlightLimit(), Guarantee.Bounded),
        (() => new MarksOutOfOrderMessagesAsOrdered(), Guarantee.InOrder),
        (() => new DoesNotAnnounceEarlyMessages(), Guarantee.Everywhere),
    ];
}

using FloodActors.Peers;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <content>Injected bugs in the reporting of missed messages, and in the message ages that nodes send.</content>
internal static partial class Mutations
{
    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> LossNoticeMutations =>
    [
        (() => new AnnouncesNoGaps(), Guarantee.NothingSilent),
        (() => new DropsLossNotices(), Guarantee.NothingSilent),
        (() => new OverstatesPublisherSequenceNumbers(), Guarantee.Prompt),
        (() => new SendsZeroMessageAge(), Guarantee.NothingSilent),
        (() => new DoublesMessageAge(), Guarantee.NothingSilent),
    ];

    /// <summary>Never warns a peer that the messages sent to it may have gaps.</summary>
    public sealed class AnnouncesNoGaps : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteProgress(records, record => record with { Flags = record.Flags & ~ProgressRecordFlags.GapsFollow });
    }

    /// <summary>Raises <c>MessagesMissed</c> events on the node, but does not deliver them to subscribers.</summary>
    public sealed class DropsLossNotices : Mutation
    {
        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices) =>
            notices.RemoveAll(notice => notice.Event is MessagesMissed);
    }

    /// <summary>
    /// Overstates each publisher's latest sequence number by one, so that peers falsely report a missed message.
    /// </summary>
    public sealed class OverstatesPublisherSequenceNumbers : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) => RewriteProgress(
            records,
            record =>
                record with { Entries = [.. record.Entries.Select(one => one with { Number = one.Number + 1 })] });
    }

    /// <summary>Forwards every message as if it had just been appended.</summary>
    public sealed class SendsZeroMessageAge : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++) records[i] = records[i] with { AgeMs = 0 };
        }
    }

    /// <summary>Counts the time that a message spent on this node twice.</summary>
    public sealed class DoublesMessageAge : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++) records[i] = records[i] with { AgeMs = 2 * records[i].AgeMs };
        }
    }

    private static void RewriteProgress(
        List<LinkRecord> records, Func<VersionVectorProgressRecord, VersionVectorProgressRecord> rewrite)
    {
        for (var i = 0; i < records.Count; i++)
        {
            if (records[i].Type == RecordType.Progress)
                records[i] =
                    records[i] with
                    {
                        Control = rewrite(VersionVectorProgressRecord.Read(records[i].Control.Span)!).ToBytes()
                    };
        }
    }
}

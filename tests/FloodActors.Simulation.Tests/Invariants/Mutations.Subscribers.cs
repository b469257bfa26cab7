using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of durable subscriptions.</summary>
internal static partial class Mutations
{
    /// <summary>Commits the offset of a message that was delivered but not yet handled.</summary>
    public sealed class CommitsBeforeHandling : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with
        {
            Subscribers = [.. writeBatch.Subscribers.Select(offset => offset with { Position = offset.Position + 1 })],
        };
    }

    /// <summary>Resumes subscriptions one message before their offset.</summary>
    public sealed class RedeliversLastMessage : StoreMutation
    {
        public override RecoveredState Recovered(RecoveredState stored) => stored with
        {
            Subscribers =
            [
                .. stored.Subscribers.Select(offset => offset with { Position = Math.Max(0, offset.Position - 1) }),
            ],
        };
    }

    /// <summary>Stores each subscription's offset only once.</summary>
    public sealed class StoresOnlyFirstOffset : StoreMutation
    {
        private readonly HashSet<(string, string?, long)> _written = [];

        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with
        {
            Subscribers = [.. writeBatch.Subscribers.Where(offset => _written.Add((offset.Name, offset.Topic, 0)))],
        };
    }

    /// <summary>Never stores subscriptions.</summary>
    public sealed class NeverStoresDurableSubscriptions : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { Subscribers = [] };
    }

    /// <summary>
    /// Deletes an inactive durable subscription when the node reaches its limit on subscription names.
    /// </summary>
    public sealed class EvictsOfflineSubscriptions : StoreMutation
    {
        public override void Stepped(SimNode node)
        {
            var named = node.Node.State.Subscribers.Durable;
            if (named.Offsets.Count < node.Settings.ListenerMaxNames) return;
            foreach (var offset in named.Offsets.ToList())
                if (named.Forget(offset.Name, offset.Topic)) return;
        }
    }

    /// <summary>Never fsyncs subscription offsets that were committed after the last message was written.</summary>
    public sealed class NeverSyncsOffsets : StoreMutation
    {
        public override void Stepped(SimNode node) =>
            PrivateStateAccessors.HasUnsyncedOffsets(node.Node.WriteScheduler) = false;
    }

    /// <summary>Does not tell durable subscriptions that they have skipped messages.</summary>
    public sealed class DropsLagEvents : StoreMutation
    {
        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
        {
            if (subscriber.IsDurable) notices.RemoveAll(notice => notice.Event is SubscriberLagged);
        }
    }

    /// <summary>Swaps the last two messages or events in each batch for a durable subscription.</summary>
    public sealed class ReordersSubscriberDeliveries : StoreMutation
    {
        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
        {
            if (subscriber.IsDurable && notices.Count > 1) notices.Reverse(notices.Count - 2, 2);
        }
    }

    /// <summary>Skips keyed values that were set while a subscription was offline.</summary>
    public sealed class SkipsKeyUpdatesMadeOffline : StoreMutation
    {
        public override RecoveredState Recovered(RecoveredState stored) => stored with
        {
            Subscribers =
            [
                .. stored.Subscribers.Select(offset => offset with { KeyChange = stored.KeyWatermarks.Changes }),
            ],
        };
    }

    /// <summary>Discards dead letters, so that failed messages count as handled.</summary>
    public sealed class DiscardsDeadLetters : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { DeadLetters = [] };
    }

    /// <summary>
    /// Does not redeliver messages that were dead-lettered as undecodable, even after an application upgrade.
    /// </summary>
    public sealed class NeverRetriesDeadLetters : StoreMutation
    {
        public override RecoveredState Recovered(RecoveredState stored) =>
            stored with { DeadLetters = new DeadLetterPage([], []) };
    }

    /// <summary>
    /// Treats messages that failed during an outage of the handler's dependencies as poison messages, which are never
    /// retried.
    /// </summary>
    public sealed class BlamesMessagesForOutage : StoreMutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with
        {
            DeadLetters =
            [
                .. writeBatch.DeadLetters.Select(entry => entry.Cause == DeadLetterCause.Doubted
                    ? entry with { Cause = DeadLetterCause.Failed } : entry),
            ],
        };
    }

    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> SubscriptionMutations =>
    [
        (() => new DiscardsDeadLetters(), Guarantee.Everywhere),
        (() => new NeverRetriesDeadLetters(), Guarantee.Everywhere),
        (() => new BlamesMessagesForOutage(), Guarantee.Everywhere),
        (() => new CommitsBeforeHandling(), Guarantee.Everywhere),
        (() => new RedeliversLastMessage(), Guarantee.Once),
        (() => new StoresOnlyFirstOffset(), Guarantee.Once),
        (() => new NeverStoresDurableSubscriptions(), Guarantee.Everywhere),
        (() => new EvictsOfflineSubscriptions(), Guarantee.Everywhere),
        (() => new NeverSyncsOffsets(), Guarantee.Once),
        (() => new DropsLagEvents(), Guarantee.NothingSilent),
        (() => new ReordersSubscriberDeliveries(), Guarantee.NothingSilent),
        (() => new SkipsKeyUpdatesMadeOffline(), Guarantee.Everywhere),
    ];
}

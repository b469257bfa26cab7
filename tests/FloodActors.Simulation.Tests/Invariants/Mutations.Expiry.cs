using FloodActors.Keys;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>Mutations of TTL expiry.</summary>
internal static partial class Mutations
{
    private static IReadOnlyList<(Func<Mutation> Plant, Guarantee Breaks)> ExpiryMutations =>
    [
        (() => new ExpiresByWallClock(), Guarantee.Everywhere),
        (() => new NeverExpiresValues(), Guarantee.Everywhere),
        (() => new RestartsTtlAtEachHop(), Guarantee.Everywhere),
        (() => new TrustsWallClockTtlEstimates(), Guarantee.Everywhere),
        (() => new MakesMapUpdatesLookStale(), Guarantee.Everywhere),
    ];

    /// <summary>Resets the age of each received keyed value to zero, so that its TTL restarts at every hop.</summary>
    public sealed class RestartsTtlAtEachHop : Mutation
    {
        public override void Delivering(ReceivedBatch batch)
        {
            foreach (ref var entry in batch.Entries.AsSpan(0, batch.Count))
                if (ElapsedTimeToLive.Of(entry.Header.Span).Ms > 0)
                    entry.Header = default(ElapsedTimeToLive).WriteTo(entry.Header.Span);
        }
    }

    /// <summary>
    /// Treats a value's age as exact although it was estimated from the wall clock, so that a wrong clock expires the
    /// value on all nodes.
    /// </summary>
    public sealed class TrustsWallClockTtlEstimates : Mutation
    {
        public override void Stepped(SimNode node)
        {
            foreach (var entry in node.Node.State.Keys) entry.HasEstimatedAge = false;
        }
    }

    /// <summary>
    /// Makes key updates look older than a subscriber's snapshot of the key-value map, as timestamps do after a clock
    /// jump.
    /// </summary>
    public sealed class MakesMapUpdatesLookStale : Mutation
    {
        public override void Notifying(SimSubscriber subscriber, List<SubscriberDeliveryItem> notices)
        {
            foreach (var notice in notices)
                if (notice.Message is { HasKey: true } value) value.KeyChange = 0;
        }
    }

    /// <summary>Expires values by the wall clock.</summary>
    public sealed class ExpiresByWallClock : Mutation
    {
        public override void Ticking(SimNode node)
        {
            var keys = node.Node.State.Keys;
            var isOver = keys.Any(entry => !entry.IsRemoved
                && MessageHeader.LifetimeOf(entry.Message.Header) is > 0 and var lifetime
                && MessageHeader.AppendedAt(entry.Message.Header) is { } appended
                && appended + (lifetime * TimeSpan.TicksPerMillisecond) <= node.Time.WallTicks);
            if (isOver) keys.ExpireNext(node.Time with { Now = long.MaxValue / 2 });
        }
    }

    /// <summary>Forgets the deadlines of its values, so that they never expire.</summary>
    public sealed class NeverExpiresValues : Mutation
    {
        public override void Ticking(SimNode node) =>
            PrivateStateAccessors.Expiries(node.Node.State.Keys) = new();
    }
}

using System.Runtime.CompilerServices;
using FloodActors.Keys;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Simulation.Tests;

/// <summary>Accessors for the private state of a node that mutations corrupt.</summary>
internal static class PrivateStateAccessors
{
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_areHeld")]
    public static extern ref bool AppendsHeld(AppendProcessor appendProcessor);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_flushes")]
    public static extern ref List<PendingFlush> Flushes(PendingApiCalls pendingCalls);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_peers")]
    public static extern ref List<PeerFlushProgress> PeersOf(PendingFlush row);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sendByeBy")]
    public static extern ref long CloseDeadline(GracefulLeave gracefulLeave);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_flush")]
    public static extern ref PendingFlush? LeaveFlush(GracefulLeave gracefulLeave);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_LogId")]
    public static extern void SetLog(Peer peer, ulong log);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_last")]
    public static extern ref long Last(HybridClock versions);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_history")]
    public static extern ref int History(ValidationFailureCounts verdicts);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_samples")]
    public static extern ref int SampleCount(RttEstimator rtt);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_lastAt")]
    public static extern ref long LastAt(HybridClock versions);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_retryAt")]
    public static extern ref long RetryAt(StoreWriteScheduler writeScheduler);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_hasUnsyncedOffsets")]
    public static extern ref bool HasUnsyncedOffsets(StoreWriteScheduler writeScheduler);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_phaseEndsAt")]
    public static extern ref long HoldBackEnds(GracefulLeave gracefulLeave);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_conditions")]
    public static extern ref List<(Func<bool> Holds, ICompletion<bool> Answer)> Conditions(
        PendingApiCalls pendingCalls);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_subscribers")]
    public static extern ref List<Subscriber> Subscribers(OutboundBatchDispatcher outbound);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_allTopicSubscribers")]
    public static extern ref List<Subscriber> Open(Subscribers subscribers);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_table")]
    public static extern ref KeyTable Table(KeyMap keys);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_expiries")]
    public static extern ref KeyExpiryQueue Expiries(KeyMap keys);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_tombstones")]
    public static extern ref Deduplication.ExpiringLruTable Tombstones(EvictedTombstones past);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "Evict")]
    public static extern void Evict(KeyTable keys, KeyEntry removal);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<Count>k__BackingField")]
    public static extern ref long Count(SkippedMessageCounts skipCounts);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<TotalConflated>k__BackingField")]
    public static extern ref long TotalConflated(DirtyKeyQueue due);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_admission")]
    public static extern ref LinkAdmissionPolicy Admission(LinkLifecycle linkLifecycle);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<settings>P")]
    public static extern ref FloodSettings Settings(LinkAdmissionPolicy admission);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_count")]
    public static extern ref int Count(AppendQueue queue);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_bytes")]
    public static extern ref long Bytes(AppendQueue queue);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sending")]
    public static extern ref LinkSender Sending(LinkState link);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_recovery")]
    public static extern ref LossRecovery Recovery(LinkSender half);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sends")]
    public static extern ref int Sends(LossRecovery recovery);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_added")]
    public static extern ref List<AppendRequest> Added(AppendQueue queue);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_counts")]
    public static extern ref long[] Counts(RejectedAppendCounters rejectedAppends);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_reported")]
    public static extern ref long[] Reported(RejectedAppendCounters rejectedAppends);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_receiving")]
    public static extern ref LinkReceiver Receiving(LinkState link);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_reserved")]
    public static extern ref int Reserved(LinkReceiver half);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_source")]
    public static extern ref SharedMessageMetadata Source(FloodMessage message);
}

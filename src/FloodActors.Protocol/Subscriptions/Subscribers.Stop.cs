using FloodActors.Log;
using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <content>Advances the shutdown, and reports the subscribers' progress to <see cref="RestartPositions"/>.</content>
internal sealed partial class Subscribers
{
    /// <summary>Advances the node's stop to a phase, unless the stop has already reached it.</summary>
    public void AdvanceNodePhase(ShutdownPhase phase)
    {
        if (phase <= _shared.Phase) return;
        if (_shared.Phase == ShutdownPhase.Running) Positions.OnShutdownBegun();
        _shared.Phase = phase;
        if (phase >= ShutdownPhase.DurableDeliveryEnded) Durable.End();
    }

    /// <summary>Enters <see cref="ShutdownPhase.Stopping"/>.</summary>
    /// <param name="hasStartFailed">True if some subscribers may never have started.</param>
    public void BeginShutdown(bool hasStartFailed)
    {
        AdvanceNodePhase(ShutdownPhase.Stopping);
        if (hasStartFailed) Positions.OnStartFailed();
    }

    /// <summary>Enters <see cref="ShutdownPhase.Leaving"/>; see <see cref="RestartPositions.HandOver"/>.</summary>
    public byte[]? HandOver(long wallTicks, bool hasGaps, List<VersionVectorEntry> received)
    {
        AdvanceNodePhase(ShutdownPhase.Leaving);
        return Positions.HandOver(IdentifiedSubscribers.Select(ProgressOf), wallTicks, hasGaps, received);
    }

    /// <inheritdoc cref="RestartPositions.EncodeForStore"/>
    public byte[]? EncodeResumePoints() => Positions.EncodeForStore(IdentifiedSubscribers.Select(ProgressOf));

    private void OnStopped(Subscriber subscriber)
    {
        if (subscriber.Description.Identity is null) return;
        if (_shared.Phase == ShutdownPhase.Running) Positions.OnUnsubscribed(subscriber.Claim!);
        else Positions.OnStopped(ProgressOf(subscriber));
    }

    /// <summary>Returns the point before which everything has been put into a subscriber's batches.</summary>
    private (long Position, long KeyChange) DeliveredUpTo(Subscriber subscriber) => (
        subscriber is { Topic: not null, AwakeIndex: < 0 } ? _log.Next : subscriber.Next,
        subscriber.DirtyKeys?.SentUpTo(_keys.Changes) ?? _keys.Changes);

    private SubscriberProgress ProgressOf(Subscriber subscriber)
    {
        var isBusy = PollDemand(subscriber, subscriber.Topic is null ? null : subscriber.Version) is null
            && subscriber.Unfinished?.FinishedBatches != subscriber.DeliveredBatches;
        var (next, keyChange) = (isBusy ? subscriber.BatchStart : null) ?? DeliveredUpTo(subscriber);
        var point = new ResumePoint(Math.Max(next, subscriber.Progress.Handled), keyChange);
        if (subscriber.Unfinished?.UnfinishedFrom is { } from) point = point.Min(new(from.Position, from.KeyChange));
        var owesNotice = subscriber.Skipped + subscriber.MissedByNode > 0 || (isBusy && subscriber.IsBatchUnrepeatable);
        return new SubscriberProgress(
            subscriber.Claim!, point, owesNotice, subscriber.Unfinished?.MayHaveUnfinishedMessages == true,
            subscriber.Overflow?.UnorderedItems.Select(item => item.Element));
    }
}

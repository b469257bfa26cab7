using FloodActors.Log;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <content>The calls of subscribers, and the reports of the application's startup and shutdown.</content>
internal sealed partial class Node
{
    /// <summary>Adds a subscriber, which starts where its description and the node's previous run determine.</summary>
    public Subscriber Subscribe(ISubscriberDriver driver, bool wantsDrops, SubscriptionDescription description)
    {
        var subscriber = Subscribe(
            driver, wantsDrops, description.Replay, description.Topic, description.DurableName, description.Pattern);
        State.Subscribers.Start(subscriber, description);
        return subscriber;
    }

    /// <summary>
    /// Adds a subscriber. By default it receives only new messages; with <paramref name="replay"/> it starts at the
    /// oldest message of the recent history (<c>data</c>). A topic restricts it to that topic. A name makes it a
    /// durable subscription that resumes from its offset.
    /// </summary>
    public Subscriber Subscribe(
        ISubscriberDriver driver, bool wantsDrops, bool replay, string? topic = null, string? name = null,
        string? pattern = null)
    {
        _idleUntil = 0;
        return Outbound.Subscribe(driver, wantsDrops, replay, topic, name, pattern);
    }

    /// <summary>
    /// Extends the startup from the time at which the driver has finished adding a resuming subscriber.
    /// <c>Subscribe</c> knows only the time of the node's previous call, which can be seconds old in a busy process.
    /// </summary>
    public void OnSubscribed(Subscriber subscriber, MonotonicAndWallTime at) =>
        State.Subscribers.Positions.ExtendStartup(subscriber.Claim, at.Now);

    public void Unsubscribe(Subscriber subscriber, MonotonicAndWallTime at)
    {
        if (!Begin(at) || subscriber.HasEnded) return;
        Outbound.Unsubscribe(subscriber);
        RunPendingWork(OutboundDispatchCause.Subscriber);
    }

    /// <summary>Registers a subscriber's request for another batch, after it has handled the previous one.</summary>
    public void OnDemand(Subscriber subscriber, SubscriberBatchDemand demand, MonotonicAndWallTime at)
    {
        if (!Begin(at) || subscriber.HasEnded) return;
        State.Subscribers.OnDemand(subscriber, demand, Settings.ListenerBatch);
        RunPendingWork(OutboundDispatchCause.Subscriber);
        ContinueLeaving();
    }

    /// <summary>Keeps messages for the subscribers that a host creates until <see cref="EndStartup"/>.</summary>
    public void BeginStartup() => State.Subscribers.Positions.BeginStartup();

    public void EndStartup() => State.Subscribers.Positions.EndStartup();

    /// <summary>Records that the application has waited for the initial sync.</summary>
    public void OnSyncAwaited() => State.Subscribers.Positions.HasAwaitedSync = true;

    /// <inheritdoc cref="Subscribers.BeginShutdown"/>
    public void BeginShutdown(bool hasStartFailed) => State.Subscribers.BeginShutdown(hasStartFailed);

    /// <summary>Stops durable delivery for the rest of this run. Running calls can still finish.</summary>
    public void EndDurableDelivery() => State.Subscribers.AdvanceNodePhase(ShutdownPhase.DurableDeliveryEnded);
}

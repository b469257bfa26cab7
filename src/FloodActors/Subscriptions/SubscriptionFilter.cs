using Akka.Actor;
using Akka.Event;
using FloodActors.Topics;

namespace FloodActors.Subscriptions;

/// <summary>
/// Selects the messages of a subscription, and routes its events according to its <see cref="SubscriptionOptions"/>.
/// </summary>
/// <param name="flood">The node.</param>
/// <param name="topic">The topic or pattern.</param>
/// <param name="options">The subscription's options.</param>
/// <param name="actor">The actor that receives the events for which the options have no callback, or null.</param>
internal sealed class SubscriptionFilter(Flood flood, string topic, SubscriptionOptions options, IActorRef? actor)
{
    private bool _hasLoggedLoss;

    public SubscriptionOptions Options => options;

    /// <summary>The wildcard pattern; null for an exact topic.</summary>
    public string? Pattern { get; } = TopicPattern.HasWildcard(topic) ? topic : null;

    public bool Accepts(FloodMessage message) =>
        // The node selects new messages by pattern, but a durable name's dead letters may come from an earlier pattern.
        (Pattern is null || options.DurableName is null || TopicPattern.Matches(Pattern, message.Topic))
        && (options.IncludeRemovals || !message.IsRemoval)
        && (options.Start != StartPosition.Live || !message.PublishedBeforeStart);

    public void OnEvent(FloodEvent @event) => OnEvent(@event, notice => actor?.Tell(notice, ActorRefs.NoSender));

    public void OnEvent(FloodEvent @event, Action<FloodEvent> tell)
    {
        if (@event is MessageUndecodable undecodable) Notify(options.OnUndecodable, undecodable, tell);
        if (@event is SubscriberLagged or MessagesMissed) Notify(options.OnMessagesLost, @event, tell);
    }

    /// <summary>Logs the first loss of a subscription that has no callback for losses.</summary>
    public void LogUnobservedLoss(FloodEvent loss)
    {
        if (_hasLoggedLoss || options.OnMessagesLost is not null) return;
        _hasLoggedLoss = true;
        flood.Log.Warning(
            "The subscription to '{Topic}' may have missed messages: {Loss}. Further losses are not logged; set "
                + "SubscriptionOptions.OnMessagesLost to handle them",
            topic, loss);
    }

    /// <summary>Calls the callback. Without a callback, sends the event to the actor.</summary>
    private static void Notify<TEvent>(Action<TEvent>? callback, TEvent @event, Action<FloodEvent> tell)
        where TEvent : FloodEvent
    {
        if (callback is null) tell(@event);
        else callback(@event);
    }
}

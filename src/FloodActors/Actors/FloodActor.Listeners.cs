using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Starts and ends subscriptions.</content>
public sealed partial class FloodActor
{
    private readonly HashSet<SubscriberDeliverySink> _sinks = [];
    private readonly Dictionary<(string Name, string? Topic), SubscriberDeliverySink> _durableSinks = [];
    // The subscriptions of each subscribing actor, by KeyOf.
    private readonly Dictionary<IActorRef, Dictionary<object, SubscriberDeliverySink>> _actorSinks = [];
    private readonly EscapingLogger _subscriptionLog =
        EscapingLogger.For(Context.System, typeof(ListenerActor), Context);
    private DeliveryAttemptJournal? _attemptJournal;

    private void SubscribeFromStart(FloodCallbacks callbacks) =>
        Subscribe(new CallbackSink(callbacks) { Description = CallbackSink.Describe(callbacks) });

    private SubscribeResult Subscribe(SubscriberDeliverySink sink)
    {
        // Look for an existing subscription first, because an actor that Akka restarts subscribes a second time.
        if (sink.Watched is { } actor && _actorSinks.TryGetValue(actor, out var own)
            && own.TryGetValue(KeyOf(sink), out var old))
        {
            // Reuse the existing subscription only if it still delivers. Its sink, which calls the subscriber, can
            // close before this actor is notified.
            if (!old.IsClosed && (!sink.Description.Replay || sink.Name is not null))
            {
                old.TransferTo(sink);
                return new SubscribeResult(old);
            }
            Unsubscribe(old);
        }
        if (sink is DurableHandlerSink { Name: { } name } durable && ClaimName(durable, name) is { } rejection)
            return rejection;
        StartDelivery(sink);
        if (sink.Watched is not { } subscriber) return new SubscribeResult(sink);
        // This is never a remote watch, because Flood rejects subscribers that belong to another actor system.
        if (_actorSinks.TryAdd(subscriber, [])) Context.Watch(subscriber);
        return new SubscribeResult(_actorSinks[subscriber][KeyOf(sink)] = sink);
    }

    /// <summary>Reserves the name of a durable subscription. Returns null on success.</summary>
    private SubscribeResult? ClaimName(DurableHandlerSink sink, string name)
    {
        // Free the name if the actor that holds it has terminated. Its replacement may subscribe before this actor has
        // been notified of the termination.
        var holder = _durableSinks.GetValueOrDefault((name, sink.Topic));
        var other = holder?.Watched as ActorRefWithCell;
        if (other is { Underlying.IsTerminated: true }) Unsubscribe(holder!);
        if (_node.State.Subscribers.Durable.CheckSubscribe(name, sink.Topic) is { } why)
            return new SubscribeResult(sink, why, Equals(other, sink.Watched) ? null : other);
        _durableSinks[(name, sink.Topic)] = sink;
        sink.OnPostponed = () => _diagnostics.CountPostponed(name, sink.Topic);
        _attemptJournal ??= new DeliveryAttemptJournal($"{_shared.Settings.StorePath}-attempts", _log);
        sink.Journal = _attemptJournal.For(name, sink.Topic);
        return null;
    }

    private void StartDelivery(SubscriberDeliverySink sink)
    {
        var (state, system, description) = (_node.State, Context.System, sink.Description);
        var runner = new SubscriberCallbackRunner(sink, system.Dispatchers.Lookup(_shared.Settings.ListenerDispatcher));
        var added = sink.State = _node.Subscribe(runner, sink.WantsDrops, description);
        added.Unfinished = sink;
        // A subscription with options does not wait for its replay, and keeps the marker for draining.
        if (description.Replay && sink.Filter is null) added.ReplayEnd = (state.Log.Next, state.Keys.Changes);
        if (sink is ActorSink actorSink) actorSink.MaxBatchSize = _shared.Settings.ListenerBatch;
        _sinks.Add(sink);
        if (description.Pattern is { } pattern) _diagnostics.TopicCase.CheckPattern(pattern);
        else if (sink.IsListed) _diagnostics.TopicCase.CheckTopic(description.Subject);
        sink.OnStarted(Self, state.Counters, _subscriptionLog);
        _node.OnSubscribed(added, Now);
    }

    /// <summary>
    /// Ends a subscription: no further handler call starts, and the subscription's name becomes available.
    /// </summary>
    private void Unsubscribe(SubscriberDeliverySink sink)
    {
        if (!_sinks.Remove(sink)) return;
        sink.Close();
        sink.OnEnded();
        if (sink.Name is { } name) _durableSinks.Remove((name, sink.Topic));
        if (sink.Watched is { } actor && _actorSinks[actor].Remove(KeyOf(sink)) && _actorSinks[actor].Count == 0)
        {
            _actorSinks.Remove(actor);
            Context.Unwatch(actor);
        }
        _node.Unsubscribe(sink.State!, Now);
    }

    /// <summary>Returns a value that is equal for two subscriptions of an actor if one repeats the other.</summary>
    private static object KeyOf(SubscriberDeliverySink sink) => (
        sink.GetType(), sink.MessageType, sink.Filter is null, sink.WantsDrops, sink.Filter?.Pattern ?? sink.Topic,
        sink.Name);
}

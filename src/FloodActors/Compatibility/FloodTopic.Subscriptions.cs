using System.ComponentModel;
using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Non-durable subscriptions to the topic.</content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// Subscribes a handler to the topic's messages. The handler is called for one message at a time, in order.
    /// </summary>
    /// <param name="onMessage">
    /// Called for received and locally appended messages, including tombstones
    /// (<see cref="TopicMessage{T}.IsRemoval"/>).
    /// </param>
    /// <param name="onEvent">
    /// Called with <see cref="SubscriberLagged"/>, <see cref="MessagesMissed"/>, <see cref="ValuesSpared"/> and
    /// <see cref="MessageUndecodable"/>.
    /// </param>
    /// <param name="replay">
    /// Whether to first deliver the topic's recent messages in memory and the latest value of each key. The task then
    /// completes after they have been delivered.
    /// </param>
    /// <returns>The subscription. Dispose it to stop delivery.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> ListenAsync(
        Action<TopicMessage<T>> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        Flood.AddListenerAndAwaitReplayAsync(SinkOf(onMessage, onEvent, _strictReader), Describe(onEvent, replay));

    /// <summary>
    /// Subscribes an asynchronous handler to the topic's messages. Each call is awaited before the next starts.
    /// Exceptions are logged and counted.
    /// </summary>
    /// <inheritdoc cref="ListenAsync(Action{TopicMessage{T}}, Action{FloodEvent}?, bool)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> ListenAsync(
        Func<TopicMessage<T>, Task> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        Flood.AddListenerAndAwaitReplayAsync(SinkOf(onMessage, onEvent, _strictReader), Describe(onEvent, replay));

    /// <summary>
    /// An older form of <see cref="ListenAsync(Action{TopicMessage{T}}, Action{FloodEvent}?, bool)"/>, kept for
    /// compatibility. It does not wait for earlier messages to be replayed, and it delivers the removal of a key with
    /// the type's default value.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Listen(
        Action<TopicMessage<T>> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        Flood.AddListener(SinkOf(onMessage, onEvent, _reader), Describe(onEvent, replay));

    /// <summary>
    /// An older form of <see cref="ListenAsync(Func{TopicMessage{T}, Task}, Action{FloodEvent}?, bool)"/>, kept for
    /// compatibility. It does not wait for earlier messages to be replayed, and it delivers the removal of a key with
    /// the type's default value.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Listen(
        Func<TopicMessage<T>, Task> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        Flood.AddListener(SinkOf(onMessage, onEvent, _reader), Describe(onEvent, replay));

    /// <summary>
    /// An older form of <see cref="SubscribeAsync(IActorRef, bool)"/>, kept for compatibility. It does not wait for
    /// earlier messages to be replayed, and it delivers the removal of a key with the type's default value.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Subscribe(IActorRef subscriber, bool replay = false) =>
        Flood.AddListener(SinkOf(subscriber, _reader), Flood.Describe(subscriber, replay, Name));

    private SubscriptionDescription Describe(Action<FloodEvent>? onEvent, bool replay) =>
        new(Name, replay) { Identity = SubscriberIdentity.Listener, LogsLoss = onEvent is null };

    private HandlerSink SinkOf(
        Action<TopicMessage<T>> onMessage, Action<FloodEvent>? onEvent, TopicMessageDecoder<T> reader)
    {
        ArgumentNullException.ThrowIfNull(onMessage);
        var invoker = new HandlerInvoker(Flood, Handle, onMessage);
        return new HandlerSink(invoker, onEvent, isSynchronous: true) { TypeFilter = reader };

        Task Handle(FloodMessage message, int attempt, CancellationToken cancellation)
        {
            onMessage(reader.Read(message));
            return Task.CompletedTask;
        }
    }

    private HandlerSink SinkOf(
        Func<TopicMessage<T>, Task> onMessage, Action<FloodEvent>? onEvent, TopicMessageDecoder<T> reader)
    {
        ArgumentNullException.ThrowIfNull(onMessage);
        var invoker = new HandlerInvoker(Flood, (message, _, _) => onMessage(reader.Read(message)), onMessage);
        return new HandlerSink(invoker, onEvent) { TypeFilter = reader };
    }
}

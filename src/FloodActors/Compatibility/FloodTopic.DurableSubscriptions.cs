using System.ComponentModel;
using Akka.Actor;

namespace FloodActors;

/// <content>
/// Durable subscriptions to the topic; see
/// <see cref="Flood.ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>. The same name may be used for
/// several topics. For each key, the latest value is delivered at least once.
/// </content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// The former name of <see cref="ListenAsync(string, Func{TopicMessage{T}, Task}, SubscriberOptions)"/>.
    /// </summary>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="onMessage">The message handler.</param>
    /// <param name="onEvent">
    /// Called with <see cref="SubscriberLagged"/>, <see cref="MessagesMissed"/>,
    /// <see cref="ValuesSpared"/> and <see cref="MessageUndecodable"/>.
    /// </param>
    /// <param name="replay">Whether a new subscription starts at the oldest retained message.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Listen(
        string name, Func<TopicMessage<T>, Task> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        ListenAsync(
            name, onMessage,
            new SubscriberOptions { OnEvent = onEvent, Replay = replay, SkipsUnreadableWhenFull = true });

    /// <summary>
    /// Starts a durable subscription that calls a handler for each of the topic's messages, one at a time, with
    /// retries. An undecodable message moves to the dead-letter queue and is redelivered when the subscription next
    /// starts.
    /// </summary>
    /// <inheritdoc cref="Flood.ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="onMessage">The message handler.</param>
    /// <param name="options">Retry and replay options.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> ListenAsync(
        string name, Func<TopicMessage<T>, Task> onMessage, SubscriberOptions? options = null) =>
        Flood.ListenDurably(name, Name, _reader, _reader.Read, onMessage, options);

    /// <summary>
    /// Starts a durable subscription that sends the topic's messages to an actor as <see cref="TopicMessage{T}"/>.
    /// </summary>
    /// <inheritdoc cref="Flood.SubscribeAsync(string, IActorRef, bool)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> SubscribeAsync(string name, IActorRef subscriber, bool replay = false) =>
        Flood.AddListener(SinkOf(subscriber, _reader), new(Name, replay, Flood.CheckName(name)));

    /// <summary>The former name of <see cref="SubscribeAsync(string, IActorRef, bool)"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Subscribe(string name, IActorRef subscriber, bool replay = false) =>
        SubscribeAsync(name, subscriber, replay);

    /// <summary>
    /// Starts a durable subscription that sends the topic's messages to an actor as <see cref="TopicMessage{T}"/>, one
    /// at a time. The actor must reply to each message: <see cref="Status.Failure"/> reports a failure, and any other
    /// reply acknowledges the message.
    /// </summary>
    /// <inheritdoc cref="Flood.SubscribeAsync(string, IActorRef, SubscriberOptions)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> SubscribeAsync(string name, IActorRef subscriber, SubscriberOptions options) =>
        Flood.AskDurably(name, Name, _reader, _reader.Read, subscriber, options);

    /// <summary>Enumerates the messages of a durable subscription to the topic.</summary>
    /// <inheritdoc cref="Flood.MessagesAsync(string, bool, CancellationToken)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="replay">Whether a new subscription starts at the oldest retained message.</param>
    /// <param name="onEvent">
    /// Called with <see cref="SubscriberLagged"/>, <see cref="MessagesMissed"/>,
    /// <see cref="ValuesSpared"/> and <see cref="MessageUndecodable"/>.
    /// Must not block.
    /// </param>
    /// <param name="cancellation">Ends the enumeration.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IAsyncEnumerable<TopicMessage<T>> MessagesAsync(
        string name, bool replay = false, Action<FloodEvent>? onEvent = null,
        CancellationToken cancellation = default) =>
        Flood.ReadDurably<TopicMessage<T>>(
            name, Name, _reader, (loop, message) => loop.DeliverAsync(_reader.Read(message)),
            new SubscriberOptions { OnEvent = onEvent, Replay = replay, SkipsUnreadableWhenFull = true }, cancellation);

    /// <summary>
    /// Enumerates the messages of a durable subscription to the topic as deliveries that the loop can fail.
    /// </summary>
    /// <inheritdoc cref="Flood.DeliveriesAsync(string, SubscriberOptions, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IAsyncEnumerable<FloodDelivery<TopicMessage<T>>> DeliveriesAsync(
        string name, SubscriberOptions options, CancellationToken cancellation = default) =>
        Flood.ReadDurably<FloodDelivery<TopicMessage<T>>>(
            name, Name, _reader,
            (loop, message) => FloodDelivery<TopicMessage<T>>.DeliverAsync(loop, _reader.Read(message)),
            options, cancellation);
}

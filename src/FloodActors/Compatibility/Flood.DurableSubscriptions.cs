using System.ComponentModel;
using Akka.Actor;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors;

/// <content>
/// Durable subscriptions, which require a store. Each resumes from its committed offset, including after a
/// restart, and receives every message at least once, in order. Names are local to a node: subscriptions with the same
/// name on two nodes each receive all messages. See docs/guides/durable-subscriptions.md.
/// </content>
public sealed partial class Flood
{
    /// <summary>
    /// The former name of <see cref="ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>.
    /// </summary>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="onMessage">The message handler.</param>
    /// <param name="onEvent">
    /// Receives <see cref="SubscriberLagged"/> when unhandled messages were deleted,
    /// <see cref="MessagesMissed"/> and <see cref="ValuesSpared"/>.
    /// </param>
    /// <param name="replay">Whether a new subscription starts at the oldest retained message.</param>
    /// <returns>The subscription. Disposing it stops delivery and keeps the offset.</returns>
    /// <exception cref="InvalidOperationException">
    /// The name is in use on this node, or the node has no store.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Listen(
        string name, Func<FloodMessage, Task> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false) =>
        ListenAsync(
            name, onMessage,
            new SubscriberOptions { OnEvent = onEvent, Replay = replay, SkipsUnreadableWhenFull = true });

    /// <summary>
    /// Starts a durable subscription that calls a handler for each message, including local appends, one at a time. A
    /// message is acknowledged when the handler's task completes.
    /// <para>
    /// A failed message is retried with exponential backoff from 100 ms to 30 s. If the handler throws
    /// <see cref="UndecodablePayloadException"/>, the message moves to the dead-letter queue and is redelivered when
    /// the subscription next starts.
    /// </para>
    /// </summary>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="onMessage">The message handler.</param>
    /// <param name="options">Retry and replay options.</param>
    /// <returns>The subscription. Disposing it stops delivery and keeps the offset.</returns>
    /// <exception cref="InvalidOperationException">
    /// The name is in use on this node, or the node has no store.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> ListenAsync(
        string name, Func<FloodMessage, Task> onMessage, SubscriberOptions? options = null) =>
        ListenDurably(name, topic: null, types: null, message => message, onMessage, options);

    /// <summary>
    /// Starts a durable subscription that sends each message to an actor as <see cref="MessageReceived"/> or
    /// <see cref="MessageAppended"/>. A message is acknowledged when the actor has processed it, even if the actor
    /// threw; failures are left to its supervisor.
    /// </summary>
    /// <inheritdoc cref="ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="subscriber">An actor of this system.</param>
    /// <param name="replay">Whether a new subscription starts at the oldest retained message.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> SubscribeAsync(string name, IActorRef subscriber, bool replay = false) =>
        AddListener(new ActorSink(subscriber), new(Topic: null, replay, CheckName(name)));

    /// <summary>The former name of <see cref="SubscribeAsync(string, IActorRef, bool)"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> Subscribe(string name, IActorRef subscriber, bool replay = false) =>
        SubscribeAsync(name, subscriber, replay);

    /// <summary>
    /// Starts a durable subscription that sends each message to an actor as <see cref="MessageReceived"/> or
    /// <see cref="MessageAppended"/>, one at a time. The actor must reply to each message: <see cref="Status.Failure"/>
    /// reports a failure, and any other reply acknowledges the message.
    /// </summary>
    /// <inheritdoc cref="ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="subscriber">An actor of this system. The subscription ends when the actor stops.</param>
    /// <param name="options">Retry and replay options.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IAsyncDisposable> SubscribeAsync(string name, IActorRef subscriber, SubscriberOptions options) =>
        AskDurably(
            name, topic: null, types: null, message => SubscriberDeliverySink.EventOf(message, isDrop: false),
            subscriber, options);

    /// <summary>
    /// Enumerates the messages of a durable subscription. A message is acknowledged when the loop requests the next
    /// message. After a <c>break</c> or an exception, the current message is redelivered when the subscription next
    /// starts.
    /// </summary>
    /// <inheritdoc cref="ListenAsync(string, Func{FloodMessage, Task}, SubscriberOptions)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="replay">Whether a new subscription starts at the oldest retained message.</param>
    /// <param name="cancellation">Ends the enumeration.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IAsyncEnumerable<FloodMessage> MessagesAsync(
        string name, bool replay = false, CancellationToken cancellation = default) =>
        ReadDurably<FloodMessage>(
            name, topic: null, types: null, (loop, message) => loop.DeliverAsync(message),
            new SubscriberOptions { Replay = replay, SkipsUnreadableWhenFull = true }, cancellation);

    /// <summary>
    /// Enumerates the messages of a durable subscription as deliveries that the loop can fail. A failed message is
    /// retried, and moves to the dead-letter queue after <see cref="SubscriberOptions.Attempts"/> attempts.
    /// </summary>
    /// <inheritdoc cref="MessagesAsync(string, bool, CancellationToken)"/>
    /// <param name="name">The subscription's name: 1 to 256 characters.</param>
    /// <param name="options">Retry and replay options.</param>
    /// <param name="cancellation">Ends the enumeration.</param>
    /// <example><code>
    /// await foreach (var delivery in flood.DeliveriesAsync("billing", new() { Attempts = 5 }))
    /// {
    ///     try { await InvoiceAsync(delivery.Message); }
    ///     catch (Exception e) { delivery.Fail(e); }
    /// }
    /// </code></example>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IAsyncEnumerable<FloodDelivery<FloodMessage>> DeliveriesAsync(
        string name, SubscriberOptions options, CancellationToken cancellation = default) =>
        ReadDurably<FloodDelivery<FloodMessage>>(
            name, topic: null, types: null, FloodDelivery<FloodMessage>.DeliverAsync, options, cancellation);

    /// <summary>Starts a durable subscription that calls a handler with each decoded message.</summary>
    internal Task<IAsyncDisposable> ListenDurably<T>(
        string name, string? topic, IMessageTypeFilter? types, Func<FloodMessage, T> decode, Func<T, Task> onMessage,
        SubscriberOptions? options)
    {
        ArgumentNullException.ThrowIfNull(onMessage);
        options ??= new SubscriberOptions();
        var invoker = new HandlerInvoker(this, (message, _, _) => onMessage(decode(message)), onMessage);
        var sink = new DurableHandlerSink(invoker, options) { TypeFilter = types };
        return AddListener(sink, new(topic, options.Replay, CheckName(name)));
    }

    /// <summary>
    /// Starts a durable subscription that awaits an actor's reply to each decoded message. The actor also receives the
    /// events, unless the options have a callback for them.
    /// </summary>
    internal Task<IAsyncDisposable> AskDurably<T>(
        string name, string? topic, IMessageTypeFilter? types, Func<FloodMessage, T> decode, IActorRef subscriber,
        SubscriberOptions options)
        where T : class
    {
        RequireLocal(subscriber);
        ArgumentNullException.ThrowIfNull(options);
        options = options with { OnEvent = options.OnEvent ?? (@event => subscriber.Tell(@event, ActorRefs.NoSender)) };
        var invoker = new HandlerInvoker(
            this,
            (message, _, token) => AckingActorAdapter.AskAsync(
                subscriber, _ => decode(message), options.AnswerWithin, nameof(options.AnswerWithin), token),
            subscriber);
        var sink = new DurableHandlerSink(invoker, options) { TypeFilter = types, MessageType = typeof(T) };
        return AddListener(sink, new(topic, options.Replay, CheckName(name)));
    }

    /// <summary>Enumerates a durable subscription whose handler passes each message to the caller's loop.</summary>
    internal IAsyncEnumerable<T> ReadDurably<T>(
        string name, string? topic, IMessageTypeFilter? types, Func<AckOnNextEnumerator<T>, FloodMessage, Task> deliver,
        SubscriberOptions options, CancellationToken cancellation) =>
        Enumerate<T>(new(topic, options is { Replay: true }, name), () =>
        {
            ArgumentNullException.ThrowIfNull(options);
            CheckName(name);
            var loop = new AckOnNextEnumerator<T>();
            var invoker = new HandlerInvoker(this, (message, _, _) => deliver(loop, message), loop);
            var sink = new DurableHandlerSink(invoker, options) { TypeFilter = types };
            return (sink, loop.ReadAsync(Released, CancellationToken.None));
        }, cancellation);
}

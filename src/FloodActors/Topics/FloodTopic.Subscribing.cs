using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors;

/// <content>Subscriptions and replicated maps.</content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// Calls a handler for each of the topic's messages, including those published on this node. The handler is called
    /// for one message at a time, in order. If it throws, the exception is logged and delivery continues with the next
    /// message; with <see cref="SubscriptionOptions.DurableName"/>, the message is retried instead.
    /// </summary>
    /// <remarks>
    /// The topic's name may be a pattern of dot-separated words: <c>*</c> matches one word, and a final <c>&gt;</c>
    /// matches one or more words.
    /// </remarks>
    /// <param name="handler">The message handler.</param>
    /// <param name="options">The subscription options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the start of the subscription. It has no effect afterwards.</param>
    /// <returns>The active subscription. Dispose it to stop delivery.</returns>
    /// <exception cref="InvalidOperationException">
    /// The subscription is durable, and the node has no store or the name is in use on this node.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The node has ended.</exception>
    public Task<FloodSubscription> SubscribeAsync(
        Func<MessageContext<T>, Task> handler, SubscriptionOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        var filter = FilterOf(options ?? new SubscriptionOptions(), actor: null);
        var invoker = InvokerOf(handler, source: handler, filter.Options.HandlerTimeout);
        return StartAsync(SinkOf(invoker, filter), invoker, cancellation);
    }

    /// <summary>
    /// Sends the topic's messages to an actor as <see cref="TopicMessage{T}"/> until the actor stops or the
    /// subscription is disposed. The actor receives the next batch only after processing the previous one.
    /// <para>
    /// The only events that the actor receives are <see cref="SubscriberLagged"/>, <see cref="MessagesMissed"/>,
    /// <see cref="ValuesSpared"/> and <see cref="MessageUndecodable"/>.
    /// </para>
    /// </summary>
    /// <remarks>
    /// This overload treats <c>*</c> and <c>&gt;</c> in the topic's name literally, and logs a warning. To subscribe
    /// to a pattern, pass <see cref="SubscriptionOptions"/>.
    /// </remarks>
    /// <param name="subscriber">An actor of this system.</param>
    /// <param name="replay">
    /// Whether to first deliver the topic's recent messages in memory and the latest value of each key.
    /// </param>
    /// <exception cref="ArgumentException">The actor is in another system.</exception>
    public Task<IAsyncDisposable> SubscribeAsync(IActorRef subscriber, bool replay = false) =>
        Flood.AddListenerAndAwaitReplayAsync(SinkOf(subscriber), Flood.Describe(subscriber, replay, Name));

    /// <summary>
    /// Sends the topic's messages to an actor until the actor stops or the subscription is disposed. The actor receives
    /// each message as a <see cref="TopicMessage{T}"/> and does not reply.
    /// <para>
    /// With <see cref="SubscriptionOptions.DurableName"/>, the actor receives one <see cref="MessageContext{T}"/> at a
    /// time and must reply, as in a consumer group: <see cref="Status.Failure"/> reports a failure, and any other reply
    /// acknowledges the message.
    /// </para>
    /// </summary>
    /// <inheritdoc cref="SubscribeAsync(Func{MessageContext{T}, Task}, SubscriptionOptions?, CancellationToken)"/>
    /// <param name="subscriber">
    /// An actor of this system. It also receives the loss and decoding events for which the options have no callback.
    /// </param>
    /// <param name="options">
    /// The subscription options. Write <c>new SubscriptionOptions</c>, because <c>new()</c> selects the overload with a
    /// <see cref="bool"/>.
    /// </param>
    /// <param name="cancellation">Cancels the start of the subscription. It has no effect afterwards.</param>
    [OverloadResolutionPriority(-1)] // SubscribeAsync(actor, default) keeps binding to the earlier overload
    public Task<FloodSubscription> SubscribeAsync(
        IActorRef subscriber, SubscriptionOptions options, CancellationToken cancellation = default)
    {
        Flood.RequireLocal(subscriber);
        ArgumentNullException.ThrowIfNull(options);
        var filter = FilterOf(options, subscriber);
        if (options.DurableName is null)
            return StartAsync(SinkOf(subscriber, filter), invoker: null, cancellation);
        ShardDropDetector.WarnOfDefaultTimeout(Flood.Log, subscriber, options.HandlerTimeout?.TotalMilliseconds);
        // The adapter applies the timeout, which starts when the actor begins to process the message.
        var invoker = InvokerOf(AskAsync, source: subscriber, timeout: null);
        return StartAsync(SinkOf(invoker, filter), invoker, cancellation);

        Task AskAsync(MessageContext<T> context) => AckingActorAdapter.AskAsync(
            subscriber, token => context with { Cancellation = token },
            options.HandlerTimeout ?? Timeout.InfiniteTimeSpan, context.Cancellation);
    }

    /// <summary>
    /// Enumerates the topic's messages that arrive after this call. A reader that falls too far behind misses messages.
    /// After a restart, the enumeration resumes like a subscription with <see cref="StartPosition.Now"/>. A message
    /// counts as handled when the loop requests the next one.
    /// </summary>
    /// <param name="replay">
    /// Whether to first deliver the topic's recent messages in memory and the latest value of each key.
    /// </param>
    /// <param name="onEvent">
    /// Called with <see cref="SubscriberLagged"/>, <see cref="MessagesMissed"/>, <see cref="ValuesSpared"/> and
    /// <see cref="MessageUndecodable"/>; it must not block.
    /// </param>
    /// <param name="cancellation">Ends the enumeration.</param>
    public IAsyncEnumerable<TopicMessage<T>> MessagesAsync(
        bool replay = false, Action<FloodEvent>? onEvent = null,
        CancellationToken cancellation = default) =>
        Flood.ReadChannel(
            new(Name, replay) { Identity = SubscriberIdentity.Enumeration, Resumes = true, LogsLoss = onEvent is null },
            _reader.Read, _reader, onEvent, drops: false, cancellation);

    /// <summary>
    /// Enumerates the topic's messages from a start position. With <see cref="StartPosition.Live"/>, the enumeration
    /// neither resumes after a restart nor gets a notice about the downtime, which suits one loop for each client.
    /// </summary>
    /// <param name="start">Where the enumeration starts.</param>
    /// <param name="onEvent">Called with the loss, conflation and decoding events; it must not block.</param>
    /// <param name="cancellation">Ends the enumeration.</param>
    [OverloadResolutionPriority(-1)] // MessagesAsync(default, onEvent) keeps binding to the earlier overload
    public IAsyncEnumerable<TopicMessage<T>> MessagesAsync(
        StartPosition start, Action<FloodEvent>? onEvent = null, CancellationToken cancellation = default)
    {
        if (!Enum.IsDefined(start)) throw new ArgumentOutOfRangeException(nameof(start));
        if (start != StartPosition.Live) return MessagesAsync(start == StartPosition.Oldest, onEvent, cancellation);
        return Flood.ReadChannel(
            new(Name) { IsLive = true, LogsLoss = onEvent is null }, _reader.Read, _reader, onEvent, drops: false,
            cancellation);
    }

    /// <summary>
    /// Opens the topic's keyed values as a replicated map. The call waits for the initial sync
    /// (<see cref="Flood.WhenCaughtUpAsync"/>), so the map is complete when it is returned.
    /// </summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The map. Dispose it to stop the updates.</returns>
    /// <exception cref="InvalidOperationException">The topic's name contains a wildcard.</exception>
    /// <exception cref="ObjectDisposedException">
    /// The node has ended, or began to leave before its initial sync was complete.
    /// </exception>
    public Task<FloodMap<T>> MapAsync(CancellationToken cancellation = default)
    {
        ThrowIfPattern("open a map on");
        return OpenMapAsync(new ReplicatedMapUpdater<T>(Flood, Name, MapReader), cancellation);
    }

    /// <summary>
    /// Subscribes library code, which keeps no position across restarts. The task does not wait for the replay.
    /// </summary>
    /// <param name="onMessage">Called for each message and tombstone, in order.</param>
    /// <param name="onEvent">Called with the loss, conflation and decoding events.</param>
    /// <param name="replay">Whether to first deliver the recent messages and the latest value of each key.</param>
    internal Task<IAsyncDisposable> ObserveAsync(
        Action<TopicMessage<T>> onMessage, Action<FloodEvent>? onEvent = null, bool replay = false)
    {
        var invoker = new HandlerInvoker(Flood, Handle, onMessage);
        var sink = new HandlerSink(invoker, onEvent, isSynchronous: true) { TypeFilter = _reader };
        return Flood.AddListener(sink, new(Name, replay) { IsObserver = true });

        Task Handle(FloodMessage message, int attempt, CancellationToken cancellation)
        {
            onMessage(_reader.Read(message));
            return Task.CompletedTask;
        }
    }

    private SubscriptionFilter FilterOf(SubscriptionOptions options, IActorRef? actor)
    {
        if (options.DurableName is { } name) Flood.CheckName(name);
        else if (options.HasRetrySettings)
            throw new ArgumentException(
                "MaxAttempts, Backoff and RetryDeadLettersAfterSuccess apply only to durable subscriptions: set "
                    + "DurableName, or remove them.",
                nameof(options));
        if (options is { DurableName: not null, Start: StartPosition.Live })
            throw new ArgumentException(
                "StartPosition.Live would make a durable subscription skip its backlog after a restart: use Now.",
                nameof(options));
        return new SubscriptionFilter(Flood, Name, options, actor);
    }

    private HandlerInvoker InvokerOf(Func<MessageContext<T>, Task> handler, object source, TimeSpan? timeout)
    {
        return new HandlerInvoker(Flood, HandleAsync, source) { Timeout = timeout };

        Task HandleAsync(FloodMessage message, int attempt, CancellationToken token) => handler(
            new MessageContext<T>(_reader.Decode(message), message) { Attempt = attempt, Cancellation = token });
    }

    private SubscriberDeliverySink SinkOf(HandlerInvoker invoker, SubscriptionFilter filter) =>
        filter.Options.DurableName is null
            ? new HandlerSink(invoker, filter.OnEvent) { Filter = filter, TypeFilter = _reader }
            : new DurableHandlerSink(invoker, filter) { TypeFilter = _reader, MessageType = typeof(MessageContext<T>) };

    private ActorSink SinkOf(IActorRef actor, SubscriptionFilter? filter = null) => new(actor, _strictReader.Read)
    {
        Filter = filter, TypeFilter = _strictReader, MessageType = typeof(TopicMessage<T>),
    };

    private async Task<FloodSubscription> StartAsync(
        SubscriberDeliverySink sink, HandlerInvoker? invoker, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        // Create the reader now, so that the first messages do not wait for reflection.
        _ = (Codec as JsonCodec<T>)?.Reader;
        var options = sink.Filter!.Options;
        var identity = sink.Watched is { } actor
            ? Flood.IdentityOf(actor) : options.HandlerClass?.ToString() ?? SubscriberIdentity.Lambda;
        var description = new SubscriptionDescription(
            _isPattern ? null : Name, Replay: options.Start == StartPosition.Oldest, options.DurableName)
        {
            Pattern = sink.Filter.Pattern, IsRegistered = options.HandlerClass is not null,
            Identity = options.Resumes ? identity : null, Resumes = options.Resumes,
        };
        var listener = await Flood.AddListener(sink, description).ConfigureAwait(false);
        if (_isPattern && options.DurableName is { } name) WarnIfNotStored(name);
        var subscription = new FloodSubscription(Flood, Name, listener, sink, invoker);
        if (!cancellation.IsCancellationRequested) return subscription;
        await subscription.StopAsync(cancellation).ConfigureAwait(false);
        throw new OperationCanceledException(cancellation);
    }

    /// <summary>
    /// Warns if a durable wildcard subscription covers a topic that is not stored. The node refuses such a topic when
    /// it is named exactly, but a pattern can still resume its other topics.
    /// </summary>
    private void WarnIfNotStored(string durableName)
    {
        if (UnstoredTopicFinder.WhyNotStored(Name, Flood.Settings) is not { } reason) return;
        Flood.Log.Warning(
            "The durable subscription '{Name}' to '{Topic}' cannot resume all of its topics after a restart: {Reason}",
            durableName, Name, reason);
    }

    private void ThrowIfPattern(string action)
    {
        if (_isPattern)
            throw new InvalidOperationException(
                $"Cannot {action} '{Name}', because the name contains a wildcard. Name a single topic; wildcards apply "
                + "only to SubscribeAsync.");
    }
}

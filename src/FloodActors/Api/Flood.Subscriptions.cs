using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors;

/// <content>Subscriptions to all topics, and the path that starts every subscription.</content>
public sealed partial class Flood
{
    /// <summary>Fires when the node's host begins to stop.</summary>
    internal CancellationToken HostStopping { get; set; }

    /// <inheritdoc cref="FloodFacadeState.LinkObserver"/>
    internal void ObserveLinks(Action observer) => _shared.LinkObserver += observer;

    /// <summary>
    /// Subscribes an actor to every <see cref="FloodEvent"/> until the actor stops or the subscription is disposed.
    /// <para>
    /// The actor receives the next batch only after processing the previous batch, so its mailbox stays small. An actor
    /// that falls too far behind receives <see cref="SubscriberLagged"/>.
    /// </para>
    /// <para>
    /// The subscription and its backlog survive a restart of the actor. Subscribing again with
    /// <paramref name="replay"/> starts over.
    /// </para>
    /// </summary>
    /// <param name="subscriber">An actor of this system.</param>
    /// <param name="replay">
    /// Whether to first deliver the recent messages in memory. The task then completes after they have been delivered.
    /// If the actor subscribes itself, the task does not wait for them.
    /// </param>
    /// <param name="drops">Whether to also report messages that are evicted from memory.</param>
    /// <exception cref="ArgumentException">
    /// The actor is in another system. Subscribe a local actor that forwards.
    /// </exception>
    public Task<IAsyncDisposable> SubscribeAsync(IActorRef subscriber, bool replay = false, bool drops = true) =>
        AddListenerAndAwaitReplayAsync(new ActorSink(subscriber) { WantsDrops = drops }, Describe(subscriber, replay));

    /// <summary>
    /// Enumerates every subsequent <see cref="FloodEvent"/>. A reader that falls too far behind receives
    /// <see cref="SubscriberLagged"/>.
    /// </summary>
    /// <param name="replay">Whether to first deliver the recent messages in memory.</param>
    /// <param name="drops">Whether to also report messages that are evicted from memory.</param>
    /// <param name="cancellation">Ends the enumeration.</param>
    public IAsyncEnumerable<FloodEvent> EventsAsync(
        bool replay = false, bool drops = false, CancellationToken cancellation = default) =>
        ReadChannel<FloodEvent>(
            new(Topic: null, replay) { Identity = SubscriberIdentity.Enumeration }, decode: null, types: null,
            onEvent: null, drops, cancellation);

    /// <summary>Enumerates the recent and subsequent events for a client that keeps its own position.</summary>
    internal IAsyncEnumerable<FloodEvent> ObserveEventsAsync(CancellationToken cancellation) =>
        ReadChannel<FloodEvent>(
            new(Replay: true) { IsObserver = true }, decode: null, types: null, onEvent: null, drops: false,
            cancellation);

    /// <summary>Returns the log position from which a replay has every message.</summary>
    internal Task<long> ReplayStartAsync() => Invoke(node => node.State.Log.DataStart);

    /// <summary>
    /// Calls <see cref="FloodSubscription.DrainAsync"/> on every subscription that has a handler function. A host calls
    /// this at shutdown, before the node leaves.
    /// </summary>
    /// <inheritdoc cref="FloodSubscription.DrainAsync" path="/param"/>
    internal Task DrainSubscriptionsAsync(CancellationToken deadline) =>
        Task.WhenAll(HandlerSubscriptions.Keys.Select(subscription => subscription.DrainAsync(deadline)));

    internal ConcurrentDictionary<FloodSubscription, object?> HandlerSubscriptions => _shared.HandlerSubscriptions;

    /// <summary>
    /// Returns an enumerable that subscribes a new <see cref="ChannelSink{T}"/> for each enumeration. The first
    /// enumeration starts at the current end of the log.
    /// </summary>
    internal IAsyncEnumerable<T> ReadChannel<T>(
        SubscriptionDescription description, Func<FloodMessage, T>? decode, IMessageTypeFilter? types,
        Action<FloodEvent>? onEvent, bool drops, CancellationToken cancellation)
    {
        return new SubscriptionEnumerable<T>(
            start => ReadAsync(start, cancellation), CreateStartPoint(), Settings.OnLag == LagPolicy.Wait);

        async IAsyncEnumerable<T> ReadAsync(
            SubscriptionStartPoint? start, [EnumeratorCancellation] CancellationToken token)
        {
            var sink = new ChannelSink<T>(Settings.ListenerBatch, decode, onEvent)
            {
                WantsDrops = drops, TypeFilter = types,
            };
            await using var subscription =
                await AddListener(sink, description with { RequestedAt = start }).ConfigureAwait(false);
            await foreach (var item in sink.ReadAsync(token).ConfigureAwait(false)) yield return item;
        }
    }

    /// <summary>Returns a valid name of a durable subscription or a consumer group, and throws otherwise.</summary>
    internal static string CheckName(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name.Length > 256 || name.Any(char.IsControl))
            throw new ArgumentException("A subscriber's name has at most 256 printable characters.", nameof(name));
        return name;
    }

    internal static IActorRef RequireLocal(IActorRef subscriber)
    {
        LocalActorGuard.ThrowIfRemote(subscriber, "subscribe a local actor that forwards to it");
        return subscriber;
    }

    /// <summary>Describes an actor's subscription to a topic, or to all topics.</summary>
    internal static SubscriptionDescription Describe(IActorRef actor, bool replay, string? topic = null) =>
        new(topic, replay) { Identity = IdentityOf(actor), Resumes = topic is not null };

    /// <summary>Names that Akka generates begin with '$', and can belong to another actor in the next run.</summary>
    internal static string IdentityOf(IActorRef actor) => actor.Path.Elements.Any(name => name.StartsWith('$'))
        ? $"{SubscriberIdentity.UnnamedActor}:{new SubscriberMailbox(actor).ActorType}"
        : actor.Path.ToStringWithoutAddress();

    internal async Task<IAsyncDisposable> AddListener(SubscriberDeliverySink sink, SubscriptionDescription description)
    {
        var (topic, pattern) = (description.Topic, description.Pattern);
        // Reserved topics keep no position and log no loss, because the library recovers their state itself.
        var isReserved = description.Subject.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal);
        sink.Description = isReserved ? description with { Identity = null, LogsLoss = false } : description;
        if (!description.IsObserver) WarnIfPattern(topic);
        if (!description.IsObserver && TopicPattern.HasForeignWildcard(pattern ?? topic))
            Log.Warning(
                "The subscription to '{Topic}' takes a '*', '>', '#' or '+' in that name literally. A wildcard must be "
                    + "a whole dot-separated word: 'orders.*' matches one word, and a final '>', as in 'orders.>', "
                    + "matches one or more",
                pattern ?? topic);
        SubscribeResult result;
        do result = await Ask<SubscribeResult>(to => new FloodCommand.AddSubscription(sink, to)).ConfigureAwait(false);
        while (result.Holder is { } holder && await ActorStopDetector.IsStoppingAsync(holder).ConfigureAwait(false));
        if (result.Rejection is { } why) throw new InvalidOperationException(why);
        if (sink.IsListed) UnrelatedTypesWarning.Check(this, description.Subject, sink.TypeFilter);
        return new SubscriptionDisposer(this, result.Sink, sink);
    }

    /// <summary>
    /// Starts a subscription. With a replay, the task completes only when the recent messages in
    /// memory have been delivered to the subscriber, or the node has stopped.
    /// </summary>
    internal async Task<IAsyncDisposable> AddListenerAndAwaitReplayAsync(
        SubscriberDeliverySink sink, SubscriptionDescription description)
    {
        // Do not wait for the replay of earlier messages if an actor is subscribing itself. That actor could not
        // process those messages while it waits, so it would deadlock.
        var mayWait = sink.Watched is not { } subscriber || !subscriber.Equals(AppendCallerClassifier.Actor);
        var subscription = await AddListener(sink, description).ConfigureAwait(false);
        if (description.Replay && mayWait) await Task.WhenAny(sink.Replayed, _terminated).ConfigureAwait(false);
        return subscription;
    }

    private sealed class SubscriptionDisposer(Flood flood, SubscriberDeliverySink sink, SubscriberDeliverySink own)
        : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            if (!ReferenceEquals(sink.Owner, own)) return;
            var closed = sink.Close();
            var isStopping = flood.HostStopping.IsCancellationRequested;
            // Wait for the message in progress, so that the committed offset or the recorded position includes it.
            if (sink.Name is not null || isStopping) await closed.ConfigureAwait(false);
            // Announce the shutdown here too, because the application's callbacks on the stopping token can run first.
            if (isStopping) flood.BeginShutdown(hasStartFailed: false);
            flood.Actor.Tell(new FloodCommand.RemoveSubscription(sink), ActorRefs.NoSender);
            await closed.ConfigureAwait(false);
        }
    }
}

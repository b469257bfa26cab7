using Akka.Actor;
using FloodActors.Groups;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>Consumer groups and singleton tasks.</summary>
public static class FloodGroupExtensions
{
    private const int MaxGroupNameLength = 100;

    /// <summary>
    /// Joins a consumer group: each message of the topic is handled by one member of the group. When a member dies,
    /// leaves or joins, the others rebalance, without a broker.
    /// </summary>
    /// <remarks>
    /// Delivery is at least once. A message is repeated only if its member failed before it could report the
    /// completion, so the handler must be idempotent. A handler that throws is retried with backoff, and its message is
    /// dead-lettered after <see cref="ConsumerOptions{T}.MaxAttempts"/>. The handler can also throw
    /// <see cref="RetryAfterException"/> or <see cref="DeadLetterException"/>.
    /// </remarks>
    /// <param name="topic">The topic. Its flood needs a store.</param>
    /// <param name="group">The name of the group: 1 to 100 characters. Each group receives every message.</param>
    /// <param name="handler">Handles one message. The message is finished when the task completes.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the wait to join. It has no effect afterwards.</param>
    /// <returns>
    /// The member, once its node has caught up with its peers, or has reached none of them for 30 seconds and need not
    /// wait for a newer store.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The flood has no store, or this node already has a member of the group.
    /// </exception>
    public static async Task<GroupConsumer> ConsumeAsync<T>(
        this FloodTopic<T> topic, string group, Func<MessageContext<T>, Task> handler,
        ConsumerOptions<T>? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(handler);
        options ??= new ConsumerOptions<T>();
        return await JoinAsync(topic, group, options.ToHandler(topic, handler), options, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Joins a consumer group with an actor. The actor receives a <see cref="MessageContext{T}"/> and replies to its
    /// sender: with <see cref="Status.Failure"/> if it has failed, and otherwise with any message. The member leaves
    /// the group when the actor stops.
    /// </summary>
    /// <inheritdoc cref="ConsumeAsync{T}(FloodTopic{T}, string, Func{MessageContext{T}, Task},
    /// ConsumerOptions{T}?, CancellationToken)"/>
    /// <param name="topic">The topic. Its flood needs a store.</param>
    /// <param name="group">The name of the group: 1 to 100 characters. Each group receives every message.</param>
    /// <param name="actor">A local actor or router.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the wait to join. It has no effect afterwards.</param>
    public static async Task<GroupConsumer> ConsumeAsync<T>(
        this FloodTopic<T> topic, string group, IActorRef actor, ConsumerOptions<T>? options = null,
        CancellationToken cancellation = default)
    {
        options ??= new ConsumerOptions<T>();
        ThrowIfPattern(topic);
        LocalActorGuard.ThrowIfRemote(actor, "join the group on its own node");
        var definition = Define(topic.Flood, topic.Name, group, options.OrderingKeyVersion, options.Quorum);
        var policy = options.ToPolicy() with
        {
            CallsQueueInMailbox = true, MayLoseCalls = new SubscriberMailbox(actor).IsShardRegion,
        };
        ShardDropDetector.WarnOfDefaultTimeout(topic.Flood.Log, actor, policy.HandlerTimeoutMs);
        var handler = new ActorHandler<T>(topic, options.OrderingKey, options.StartFrom, actor, policy);
        return new GroupConsumer(
            await GroupRunner.StartAsync(topic.Flood, definition, policy, handler, cancellation).ConfigureAwait(false));
    }

    /// <summary>
    /// Runs a task, such as a poller or a nightly job, on one of the nodes that make this call with the same name. The
    /// task moves to another node when its node dies, leaves or is cut off, or when it keeps failing there.
    /// </summary>
    /// <remarks>
    /// During a network partition each side runs the task, unless <see cref="SingletonOptions.Quorum"/> is set. No lock
    /// can stop a paused process from resuming, so guard external writes with
    /// <see cref="SingletonContext.FencingToken"/>.
    /// </remarks>
    /// <param name="flood">A flood with a store.</param>
    /// <param name="name">The name of the task: 1 to 100 characters.</param>
    /// <param name="run">
    /// One round of the task: it waits until there is something to do, and does it. The next round starts 100 ms after
    /// a round has completed, or with backoff after one has failed.
    /// </param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the wait to join. It has no effect afterwards.</param>
    /// <returns>
    /// A handle to this node's participation in the task, once the node has caught up with its peers, or has reached
    /// none of them for 30 seconds and need not wait for a newer store. Keep the handle until the application stops,
    /// because its disposal stops the task.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The flood has no store, or this node already runs the task.
    /// </exception>
    public static async Task<SingletonTask> RunSingletonAsync(
        this Flood flood, string name, Func<SingletonContext, Task> run, SingletonOptions? options = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentNullException.ThrowIfNull(run);
        options ??= new SingletonOptions();
        SingletonTask? task = null;
        var handler = new SingletonHandler(RunRoundAsync, options.HandlerClass ?? NameConflictDetector.ClassOf(run));
        var runner = await GroupRunner.StartAsync(
            flood, Define(flood, null, name, "", options.Quorum), new DeliveryPolicy { Backoff = options.Backoff },
            handler, cancellation).ConfigureAwait(false);
        return task = new SingletonTask(runner);

        Task RunRoundAsync(SingletonContext context)
        {
            task?.OnRoundStarted();
            return run(context);
        }
    }

    /// <summary>
    /// Returns the status of every consumer group and singleton task in the flood. For a group without a member on this
    /// node, the status comes from the members' checkpoints, and can be a few seconds old.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task<IReadOnlyList<GroupStatus>> GetGroupsAsync(
        this Flood flood, CancellationToken cancellation = default)
    {
        var groups = flood.GetLocalGroups().ToList();
        var local = groups.Select(group => GroupDefinition.IdOf(group.Topic, group.Name)).ToHashSet();
        foreach (var state in await NonMemberGroupSnapshot.LoadAsync(flood, null).WaitAsync(cancellation)
            .ConfigureAwait(false))
        {
            if (local.Contains(state.Id)) continue;
            var presence = await flood.Services.PresenceAsync().WaitAsync(cancellation).ConfigureAwait(false);
            groups.Add(await state.ToStatusAsync(flood, presence.Present, cancellation).ConfigureAwait(false));
        }
        return [.. groups.OrderBy(group => group.Topic, StringComparer.Ordinal)
            .ThenBy(group => group.Name, StringComparer.Ordinal)];
    }

    /// <summary>Returns the status of the members on this node without waiting. Health checks use it.</summary>
    /// <param name="flood">The flood.</param>
    internal static IReadOnlyList<GroupStatus> GetLocalGroups(this Flood flood) =>
        [.. flood.Services.Members.All.Select(runner => runner.Status)];

    /// <summary>Returns the dead-letter queue of a consumer group. This node need not have a member.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="topic">The topic that the group consumes.</param>
    /// <param name="group">The name of the group.</param>
    public static IDeadLetterQueue GroupDeadLetters(this Flood flood, string topic, string group)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        return new GroupDeadLetterQueue(flood, topic, group);
    }

    /// <summary>Joins a group with a handler for one or several of the topic's types.</summary>
    internal static async Task<GroupConsumer> JoinAsync<T>(
        FloodTopic<T> topic, string group, GroupHandler handler, ConsumerOptions<T> options,
        CancellationToken cancellation)
    {
        ThrowIfPattern(topic);
        var definition = Define(topic.Flood, topic.Name, group, options.OrderingKeyVersion, options.Quorum);
        var policy = handler.Extend(options.ToPolicy());
        return new GroupConsumer(
            await GroupRunner.StartAsync(topic.Flood, definition, policy, handler, cancellation).ConfigureAwait(false));
    }

    private static void ThrowIfPattern<T>(FloodTopic<T> topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        if (TopicPattern.HasWildcard(topic.Name))
            throw new InvalidOperationException(
                $"A group cannot consume '{topic.Name}', because the name contains a wildcard. Name a single topic; "
                + "wildcards apply only to SubscribeAsync.");
    }

    private static GroupDefinition Define(
        Flood flood, string? topic, string name, string keyVersion, IReadOnlyCollection<string> voters)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name.Length > MaxGroupNameLength || name.Any(char.IsControl))
            throw new ArgumentException(
                $"The name must have at most {MaxGroupNameLength} printable characters.", nameof(name));
        var settings = flood.Settings;
        var what = topic is null ? $"The singleton task '{name}'" : $"The consumer group '{name}'";
        flood.ThrowIfNoStore(what);
        if (topic is not null && settings.WhyNotStored(topic) is { } reason)
            throw new InvalidOperationException($"{what} needs a stored topic: {reason}.");
        return new GroupDefinition(topic, name, keyVersion, voters);
    }
}

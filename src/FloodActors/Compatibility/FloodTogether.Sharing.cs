using System.ComponentModel;
using Akka.Actor;
using FloodActors.Groups;

namespace FloodActors;

/// <content>
/// The legacy entry points of consumer groups and singleton tasks, which keep their original defaults.
/// </content>
public static partial class FloodTogether
{
    /// <summary>
    /// Joins a consumer group. This is the earlier form of <c>ConsumeAsync</c>, and members of both forms can share a
    /// group. By default it retries for ever, and has no handler time-out.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="name">The name of the group: 1 to 100 characters.</param>
    /// <param name="handler">Handles one message. The message is finished when the task completes.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <returns>
    /// A <see cref="GroupConsumer"/>, once the member has joined. Disposing of it waits for the running handlers, and
    /// fires their cancellation tokens after 30 seconds.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The flood has no store, or this node already has a member of the group.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<IAsyncDisposable> ShareAsync<T>(
        this FloodTopic<T> topic, string name, Func<SharedMessage<T>, Task> handler, ShareOptions<T>? options = null)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(handler);
        options ??= new ShareOptions<T>();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.AtATime, 1, nameof(options));
        var runner = await GroupRunner.StartAsync(
            topic.Flood, Define(topic.Flood, topic.Name, name, options.Rule, options.Quorum), options.ToPolicy(),
            new FunctionHandler<T>(topic, options.By, options.From, context => handler(SharedMessage<T>.Of(context)))
            {
                Source = handler,
            },
            CancellationToken.None).ConfigureAwait(false);
        return new GroupConsumer(runner, abandonsOnDispose: false);
    }

    /// <summary>
    /// Joins a consumer group with an actor. This is the earlier form of <c>ConsumeAsync</c>. The actor receives a
    /// <see cref="SharedMessage{T}"/> and replies: with <see cref="Status.Failure"/> if it has failed, and otherwise
    /// with any message. The member leaves the group when the actor stops.
    /// </summary>
    /// <inheritdoc cref="ShareAsync{T}(FloodTopic{T}, string, Func{SharedMessage{T}, Task}, ShareOptions{T}?)"/>
    /// <param name="topic">The topic.</param>
    /// <param name="name">The name of the group: 1 to 100 characters.</param>
    /// <param name="actor">A local actor or router.</param>
    /// <param name="options">The options; null for the defaults.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<IAsyncDisposable> ShareAsync<T>(
        this FloodTopic<T> topic, string name, IActorRef actor, ShareOptions<T>? options = null) =>
        topic.ShareAsync(name, actor, options, CancellationToken.None);

    /// <inheritdoc cref="ShareAsync{T}(FloodTopic{T}, string, IActorRef, ShareOptions{T}?)"/>
    /// <param name="topic">The topic.</param>
    /// <param name="name">The name of the group: 1 to 100 characters.</param>
    /// <param name="actor">A local actor or router.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the wait to join.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<IAsyncDisposable> ShareAsync<T>(
        this FloodTopic<T> topic, string name, IActorRef actor, ShareOptions<T>? options,
        CancellationToken cancellation)
    {
        options ??= new ShareOptions<T>();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.AtATime, 1, nameof(options));
        var consumer = new ConsumerOptions<T>
        {
            OrderingKey = options.By, OrderingKeyVersion = options.Rule, Quorum = options.Quorum,
            StartFrom = options.From,
        };
        var policy =
            options.ToPolicy() with { HandlerTimeoutMs = (long)Math.Ceiling(options.AnswerWithin.TotalMilliseconds) };
        var runner = await StartActorAsync(topic, name, actor, consumer, policy, SharedMessage<T>.Of, cancellation)
            .ConfigureAwait(false);
        return new GroupConsumer(runner, abandonsOnDispose: false);
    }

    /// <summary>Runs a singleton task. This is the earlier form of <see cref="RunSingletonAsync"/>.</summary>
    /// <param name="flood">A flood with a store.</param>
    /// <param name="name">The name of the task: 1 to 100 characters.</param>
    /// <param name="run">One round of the task.</param>
    /// <param name="quorum">See <see cref="SingletonOptions.Quorum"/>; null for none.</param>
    /// <returns>
    /// A <see cref="SingletonTask"/>, once the node has joined. Disposing of it cancels the round, and waits for its
    /// end.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The flood has no store, or this node already runs the task.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<IAsyncDisposable> RunOnOneAsync(
        this Flood flood, string name, Func<OneRun, Task> run, IReadOnlyCollection<string>? quorum = null)
    {
        ArgumentNullException.ThrowIfNull(run);
        return await StartSingletonAsync(
            flood, name, context => run(new OneRun(context.FencingToken, context.Cancellation)),
            new SingletonOptions { Quorum = quorum ?? [], HandlerClass = NameConflictDetector.ClassOf(run) },
            abandonsOnDispose: false, CancellationToken.None).ConfigureAwait(false);
    }
}

using Akka.Event;
using FloodActors.Groups;

namespace FloodActors;

/// <summary>
/// A handle to this node's participation in a singleton task, which runs on one participating node at a time. Stop it
/// before the node leaves the flood.
/// </summary>
public sealed class SingletonTask : IAsyncDisposable
{
    /// <summary>
    /// A disposal this soon after joining, and before any round, causes a warning. A later one is normal, because
    /// another node may have run the task.
    /// </summary>
    private const int ImmediateDisposalMs = 1000;

    private readonly long _joinedAtMs = Environment.TickCount64;
    private readonly GroupRunner _runner;
    private volatile bool _hasRunOrStopped;

    internal SingletonTask(GroupRunner runner) => _runner = runner;

    /// <summary>The task's status. The member with a partition is the one that runs the task.</summary>
    public GroupStatus Status => _runner.Status;

    /// <summary>
    /// Cancels the running round, and lets another node take over when the round has ended. If called from the round
    /// itself, the method starts stopping and returns without waiting.
    /// </summary>
    /// <param name="deadline">
    /// When it fires, another node takes over even if the round ignores its cancellation.
    /// </param>
    public Task StopAsync(CancellationToken deadline)
    {
        _hasRunOrStopped = true;
        return _runner.StopAsync(deadline);
    }

    /// <summary>Calls <see cref="StopAsync"/> with a deadline of 30 seconds.</summary>
    public ValueTask DisposeAsync()
    {
        if (!_hasRunOrStopped && Environment.TickCount64 - _joinedAtMs < ImmediateDisposalMs
            && _runner.Flood is { HostStopping.IsCancellationRequested: false, Completion.IsCompleted: false } flood)
            flood.Log.Warning(
                "The singleton task '{Name}' was disposed of right after this node had joined it, so this node will "
                    + "not run it. RunSingletonAsync returns without waiting for the task. Keep its result until the "
                    + "application stops, or register a class with AddFloodSingleton",
                _runner.Definition.Name);
        _hasRunOrStopped = true;
        return _runner.StopForDisposalAsync();
    }

    internal void OnRoundStarted() => _hasRunOrStopped = true;
}

/// <summary>The context of one invocation (round) of a singleton task's function.</summary>
/// <param name="FencingToken">
/// Rises whenever another node takes over. A database that remembers the highest token can reject the writes of a node
/// that was paused or cut off.
/// </param>
/// <param name="Cancellation">Fires when another node may take over, this node leaves, or the task is paused.</param>
public sealed record SingletonContext(long FencingToken, CancellationToken Cancellation);

/// <summary>The options of a singleton task.</summary>
public sealed record SingletonOptions
{
    /// <inheritdoc cref="ConsumerOptions{T}.Quorum"/>
    public IReadOnlyCollection<string> Quorum
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(value));
    } = [];

    /// <summary>The delays after failed rounds. The default doubles from 100 ms to 30 s.</summary>
    public RetryBackoff Backoff { get; init => field = value ?? throw new ArgumentNullException(nameof(value)); } =
        new(); // not RetryBackoff.Default, because the configuration binder writes into the existing instance

    /// <summary>The application's class that does the task's work, if the task's function only wraps it.</summary>
    internal Type? HandlerClass { get; init; }
}

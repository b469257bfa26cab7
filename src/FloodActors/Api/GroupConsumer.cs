using FloodActors.Groups;

namespace FloodActors;

/// <summary>A handle to this node's membership in a consumer group. Stop it before the node leaves the flood.</summary>
public sealed class GroupConsumer : IAsyncDisposable
{
    private readonly GroupRunner _runner;

    internal GroupConsumer(GroupRunner runner)
    {
        _runner = runner;
        DeadLetters = new GroupDeadLetterQueue(runner.Flood, runner.Definition.Topic!, runner.Definition.Name);
    }

    internal GroupRunner Runner => _runner;

    /// <summary>The group's status, as this member sees it now.</summary>
    public GroupStatus Status => _runner.Status;

    /// <summary>The group's dead-letter queue, which all members share.</summary>
    public IDeadLetterQueue DeadLetters { get; }

    /// <summary>
    /// Leaves the group. The other members take over the waiting messages at once, and this member finishes the
    /// messages that it has in flight. If called from the member's own handler, the method starts leaving and returns
    /// without waiting.
    /// </summary>
    /// <param name="deadline">
    /// When it fires, the running handlers are cancelled, and other members handle their messages again.
    /// </param>
    public Task StopAsync(CancellationToken deadline) => _runner.StopAsync(deadline);

    /// <summary>Calls <see cref="StopAsync"/> with a deadline of 30 seconds.</summary>
    public ValueTask DisposeAsync() => _runner.StopForDisposalAsync();
}

using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The group members of one node, which has at most one member of each group.</summary>
internal sealed class GroupRegistry
{
    /// <summary>
    /// The creation task of each group's member. An entry reserves the group from the start of the
    /// creation. If the creation fails, its entry is removed first and its task is then cancelled.
    /// </summary>
    private readonly ConcurrentDictionary<string, Task<GroupRunner>> _running = new();

    public IEnumerable<GroupRunner> All => _running.Values.Select(IfCreated).OfType<GroupRunner>();

    public GroupRunner? Find(string groupId) => IfCreated(_running.GetValueOrDefault(groupId));

    /// <summary>Whether a member of this node is being created, and will soon ask for the log.</summary>
    public bool IsAnyStarting() => _running.Values.Any(creation => !creation.IsCompleted);

    /// <summary>Completes when the members that this node is creating have been created or have failed.</summary>
    public Task WhenCreatedAsync() => Task.WhenAll(_running.Values.Select(creation => Task.WhenAny(creation)));

    /// <summary>
    /// Describes a group whose member on this node is still starting, has not read the log up to
    /// <paramref name="end"/>, or has work that is due within <paramref name="horizon"/>. Returns null if there is
    /// no such group.
    /// </summary>
    public string? DescribeBusy(long end, TimeSpan horizon)
    {
        foreach (var (group, creation) in _running)
        {
            if (IfCreated(creation) is not { } runner) return $"the group '{group}' is still starting";
            if (!runner.IsIdle(end, horizon)) return $"the group '{group}' has unfinished messages";
        }
        return null;
    }

    /// <inheritdoc cref="GroupRunner.StopAsync"/>
    public Task StopAllAsync(CancellationToken deadline) => Task.WhenAll(All.Select(one => one.StopAsync(deadline)));

    /// <summary>Retries the failed messages of all groups at once.</summary>
    public void SkipBackoff()
    {
        foreach (var runner in All.Where(one => !one.Definition.IsSingleton))
            runner.Enter(member => member.SkipBackoff());
    }

    /// <summary>Creates and registers a node's only member of a group.</summary>
    /// <param name="groupId">The <see cref="GroupDefinition.Id"/>.</param>
    /// <param name="actor">
    /// The actor that handles the new member's messages; null if the handler is a function. If it is given, and the
    /// node's existing member belongs to an actor that is stopping, the method waits for that member to leave.
    /// </param>
    /// <param name="create">
    /// Creates the member. Its argument is a callback that unregisters the member. The callback does nothing if another
    /// member of the group has been registered since.
    /// </param>
    /// <param name="cancellation">
    /// Cancels only the wait for a stopping actor. A creation that has begun is always awaited, because the member
    /// would otherwise start although the caller never receives it, and so could not stop it.
    /// </param>
    /// <exception cref="InvalidOperationException">The node already has a member of the group.</exception>
    public async Task<GroupRunner> AddAsync(
        string groupId, IActorRef? actor, Func<Action, Task<GroupRunner>> create,
        CancellationToken cancellation)
    {
        var creation = new TaskCompletionSource<GroupRunner>(TaskCreationOptions.RunContinuationsAsynchronously);
        while (!_running.TryAdd(groupId, creation.Task))
        {
            if (actor is not null
                && await WaitForStoppingActorAsync(groupId, actor, cancellation).ConfigureAwait(false))
                continue;
            var holder = IfCreated(_running.GetValueOrDefault(groupId))?.Actor;
            throw new InvalidOperationException(
                $"This node already has a member of '{groupId}'{(holder is null ? "" : $" ({holder.Path})")}: "
                + $"dispose of it first, or use another name for {actor?.Path.ToString() ?? "this handler"}.");
        }
        try
        {
            var runner = await create(Remove).ConfigureAwait(false);
            creation.SetResult(runner);
            return runner;
        }
        catch
        {
            Remove();
            creation.SetCanceled(CancellationToken.None);
            throw;
        }

        void Remove() => _running.TryRemove(new(groupId, creation.Task));
    }

    /// <summary>
    /// If this node's member of a group belongs to an actor that is stopping, waits until that member has left. Returns
    /// false if the member stays.
    /// </summary>
    private async Task<bool> WaitForStoppingActorAsync(
        string groupId, IActorRef successor, CancellationToken cancellation)
    {
        if (!_running.TryGetValue(groupId, out var creation)) return true;
        // WhenAny does not throw if the other member's creation fails, which leaves the group free for this caller.
        await Task.WhenAny(creation).WaitAsync(cancellation).ConfigureAwait(false);
        if (IfCreated(creation) is not { } holder) return true;
        if (holder.Actor is not { } actor || actor.Equals(successor)
            || !await ActorStopDetector.IsStoppingAsync(actor).WaitAsync(cancellation).ConfigureAwait(false))
            return false;
        await holder.Lifetime.WaitAsync(cancellation).ConfigureAwait(false);
        _running.TryRemove(new(groupId, creation));
        return true;
    }

    private static GroupRunner? IfCreated(Task<GroupRunner>? creation) =>
        creation is { IsCompletedSuccessfully: true } ? creation.Result : null;
}

namespace FloodActors.Together.Groups;

/// <summary>
/// Gives access to a group's dead-letter queue from any node. If the node has a member of the group, calls go through
/// that member. Otherwise the class reads the replicated dead letters, and uses <see cref="GroupAdministration"/>.
/// </summary>
internal sealed class GroupDeadLetterQueue(Flood flood, string topic, string group) : IDeadLetterQueue
{
    private readonly string _id = GroupDefinition.IdOf(topic, group);
    private readonly GroupAdministration _administration = new(flood, topic, group);

    public Task<IReadOnlyList<DeadLetteredMessage>> ListAsync(CancellationToken cancellation = default) =>
        ListAsync(int.MaxValue, cancellation);

    public async Task<IReadOnlyList<DeadLetteredMessage>> ListAsync(int limit, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        // Prefer the local member's list. It also has the dead letters that are not replicated, and learns sooner which
        // ones are finished.
        var (runner, localIds) = (GroupRunner.Find(flood, _id), EnterMember(message: null, (_, _) => { }));
        var values = (await LoadAsync(cancellation).ConfigureAwait(false))
            .ToDictionary(value => value.Id);
        // List the dead letters that are not replicated last. They are either new or did not fit the replication quota,
        // so they are normally the most recent.
        var ids = (localIds ?? [.. values.Keys])
            .OrderBy(id => values.GetValueOrDefault(id)?.Since ?? DateTimeOffset.MaxValue);
        var listed = new List<DeadLetteredMessage>();
        foreach (var id in ids.TakeWhile(_ => listed.Count < limit))
        {
            var value = values.GetValueOrDefault(id);
            var copy = localIds is null || runner is null
                ? null : await runner.FindDeadLetterAsync(id).WaitAsync(cancellation).ConfigureAwait(false);
            if (copy is not null) listed.Add(copy.ToDeadLettered() with { Since = value?.Since ?? copy.Since });
            else if (value is not null && Import(value) is { } dead) listed.Add(dead);
        }
        return [.. listed.OrderBy(dead => dead.Since)];
    }

    public async Task<int> CountAsync(CancellationToken cancellation = default) =>
        EnterMember(message: null, (_, _) => { })?.Count
        ?? (await LoadAsync(cancellation).ConfigureAwait(false)).Count();

    public Task<int> RetryAsync(MessageId? message = null, CancellationToken cancellation = default) =>
        ChangeAsync(message, (member, ids) => member.RetryDeadLetters(ids), _administration.RetryAsync, cancellation);

    public Task<int> DiscardAsync(MessageId? message = null, CancellationToken cancellation = default) => ChangeAsync(
        message, (member, ids) => member.DiscardDeadLetters(ids), _administration.DiscardAsync, cancellation);

    /// <summary>Changes the matching dead letters, and returns their number.</summary>
    private async Task<int> ChangeAsync(
        MessageId? message, Action<GroupMemberStateMachine, List<MessageId>> withMember,
        Func<List<MessageId>, Task> withoutMember, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (EnterMember(message, withMember) is { } changed) return changed.Count;
        var ids = (await LoadAsync(cancellation).ConfigureAwait(false))
            .Select(dead => dead.Id).Where(id => message is null || id == message).ToList();
        await withoutMember(ids).WaitAsync(cancellation).ConfigureAwait(false);
        return ids.Count;
    }

    /// <summary>
    /// Runs an action on the local member's matching dead letters, and returns their ids. Returns null if this node has
    /// no running member.
    /// </summary>
    private List<MessageId>? EnterMember(MessageId? message, Action<GroupMemberStateMachine, List<MessageId>> action)
    {
        List<MessageId>? ids = null;
        GroupRunner.Find(flood, _id)?.Enter(member =>
        {
            if (member is { HasJoined: true, IsStopped: false })
                action(member, ids = [.. member.DeadLetterIds.Where(id => message is null || id == message)]);
        });
        return ids;
    }

    private DeadLetteredMessage? Import(DeadLetterDto value)
    {
        try
        {
            return SetAsideMessage.Of(DeadLetterStore.Import(flood, value), value.Reason, value.Attempts, value.Since)
                .ToDeadLettered();
        }
        catch (InvalidDataException)
        {
            // Skip the invalid value without logging it, because the group's members already count and log it.
            return null;
        }
    }

    private async Task<IEnumerable<DeadLetterDto>> LoadAsync(CancellationToken cancellation) =>
        (await _administration.LoadAsync().WaitAsync(cancellation).ConfigureAwait(false)).DeadLetters;
}

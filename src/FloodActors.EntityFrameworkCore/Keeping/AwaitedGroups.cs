using FloodActors.Together.Groups;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Knows the consumer groups for which a topic's rows wait: those of the flood, and the <see cref="RememberedGroups"/>.
/// It copies each side's groups to the other, for the topics that have had kept rows in this term.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="registered">The groups of this application's handler classes, which may not have started yet.</param>
internal sealed class AwaitedGroups(Flood flood, IReadOnlyCollection<GroupNameDto> registered)
{
    private readonly HashSet<string> _topics = [];
    private HashSet<GroupNameDto> _remembered = [];
    private Dictionary<(string? Topic, string Group), GroupProgress> _progress = [];
    private HashSet<string> _keys = [];
    private long _keyChanges = -1;
    private volatile ILookup<string, AwaitedGroup> _byTopic = Array.Empty<AwaitedGroup>().ToLookup(one => one.Topic);

    /// <summary>The groups of the topics that have had kept rows in this term.</summary>
    public IEnumerable<AwaitedGroup> All => _byTopic.SelectMany(topic => topic);

    /// <summary>Returns the groups as of the latest update. Any thread may call it.</summary>
    public IEnumerable<AwaitedGroup> Of(string topic) => _byTopic[topic];

    public void AddTopic(string topic) => _topics.Add(topic);

    /// <summary>Whether a group has a replicated dead letter or mirror of a message.</summary>
    public bool HasCopy(AwaitedGroup group, MessageId id) =>
        _keys.Contains(ConsumerGroupKeyFormat.DeadLetter(group.Hash, id))
        || _keys.Contains(ConsumerGroupKeyFormat.Postponed(group.Hash, id));

    /// <summary>Reads the groups that other instances have added to the database.</summary>
    public async Task RecallAsync(OutboxTable table, CancellationToken cancellation)
    {
        _remembered = NamesOf(await RememberedGroups.ReadAsync(table, cancellation).ConfigureAwait(false));
        await UpdateAsync(table, cancellation).ConfigureAwait(false);
    }

    /// <summary>Reads the flood's groups. The call sends a statement only if a group is new or deleted.</summary>
    public async Task UpdateAsync(OutboxTable table, CancellationToken cancellation)
    {
        var (changes, values) = await flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == _keyChanges ? null : node.State.Keys.Latest(GroupMessageDto.Topic)))
            .ConfigureAwait(false);
        if (values is not null)
            (_progress, _keys) = (GroupProgress.Load(values), [.. values.Select(value => value.Key!)]);
        _keyChanges = changes;
        HashSet<GroupNameDto> own =
        [
            .. registered,
            .. GroupRegistry.Of(flood).Select(one => new GroupNameDto(one.Definition.Name, one.Definition.Topic)),
        ];
        var present = own.Union(_progress.Keys.Select(key => new GroupNameDto(key.Group, key.Topic)))
            .Where(IsUsed).ToHashSet();
        // The topic of a job names its group, even if no worker has ever started.
        var jobs = _topics.Where(topic => JobTopics.NameIn(topic) is not null)
            .Select(topic => new GroupNameDto(JobTopics.NameIn(topic)!, topic));
        var absent = jobs.Union(_remembered).Where(IsUsed).Except(present).ToLookup(IsDeleted);
        foreach (var (group, topic) in absent[false])
            await new GroupAdministration(flood, topic!, group).CreateAsync().ConfigureAwait(false);
        var deleted = _remembered.Where(name => IsDeleted(name) && !own.Contains(name)).ToList();
        if (deleted.Count > 0 || !present.IsSubsetOf(_remembered))
            _remembered = NamesOf(
                await RememberedGroups.ChangeAsync(table, present, deleted, cancellation).ConfigureAwait(false));
        _byTopic = present.Concat(absent[false])
            .Select(name => new AwaitedGroup(
                name.Topic!, name.Group, own.Contains(name), _progress.GetValueOrDefault((name.Topic, name.Group))))
            .ToLookup(group => group.Topic);
    }

    private static HashSet<GroupNameDto> NamesOf(List<RememberedGroup> groups) => [.. groups.Select(one => one.Name)];

    private bool IsUsed(GroupNameDto name) => name.Topic is { } topic && _topics.Contains(topic);

    private bool IsDeleted(GroupNameDto name) => !_progress.ContainsKey((name.Topic, name.Group))
        && _keys.Contains(ConsumerGroupKeyFormat.Deletion(ConsumerGroupKeyFormat.Hash(name.Topic, name.Group)));
}

/// <summary>A consumer group for which rows wait.</summary>
/// <param name="Topic">The group's topic.</param>
/// <param name="Name">The group's name.</param>
/// <param name="IsOwn">Whether this application has a member of the group.</param>
/// <param name="Progress">The group's checkpoints; null if it has none yet.</param>
internal sealed record AwaitedGroup(string Topic, string Name, bool IsOwn, GroupProgress? Progress)
{
    /// <summary>The name by which the group's records identify it.</summary>
    public string Id { get; } = GroupDefinition.IdOf(Topic, Name);

    public string Hash { get; } = ConsumerGroupKeyFormat.Hash(Topic, Name);

    public DateTimeOffset? StartFrom { get; } = Progress?.StartFrom;
}

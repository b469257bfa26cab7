using FloodActors.Together.Groups;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Knows the consumer groups for which a topic's rows wait. The groups of other applications are saved in the database,
/// because a new flood would otherwise take their topics for topics without a group.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="registered">The groups of this application's handler classes, which may not have started yet.</param>
internal sealed class AwaitedGroups(Flood flood, IEnumerable<GroupNameDto> registered)
{
    private const string RowName = "groups";

    private readonly HashSet<GroupNameDto> _own = [.. registered];
    private readonly HashSet<string> _topics = [];
    private Versioned<List<GroupNameDto>>? _saved;
    private Dictionary<(string? Topic, string Group), GroupProgress> _progress = [];
    private HashSet<string> _keys = [];
    private long _keyChanges = -1;
    private volatile ILookup<string, AwaitedGroup> _byTopic = Array.Empty<AwaitedGroup>().ToLookup(one => one.Topic);

    /// <summary>The groups of the topics that have had kept rows in this run.</summary>
    public IEnumerable<AwaitedGroup> All => _byTopic.Where(topic => _topics.Contains(topic.Key)).SelectMany(one => one);

    /// <summary>Returns the groups as of the latest update. Any thread may call it.</summary>
    public IEnumerable<AwaitedGroup> Of(string topic) => _byTopic[topic];

    public void AddTopic(string topic) => _topics.Add(topic);

    /// <summary>Whether a group has a replicated dead letter or mirror of a message.</summary>
    public bool HasCopy(AwaitedGroup group, MessageId id) =>
        _keys.Contains(ConsumerGroupKeyFormat.DeadLetter(group.Hash, id))
        || _keys.Contains(ConsumerGroupKeyFormat.Postponed(group.Hash, id));

    /// <summary>Reads the flood's groups, and adds the expected ones that it lacks.</summary>
    public async Task UpdateAsync(OutboxTable table, CancellationToken cancellation)
    {
        _saved ??= await table.State.ReadAsync(RowName, OutboxStateJson.Default.ListGroupNameDto, cancellation)
            .ConfigureAwait(false);
        var (changes, values) = await flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == _keyChanges ? null : node.State.Keys.Latest(GroupMessageDto.Topic)))
            .ConfigureAwait(false);
        if (values is not null)
            (_progress, _keys) = (GroupProgress.Load(values), [.. values.Select(value => value.Key!)]);
        _keyChanges = changes;
        foreach (var member in GroupRegistry.Of(flood)) _own.Add(new(member.Definition.Name, member.Definition.Topic));
        var known = _own.Union(_progress.Keys.Select(key => new GroupNameDto(key.Group, key.Topic))).ToHashSet();
        // The topic of a job names its group, even if no worker has ever started.
        var jobs = _topics.Where(topic => JobTopics.NameIn(topic) is not null)
            .Select(topic => new GroupNameDto(JobTopics.NameIn(topic)!, topic));
        var missing = jobs.Union(_saved.Value.Value ?? []).Except(known).Where(name => !IsDeleted(name)).ToList();
        foreach (var (group, topic) in missing)
            await new GroupAdministration(flood, topic!, group).CreateAsync().ConfigureAwait(false);
        _byTopic = known.Concat(missing).Where(name => name.Topic is not null)
            .Select(name => new AwaitedGroup(
                name.Topic!, name.Group, _own.Contains(name), _progress.GetValueOrDefault((name.Topic, name.Group))))
            .ToLookup(group => group.Topic);
    }

    /// <summary>Saves the other applications' groups if they have changed. Call it after the host's start.</summary>
    public async Task SaveAsync(OutboxTable table, CancellationToken cancellation)
    {
        var before = _saved!.Value.Value ?? [];
        var names = _byTopic.SelectMany(topic => topic)
            .Select(group => (Name: new GroupNameDto(group.Name, group.Topic), group.IsOwn))
            .Where(one => before.Contains(one.Name) || (!one.IsOwn && _topics.Contains(one.Name.Topic!)))
            .Select(one => one.Name).ToList();
        if (names.ToHashSet().SetEquals(before)) return;
        var version = await table.State.TryWriteAsync(
            RowName, _saved.Value.Version, names, OutboxStateJson.Default.ListGroupNameDto, cancellation)
            .ConfigureAwait(false);
        _saved = version is null ? null : new(names, version);
    }

    private bool IsDeleted(GroupNameDto name) =>
        _keys.Contains(ConsumerGroupKeyFormat.Deletion(ConsumerGroupKeyFormat.Hash(name.Topic, name.Group)));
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

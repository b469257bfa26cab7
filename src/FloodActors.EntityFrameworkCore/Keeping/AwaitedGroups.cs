using FloodActors.Together.Groups;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lists the consumer groups that must finish a message before its outbox row is deleted. These are the flood's groups,
/// and the <see cref="RememberedGroups"/> in the database. The class saves the flood's groups in the database, and
/// creates in the flood any remembered group that the flood lacks.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="registered">The groups of this application's handler classes, which may not have started yet.</param>
internal sealed class AwaitedGroups(Flood flood, IReadOnlyCollection<GroupNameDto> registered)
{
    private readonly HashSet<string> _topics = [];
    private List<RememberedGroup> _remembered = [];
    private Dictionary<(string? Topic, string Group), GroupProgress> _progress = [];
    private Dictionary<string, FloodMessage> _values = [];
    private long _keyChanges = -1;
    private volatile ILookup<string, AwaitedGroup> _byTopic = Array.Empty<AwaitedGroup>().ToLookup(one => one.Topic);

    /// <summary>
    /// The groups of the topics passed to <see cref="AddTopic"/>. Those are the topics for which this instance has seen
    /// a row that stays in the outbox until its message is finished.
    /// </summary>
    public IEnumerable<AwaitedGroup> All =>
        _byTopic.Where(topic => _topics.Contains(topic.Key)).SelectMany(one => one);

    /// <summary>Returns the groups as of the latest update. Any thread may call it.</summary>
    public IEnumerable<AwaitedGroup> Of(string topic) => _byTopic[topic];

    public void AddTopic(string topic) => _topics.Add(topic);

    /// <summary>
    /// Whether the flood holds a message outside its log for a group, as a dead letter or as a postponed message.
    /// </summary>
    public bool HasCopy(AwaitedGroup group, MessageId id) =>
        _values.ContainsKey(ConsumerGroupKeyFormat.DeadLetter(group.Hash, id))
        || _values.ContainsKey(ConsumerGroupKeyFormat.Postponed(group.Hash, id));

    /// <summary>Reads the groups that other instances have added to the database.</summary>
    public async Task RecallAsync(OutboxTable table, CancellationToken cancellation)
    {
        _remembered = await RememberedGroups.ReadAsync(table, cancellation).ConfigureAwait(false);
        await UpdateAsync(table, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Reads the flood's groups, and creates the awaited groups that the flood lacks. The method uses the database only
    /// if a group must be added to, or removed from, the <see cref="RememberedGroups"/>.
    /// </summary>
    public async Task UpdateAsync(OutboxTable table, CancellationToken cancellation)
    {
        var (changes, values) = await flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == _keyChanges ? null : node.State.Keys.Latest(GroupMessageDto.Topic)))
            .ConfigureAwait(false);
        if (values is not null)
            (_progress, _values) = (GroupProgress.Load(values), values.ToDictionary(value => value.Key!));
        _keyChanges = changes;
        HashSet<GroupNameDto> own =
        [
            .. registered,
            .. GroupRegistry.Of(flood).Select(one => new GroupNameDto(one.Definition.Name, one.Definition.Topic)),
        ];
        var present = own.Union(_progress.Keys.Select(key => new GroupNameDto(key.Group, key.Topic)))
            .Where(name => name.Topic is not null).ToHashSet();
        // Remove a deleted group from the database only if it was remembered no later than its deletion. Otherwise, an
        // instance of another flood may have added the group again since the deletion.
        var deleted = _remembered.Where(one => !present.Contains(one.Name) && DeletedAt(one.Name) >= one.SinceUnixMs)
            .Select(one => one.Name).ToList();
        var added = present.Where(name => _topics.Contains(name.Topic!)).Except(_remembered.Select(one => one.Name))
            .ToList();
        if (deleted.Count + added.Count > 0)
            _remembered = await RememberedGroups.ChangeAsync(table, added, deleted, cancellation).ConfigureAwait(false);
        // A job's topic contains the name of its group, so rows can wait for that group before any worker has started.
        var absent = _topics.Where(topic => JobTopics.NameIn(topic) is not null)
            .Select(topic => new GroupNameDto(JobTopics.NameIn(topic)!, topic)).Where(name => DeletedAt(name) is null)
            .Union(_remembered.Select(one => one.Name)).Except(present).ToList();
        foreach (var (group, topic) in absent)
            await new GroupAdministration(flood, topic!, group).CreateAsync().ConfigureAwait(false);
        _byTopic = present.Concat(absent)
            .Select(name => new AwaitedGroup(
                name.Topic!, name.Group, own.Contains(name), _progress.GetValueOrDefault((name.Topic, name.Group))))
            .ToLookup(group => group.Topic);
    }

    /// <summary>Returns when an operator last deleted a group, in Unix milliseconds; null if that is unknown.</summary>
    private long? DeletedAt(GroupNameDto name) =>
        _values.GetValueOrDefault(ConsumerGroupKeyFormat.Deletion(ConsumerGroupKeyFormat.Hash(name.Topic, name.Group)))
            is { } deletion ? (deletion.Appended ?? deletion.Received).ToUnixTimeMilliseconds() : null;
}

/// <summary>
/// A consumer group that must finish a message before the message's outbox row is deleted.
/// </summary>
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

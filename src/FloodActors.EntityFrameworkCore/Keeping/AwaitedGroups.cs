using FloodActors.Groups;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lists the consumer groups that must finish a message before its outbox row is deleted. These are the groups that
/// exist in the flood (the linked nodes), and those in the outbox database's list, <see cref="RememberedGroups"/>. The
/// class adds the flood's groups to that list. It also creates in the flood any listed group that the flood lacks, so
/// that the log retains that group's messages.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="registered">The groups of this application's handler classes, which may not have started yet.</param>
internal sealed class AwaitedGroups(Flood flood, IReadOnlyCollection<GroupNameDto> registered)
{
    private readonly HashSet<string> _topics = [];
    private readonly HashSet<string> _relayedTopics = []; // only the relay uses this set
    private List<RememberedGroup> _remembered = [];
    private bool _mustRecall; // whether the relay may have added a group that _remembered lacks
    private GroupValues _values = new(keyChanges: -1, []);
    private volatile ILookup<string, AwaitedGroup> _byTopic = Array.Empty<AwaitedGroup>().ToLookup(one => one.Topic);

    /// <summary>
    /// The awaited groups of the topics passed to <see cref="AddTopic"/>. A topic is passed when this instance finds
    /// one of its messages in an outbox row that has been published or scheduled, but not yet deleted.
    /// </summary>
    public IEnumerable<AwaitedGroup> All =>
        _byTopic.Where(topic => _topics.Contains(topic.Key)).SelectMany(one => one);

    /// <summary>
    /// Returns the groups that must finish a topic's messages, as of the latest <see cref="UpdateAsync"/>. Any thread
    /// may call this method.
    /// </summary>
    public IEnumerable<AwaitedGroup> Of(string topic) => _byTopic[topic];

    public void AddTopic(string topic) => _topics.Add(topic);

    /// <summary>
    /// Whether the flood stores a separate copy of a message for a group, because the group has dead-lettered the
    /// message or has postponed it until later. Such a copy remains after retention has deleted the log's entry.
    /// </summary>
    public bool HasCopy(AwaitedGroup group, MessageId id) => _values.HasCopy(group.Hash, id);

    /// <summary>
    /// Adds groups to the database's list, for each topic of the rows that is new to the relay in this term of the
    /// lease. The relay calls this method before it publishes the rows. Otherwise this instance could crash before
    /// <see cref="UpdateAsync"/> has added a group, and a successor without a link to that group would delete its rows.
    /// </summary>
    public async Task RememberAsync(OutboxTable table, List<FloodOutboxMessage> rows, CancellationToken cancellation)
    {
        var topics = rows.Select(row => row.Topic).Where(topic => !_relayedTopics.Contains(topic)).ToHashSet();
        if (topics.Count == 0) return;
        // Date the entries before the groups are read. UpdateAsync then removes a group that is deleted meanwhile.
        var since = DateTimeOffset.UtcNow;
        var groups = (await flood.Services.Ledger.ReadAsync().ConfigureAwait(false)).Progress.Keys
            .Where(key => key.Topic is { } topic && topics.Contains(topic))
            .Select(key => new GroupNameDto(key.Group, key.Topic)).ToList();
        if (groups.Count > 0)
        {
            await RememberedGroups.ChangeAsync(table, groups, [], since, cancellation).ConfigureAwait(false);
            Volatile.Write(ref _mustRecall, true);
        }
        _relayedTopics.UnionWith(topics);
    }

    /// <summary>
    /// Reads the database's list of groups again, because other instances may have added to it, and then calls
    /// <see cref="UpdateAsync"/>.
    /// </summary>
    public async Task RecallAsync(OutboxTable table, CancellationToken cancellation)
    {
        _remembered = await RememberedGroups.ReadAsync(table, cancellation).ConfigureAwait(false);
        await UpdateAsync(table, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Rebuilds the list of awaited groups from the flood's current groups and the database's list as it was last read.
    /// An awaited group that does not exist in the flood is created there. The method sends SQL only if a group must be
    /// added to, or removed from, the database's list, or if <see cref="RememberAsync"/> may have changed that list.
    /// </summary>
    public async Task UpdateAsync(OutboxTable table, CancellationToken cancellation)
    {
        if (Interlocked.Exchange(ref _mustRecall, false))
            _remembered = await RememberedGroups.ReadAsync(table, cancellation).ConfigureAwait(false);
        _values = await flood.Services.Ledger.ReadAsync().ConfigureAwait(false);
        var progress = _values.Progress;
        HashSet<GroupNameDto> own =
        [
            .. registered,
            .. flood.Services.Members.All.Select(one => new GroupNameDto(one.Definition.Name, one.Definition.Topic)),
        ];
        var present = own.Union(progress.Keys.Select(key => new GroupNameDto(key.Group, key.Topic)))
            .Where(name => name.Topic is not null).ToHashSet();
        // When an operator has deleted a group from the flood, remove it from the database's list too. Keep an entry
        // that is newer than the deletion, because an instance of another flood has then added the group again.
        var deleted = _remembered.Where(one => !present.Contains(one.Name) && DeletedAt(one.Name) >= one.SinceUnixMs)
            .Select(one => one.Name).ToList();
        var added = present.Where(name => _topics.Contains(name.Topic!)).Except(_remembered.Select(one => one.Name))
            .ToList();
        if (deleted.Count + added.Count > 0)
            _remembered = await RememberedGroups.ChangeAsync(table, added, deleted, since: null, cancellation)
                .ConfigureAwait(false);
        var absent = _remembered.Select(one => one.Name).Except(present).ToList();
        foreach (var (group, topic) in absent)
            await flood.Services.Ledger.EnsureGroupAsync(topic!, group).ConfigureAwait(false);
        // A job always awaits its own group. A deletion of that group finishes the earlier jobs, but no later one.
        var ofJobs = _topics.Where(topic => JobTopics.NameIn(topic) is not null)
            .Select(topic => new GroupNameDto(JobTopics.NameIn(topic)!, topic));
        _byTopic = present.Union(absent).Union(ofJobs)
            .Select(name => new AwaitedGroup(
                name.Topic!, name.Group, own.Contains(name), progress.GetValueOrDefault((name.Topic, name.Group))))
            .ToLookup(group => group.Topic);
    }

    /// <summary>Returns when an operator last deleted a group, in Unix milliseconds; null if that is unknown.</summary>
    private long? DeletedAt(GroupNameDto name) => _values.DeletionOf(name.Topic, name.Group) is { } deletion
        ? (deletion.Appended ?? deletion.Received).ToUnixTimeMilliseconds() : null;
}

/// <summary>
/// A consumer group that must finish a message before the message's outbox row is deleted.
/// </summary>
/// <param name="Topic">The group's topic.</param>
/// <param name="Name">The group's name.</param>
/// <param name="IsOwn">Whether this application has a member of the group.</param>
/// <param name="Progress">
/// The group's checkpoints, which record the messages that it has finished; null if it has saved none yet.
/// </param>
internal sealed record AwaitedGroup(string Topic, string Name, bool IsOwn, GroupProgress? Progress)
{
    /// <summary>
    /// The id that names the group in the records that its members write to the log, such as the record that a message
    /// is complete.
    /// </summary>
    public string Id { get; } = GroupDefinition.IdOf(Topic, Name);

    public string Hash { get; } = ConsumerGroupKeyFormat.Hash(Topic, Name);

    public DateTimeOffset? StartFrom { get; } = Progress?.StartFrom;
}

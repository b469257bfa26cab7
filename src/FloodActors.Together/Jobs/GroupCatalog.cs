using System.Collections.Concurrent;
using FloodActors.Together.Groups;

namespace FloodActors.Together.Jobs;

/// <summary>Lists the consumer groups of the flood, for lookups that are too frequent to parse every checkpoint.
/// </summary>
internal sealed class GroupCatalog(Flood flood)
{
    /// <summary>
    /// How long the cached list of groups is used before the groups' checkpoints are read again. A busy group writes
    /// about one checkpoint a second.
    /// </summary>
    private const long MaxAgeMs = 250;

    private readonly ConcurrentDictionary<(string? Topic, string Group), bool> _declared = new();
    private volatile Snapshot _latest = new([], KeyChanges: -1, ReadAt: long.MinValue / 2);

    public static GroupCatalog Of(Flood flood) => flood.StateOf(static flood => new GroupCatalog(flood));

    /// <summary>Adds the group of a job, which exists even if no member has ever started.</summary>
    public void DeclareJob(string name) => _declared[(JobTopics.Of(name), name)] = true;

    public async Task<IEnumerable<(string Topic, string Group)>> AllAsync() =>
        GroupsIn(await ReadAsync(MaxAgeMs).ConfigureAwait(false)).Where(key => key.Topic is not null).Distinct()
            .Select(key => (key.Topic!, key.Group));

    /// <summary>Returns a topic's groups by name, with their progress.</summary>
    public async Task<Dictionary<string, GroupProgress>> GroupsOfAsync(string topic)
    {
        var groups = GroupsOf(await ReadAsync(MaxAgeMs).ConfigureAwait(false));
        if (groups.Count == 0) groups = GroupsOf(await ReadAsync(maxAgeMs: 0).ConfigureAwait(false));
        // A job's topic contains the name of its group, so even a node that has not registered the job knows that
        // group.
        if (groups.Count == 0 && JobTopics.NameIn(topic) is { } job) groups[job] = new();
        return groups;

        Dictionary<string, GroupProgress> GroupsOf(Snapshot snapshot) => GroupsIn(snapshot)
            .Where(key => key.Topic == topic).Distinct()
            .ToDictionary(key => key.Group, key => snapshot.Groups.GetValueOrDefault(key) ?? new());
    }

    private IEnumerable<(string? Topic, string Group)> GroupsIn(Snapshot snapshot) => snapshot.Groups.Keys
        .Concat(_declared.Keys)
        .Concat(GroupRegistry.Of(flood).Select(member => (member.Definition.Topic, member.Definition.Name)));

    private async Task<Snapshot> ReadAsync(long maxAgeMs)
    {
        var (known, now) = (_latest, Environment.TickCount64);
        if (now - known.ReadAt < maxAgeMs) return known;
        var (changes, values) = await flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == known.KeyChanges ? null : node.State.Keys.Latest(GroupMessageDto.Topic)))
            .ConfigureAwait(false);
        return _latest = new(values is null ? known.Groups : GroupProgress.Load(values), changes, now);
    }

    private sealed record Snapshot(
        Dictionary<(string? Topic, string Group), GroupProgress> Groups, long KeyChanges, long ReadAt);
}

using System.Collections.Concurrent;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Caches the list of the flood's consumer groups. The list comes from the checkpoints (progress records) that the
/// groups' members write, and parsing all of those for each lookup of a job would be too slow.
/// </summary>
internal sealed class GroupCatalog(Flood flood)
{
    /// <summary>
    /// How long the cached list of groups and their progress is used before the checkpoints are read again. The list is
    /// then rarely far behind, because even a busy group writes only about one checkpoint a second.
    /// </summary>
    private const long MaxAgeMs = 250;

    private readonly ConcurrentDictionary<(string? Topic, string Group), bool> _declared = new();
    private volatile Snapshot _latest = new([], KeyChanges: -1, ReadAt: long.MinValue / 2);

    /// <summary>
    /// Adds the consumer group of the job type that <c>AddFloodJob</c> registers under <paramref name="name"/>. The
    /// catalog then lists that group even if none of its members has ever started and written a checkpoint.
    /// </summary>
    public void DeclareJob(string name) => _declared[(JobTopics.Of(name), name)] = true;

    public async Task<IEnumerable<(string Topic, string Group)>> AllAsync() =>
        GroupsIn(await ReadAsync(MaxAgeMs).ConfigureAwait(false)).Where(key => key.Topic is not null).Distinct()
            .Select(key => (key.Topic!, key.Group));

    /// <summary>Returns the progress of each consumer group of a topic, keyed by the group's name.</summary>
    public async Task<Dictionary<string, GroupProgress>> GroupsOfAsync(string topic)
    {
        var groups = GroupsOf(await ReadAsync(MaxAgeMs).ConfigureAwait(false));
        if (groups.Count == 0) groups = GroupsOf(await ReadAsync(maxAgeMs: 0).ConfigureAwait(false));
        // The topic of a job that AddFloodJob registers is named "flood-job.NAME", and its consumer group is named
        // NAME. The group can therefore be derived from the topic, even on a node that has not registered the job.
        if (groups.Count == 0 && JobTopics.NameIn(topic) is { } job) groups[job] = new();
        return groups;

        Dictionary<string, GroupProgress> GroupsOf(Snapshot snapshot) => GroupsIn(snapshot)
            .Where(key => key.Topic == topic).Distinct()
            .ToDictionary(key => key.Group, key => snapshot.Groups.GetValueOrDefault(key) ?? new());
    }

    private IEnumerable<(string? Topic, string Group)> GroupsIn(Snapshot snapshot) => snapshot.Groups.Keys
        .Concat(_declared.Keys)
        .Concat(flood.Services.Retention.LocalGroups.Select(key => ((string?)key.Topic, key.Group)));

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

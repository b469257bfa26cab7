using System.Collections.Concurrent;
using FloodActors.Groups.Records;
using FloodActors.Retention;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// What this node knows about the flood's consumer groups, with or without a member of its own: a topic's groups, each
/// group's finished messages, and its replicated copies. Retention, job states and the outbox all read this class.
/// </summary>
internal sealed class GroupLedger(Flood flood)
{
    /// <summary>
    /// How long a lookup of a job uses the cached values. Even a busy group writes only about one checkpoint a second,
    /// so the cache is rarely outdated.
    /// </summary>
    private const long MaxAgeMs = 250;

    private readonly ConcurrentDictionary<(string? Topic, string Group), bool> _declared = new();
    private readonly SemaphoreSlim _creating = new(1);
    private readonly SemaphoreSlim _jobTurn = new(1); // passes directly to the longest waiter, so none is overtaken
    private volatile Reading _latest = new(new GroupValues(keyChanges: -1, []), At: long.MinValue / 2);

    /// <summary>Lists the group of a job that <c>AddFloodJob</c> registers, even before the group exists.</summary>
    public void DeclareJob(string name) => _declared[(JobTopics.Of(name), name)] = true;

    /// <summary>Returns the groups' values. They are parsed again only if a key has changed.</summary>
    /// <param name="maxAgeMs">The age up to which an earlier result suffices.</param>
    public async ValueTask<GroupValues> ReadAsync(long maxAgeMs = 0)
    {
        var (known, now) = (_latest, Environment.TickCount64);
        if (now - known.At < maxAgeMs) return known.Values;
        var (changes, values) = await flood.Invoke(node => (
            node.State.Keys.Changes,
            node.State.Keys.Changes == known.Values.KeyChanges ? null
                : node.State.Keys.HasSeenGroups ? node.State.Keys.Latest(ConsumerGroupKeyFormat.Topic) : []))
            .ConfigureAwait(false);
        return (_latest = new(values is null ? known.Values : new(changes, values), now)).Values;
    }

    /// <summary>Describes each backlog that needs an operator before its topic refuses messages.</summary>
    public Task<List<string>> DescribeLargeBacklogsAsync() => flood.Invoke(node => node.State.Backlogs.All
        .Where(backlog => backlog.Usage >= GroupBacklogs.NearlyFull).Select(backlog => backlog.Describe()).ToList());

    public async Task<IEnumerable<(string Topic, string Group)>> AllAsync() =>
        GroupsIn(await ReadAsync(MaxAgeMs).ConfigureAwait(false)).Where(key => key.Topic is not null).Distinct()
            .Select(key => (key.Topic!, key.Group));

    /// <summary>Returns the progress of each consumer group of a topic, keyed by the group's name.</summary>
    public async Task<Dictionary<string, GroupProgress>> GroupsOfAsync(string topic)
    {
        var groups = GroupsOf(await ReadAsync(MaxAgeMs).ConfigureAwait(false));
        if (groups.Count == 0) groups = GroupsOf(await ReadAsync().ConfigureAwait(false));
        if (groups.Count == 0 && JobTopics.NameIn(topic) is { } job) groups[job] = new();
        return groups;

        Dictionary<string, GroupProgress> GroupsOf(GroupValues values) => GroupsIn(values)
            .Where(key => key.Topic == topic).Distinct()
            .ToDictionary(key => key.Group, key => values.Progress.GetValueOrDefault(key) ?? new());
    }

    /// <summary>
    /// Creates the group of a job's topic unless it exists, so that every store keeps the job until a worker has run
    /// it. Does nothing for another topic.
    /// </summary>
    public Task EnsureJobGroupAsync(string topic) =>
        MissingJobGroupOf(topic) is { } job ? EnsureGroupAsync(topic, job) : Task.CompletedTask;

    /// <summary>Starts the append of a job once its group exists, and in the order of the calls.</summary>
    public async Task<T> AppendJobAsync<T>(string topic, Func<Task<T>> append, CancellationToken cancellation)
    {
        var needsNoTurn = _jobTurn.CurrentCount > 0 && MissingJobGroupOf(topic) is null;
        var appending = needsNoTurn ? append() : await StartInTurnAsync().ConfigureAwait(false);
        return await appending.ConfigureAwait(false);

        async Task<Task<T>> StartInTurnAsync()
        {
            await _jobTurn.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                await EnsureJobGroupAsync(topic).WaitAsync(cancellation).ConfigureAwait(false);
                return append();
            }
            finally
            {
                _jobTurn.Release();
            }
        }
    }

    /// <summary>Creates a missing group. A recreated group skips the messages that it had finished.</summary>
    public async Task EnsureGroupAsync(string topic, string group)
    {
        await _creating.WaitAsync().ConfigureAwait(false);
        try
        {
            var values = await ReadAsync().ConfigureAwait(false);
            if (values.Progress.ContainsKey((topic, group))) return;
            await new GroupValueWriter(flood, topic, group)
                .WriteCheckpointAsync(values.FinishedAtDeletion(topic, group), startFrom: null).ConfigureAwait(false);
        }
        finally
        {
            _creating.Release();
        }
    }

    private string? MissingJobGroupOf(string topic) =>
        JobTopics.NameIn(topic) is { Length: > 0 } job && !flood.Services.Retention.Protects(topic, job) ? job : null;

    private IEnumerable<(string? Topic, string Group)> GroupsIn(GroupValues values) => values.Progress.Keys
        .Concat(_declared.Keys)
        .Concat(flood.Services.Retention.LocalGroups.Select(key => ((string?)key.Topic, key.Group)));

    private sealed record Reading(GroupValues Values, long At);
}

using System.Collections.Concurrent;
using FloodActors.Storage;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Groups;

/// <summary>
/// A read-only snapshot of a consumer group, for a node that is not a member of it. The snapshot is built from the
/// checkpoints and dead letters that the members replicate to every node.
/// </summary>
internal sealed class NonMemberGroupSnapshot(string? topic, string name, GroupProgress progress)
{
    private readonly Dictionary<MessageId, DeadLetterDto> _deadLetters = [];
    private readonly Dictionary<MessageId, MessageId> _mirrors = []; // the sequence ids of postponed messages
    private int _version;

    public string Id { get; } = GroupDefinition.IdOf(topic, name);

    public MessageIdRangeSet Finished => progress.Finished;

    public IReadOnlyList<CheckpointDto> Checkpoints => progress.Checkpoints;

    /// <inheritdoc cref="GroupProgress.StartFrom"/>
    public DateTimeOffset? StartFrom => progress.StartFrom;

    /// <summary>The messages that have a replicated dead letter, even if they are finished.</summary>
    public IReadOnlyCollection<MessageId> DeadLetterIds => _deadLetters.Keys;

    public IEnumerable<DeadLetterDto> DeadLetters =>
        _deadLetters.Values.Where(dead => !Finished.Contains(dead.Id, dead.SequenceId));

    /// <summary>The origin and number of a dead letter, or its id if they are unknown.</summary>
    public MessageId SequenceIdOf(MessageId id) => _deadLetters.GetValueOrDefault(id)?.SequenceId ?? id;

    /// <summary>Loads groups from the replicated checkpoints and dead letters.</summary>
    /// <param name="flood">The flood.</param>
    /// <param name="keyHash">The <see cref="ConsumerGroupKeyFormat.Hash"/> of one group; null for all groups.</param>
    public static async Task<IReadOnlyCollection<NonMemberGroupSnapshot>> LoadAsync(Flood flood, string? keyHash)
    {
        var groups = new Dictionary<(string?, string), NonMemberGroupSnapshot>();
        var values = (await GroupValueDto.ReadAllAsync(flood).ConfigureAwait(false))
            .Where(value => keyHash is null || ConsumerGroupKeyFormat.HashIn(value.Key!) == keyHash).ToList();
        var checkpointed = GroupProgress.Load(values);
        foreach (var message in values)
        {
            try
            {
                var value = GroupValueDto.Parse(message.Key!, message.Body.Span);
                if (value is { Checkpoint: null, DeadLetter: null, Postponed: null }) continue;
                var key = (value.Topic, value.Group);
                if (!groups.TryGetValue(key, out var group))
                    groups[key] = group = new(key.Topic, key.Group, checkpointed.GetValueOrDefault(key) ?? new());
                group.Add(value, message.Id);
            }
            catch (InvalidDataException)
            {
                // Skip the invalid value without logging it, because the group's members already count and log it.
            }
        }
        // Omit a group that has only mirrors, because those outlive its deletion.
        return [.. groups.Values.Where(group => group.Checkpoints.Count + group._deadLetters.Count > 0)];
    }

    public async Task<GroupStatus> ToStatusAsync(
        Flood flood, IReadOnlyList<NodeAdvertisement> reachable, CancellationToken cancellation)
    {
        var advertised = (
            from node in reachable
            from membership in node.Shares
            where membership.Name == Id
            orderby node.Name
            select (Node: node.Name, Checkpoint: progress.Checkpoints.Find(one => one.Member == membership.Id)))
            .ToList();
        var live = advertised.Select(one => one.Checkpoint).OfType<CheckpointDto>().ToList();
        var members = advertised.ConvertAll(one => new GroupMemberStatus(one.Node)
        {
            // Members that run an earlier release write no checkpoint, and are reported as active.
            State = one.Checkpoint is { State: var state } && Enum.IsDefined((GroupState)state)
                ? (GroupState)state : GroupState.Active,
            Partitions = one.Checkpoint?.Partitions ?? 0,
            InFlight = one.Checkpoint?.InFlight ?? 0,
        });
        var latest = (live.Count > 0 ? live : Checkpoints).MaxBy(one => one.Generation);
        var lag = live.Count > 0 ? live.Max(one => one.Lag)
            : members.Count == 0 ? await CountLagAsync(flood, cancellation).ConfigureAwait(false) : 0;
        return new GroupStatus(name, topic)
        {
            State = members.Count == 0 ? GroupState.NoMembers
                : members.Exists(one => one.State == GroupState.Active) ? GroupState.Active : members[0].State,
            Generation = latest?.Generation ?? 0,
            Lag = lag,
            InFlight = members.Sum(one => one.InFlight),
            DeadLetters = DeadLetters.Count(),
            Members = members,
            Quorum = latest is { Voters: { Count: > 0 } voters }
                ? new QuorumStatus(voters, [.. voters.Except(members.Select(one => one.Node))]) : null,
            Problems =
            [
                .. live.SelectMany(one => one.Problems.Select(
                    problem => UntrustedTextSanitizer.EscapeMessage($"{one.Node}: {problem}"))),
            ],
        };
    }

    private void Add(GroupValueDto value, MessageId version)
    {
        _version ^= version.GetHashCode();
        if (value.DeadLetter is { } dead) _deadLetters[dead.Id] = dead;
        if (value.Postponed is { } mirror) _mirrors[mirror.Attempt.Id] = mirror.SequenceId;
    }

    /// <summary>
    /// Counts the unfinished messages of a group without members. Its checkpoints do not change, so the count is cached
    /// and only new messages are read.
    /// </summary>
    private async Task<long> CountLagAsync(Flood flood, CancellationToken cancellation)
    {
        if (topic is null) return 0;
        var counts = flood.StateOf<LagCache>();
        var (next, lag) = counts.TryGetValue(Id, out var known) && known.Version == _version
            ? (known.Next, known.Lag) : (0, 0);
        var logEnd = await flood.Invoke(node => node.State.Log.Next).WaitAsync(cancellation).ConfigureAwait(false);
        var scanner = new UnfinishedMessageScanner(topic, name, next)
        {
            IsDone = IsDoneOrReplicated, StartFrom = StartFrom,
        };
        while (scanner.Oldest < logEnd)
        {
            await UnfinishedMessageScanner.AdvanceAsync(flood, [scanner], logEnd, cancellation).ConfigureAwait(false);
            lag += scanner.SkipBatch();
        }
        counts[Id] = new CachedGroupLag(_version, logEnd, lag);
        // Mirrors are counted separately, because retention may have deleted their messages from the log.
        return lag + _mirrors.Count(mirror => !IsDone(mirror.Key, mirror.Value));

        bool IsDoneOrReplicated(MessageId id, MessageId sequenceId) =>
            IsDone(id, sequenceId) || _mirrors.ContainsKey(id);

        bool IsDone(MessageId id, MessageId sequenceId) =>
            Finished.Contains(id, sequenceId) || _deadLetters.ContainsKey(id);
    }

    private readonly record struct CachedGroupLag(int Version, long Next, long Lag);

    /// <summary>
    /// Caches the lag of each group without members, so that the log need not be counted again from the start.
    /// </summary>
    private sealed class LagCache : ConcurrentDictionary<string, CachedGroupLag>;
}

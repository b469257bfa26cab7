using System.Collections.Concurrent;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Storage;

namespace FloodActors.Groups.Ledger;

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

    public GroupPause? Pause { get; private set; }

    public MessageIdRangeSet Finished => progress.Finished;

    public IReadOnlyList<CheckpointDto> Checkpoints => progress.Checkpoints;

    /// <inheritdoc cref="GroupProgress.StartFrom"/>
    public DateTimeOffset? StartFrom => progress.StartFrom;

    /// <summary>The messages that have a replicated dead letter, even if they are finished.</summary>
    public IReadOnlyCollection<MessageId> DeadLetterIds => _deadLetters.Keys;

    public IReadOnlyCollection<MessageId> MirrorIds => _mirrors.Keys;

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
        var values = (await flood.Services.Ledger.ReadAsync().ConfigureAwait(false)).All
            .Where(value => keyHash is null || ConsumerGroupKeyFormat.HashIn(value.Key!) == keyHash).ToList();
        var checkpointed = GroupProgress.Load(values);
        foreach (var message in values)
        {
            try
            {
                var value = GroupValueDto.Parse(message.Key!, message.Body.Span);
                if (value is { Checkpoint: null, DeadLetter: null, Postponed: null, Pause: null }) continue;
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
        return [.. groups.Values.Where(
            group => group.Checkpoints.Count + group._deadLetters.Count > 0 || group.Pause is not null)];
    }

    /// <summary>Returns the unfinished messages that this node has now, in batches, except dead letters.</summary>
    public async IAsyncEnumerable<List<(MessageId Id, MessageId SequenceId)>> ReadUnfinishedAsync(Flood flood)
    {
        var logEnd = await flood.Invoke(node => node.State.Log.Next).ConfigureAwait(false);
        for (var scanner = CreateScanner(start: 0); scanner.Tracker.Oldest < logEnd;)
        {
            await UnfinishedMessageScanner.AdvanceAsync(flood, [scanner], logEnd).ConfigureAwait(false);
            yield return scanner.Tracker.SkipBatch();
        }
        yield return [.. _mirrors.Select(mirror => (mirror.Key, mirror.Value))];
    }

    public async Task<GroupStatus> ToStatusAsync(
        Flood flood, IReadOnlyList<NodeAdvertisement> reachable, CancellationToken cancellation)
    {
        var advertised = (
            from node in reachable
            from membership in node.Shares
            where membership.Name == Id
            orderby node.Name
            select (Node: node.Name, node.Application, membership.IsPaused, membership.JobSchedule,
                Checkpoint: progress.Checkpoints.Find(one => one.Member == membership.Id)))
            .ToList();
        var live = advertised.Select(one => one.Checkpoint).OfType<CheckpointDto>().ToList();
        var members = advertised.ConvertAll(one => new GroupMemberStatus(one.Node)
        {
            Application = one.Application,
            JobSchedule = one.JobSchedule,
            State = StateOf((GroupState?)one.Checkpoint?.State, one.IsPaused),
            Partitions = one.Checkpoint?.Partitions ?? 0,
            InFlight = one.Checkpoint?.InFlight ?? 0,
            Handled = one.Checkpoint?.Handled ?? 0,
            Failed = one.Checkpoint?.Failed ?? 0,
        });
        var latest = (live.Count > 0 ? live : Checkpoints).MaxBy(one => one.Generation);
        var (lag, oldest) = live.Count > 0 ? (live.Max(one => one.Lag), live.Min(one => one.OldestWaitingSince))
            : members.Count == 0 ? await CountLagAsync(flood, cancellation).ConfigureAwait(false) : default;
        return new GroupStatus(name, topic)
        {
            State = members.Count == 0 ? GroupState.NoMembers
                : members.Exists(one => one.State == GroupState.Active) ? GroupState.Active : members[0].State,
            Generation = latest?.Generation ?? 0,
            Pause = Pause,
            Lag = lag,
            OldestWaitingSince = oldest,
            InFlight = members.Sum(one => one.InFlight),
            DeadLetters = DeadLetters.Count(),
            PassedOverByGuess = Checkpoints.Select(one => one.Guessed).Append(0).Max(),
            Members = members,
            Quorum = latest is { Voters: { Count: > 0 } voters }
                ? new QuorumStatus(voters, [.. voters.Except(members.Select(one => one.Node))]) : null,
            Problems = [.. live.SelectMany(one => MemberReport.Of(one).Problems)],
        };
    }

    /// <summary>
    /// The advertisement decides whether a member is paused, because it changes sooner than the checkpoint. A member
    /// that has no checkpoint yet is reported as active.
    /// </summary>
    private static GroupState StateOf(GroupState? checkpointed, bool isPaused) => checkpointed switch
    {
        not GroupState.NoQuorum when isPaused => GroupState.PausedByOperator,
        { } state and not GroupState.PausedByOperator when Enum.IsDefined(state) => state,
        _ => GroupState.Active,
    };

    private void Add(GroupValueDto value, MessageId version)
    {
        if (value.Pause is null) _version ^= version.GetHashCode();
        else Pause = GroupPause.Of(value.Pause);
        if (value.DeadLetter is { } dead) _deadLetters[dead.Id] = dead;
        if (value.Postponed is { } mirror) _mirrors[mirror.Attempt.Id] = mirror.SequenceId;
    }

    /// <summary>
    /// Counts the unfinished messages of a group without members. Its checkpoints do not change, so the count is cached
    /// and only new messages are read.
    /// </summary>
    private async Task<(long Lag, DateTimeOffset? Oldest)> CountLagAsync(Flood flood, CancellationToken cancellation)
    {
        if (topic is null) return default;
        var counts = flood.StateOf<LagCache>();
        var (next, lag, oldest) = counts.TryGetValue(Id, out var known) && known.Version == _version
            ? (known.Next, known.Lag, known.Oldest) : default;
        var logEnd = await flood.Invoke(node => node.State.Log.Next).WaitAsync(cancellation).ConfigureAwait(false);
        var scanner = CreateScanner(next);
        while (scanner.Tracker.Oldest < logEnd)
        {
            await UnfinishedMessageScanner.AdvanceAsync(flood, [scanner], logEnd, cancellation).ConfigureAwait(false);
            if (oldest is null && scanner.Tracker.Oldest < logEnd)
            {
                var range = new FloodRange { From = scanner.Tracker.Oldest, Before = logEnd, Topic = topic };
                var first = await flood.ReadAsync(range, cancellation).FirstOrDefaultAsync(cancellation)
                    .ConfigureAwait(false);
                oldest = first?.Received.AddSeconds(-first.AgeOnArrival.Seconds);
            }
            lag += scanner.Tracker.SkipBatch().Count;
        }
        counts[Id] = new CachedGroupLag(_version, logEnd, lag, oldest);
        // Mirrors are counted separately, because retention may have deleted their messages from the log.
        lag += _mirrors.Count(mirror => !IsDone(mirror.Key, mirror.Value));
        // A postponed message waits only from its due time.
        if (lag > 0 && flood.Services.Retention.DueTimes?.TryGetValue((topic, name), out var dueUnixMs) == true)
            oldest = GroupProgress.TimeIfPast(dueUnixMs, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        return (lag, oldest);
    }

    private UnfinishedMessageScanner CreateScanner(long start) => new(topic!, name, start)
    {
        StartFrom = StartFrom,
        Tracker = { IsDone = (id, sequenceId) => IsDone(id, sequenceId) || _mirrors.ContainsKey(id) },
    };

    private bool IsDone(MessageId id, MessageId sequenceId) =>
        Finished.Contains(id, sequenceId) || _deadLetters.ContainsKey(id);

    private readonly record struct CachedGroupLag(int Version, long Next, long Lag, DateTimeOffset? Oldest);

    /// <summary>
    /// Caches the lag of each group without members, so that the log need not be counted again from the start.
    /// </summary>
    private sealed class LagCache : ConcurrentDictionary<string, CachedGroupLag>;
}

using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Groups;

/// <summary>
/// Feeds a consumer group's replicated state, such as checkpoints and dead letters, and the votes that request or grant
/// a quorum lease, to this node's <see cref="GroupMemberStateMachine"/> of that group.
/// </summary>
internal sealed class MemberValueReader(
    Flood flood, GroupDefinition definition, MemberGate gate, NameConflictDetector nameConflicts) : IAsyncDisposable
{
    private readonly Lock _passing = new();
    private GroupValueRouter.UnreadValues? _unread;
    private volatile JobScheduleDto? _jobSchedule;
    private volatile JobRunDto? _jobRun;

    /// <summary>The latest values of the group's recurring job. They are null for other groups.</summary>
    public (JobScheduleDto? Schedule, JobRunDto? LastRun) RecurringJob => (_jobSchedule, _jobRun);

    public async Task SubscribeAsync()
    {
        var router = flood.StateOf<GroupValueRouter>();
        _unread = await flood.Invoke(node => router.Subscribe(node, definition)).ConfigureAwait(false);
        PassValues();
    }

    public ValueTask DisposeAsync() => _unread?.DisposeAsync() ?? default;

    /// <summary>Runs beside the read loop, so that votes do not wait for reads from the store.</summary>
    public async Task RunAsync()
    {
        while (await _unread!.WaitAsync(gate.Ended).ConfigureAwait(false)) PassValues();
    }

    /// <summary>
    /// Passes the unread values to the member. The lock makes this method wait for another thread that has taken values
    /// and is still passing them. On return, the member therefore has every value that had arrived before the call.
    /// </summary>
    public void PassValues()
    {
        lock (_passing)
        {
            foreach (var message in _unread!.Take())
            {
                if (message.Topic == VoteRecord.Topic) OnVote(message);
                else if (message.IsRemoval) PassRemoval(message.Key!);
                else InvalidRecords.ProcessOrReport(flood, message, () => PassValue(message.Key!, message));
            }
        }
    }

    private void PassRemoval(string key) => gate.Enter(member =>
    {
        if (ConsumerGroupKeyFormat.MessageIn(key) is { } id) member.OnDeadLetterValueRemoved(id);
        if (ConsumerGroupKeyFormat.PostponedIn(key) is { } postponed) member.Postponed.OnReplicaRemoved(postponed);
        if (ConsumerGroupKeyFormat.MemberIn(key) is { } author) member.OnCheckpointRemoved(author);
        if (key == ConsumerGroupKeyFormat.Pause(definition.KeyHash)) member.OnPause(null);
    });

    private void PassValue(string key, FloodMessage message)
    {
        var value = GroupValueDto.Parse(key, message.Body.Span);
        (_jobSchedule, _jobRun) = (value.JobSchedule ?? _jobSchedule, value.JobRun ?? _jobRun);
        if (value.Checkpoint is { } checkpoint)
        {
            var finished = MessageIdRangeSet.Decode(checkpoint.Finished);
            var (author, types) = (new Member(checkpoint.Member, checkpoint.Node), TypeSet.Decode(checkpoint.Types));
            gate.Enter(member =>
            {
                member.OnMemberType(author, checkpoint.TypeName, checkpoint.State == (int)GroupState.Stopped, types);
                nameConflicts.Check(checkpoint);
                member.OnGuessCount(checkpoint.Guessed);
                member.OnCheckpoint(
                    author.Id, message.Id, finished, checkpoint.Generation, MemberReport.Of(checkpoint));
            });
        }
        else if (key == ConsumerGroupKeyFormat.Pause(definition.KeyHash))
        {
            gate.Enter(member => member.OnPause(GroupPause.Of(value.Pause)));
        }
        else if (value.JobSchedule is { } schedule)
        {
            gate.Enter(member => member.OnJobSchedule(schedule));
        }
        else if (value.Deleted is { } progress && !definition.IsSingleton)
        {
            var finished = MessageIdRangeSet.Decode(progress);
            gate.Enter(member => member.OnDeletedProgress(finished));
        }
        else if (value.Postponed is { Exported: { } exported } mirror && !definition.IsSingleton)
        {
            var entry = MessageCopyStore.EntryOf(mirror, MessageCopyStore.Import(flood, mirror.Attempt.Id, exported));
            gate.Enter(member =>
            {
                if (mirror.IsCancellationRequested) member.OnMirrorCancelled(entry.Id);
                member.Postponed.OnReplica(entry, mirror.Attempt);
            });
        }
        else if (value.DeadLetter is { } dead && !definition.IsSingleton)
        {
            var payload = MessageCopyStore.Import(flood, dead);
            var letter = new ReplicatedDeadLetter(dead.Id, dead.SequenceId, dead.IsSuspected)
            {
                SinceUnixMs = dead.Since.ToUnixTimeMilliseconds(),
            };
            gate.Enter(member => member.OnDeadLetterValue(letter, dead.Reason, dead.Attempts, payload));
        }
    }

    private void OnVote(FloodMessage message) => InvalidRecords.ProcessOrReport(flood, message, () =>
    {
        var record = VoteRecord.Parse(message.Body.Span);
        if (record.Name == VoteRecord.HeartbeatName(definition.Id))
            gate.Enter(member => member.OnHeartbeat(record.Member.Id));
        if (record.Name != definition.Id) return;
        var vote = record.ToVote();
        gate.Enter(member => member.OnVote(vote));
    });
}

using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Retries and discards a group's dead letters, and deletes the group, on a node that need not run a member.
/// </summary>
/// <remarks>
/// A discard is written both as a log record, which has its outcome, and as a checkpoint. Only the checkpoint outlives
/// retention, and so reaches a member that returns later with its own copy of the dead letter.
/// </remarks>
internal sealed class GroupAdministration(Flood flood, string topic, string group)
{
    private readonly string _id = GroupDefinition.IdOf(topic, group);
    private readonly string _keyHash = ConsumerGroupKeyFormat.Hash(topic, group);
    private readonly FloodTopic<GroupValueDto> _values = GroupValueDto.TopicOf(flood);
    private readonly GroupValueWriter _writer = new(flood, topic, group);

    public async Task<NonMemberGroupSnapshot> LoadAsync() =>
        (await NonMemberGroupSnapshot.LoadAsync(flood, _keyHash).ConfigureAwait(false)).FirstOrDefault()
            ?? new NonMemberGroupSnapshot(topic, group, new GroupProgress());

    /// <summary>Returns the names of the reachable nodes that run a member, including this node.</summary>
    public async Task<IReadOnlyList<string>> FindMembersAsync()
    {
        if (flood.Services.Members.Find(_id)?.Status.State is not (null or GroupState.Stopped))
            return [PresenceService.NameOf(flood)];
        // A node that has just started knows no members yet. Its peers may also have gone for good, so limit the wait.
        using var timeout = new CancellationTokenSource(flood.Settings.PeerTimeout);
        await flood.WaitForInitialSyncAsync("a group command", timeout.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        return [.. presence.Present.Where(node => node.Shares.Any(one => one.Name == _id)).Select(node => node.Name)];
    }

    /// <summary>Deletes the group, which must have no members. Returns false if the flood has no such group.</summary>
    public async Task<bool> DeleteAsync()
    {
        flood.Services.Fences.ThrowIfStandby("Deleting a group");
        var state = await LoadAsync().ConfigureAwait(false);
        var job = topic == RecurringJobStore.TopicOf(group) ? new RecurringJobStore(flood, group) : null;
        // A job that is added again must not resume the run that it had left unfinished.
        MessageId[] lastRun =
            job is not null && await job.ReadAsync().ConfigureAwait(false) is (_, { Id: { } id }, _) ? [id] : [];
        var wasJob = job is not null && await job.DeleteAsync().ConfigureAwait(false);
        if (state is { Checkpoints.Count: 0, DeadLetterIds.Count: 0, Pause: null }) return wasJob;
        var copies = await flood.Services.Retention.IsGroupAsync(group, topic).ConfigureAwait(false)
            ? await flood.ReadDeadLettersAsync(group, topic).ConfigureAwait(false) : [];
        if (JobTopics.Of(group) == topic) await EndJobsAsync(state).ConfigureAwait(false);
        await FinishAsync(
            state, [.. state.DeadLetterIds.Union(copies.Select(copy => copy.Message.Id)).Union(lastRun)],
            state.Checkpoints,
            finished => (ConsumerGroupKeyFormat.Deletion(_keyHash), new GroupValueDto(group) { Deleted = finished }))
            .ConfigureAwait(false);
        foreach (var mirror in state.MirrorIds)
            await _values.RemoveAsync(ConsumerGroupKeyFormat.Postponed(_keyHash, mirror)).OrThrow()
                .ConfigureAwait(false);
        if (state.Pause is not null)
            await _values.RemoveAsync(ConsumerGroupKeyFormat.Pause(_keyHash)).OrThrow().ConfigureAwait(false);
        if (flood.Settings.StorePath.Length > 0)
            await flood.Services.Retention.UpdateOffsetsAsync().ConfigureAwait(false);
        return true;
    }

    /// <summary>
    /// Makes the changes on other nodes that deleting one of the group's offsets requires. Returns the result of the
    /// deletion, or null if the caller is to delete the local offset.
    /// </summary>
    public async Task<bool?> ForgetOffsetAsync(string name)
    {
        if (flood.Services.Retention.HasMember(topic, group)) return false;
        var isRunning = (await FindMembersAsync().ConfigureAwait(false)).Count > 0;
        if (name == group)
        {
            // Deleting a former member's offset keeps the group, which may only be scaled to zero.
            if (!isRunning) await flood.Store.DeadLetters(name, topic).DiscardAsync().ConfigureAwait(false);
            return null;
        }
        if (isRunning) return false;
        if (!await DeleteAsync().ConfigureAwait(false)) return null;
        await flood.Invoke(node => node.State.Subscribers.Durable.Forget(name, topic)).ConfigureAwait(false);
        return true;
    }

    /// <summary>Marks dead letters as finished on every node.</summary>
    public async Task DiscardAsync(IReadOnlyCollection<MessageId> ids)
    {
        flood.Services.Members.Find(_id)?.Enter(member =>
        {
            if (member is { HasJoined: true, IsStopped: false }) member.DiscardDeadLetters(ids);
        });
        if (ids.Count == 0) return;
        var state = await LoadAsync().ConfigureAwait(false);
        // The new checkpoint includes all others, so it replaces those of earlier discards.
        var replaced = state.Checkpoints.Where(one => one is { Generation: 0, State: (int)GroupState.Stopped });
        await FinishAsync(state, ids, replaced, finished => _writer.CreateCheckpoint(finished, state.StartFrom))
            .ConfigureAwait(false);
    }

    public async Task RetryAsync(IEnumerable<MessageId> ids)
    {
        var state = await LoadAsync().ConfigureAwait(false);
        await AppendRecordsAsync(
            ids.OrderBy(id => (state.SequenceIdOf(id).High, state.SequenceIdOf(id).Low)),
            (author, batch) => new RetryRequested([.. batch.Select((id, index) =>
                new RetryRequest(new MessageId(author, (ulong)index + 1), id, PartitionSet.KeyHashOf(id)))]))
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Replicates the discards that were made in this node's store. Without a local member, also forwards the store's
    /// retry requests, and removes its copies of finished dead letters.
    /// </summary>
    public async Task SynchronizeStoreAsync()
    {
        await ReplicateDiscardsAsync().ConfigureAwait(false);
        if (flood.Services.Members.Find(_id) is not null
            || !await flood.Services.Retention.IsGroupAsync(group, topic).ConfigureAwait(false))
            return;
        var state = await LoadAsync().ConfigureAwait(false);
        var isRequested = await flood.DeadLetterPositionsAsync(group, topic).ConfigureAwait(false);
        // Without a member, a retry request stays in the store, because retention could delete it from the log.
        var forwards = isRequested.Values.Contains(true) && (await FindMembersAsync().ConfigureAwait(false)).Count > 0;
        var retries = new List<SetAsideMessage>();
        foreach (var copy in await flood.ReadDeadLettersAsync(group, topic).ConfigureAwait(false))
        {
            if (state.Finished.Contains(copy.Message.Id))
                await flood.RemoveDeadLetterAsync(group, copy.Message.Position, topic).ConfigureAwait(false);
            else if (forwards && isRequested.GetValueOrDefault(copy.Message.Position)) retries.Add(copy);
        }
        await RetryAsync(retries.Select(copy => copy.Message.Id)).ConfigureAwait(false);
        // Writing a row again clears its request.
        foreach (var copy in retries) await flood.AddDeadLetterAsync(group, copy, topic).ConfigureAwait(false);
    }

    /// <summary>Replicates the discards that were made in this node's store, and then deletes their rows.</summary>
    public async Task ReplicateDiscardsAsync()
    {
        var name = ConsumerGroupKeyFormat.DiscardedPrefix + group;
        var rows = await flood.DeadLetterKeysAsync(name, topic, message: null).ConfigureAwait(false);
        if (rows.Count == 0) return;
        var ids = rows.Select(row => MessageId.Read(Convert.FromHexString(row.Key)));
        // The rows may be those of a durable subscription with the group's name. It must not make the group skip work.
        if (!await flood.Services.Retention.IsGroupAsync(group, topic).ConfigureAwait(false))
            ids = ids.Intersect((await LoadAsync().ConfigureAwait(false)).DeadLetterIds);
        await DiscardAsync([.. ids]).ConfigureAwait(false);
        await flood.Invoke(node =>
        {
            foreach (var row in rows) node.State.Subscribers.Durable.DeadLetters.Drop((name, topic), row);
            return true;
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a value that lists the dead letters as finished, and then removes the values that it supersedes.
    /// </summary>
    private async Task FinishAsync(
        NonMemberGroupSnapshot state, IReadOnlyCollection<MessageId> ids, IEnumerable<CheckpointDto> replaced,
        Func<byte[], (string Key, GroupValueDto Value)> describe)
    {
        await AppendDiscardsAsync(ids).ConfigureAwait(false);
        foreach (var id in ids.Concat(ids.Select(state.SequenceIdOf))) state.Finished.Add(id);
        var (key, value) = describe(state.Finished.Encode());
        // A checkpoint would bring back a group that has been deleted, or whose checkpoints have expired.
        if (state.Checkpoints.Count > 0 || value.Checkpoint is null)
            await _writer.WriteAsync(key, value).ConfigureAwait(false);
        var superseded = ids.Intersect(state.DeadLetterIds)
            .Select(id => ConsumerGroupKeyFormat.DeadLetter(_keyHash, id))
            .Concat(replaced.Select(one => ConsumerGroupKeyFormat.Checkpoint(_keyHash, one.Member)));
        foreach (var old in superseded) await _values.RemoveAsync(old).OrThrow().ConfigureAwait(false);
    }

    /// <summary>Discards the jobs that wait now, so that they do not run when a job creates the group again.</summary>
    private async Task EndJobsAsync(NonMemberGroupSnapshot state)
    {
        await foreach (var batch in state.ReadUnfinishedAsync(flood).ConfigureAwait(false))
        {
            await AppendDiscardsAsync(batch.Select(job => job.Id)).ConfigureAwait(false);
            foreach (var (id, sequenceId) in batch) state.Finished.Add(sequenceId.Low == 0 ? id : sequenceId);
        }
    }

    private Task AppendDiscardsAsync(IEnumerable<MessageId> ids) =>
        AppendRecordsAsync(ids, (_, batch) => new WorkCompleted(batch)
        {
            Outcomes = batch.Distinct().ToDictionary(id => id, _ => new MessageOutcome(MessageOutcomeKind.Discarded)),
        });

    private async Task AppendRecordsAsync(IEnumerable<MessageId> ids, Func<ulong, MessageId[], GroupMessage> create)
    {
        var records = GroupMessageDto.TopicOf(flood);
        foreach (var batch in ids.Chunk(GroupRecordBatcher.MaxBatch))
        {
            var author = Member.NewId();
            var envelope = new GroupMessageDto(
                _id, author, flood.Settings.NodeName, ResumePosition: 0, ViewPosition: -1);
            await AppendAsync(GroupMessageCodec.Encode(envelope, create(author, batch))).ConfigureAwait(false);
        }

        async Task AppendAsync(GroupMessageDto record)
        {
            var appending = records.AppendAsync(record);
            if (await appending.ConfigureAwait(false) is Rejected { Rejection.Reason: RejectReason.TooLarge }
                && GroupMessageCodec.Shrink(record) is [_, ..] parts)
                foreach (var part in parts) await AppendAsync(part).ConfigureAwait(false);
            else await appending.OrThrow().ConfigureAwait(false);
        }
    }
}

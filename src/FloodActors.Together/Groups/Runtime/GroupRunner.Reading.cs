using Akka.Event;
using FloodActors.Storage;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Groups;

/// <content>Feeds log entries, keyed values and lease votes to the <c>GroupMemberStateMachine</c>.</content>
internal sealed partial class GroupRunner
{
    private const int HeadBatchSize = 256;
    private const int MaxBatchBytes = 4 << 20;

    /// <summary>
    /// The interval at which the log and the peers are polled while the member is joining or a peer's initial sync is
    /// running. <c>IdlePollMs</c> applies at all other times.
    /// </summary>
    private const int SyncPollMs = 50;

    private const int IdlePollMs = 1_000;

    /// <summary>
    /// A message that arrives at least this long after it was published is treated as part of a replayed backlog.
    /// </summary>
    private static readonly TimeSpan LateAfter = TimeSpan.FromSeconds(3);

    private readonly ReadLoopSignal _readSignal;
    private readonly Dictionary<string, MessageId> _loadedValues = [];
    private readonly List<(FloodMessage Message, LogEntry Entry, DecodedGroupRecord? Record)> _batch = [];
    private LogTail _tail = null!;
    private long? _tailStart; // the log before this position is still to be read
    private HashSet<(string Id, DateTimeOffset Since)> _syncedLinks = [];
    private int _batchBytes;
    private bool _wasCaughtUp;
    private int _hasReportedKeyedValue;

    /// <summary>
    /// Restores the resume position, partition assignment and dead letters that the previous member left in this node's
    /// store.
    /// </summary>
    private async Task RecoverAsync()
    {
        var lastOwn = new FloodRange
        {
            Topic = GroupMessageDto.Topic, Last = 1,
            Where = message => message.IsOwn && ReadRecord(message, reportsErrors: false) is { Envelope: var record }
                && record.ResumePosition > 0 && record.ResumePosition <= message.Position,
        };
        await foreach (var message in _flood.ReadAsync(lastOwn).ConfigureAwait(false))
        {
            var last = ReadRecord(message, reportsErrors: false)!.Value.Envelope;
            _member.Resume(last.Member, last.ResumePosition, last.IsCheckpointed == true);
            if (last.ViewPosition < 0 || last.ViewPosition >= _member.Head) continue;
            var view = new FloodRange { From = last.ViewPosition, Before = last.ViewPosition + 1 };
            await foreach (var stored in _flood.ReadAsync(view).ConfigureAwait(false))
                if (ReadRecord(stored) is { Payload: View } record) PassRecord(stored, record);
        }
        if (_definition.Topic is { } topic)
        {
            _subscriptions.Add(_flood.RegisterGroupMember(topic, _definition.Name, () => Status.Lag));
            await _deadLetters.RestorePostponedAsync(_member).ConfigureAwait(false);
            // This call fails if a durable subscription on this node has the group's name, because the two would share
            // one dead-letter table.
            var refusal = await SetOffsetAsync(_member.Head).ConfigureAwait(false);
            if (refusal is not null) throw new InvalidOperationException(refusal);
            await _deadLetters.RestoreAsync(_member).ConfigureAwait(false);
        }
        var starting = GroupMessageCodec.Encode(Envelope(), new MemberStarting());
        if (await _records.AppendAsync(starting).ConfigureAwait(false) is Rejected { Rejection: var rejection })
            throw new InvalidOperationException($"This node cannot join '{_definition.Id}': {rejection.Message}");
    }

    private async Task SubscribeAsync()
    {
        _subscriptions.Add(_tail = new LogTail(_definition.Topic, _readSignal.Set));
        _tailStart = await _flood.Read(_tail.Start).ConfigureAwait(false);
        var records = _flood.Topic(GroupMessageDto.Topic, new MetadataOnlyCodec("json"));
        _subscriptions.Add(await records.Listen(told => OnReserved(told.Message), OnEvent).ConfigureAwait(false));
        var votes = _flood.Topic(VoteRecord.Topic, new MetadataOnlyCodec("json"));
        _subscriptions.Add(await votes.Listen(told => OnVote(told.Message), replay: true).ConfigureAwait(false));
        await LoadValuesAsync().ConfigureAwait(false);
        if (_definition.Topic is not { } topic) return;
        foreach (var value in await _flood.Read(node => node.State.Keys.Latest(topic)).ConfigureAwait(false))
            OnKeyedValue(value);
    }

    /// <summary>
    /// Passes the log to the state machine: first what is already there, and then what the node pushes into the
    /// <see cref="LogTail"/>. Separate subscriptions to the consumed topic and the group's control topic would not
    /// work, because their entries must be seen in one common order.
    /// </summary>
    private async Task ReadLoopAsync()
    {
        var (isFailing, pollMs, polledAt, eventCount) = (false, SyncPollMs, 0L, 0L);
        var links = new PeerSyncSnapshot(IsCaughtUp: false, [], []);
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                var isCaughtUp = _joined.Task.IsCompleted
                    || (await _flood.StatsAsync().ConfigureAwait(false)).IsCaughtUp;
                if (isCaughtUp && !_wasCaughtUp) await LoadValuesAsync().ConfigureAwait(false);
                _wasCaughtUp = isCaughtUp;
                if (_tail.HasOverflowed) _tailStart = await _flood.Read(_tail.Start).ConfigureAwait(false);
                var mustPoll = IsSyncing() || Environment.TickCount64 - polledAt >= IdlePollMs;
                if (_tailStart is { } before)
                {
                    await ReadLogAsync(before).ConfigureAwait(false);
                    (_tailStart, mustPoll) = (null, true);
                }
                var pushed = _tail.Take(reportsAllRanges: mustPoll);
                foreach (var message in pushed.Messages) AddToBatch(message);
                // The newest message advances the position past other topics, and shows whether they are replaying.
                if (pushed.Newest is { } newest && newest.Position >= NextPosition()) AddToBatch(newest);
                var isReplaying = _batch.Count > 0 && _batch[^1].Entry.IsLate;
                // The links can have changed only if the node has raised an event.
                if (mustPoll || pushed.EventCount > eventCount)
                {
                    (polledAt, eventCount) = (Environment.TickCount64, Math.Max(eventCount, pushed.EventCount));
                    links = await ReadLinksAsync(isCaughtUp).ConfigureAwait(false);
                }
                Enter(member =>
                {
                    PassBatch(member);
                    foreach (var (origin, first, last) in pushed.OtherTopics) member.OnOtherTopic(origin, first, last);
                    member.OnLogEnd(links);
                });
                pollMs = IsSyncing() || isReplaying ? SyncPollMs : IdlePollMs;
                await ReadBacklogAsync().ConfigureAwait(false);
                isFailing = false;
            }
            catch (FloodStoreException e)
            {
                if (!isFailing)
                    _log.Warning("The log cannot be read, so no new work is found; retrying: {Reason}", e.Message);
                isFailing = true;
                await Task.Delay(IdlePollMs, _ended.Token).ConfigureAwait(false);
            }
            if (!_tail.HasOverflowed) await _readSignal.WaitAsync(pollMs).ConfigureAwait(false);
        }

        bool IsSyncing() => links.Syncing.Count > 0 || !_joined.Task.IsCompleted;
    }

    /// <summary>Reads the messages of all topics, from the member's position up to <paramref name="before"/>.</summary>
    private async Task ReadLogAsync(long before)
    {
        var range = new FloodRange { From = NextPosition(), Before = before };
        await foreach (var message in _flood.ReadAsync(range, _ended.Token).ConfigureAwait(false)) AddToBatch(message);
    }

    private long NextPosition() => _batch.Count > 0 ? _batch[^1].Message.Position + 1 : _member.Head;

    /// <summary>Decodes a message outside the lock. A full batch goes to the state machine first.</summary>
    private void AddToBatch(FloodMessage message)
    {
        if (message.Position < 0)
        {
            OnKeyedValue(message);
            return;
        }
        if (_batch.Count >= HeadBatchSize || _batchBytes >= MaxBatchBytes) Enter(PassBatch);
        _batch.Add((message, EntryOf(message), ReadRecord(message)));
        _batchBytes += message.Body.Length;
    }

    private void PassBatch(GroupMemberStateMachine member)
    {
        foreach (var (message, entry, record) in _batch)
        {
            member.OnLogEntry(entry);
            if (record is { } decoded) PassRecord(message, decoded);
            else if (message.Topic == ConsumerGroupKeyFormat.RelocationTopic) PassRelocation(message, entry);
        }
        _batch.Clear();
        _batchBytes = 0;
    }

    /// <summary>
    /// Reports which peers have finished their initial sync. A peer counts as synced only if it already was before the
    /// log was read.
    /// </summary>
    private async Task<PeerSyncSnapshot> ReadLinksAsync(bool isCaughtUp)
    {
        var peers = (await _flood.PeersAsync().ConfigureAwait(false)).Where(peer => peer.Connected).ToList();
        var isSynced = peers.ToLookup(
            peer => peer.IsCaughtUp && _syncedLinks.Contains((peer.Id, peer.Since)), peer => peer.Id);
        if (peers.Exists(peer => peer.IsCaughtUp && !_syncedLinks.Contains((peer.Id, peer.Since))))
        {
            // Reload the keyed values, because the listener may not have delivered the newly synced peer's checkpoints
            // yet.
            await LoadValuesAsync().ConfigureAwait(false);
            _syncedLinks = [.. peers.Where(peer => peer.IsCaughtUp).Select(peer => (peer.Id, peer.Since))];
            _readSignal.Set();
        }
        return new PeerSyncSnapshot(isCaughtUp, [.. isSynced[true]], [.. isSynced[false]])
        {
            IsNewcomer = !isCaughtUp && await _flood.Read(node => node.Expected.IsNewcomer).ConfigureAwait(false),
        };
    }

    private LogEntry EntryOf(FloodMessage message)
    {
        var isOfTopic = !_definition.IsSingleton && message.Topic == _definition.Topic;
        var isSkipped = isOfTopic && message.Appended < _handler.StartFrom;
        return new LogEntry(
            message.Position, message.Id, message.From, message.Received - message.Appended >= LateAfter,
            isOfTopic && !isSkipped ? message : null, message.AccountedSize)
        {
            SequenceId = message.SequenceId(), IsSkipped = isSkipped,
            ReceivedUnixMs = message.Received.ToUnixTimeMilliseconds(),
            AgeMs = LogEntry.AgeOf(message),
        };
    }

    /// <summary>
    /// Decodes a log message as a control record of this group. Returns null if the message is malformed, or belongs to
    /// another topic or group.
    /// </summary>
    private DecodedGroupRecord? ReadRecord(FloodMessage message, bool reportsErrors = true)
    {
        if (message.Topic != GroupMessageDto.Topic) return null;
        try
        {
            var envelope = GroupMessageCodec.Parse(message.Body.Span);
            return envelope.Name == _definition.Id
                ? new DecodedGroupRecord(envelope, GroupMessageCodec.Decode(envelope)) : null;
        }
        catch (InvalidDataException e)
        {
            if (reportsErrors) ReportInvalid(message, e.Message);
            return null;
        }
    }

    private void PassRecord(FloodMessage message, DecodedGroupRecord record) => SkipIfInvalid(message, () =>
    {
        var author = new Member(record.Envelope.Member, record.Envelope.Node);
        if (record.Payload is not null) _member.OnRecord(author, record.Payload, message.Position, message.IsOwn);
    });

    private void PassRelocation(FloodMessage record, LogEntry entry) => SkipIfInvalid(record, () =>
    {
        if (_deadLetters.ReadRelocation(record) is not var (state, message)) return;
        _member.Postponed.OnRelocated(
            DeadLetterStore.EntryOf(state, message) with
            {
                From = entry.From, IsLate = entry.IsLate, ReceivedUnixMs = entry.ReceivedUnixMs, AgeMs = entry.AgeMs,
            },
            state.Attempt);
    });

    private async Task LoadValuesAsync()
    {
        foreach (var value in await GroupValueDto.ReadAllAsync(_flood).ConfigureAwait(false)) OnReserved(value);
    }

    private void OnReserved(FloodMessage message)
    {
        if (message.Key is not { } key) return;
        _deadLetters.OnReservedValue(key, message);
        if (ConsumerGroupKeyFormat.HashIn(key) != _keyHash) return;
        // The listener and a reload may see the same value. The lock makes the reload wait until the value has reached
        // the state machine.
        lock (_loadedValues)
        {
            if (message.IsRemoval)
            {
                _loadedValues.Remove(key);
                if (ConsumerGroupKeyFormat.MessageIn(key) is { } id)
                    Enter(member => member.OnDeadLetterValueRemoved(id));
                if (ConsumerGroupKeyFormat.PostponedIn(key) is { } postponed)
                    Enter(member => member.Postponed.OnReplicaRemoved(postponed));
                if (ConsumerGroupKeyFormat.MemberIn(key) is { } author)
                    Enter(member => member.OnCheckpointRemoved(author));
            }
            else if (_loadedValues.GetValueOrDefault(key) != message.Id)
            {
                _loadedValues[key] = message.Id;
                SkipIfInvalid(message, () => PassValue(key, message));
            }
        }
    }

    private void PassValue(string key, FloodMessage message)
    {
        var value = GroupValueDto.Parse(key, message.Body.Span);
        if (value.Checkpoint is { } checkpoint)
        {
            var finished = MessageIdRangeSet.Decode(checkpoint.Finished);
            Enter(member => member.OnCheckpoint(
                checkpoint.Member, message.Id, finished, checkpoint.Generation, checkpoint.InFlight));
        }
        else if (value.Deleted is { } progress && !_definition.IsSingleton)
        {
            var finished = MessageIdRangeSet.Decode(progress);
            Enter(member => member.OnDeletedProgress(finished));
        }
        else if (value.Postponed is { Exported: { } exported } mirror && !_definition.IsSingleton)
        {
            var entry = DeadLetterStore.EntryOf(mirror, DeadLetterStore.Import(_flood, mirror.Attempt.Id, exported));
            Enter(member => member.Postponed.OnReplica(entry, mirror.Attempt));
        }
        else if (value.DeadLetter is { } dead && !_definition.IsSingleton)
        {
            var payload = DeadLetterStore.Import(_flood, dead);
            var letter = new ReplicatedDeadLetter(dead.Id, dead.SequenceId, dead.IsSuspected);
            Enter(member => member.OnDeadLetterValue(letter, dead.Reason, dead.Attempts, payload));
        }
    }

    private void OnVote(FloodMessage message) => SkipIfInvalid(message, () =>
    {
        if (message.IsRemoval || message.IsOwn) return;
        var record = VoteRecord.Parse(message.Body.Span);
        if (record.Name == VoteRecord.HeartbeatName(_definition.Id))
            Enter(member => member.OnHeartbeat(record.Member.Id));
        if (record.Name != _definition.Id) return;
        var vote = record.ToVote();
        Enter(member => member.OnVote(vote));
    });

    private void OnKeyedValue(FloodMessage message)
    {
        if (message.IsRemoval) return;
        Telemetry.OnKeyedValue();
        if (Interlocked.Exchange(ref _hasReportedKeyedValue, 1) != 0) return;
        _log.Warning(
            "{Origin} appended a value with the key '{Key}' to the topic '{Topic}', and the group will not "
                + "handle it. A key makes a value replace the previous one, as in a map; it is not a partition key. "
                + "Publish without a key, and set the consumer's OrderingKey to keep related messages in order. "
                + "Further occurrences are only counted, in flood.group.ignored_keyed_values",
            message.Origin, message.Key, _definition.Topic);
    }

    private void OnEvent(FloodEvent @event)
    {
        // SubscriberLagged is no loss for a member, which reads its messages from the log and not from the listener.
        if (@event is MessagesMissed missed && !_definition.IsSingleton)
            Enter(member => member.OnMessagesMissed(missed.Count));
    }

    /// <summary>Processes a message of a reserved topic, or counts it as invalid if it is malformed.</summary>
    private void SkipIfInvalid(FloodMessage message, Action process)
    {
        try
        {
            process();
        }
        catch (InvalidDataException e)
        {
            ReportInvalid(message, e.Message);
        }
    }

    private void ReportInvalid(FloodMessage message, string reason) =>
        InvalidRecords.Report(_flood, message.Topic!, message.Origin, reason);

    private readonly record struct DecodedGroupRecord(GroupMessageDto Envelope, GroupMessage? Payload);
}

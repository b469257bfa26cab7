using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Feeds the node's log to a <see cref="GroupMemberStateMachine"/>. The class passes on new log entries. It also reads
/// an earlier message from the store again when the member needs one that it has not kept in memory.
/// </summary>
internal sealed class MemberLogReader(
    Flood flood, GroupDefinition definition, DateTimeOffset startFrom, MemberGate gate, MemberValueReader values,
    MessageCopyStore copies, GroupTelemetry telemetry, ILoggingAdapter log) : IAsyncDisposable
{
    private const int HeadBatchSize = 256;
    private const int MaxBatchBytes = 4 << 20;
    private const int PrefetchPositions = 256;
    private const int PrefetchBytes = 256 << 10;

    /// <summary>
    /// The interval at which the log and the peers are polled while the member is joining or a peer's initial sync is
    /// running. <c>IdlePollMs</c> applies at all other times.
    /// </summary>
    private const int SyncPollMs = 50;

    private const int IdlePollMs = 1_000;

    /// <summary>A member whose node has not caught up after this long polls at the idle interval.</summary>
    private const int LongSyncMs = 10_000;

    /// <summary>
    /// A topic without messages. Only subscribers get loss notices, so a member subscribes to this topic for them.
    /// </summary>
    private const string NoticeTopic = "$flood.notices";

    /// <summary>
    /// A message that arrives at least this long after it was published is treated as part of a replayed backlog.
    /// </summary>
    private static readonly TimeSpan LateAfter = TimeSpan.FromSeconds(3);

    // Ignore a dispatcher that the application has chosen for its callbacks, which could block the member.
    private readonly ReadLoopSignal _readSignal =
        new(BackgroundWork.SystemOf(flood).Dispatchers.Lookup(new FloodSettings().ListenerDispatcher));
    private readonly TaskCompletionSource _hasReadLog = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<(FloodMessage Message, LogEntry Entry, DecodedGroupRecord? Record)> _batch = [];
    private LogTail _tail = null!;
    private IAsyncDisposable? _notices;
    private long? _tailStart; // the log before this position is still to be read
    private HashSet<(string Id, DateTimeOffset Since)> _syncedLinks = [];
    private int _batchBytes;
    private int _hasReportedKeyedValue;

    /// <summary>Completes when the reader has read all entries that the log had when the member started.</summary>
    public Task HasReadLog => _hasReadLog.Task;

    /// <summary>
    /// Makes the reader check the log at once. A caller that waits for the reader to reach the log's end needs this,
    /// because messages of unrelated topics extend the log without waking the reader.
    /// </summary>
    public void Wake() => _readSignal.Set();

    /// <summary>
    /// Restores the log position to resume from, and the partition assignment, that the group's previous member on this
    /// node has recorded in the log, for example before a restart.
    /// </summary>
    public async Task ResumeAsync()
    {
        var last = await flood.StateOf<ResumeRecordIndex>().FindAsync(flood, definition.Id).ConfigureAwait(false);
        if (last is null) return;
        gate.Member.Resume(last.Member, last.ResumePosition, last.IsCheckpointed == true);
        if (last.ViewPosition < 0 || last.ViewPosition >= gate.Member.Head) return;
        var view = new FloodRange { From = last.ViewPosition, Before = last.ViewPosition + 1 };
        await foreach (var stored in flood.ReadAsync(view).ConfigureAwait(false))
            if (ReadRecord(stored) is { Payload: View } record) PassRecord(stored, record);
    }

    public async Task SubscribeAsync()
    {
        _tail = new LogTail(definition.Topic, _readSignal.Set) { Group = definition };
        _tailStart = await flood.Invoke(_tail.Start).ConfigureAwait(false);
    }

    /// <summary>
    /// Starts watching for two kinds of message that never reach the group's handler, in order to report them: messages
    /// that this node has lost, and messages that were published to <paramref name="topic"/> with a key.
    /// </summary>
    public async Task SubscribeToNoticesAsync(string topic)
    {
        var notices = flood.Topic(NoticeTopic, new MetadataOnlyCodec("json"));
        _notices = await notices.ObserveAsync(_ => { }, OnEvent).ConfigureAwait(false);
        foreach (var value in await flood.Invoke(node => node.State.Keys.Latest(topic)).ConfigureAwait(false))
            OnKeyedValue(value);
    }

    /// <summary>
    /// Passes the log to the state machine: first what is already there, and then what the node pushes into the
    /// <see cref="LogTail"/>. Separate subscriptions to the consumed topic and the group's control topic would not
    /// work, because their entries must be seen in one common order.
    /// </summary>
    public async Task RunAsync()
    {
        var (isFailing, pollMs, polledAt, eventCount) = (false, SyncPollMs, 0L, 0L);
        var startedAt = Environment.TickCount64;
        var links = new PeerSyncSnapshot(IsCaughtUp: false, [], []);
        while (!gate.Ended.IsCancellationRequested)
        {
            try
            {
                if (_tailStart is not null) await ReadLogAsync().ConfigureAwait(false);
                var isCaughtUp = gate.Joined.IsCompleted
                    || await flood.Invoke(node => node.State.CatchUp.HasCaughtUp).ConfigureAwait(false);
                var hadOverflowed = _tail.HasOverflowed;
                if (hadOverflowed)
                {
                    _tailStart = await flood.Invoke(_tail.Start).ConfigureAwait(false);
                    await ReadLogAsync().ConfigureAwait(false);
                }
                var mustPoll = hadOverflowed || IsSyncing() || Environment.TickCount64 - polledAt >= IdlePollMs;
                var pushed = _tail.Take(reportsAllRanges: mustPoll);
                AddToBatch(pushed, before: long.MaxValue);
                if (_tail.HasOverflowed && !hadOverflowed)
                {
                    // This is not the end of the log. The dropped part may hold the completions of these messages.
                    gate.Enter(member => PassBatch(member, pushed));
                    continue;
                }
                var isReplaying = _batch.Count > 0 && _batch[^1].Entry.IsLate;
                // The links can have changed only if the node has raised an event.
                if (mustPoll || pushed.EventCount > eventCount)
                {
                    (polledAt, eventCount) = (Environment.TickCount64, Math.Max(eventCount, pushed.EventCount));
                    links = await ReadLinksAsync(isCaughtUp).ConfigureAwait(false);
                    // The member must have the checkpoints of a sync before it learns that the sync has ended.
                    values.PassValues();
                }
                gate.Enter(member =>
                {
                    PassBatch(member, pushed);
                    member.OnLogEnd(links);
                });
                var isLongSync = !isCaughtUp && polledAt - startedAt >= LongSyncMs;
                pollMs = (IsSyncing() || isReplaying) && !isLongSync ? SyncPollMs : IdlePollMs;
                await ReadBacklogAsync().ConfigureAwait(false);
                isFailing = false;
            }
            catch (FloodStoreException e)
            {
                if (!isFailing)
                    log.Warning("The log cannot be read, so no new work is found; retrying: {Reason}", e.Message);
                isFailing = true;
                await Task.Delay(IdlePollMs, gate.Ended).ConfigureAwait(false);
            }
            if (!_tail.HasOverflowed) await _readSignal.WaitAsync(pollMs).ConfigureAwait(false);
        }

        bool IsSyncing() => links.Syncing.Count > 0 || !gate.Joined.IsCompleted;
    }

    /// <summary>
    /// Reads a message that is not in memory; null if the store has lost it. The following messages are read with it,
    /// so that a backlog does not cost one store read for each message.
    /// </summary>
    public async Task<FloodMessage?> ReadPayloadAsync(WorkItem item)
    {
        bool prefetches;
        lock (gate.Lock) prefetches = gate.Member.HasRoomForPayloads && !item.IsDeadLetterRetry;
        if (prefetches)
        {
            var (entries, _) = await ReadEntriesAsync(
                item.Position, item.Position + PrefetchPositions, int.MaxValue, PrefetchBytes).ConfigureAwait(false);
            gate.Enter(member => member.OnPayloads(entries));
            if (entries is [var first, ..] && first.Id == item.Id) return (FloodMessage?)first.Payload;
        }
        return await copies.ReadAsync(item).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        _readSignal.Dispose();
        if (_tail is not null) await _tail.DisposeAsync().ConfigureAwait(false);
        if (_notices is not null) await _notices.DisposeAsync().ConfigureAwait(false);
    }

    private async Task ReadBacklogAsync()
    {
        (long From, long Before, int MaxCount)? wanted;
        lock (gate.Lock) wanted = gate.Member.BacklogRequest;
        if (wanted is not var (from, before, maxCount)) return;
        var (entries, next) = await ReadEntriesAsync(from, before, maxCount, MaxBatchBytes).ConfigureAwait(false);
        gate.Enter(member => member.OnBacklog(entries, next));
    }

    /// <summary>Reads the group's messages in a range, and returns the position at which the read stopped.</summary>
    private async Task<(List<LogEntry> Entries, long Next)> ReadEntriesAsync(
        long from, long before, int maxCount, int maxBytes)
    {
        var (entries, bytes) = (new List<LogEntry>(), 0);
        var range = new FloodRange { From = from, Before = before, Topic = definition.Topic };
        await foreach (var message in flood.ReadAsync(range, gate.Ended).ConfigureAwait(false))
        {
            if (EntryOf(message) is not { Payload: not null } entry) continue;
            entries.Add(entry);
            if ((bytes += entry.Size) >= maxBytes || entries.Count >= maxCount) return (entries, entry.Position + 1);
        }
        return (entries, before);
    }

    /// <summary>Reads the log from the member's position up to the start of the tail.</summary>
    private async Task ReadLogAsync()
    {
        var (reader, before) = (SharedLogReader.Of(flood), _tailStart!.Value);
        SharedLogReader.Request request;
        do request = new(definition, NextPosition(), before, Receive, gate.Ended);
        while (!await reader.ReadAsync(request, isUrgent: gate.Joined.IsCompleted).ConfigureAwait(false));
        _tailStart = null;
        _hasReadLog.TrySetResult();

        void Receive(LogTailBatch page)
        {
            AddToBatch(page, before);
            gate.Enter(member => PassBatch(member, page));
        }
    }

    private long NextPosition() => _batch.Count > 0 ? _batch[^1].Message.Position + 1 : gate.Member.Head;

    /// <summary>Adds the messages from the member's position up to <paramref name="before"/>.</summary>
    private void AddToBatch(LogTailBatch routed, long before)
    {
        foreach (var message in routed.Messages) AddToBatch(message, before);
        // The newest message advances the position past other topics, and shows whether they are replaying.
        if (routed.Newest is { } newest) AddToBatch(newest, before, isRouted: false);
    }

    /// <summary>Decodes a message outside the lock. A full batch goes to the state machine first.</summary>
    private void AddToBatch(FloodMessage message, long before, bool isRouted = true)
    {
        if (message.Position < 0) OnKeyedValue(message);
        if (message.Position < NextPosition() || message.Position >= before) return;
        if (_batch.Count >= HeadBatchSize || _batchBytes >= MaxBatchBytes) gate.Enter(PassBatch);
        _batch.Add((message, EntryOf(message), isRouted ? ReadRecord(message) : null));
        _batchBytes += message.Body.Length;
    }

    private void PassBatch(GroupMemberStateMachine member, LogTailBatch routed)
    {
        PassBatch(member);
        foreach (var (origin, first, last) in routed.OtherTopics) member.OnOtherTopic(origin, first, last);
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
        var (all, hasBacklog) = await flood.Invoke(node => (node.Peers(), node.Flow.HasBacklog)).ConfigureAwait(false);
        var peers = all.Where(peer => peer.Connected).ToList();
        var isSynced = peers.ToLookup(
            peer => peer.IsCaughtUp && _syncedLinks.Contains((peer.Id, peer.Since)), peer => peer.Id);
        if (peers.Exists(peer => peer.IsCaughtUp && !_syncedLinks.Contains((peer.Id, peer.Since))))
        {
            _syncedLinks = [.. peers.Where(peer => peer.IsCaughtUp).Select(peer => (peer.Id, peer.Since))];
            _readSignal.Set();
        }
        return new PeerSyncSnapshot(isCaughtUp, [.. isSynced[true]], [.. isSynced[false]])
        {
            HasBacklog = hasBacklog,
            IsNewcomer = !isCaughtUp && await flood.Invoke(
                node => node.Expected.IsNewcomer || node.State.StoreCopy.IsIncomplete).ConfigureAwait(false),
            IsStale = !isCaughtUp
                && await flood.Invoke(node => node.Expected.StaleStore.IsWaiting).ConfigureAwait(false),
        };
    }

    private LogEntry EntryOf(FloodMessage message)
    {
        var isOfTopic = !definition.IsSingleton && message.Topic == definition.Topic;
        var isSkipped = isOfTopic && message.Appended < startFrom;
        return new LogEntry(
            message.Position, message.Id, message.From, message.Received - message.Appended >= LateAfter,
            isOfTopic && !isSkipped ? message : null, message.AccountedSize)
        {
            SequenceId = message.SequenceId(), IsSkipped = isSkipped,
            ReceivedUnixMs = message.Received.ToUnixTimeMilliseconds(),
            AgeMs = LogEntry.AgeOf(message), PriorAgeMs = message.AgeOnArrival.Seconds * 1_000,
        };
    }

    /// <summary>
    /// Decodes a log message as a control record of this group. Returns null if the message is malformed, or belongs to
    /// another topic or group.
    /// </summary>
    private DecodedGroupRecord? ReadRecord(FloodMessage message)
    {
        if (message.Topic != GroupMessageDto.Topic) return null;
        try
        {
            var envelope = GroupMessageCodec.Parse(message.Body.Span);
            return envelope.Name == definition.Id
                ? new DecodedGroupRecord(envelope, GroupMessageCodec.Decode(envelope)) : null;
        }
        catch (InvalidDataException e)
        {
            InvalidRecords.Report(flood, message.Topic!, message.Origin, e.Message);
            return null;
        }
    }

    private void PassRecord(FloodMessage message, DecodedGroupRecord record)
    {
        if (record.Payload is not { } payload) return;
        var author = new Member(record.Envelope.Member, record.Envelope.Node);
        InvalidRecords.ProcessOrReport(
            flood, message, () => gate.Member.OnRecord(author, payload, message.Position, message.IsOwn));
    }

    private void PassRelocation(FloodMessage record, LogEntry entry) =>
        InvalidRecords.ProcessOrReport(flood, record, () =>
        {
            if (copies.ReadRelocation(record) is not var (state, message)) return;
            gate.Member.Postponed.OnRelocated(
                MessageCopyStore.EntryOf(state, message) with
                {
                    From = entry.From, IsLate = entry.IsLate, ReceivedUnixMs = entry.ReceivedUnixMs,
                    AgeMs = entry.AgeMs, PriorAgeMs = entry.PriorAgeMs,
                },
                state.Attempt);
        });

    private void OnKeyedValue(FloodMessage message)
    {
        if (message.IsRemoval) return;
        telemetry.OnKeyedValue();
        if (Interlocked.Exchange(ref _hasReportedKeyedValue, 1) != 0) return;
        log.Warning(
            "{Origin} appended a value with the key '{Key}' to the topic '{Topic}', and the group will not "
                + "handle it. A key makes a value replace the previous one, as in a map; it is not a partition key. "
                + "Publish without a key, and set the consumer's OrderingKey to keep related messages in order. "
                + "Further occurrences are only counted, in flood.group.ignored_keyed_values",
            message.Origin, message.Key, definition.Topic);
    }

    private void OnEvent(FloodEvent @event)
    {
        if (@event is MessagesMissed missed) gate.Enter(member => member.OnMessagesMissed(missed.Count));
    }

    private readonly record struct DecodedGroupRecord(GroupMessageDto Envelope, GroupMessage? Payload);
}

using System.Collections.Concurrent;
using System.Threading.Channels;
using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Storage;
using FloodActors.Topics;

namespace FloodActors.Groups;

/// <summary>
/// Persists a member's copies of the messages that must outlive the log, one operation at a time. These are its dead
/// letters and its postponed messages. A dead letter is written to the node's dead-letter table, which the CLI uses,
/// and replicated as a keyed value. The class also polls that table for an operator's retries and discards.
/// </summary>
internal sealed partial class MessageCopyStore(
    Flood flood, GroupDefinition definition, GroupHandler handler, ILoggingAdapter log,
    Action<Action<GroupMemberStateMachine>> enter)
{
    /// <summary>
    /// Limits on the replicated dead letters of all groups together. The limits leave capacity for presence, votes and
    /// checkpoints, which share one quota of 10,000 keys and 16 MiB with the dead letters.
    /// </summary>
    private const int MaxValues = 8_000;

    private const long MaxValueBytes = 12 << 20;
    private const int MaxMessageBytes = 1 << 20;

    /// <summary>
    /// Beyond this total, dead letters are replicated without their exceptions, so that stack traces do not take the
    /// space of messages.
    /// </summary>
    private const long MaxValueBytesWithExceptions = MaxValueBytes / 4;

    /// <summary>How long operations continue after the deadline of a stop, so that a short queue is written.</summary>
    private const long StopGraceMs = 2_000;

    private const long SyntheticPositions = Subscriptions.DeadLetterQueues.SyntheticPositions;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    // The state machine has at most a few operations outstanding for each dead letter, which bounds this queue.
    private readonly Channel<Func<Task>> _operations = Channel.CreateUnbounded<Func<Task>>(
        new() { SingleReader = true });
    private readonly ConcurrentDictionary<MessageId, long> _copyPositions = new();
    private readonly Dictionary<MessageId, ReplicatedDeadLetter> _queuedReplications = [];
    private readonly GroupValueRouter _quota = flood.StateOf<GroupValueRouter>();
    private readonly FloodTopic<GroupValueDto> _values = GroupValueDto.TopicOf(flood);
    private readonly string _keyHash = definition.KeyHash;
    private long _abandonAt = long.MaxValue;

    /// <summary>
    /// Decodes the message in a replicated dead letter. The message gets a synthetic log position if
    /// <paramref name="position"/> is null.
    /// </summary>
    /// <exception cref="InvalidDataException">The payload is not the message with the dead letter's id.</exception>
    public static FloodMessage Import(Flood flood, DeadLetterDto value, long? position = null) =>
        Import(flood, value.Id, value.Message, value.HeaderExtension, position);

    /// <inheritdoc cref="Import(Flood, DeadLetterDto, long?)"/>
    public static FloodMessage Import(
        Flood flood, MessageId id, byte[] exported, byte[]? headerExtension = null, long? position = null)
    {
        var message = MessageCopyCodec.Decode(
            flood, exported, position ?? (SyntheticPositions | (long)(PartitionSet.KeyHashOf(id) >> 3)));
        if (headerExtension is { } end) message = message.WithHeader([.. message.Header ?? [], .. end]);
        GroupMessageCodec.Require(MessageHeader.Validate(message.Header) is null, "the header is malformed");
        GroupMessageCodec.Require(
            message.Id == id && message is { Key: null, Topic: not null }, "the payload is another message");
        return message;
    }

    public async Task RestoreAsync(GroupMemberStateMachine member)
    {
        try
        {
            // Replicate the discards first. Otherwise the member would restore those dead letters from other copies.
            await flood.Services.Administration(definition.Topic!, definition.Name).ReplicateDiscardsAsync()
                .ConfigureAwait(false);
        }
        catch (FloodRejectedException e)
        {
            log.Warning("Discarded dead letters may be listed until the discard is replicated: {Reason}", e.Message);
        }
        foreach (var copy in await flood.ReadDeadLettersAsync(definition.Name, definition.Topic).ConfigureAwait(false))
        {
            var message = copy.Message;
            // Skip keyed values, which a group never handles. A durable subscription with the same name may have left
            // keyed values in the table.
            if (message.Position < 0) continue;
            _copyPositions[message.Id] = message.Position;
            member.RestoreDeadLetterCopy(
                message.Id, copy.StoredReason, copy.Attempts,
                message.Position < SyntheticPositions ? message.Position : null,
                handler.KeyHashOf(message, handler.RouteOf(message)), copy.Since.ToUnixTimeMilliseconds());
        }
    }

    public async Task RunAsync(CancellationToken ended)
    {
        await foreach (var operation in _operations.Reader.ReadAllAsync(ended).ConfigureAwait(false))
        {
            try
            {
                await operation().ConfigureAwait(false);
            }
            catch (FloodStoreException e)
            {
                log.Warning("The dead-letter table cannot be read; retrying: {Reason}", e.Message);
            }
        }
    }

    /// <summary>Looks for an operator's retries and discards in the table, until the member has ended.</summary>
    public async Task PollAsync(CancellationToken ended)
    {
        while (true)
        {
            await Task.Delay(PollInterval, ended).ConfigureAwait(false);
            if (!_postponed.IsEmpty)
                LogStart = await flood.Invoke(node => node.State.StoredLog.Oldest).ConfigureAwait(false);
            if (_copyPositions.IsEmpty) continue;
            Post(FindRequestsAsync);
            await DrainAsync().WaitAsync(ended).ConfigureAwait(false);
        }
    }

    /// <summary>Completes when all dead-letter operations that are queued now have run or been skipped.</summary>
    public Task DrainAsync()
    {
        var drained = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _operations.Writer.TryWrite(() => Task.FromResult(drained.TrySetResult()));
        return drained.Task;
    }

    /// <summary>
    /// Skips the operations that have not started soon after a stop's deadline. That loses no message, because the log
    /// is retained until a dead letter is replicated or a postponed message is copied.
    /// </summary>
    public void OnStopDeadline() =>
        Interlocked.CompareExchange(ref _abandonAt, Environment.TickCount64 + StopGraceMs, long.MaxValue);

    /// <summary>
    /// Reads a message that the state machine does not hold in memory. Returns null if neither the log nor the
    /// dead-letter table has the message.
    /// </summary>
    public Task<FloodMessage?> ReadAsync(WorkItem item) =>
        ReadAsync(item.Id, item.IsDeadLetterRetry ? null : item.LogPosition);

    /// <summary>
    /// Reads a message from the node's dead-letter table, or from the replicated value if the row cannot be read.
    /// Returns null if the message was never in the table, or if neither copy is usable.
    /// </summary>
    private async Task<SetAsideMessage?> FindCopyAsync(MessageId id)
    {
        if (!_copyPositions.TryGetValue(id, out var position)) return null;
        return await flood.FindDeadLetterAsync(definition.Name, position, definition.Topic).ConfigureAwait(false)
            ?? await FindReplicatedAsync(id, position).ConfigureAwait(false);
    }

    public void Copy(DeadLetterWriteRequest copy) => Post(async () =>
    {
        try
        {
            // Prefer an existing copy of the message, because the copy's position identifies the table row to update.
            var message = (await FindCopyAsync(copy.Id).ConfigureAwait(false))?.Message ?? copy.Payload as FloodMessage
                ?? await ReadAsync(copy.Id, copy.Position).ConfigureAwait(false);
            if (message is null)
            {
                enter(member => member.OnDeadLetterMissing(copy.Id, isStoreFailing: false));
                return;
            }
            var row = SetAsideMessage.Of(message, copy.Reason, copy.Attempts, DateTimeOffset.UtcNow);
            var route = handler.RouteOf(message);
            // The handler has warned of an unknown type.
            var isLogged = !copy.HasFailedHere || route.Decision.Outcome == TypeOutcome.Undecodable;
            await WriteCopyAsync(row, isLogged).ConfigureAwait(false);
            var keyHash = handler.KeyHashOf(message, route);
            enter(member => member.OnDeadLetterCopied(copy.Id, keyHash));
        }
        catch (FloodStoreException)
        {
            enter(member => member.OnDeadLetterMissing(copy.Id, isStoreFailing: true));
            throw;
        }
    });

    public void DeleteCopy(MessageId id) => Post(() => _copyPositions.TryRemove(id, out var position)
        ? flood.RemoveDeadLetterAsync(definition.Name, position, definition.Topic) : Task.CompletedTask);

    /// <summary>
    /// Writes a dead letter as a keyed value, unless the value would exceed the size or count limits. The state
    /// machine is told of a refusal, and sees success when the value arrives.
    /// </summary>
    public void Replicate(ReplicatedDeadLetter letter)
    {
        // The state machine repeats its request periodically, which must not make a slow queue grow.
        lock (_queuedReplications)
        {
            if (!_queuedReplications.ContainsKey(letter.Id)) Post(() => ReplicateAsync(letter.Id));
            _queuedReplications[letter.Id] = letter;
        }
    }

    private async Task ReplicateAsync(MessageId id)
    {
        ReplicatedDeadLetter letter;
        lock (_queuedReplications) _queuedReplications.Remove(id, out letter);
        if (await FindCopyAsync(id).ConfigureAwait(false) is { } copy
            && !await TryReplicateAsync(letter, copy).ConfigureAwait(false))
            enter(member => member.OnDeadLetterReplicationRefused(id));
    }

    /// <summary>Returns false if the dead letter is refused for a lasting reason.</summary>
    private async Task<bool> TryReplicateAsync(ReplicatedDeadLetter letter, SetAsideMessage copy)
    {
        if (copy.Message.Body.Length > MaxMessageBytes) return false;
        var (id, sequenceId, _) = letter;
        var key = ConsumerGroupKeyFormat.DeadLetter(_keyHash, id);
        // Keep the times that another member has replicated, because this member may have made its copy much later.
        var earlier = await FindReplicatedAsync(id, copy.Message.Position).ConfigureAwait(false);
        var since = (earlier ?? copy).Since;
        var lastFailure = (earlier?.Attempts == copy.Attempts ? earlier : copy).LastFailure;
        var reason = _quota.Bytes < MaxValueBytesWithExceptions
            ? copy.StoredReason : DeadLetterReason.WithoutException(copy.StoredReason);
        var header = copy.Message.Header;
        var baggage = MessageHeader.HasLargeHeaders(header) ? default : MessageHeader.OverflowOf(header);
        var exported = MessageCopyCodec.Encode(copy.Message.WithHeader(header?[..^baggage.Length]));
        var value = new DeadLetterDto(id.High, id.Low, reason, copy.Attempts, since, exported)
        {
            LastFailure = lastFailure == since ? null : lastFailure,
            HeaderExtension = baggage.IsEmpty ? null : baggage.ToArray(),
            Sequence = sequenceId == id ? null : [sequenceId.High, sequenceId.Low], IsSuspected = letter.IsSuspected,
        };
        var size = ((exported.Length + baggage.Length) * 4 / 3) + reason.Length + GroupValueRouter.ValueOverhead;
        if (!_quota.HasRoom(key, size, MaxValues, MaxValueBytes)) return false;
        var dto = new GroupValueDto(definition.Name) { Topic = definition.Topic, DeadLetter = value };
        return await _values.AppendAsync(dto, key).ConfigureAwait(false)
            is not Rejected { Rejection.Reason: not (RejectReason.Busy or RejectReason.Leaving) };
    }

    public void RemoveReplicated(MessageId id) => RemoveValue(ConsumerGroupKeyFormat.DeadLetter(_keyHash, id));

    private void RemoveValue(string key) => Post(() => _values.RemoveAsync(key));

    private void Post(Func<Task> operation) => _operations.Writer.TryWrite(
        () => Environment.TickCount64 < Volatile.Read(ref _abandonAt) ? operation() : Task.CompletedTask);

    private async Task<FloodMessage?> ReadAsync(MessageId id, long? position)
    {
        if (position is { } at)
        {
            await foreach (var message in flood.ReadAsync(new FloodRange { From = at, Before = at + 1 })
                .ConfigureAwait(false))
                if (Unwrap(message) is { } found && found.Id == id) return found;
        }
        if (await FindCopyAsync(id).ConfigureAwait(false) is { } copy) return copy.Message;
        if (await FindPostponedAsync(id).ConfigureAwait(false) is { } postponed) return postponed;
        // While writes are failing, a missing message may still be waiting to be written to the store.
        if ((await flood.StatsAsync().ConfigureAwait(false)).Store?.Failure is { } failure)
            throw new FloodStoreException($"Message {id} cannot be read while store writes are failing: {failure}");
        return null;
    }

    /// <summary>
    /// Reads a replicated dead letter. The message gets the position of its table row, so that the next write replaces
    /// the damaged row. This method does not repair the row, because a repair could undo an operator's discard.
    /// </summary>
    private async Task<SetAsideMessage?> FindReplicatedAsync(MessageId id, long position)
    {
        var key = ConsumerGroupKeyFormat.DeadLetter(_keyHash, id);
        try
        {
            var value = await flood.Topic(GroupMessageDto.Topic, new MetadataOnlyCodec("json")).FindLatestAsync(key)
                .ConfigureAwait(false);
            if (value is null || GroupValueDto.Parse(key, value.Message.Body.Span).DeadLetter is not { } dead)
                return null;
            var copy = SetAsideMessage.Of(Import(flood, dead, position), dead.Reason, dead.Attempts, dead.Since);
            return copy with { LastFailureTicks = (dead.LastFailure ?? dead.Since).UtcTicks };
        }
        catch (Exception e) when (e is InvalidDataException or UndecodablePayloadException)
        {
            // An invalid value is no usable copy. The node has already logged the damaged row.
            return null;
        }
    }

    private async Task WriteCopyAsync(SetAsideMessage copy, bool isLogged = false)
    {
        // The time orders the queue on every node, so each copy keeps its own instead of that of its store batch.
        await flood.AddDeadLetterAsync(definition.Name, copy, definition.Topic, isLogged, copy.Since.UtcTicks)
            .ConfigureAwait(false);
        _copyPositions[copy.Message.Id] = copy.Message.Position;
    }

    private async Task FindRequestsAsync()
    {
        var table = await flood.DeadLetterPositionsAsync(definition.Name, definition.Topic).ConfigureAwait(false);
        List<MessageId> retries = [], discards = [];
        foreach (var (id, position) in _copyPositions)
        {
            if (!table.TryGetValue(position, out var isRetryRequested))
            {
                discards.Add(id);
            }
            else if (isRetryRequested && await FindCopyAsync(id).ConfigureAwait(false) is { } copy)
            {
                // Writing the row again clears the request. The row stays until the message is finished.
                await WriteCopyAsync(copy).ConfigureAwait(false);
                retries.Add(id);
            }
        }
        if (retries.Count > 0) enter(member => member.RetryDeadLetters(retries));
        if (discards.Count > 0) enter(member => member.DiscardDeadLetters(discards));
    }
}

using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Akka.Event;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <content>
/// Persists postponed messages. They share the dead letters' queue of operations, because one kind of copy can be the
/// source of the other, and their quota of keyed values.
/// </content>
internal sealed partial class MessageCopyStore : IPostponedMessageStore
{
    /// <summary>Postponed messages are replicated only below these totals, to leave room for dead letters.</summary>
    private const int MaxValuesForPostponed = MaxValues / 4;

    private const long MaxValueBytesForPostponed = MaxValueBytes / 6;

    /// <summary>A batch of relocations ends after this many bytes, so that other operations do not wait long.</summary>
    private const int MaxRelocatedBytes = 4 << 20;

    private readonly ConcurrentDictionary<MessageId, (long Position, int Bytes)> _postponed = new();
    private readonly FloodTopic<GroupValueDto> _relocations =
        flood.Topic(ConsumerGroupKeyFormat.RelocationTopic, GroupMessageJsonContext.Default.GroupValueDto).MayRepeat();
    private long _postponedBytes;

    public long LogStart { get; private set; }

    public long CopiedBytes => Volatile.Read(ref _postponedBytes);

    bool IPostponedMessageStore.IsFull => !HasRoomForCopy;

    /// <summary>Whether this member has had a copy of a postponed message at any time.</summary>
    public bool HasCopiedPostponed { get; private set; }

    private bool HasRoomForCopy => CopiedBytes < PostponedCopies.MaxBytes(flood.Settings.StoreKeepBytes);

    private string PostponedName => PostponedCopies.Prefix + definition.Name;

    public static LogEntry EntryOf(PostponedDto state, FloodMessage message) =>
        new(message.Position, message.Id, From: null, IsLate: false, message, message.AccountedSize)
        {
            SequenceId = state.SequenceId, Rank = state.Rank,
            ReceivedUnixMs = message.Received.ToUnixTimeMilliseconds(), AgeMs = LogEntry.AgeOf(message),
            PriorAgeMs = message.AgeOnArrival.Seconds * 1_000,
        };

    public async Task RestorePostponedAsync(GroupMemberStateMachine member)
    {
        await foreach (var copy in ReadPostponedAsync().ConfigureAwait(false))
        {
            // Skip a copy without a state, which a durable subscription with the group's name has left.
            if (copy.Reason.Length == 0) continue;
            var state = ParseState(copy.Reason, copy.Message!);
            var entry = EntryOf(state, copy.Message!);
            OnPostponedSaved(copy.Message!);
            // Advance the member's clock, from which the delay counts, because many copies take seconds to load.
            member.Advance(Environment.TickCount64);
            member.Postponed.Restore(
                entry.Position < SyntheticPositions ? entry : entry with { Position = member.Head }, state.Attempt);
        }
    }

    public void Save(WorkItem item, AttemptRecord attempt, MessageId? after) => Post(async () =>
    {
        var isSaved = false;
        try
        {
            var hasCopy = _postponed.ContainsKey(item.Id);
            if (!hasCopy && (!HasRoomForCopy || (after is { } previous && !_postponed.ContainsKey(previous)))) return;
            // Prefer the existing copy, because its position identifies the row to update.
            var message = await FindPostponedAsync(item.Id).ConfigureAwait(false) ?? item.Payload as FloodMessage
                ?? await ReadAsync(item).ConfigureAwait(false);
            if (message is null) return;
            var state = JsonSerializer.Serialize(
                StateOf(item, attempt), GroupMessageJsonContext.Default.PostponedDto);
            isSaved = await flood.Invoke(node => node.State.Subscribers.Durable.DeadLetters.TryCopyPostponed(
                (definition.Name, definition.Topic), message, state)).ConfigureAwait(false);
            if (isSaved && !hasCopy) OnPostponedSaved(message);
        }
        finally
        {
            enter(member => member.Postponed.OnSaved(item.Id, isSaved));
        }
    });

    public void Delete(MessageId id) => Post(() =>
    {
        if (!_postponed.TryRemove(id, out var copy)) return Task.CompletedTask;
        _postponedBytes -= copy.Bytes;
        return flood.RemoveDeadLetterAsync(PostponedName, copy.Position, definition.Topic);
    });

    public void Replicate(WorkItem item, AttemptRecord attempt) => Post(async () =>
    {
        var key = ConsumerGroupKeyFormat.Postponed(_keyHash, item.Id);
        var size = (_postponed.GetValueOrDefault(item.Id).Bytes * 4 / 3) + GroupValueRouter.ValueOverhead;
        // Messages that only wait behind a postponed one get half the room, so that one key cannot take all of it.
        var divisor = attempt.DelayMs > 0 ? 1 : 2;
        if (!_quota.HasRoom(key, size, MaxValuesForPostponed / divisor, MaxValueBytesForPostponed / divisor)
            || await FindPostponedAsync(item.Id).ConfigureAwait(false) is not { } message) return;
        // The TTL only removes the values of a group that was abandoned.
        var lifetimeMs = Math.Max(attempt.DelayMs, item.DueUnixMs - item.ReceivedUnixMs)
            + GroupValueWriter.CheckpointLifetime(flood.Settings).TotalMilliseconds;
        var lifetime = TimeSpan.FromMilliseconds(Math.Min(lifetimeMs, TopicCodecAndKey.MaxLifetimeMs));
        var options = new AppendOptions { Key = key, Lifetime = lifetime };
        await _values.AppendAsync(ValueOf(item, attempt, message), options).ConfigureAwait(false);
    });

    public void RemoveReplica(MessageId id) => RemoveValue(ConsumerGroupKeyFormat.Postponed(_keyHash, id));

    public void Relocate(IReadOnlyList<(WorkItem Item, AttemptRecord Attempt)> batch) => Post(async () =>
    {
        var (count, bytes, failedKeys) = (0, 0, new HashSet<ulong>());
        try
        {
            while (count < batch.Count && bytes < MaxRelocatedBytes)
            {
                var (item, attempt) = batch[count++];
                if (failedKeys.Contains(item.KeyHash)) continue;
                bytes += _postponed.GetValueOrDefault(item.Id).Bytes;
                if (!await TryRelocateAsync(item, attempt).ConfigureAwait(false)) failedKeys.Add(item.KeyHash);
            }
        }
        finally
        {
            enter(member => member.Postponed.OnRelocationEnded(count));
        }
    });

    /// <summary>
    /// Decodes a relocation, and gives its message the record's position. Returns null for another group's record.
    /// </summary>
    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public (PostponedDto State, FloodMessage Message)? ReadRelocation(FloodMessage record)
    {
        if (definition.IsSingleton || ConsumerGroupKeyFormat.HashInRelocation(record.Header) != _keyHash) return null;
        var state = GroupValueDto.ParseRelocation(record.Body.Span);
        return (state, Import(flood, state.Attempt.Id, state.Exported!, position: record.Position));
    }

    /// <summary>Returns the message in a relocation of this group, or the argument if it is no relocation.</summary>
    private FloodMessage? Unwrap(FloodMessage message)
    {
        try
        {
            return message.Topic == ConsumerGroupKeyFormat.RelocationTopic ? ReadRelocation(message)?.Message : message;
        }
        catch (InvalidDataException)
        {
            // The member reports an invalid record when its head cursor reads it.
            return null;
        }
    }

    private async Task<bool> TryRelocateAsync(WorkItem item, AttemptRecord attempt)
    {
        if (await FindPostponedAsync(item.Id).ConfigureAwait(false) is not { } message) return false;
        var headers = new Dictionary<string, string> { [ConsumerGroupKeyFormat.RelocationHeader] = _keyHash };
        var result = await _relocations.AppendAsync(
            ValueOf(item, attempt, message), new AppendOptions { Headers = headers }).ConfigureAwait(false);
        // Report only this rejection. The others are temporary, and the node reports their causes.
        if (result is Rejected { Rejection: { Reason: RejectReason.TooLarge } rejection })
            enter(member => member.Postponed.OnTooLargeToRelocate(item.Id, rejection.Message));
        return result is Appended;
    }

    private static PostponedDto StateOf(WorkItem item, AttemptRecord attempt) =>
        new(attempt, [item.SequenceId.High, item.SequenceId.Low]) { Rank = item.Rank };

    private GroupValueDto ValueOf(WorkItem item, AttemptRecord attempt, FloodMessage message) => new(definition.Name)
    {
        Topic = definition.Topic, Postponed = StateOf(item, attempt).WithMessage(MessageCopyCodec.Encode(message)),
    };

    /// <summary>Reads a copy's state. If that is damaged, the message is due now, so that it is not lost.</summary>
    private PostponedDto ParseState(string json, FloodMessage message)
    {
        try
        {
            return GroupMessageCodec.Parse(Encoding.UTF8.GetBytes(json), GroupMessageJsonContext.Default.PostponedDto);
        }
        catch (InvalidDataException e)
        {
            log.Warning(
                "The stored due time of message {Id} in the group '{Group}' is damaged, so the message may run early: "
                    + "{Reason}", message.Id, definition.Name, e.Message);
            return new PostponedDto(new AttemptRecord(message.Id, 0, AttemptState.Ended, crashes: 0), Sequence: []);
        }
    }

    private void OnPostponedSaved(FloodMessage message)
    {
        var bytes = message.Encoded.Length + (message.Header?.Length ?? 0) + PostponedCopies.RowBytes;
        (_postponed[message.Id], HasCopiedPostponed) = ((message.Position, bytes), true);
        _postponedBytes += bytes;
    }

    private async Task<FloodMessage?> FindPostponedAsync(MessageId id) => _postponed.TryGetValue(id, out var copy)
        ? (await flood.FindDeadLetterAsync(PostponedName, copy.Position, definition.Topic).ConfigureAwait(false))
            ?.Message
        : null;

    /// <summary>Enumerates the stored copies in log order, holding one page in memory at a time.</summary>
    private async IAsyncEnumerable<DeadLetterEntry> ReadPostponedAsync()
    {
        var query = new LogRangeQuery(0, long.MaxValue)
        {
            DeadLetters = new(PostponedCopies.Prefix + definition.Name, definition.Topic),
        };
        while (await StoreCallRunner.ReadAsync(flood.RequiredStore, query).ConfigureAwait(false) is var page
            && page.Next > query.From)
        {
            foreach (var defect in page.DeadLetters!.Defects) flood.LogDamagedDeadLetter(defect);
            foreach (var copy in page.DeadLetters.Messages) yield return copy;
            query = query with { From = page.Next };
        }
    }
}

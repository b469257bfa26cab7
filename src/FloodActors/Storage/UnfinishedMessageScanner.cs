using System.Text.Json;

namespace FloodActors.Storage;

/// <summary>
/// Finds a consumer group's unfinished messages in the log of a node that runs no member, one batch at a time.
/// </summary>
/// <remarks>
/// Checkpoints are not enough: they omit the oldest publishers, and may list a message under another number than this
/// node's copy has. The scanner therefore also reads the completion records, which follow their messages in the log.
/// A postponed message that has been relocated counts at the position of its latest relocation.
/// </remarks>
/// <param name="flood">The node.</param>
/// <param name="topic">The topic that the group consumes.</param>
/// <param name="group">The name of the group.</param>
/// <param name="start">The log position from which to scan.</param>
internal sealed class UnfinishedMessageScanner(Flood flood, string topic, string group, long start)
{
    private const int BatchSize = 30_000;

    private readonly string _groupId = $"{topic}/{group}";
    private readonly string _groupHash = ConsumerGroupKeyFormat.Hash(topic, group);
    private readonly Dictionary<MessageId, (MessageId SequenceId, long Position)> _batch = [];
    private readonly Dictionary<MessageId, (MessageId SequenceId, long Position)> _relocated = [];
    private long _nextMessage = start;
    private long _nextRelocation = start;
    private long _nextRecord;

    /// <summary>The position of the oldest unfinished message, or the end of the scan if there is none.</summary>
    public long Oldest =>
        _batch.Values.Concat(_relocated.Values).Select(one => one.Position).Append(_nextMessage).Min();

    private bool HasUnfinished => _batch.Count + _relocated.Count > 0;

    /// <summary>Continues the scan until a batch has unfinished messages, or the log ends.</summary>
    /// <param name="isDone">Tells from an id and a sequence id whether a checkpoint or dead letter covers them.</param>
    /// <param name="startFrom">The group skips messages that were published before this time.</param>
    /// <param name="logEnd">The position before which the scan stops.</param>
    /// <param name="cancellation">Cancels the scan.</param>
    public async Task AdvanceAsync(
        Func<MessageId, MessageId, bool> isDone, DateTimeOffset? startFrom, long logEnd,
        CancellationToken cancellation = default)
    {
        await ReadRelocationsAsync(logEnd, cancellation).ConfigureAwait(false);
        foreach (var (id, message) in _batch.Concat(_relocated))
            if (isDone(id, message.SequenceId)) Remove(id);
        await RemoveCompletedAsync(logEnd, cancellation).ConfigureAwait(false);
        while (_batch.Count == 0 && _nextMessage < logEnd)
        {
            var range = new FloodRange { Topic = topic, From = _nextMessage, Before = logEnd };
            await foreach (var message in flood.ReadAsync(range, cancellation).ConfigureAwait(false))
            {
                _nextMessage = message.Position + 1;
                if (message.Appended < startFrom || isDone(message.Id, message.SequenceId())
                    || _relocated.ContainsKey(message.Id)) continue;
                if (_batch.Count == 0) _nextRecord = message.Position;
                _batch.TryAdd(message.Id, (message.SequenceId(), message.Position));
                if (_batch.Count == BatchSize) break;
            }
            if (_batch.Count < BatchSize) _nextMessage = logEnd;
            await RemoveCompletedAsync(logEnd, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Moves past the unfinished messages of the current batch, and returns their number.</summary>
    public int SkipBatch()
    {
        var count = _batch.Count;
        _batch.Clear();
        // Count relocated messages last. The scan skips their originals only while they are in _relocated.
        if (_nextMessage < _nextRelocation) return count;
        count += _relocated.Count;
        _relocated.Clear();
        return count;
    }

    private void Remove(MessageId id)
    {
        _batch.Remove(id);
        _relocated.Remove(id);
    }

    private async Task ReadRelocationsAsync(long logEnd, CancellationToken cancellation)
    {
        var range = new FloodRange
        {
            Topic = ConsumerGroupKeyFormat.RelocationTopic, From = _nextRelocation, Before = logEnd,
        };
        await foreach (var record in flood.ReadAsync(range, cancellation).ConfigureAwait(false))
        {
            if (RelocatedIn(record) is not var (id, sequenceId)) continue;
            if (!HasUnfinished) _nextRecord = record.Position;
            _batch.Remove(id);
            _relocated[id] = (sequenceId, record.Position);
        }
        _nextRelocation = Math.Max(_nextRelocation, logEnd);
    }

    private async Task RemoveCompletedAsync(long logEnd, CancellationToken cancellation)
    {
        if (!HasUnfinished || _nextRecord >= logEnd) return;
        var range = new FloodRange { Topic = ConsumerGroupKeyFormat.Topic, From = _nextRecord, Before = logEnd };
        await foreach (var record in flood.ReadAsync(range, cancellation).ConfigureAwait(false))
        {
            foreach (var id in CompletedIn(record)) Remove(id);
            if (!HasUnfinished) break;
        }
        _nextRecord = logEnd;
    }

    /// <summary>Returns the ids of the message in a relocation of the group, and null for any other record.</summary>
    private (MessageId Id, MessageId SequenceId)? RelocatedIn(FloodMessage record)
    {
        if (ConsumerGroupKeyFormat.HashInRelocation(record.Header) != _groupHash) return null;
        try
        {
            using var json = JsonDocument.Parse(record.Body);
            var postponed = json.RootElement.GetProperty("postponed");
            var attempt = postponed.GetProperty("attempt");
            var id = new MessageId(
                attempt.GetProperty("origin").GetUInt64(), attempt.GetProperty("number").GetUInt64());
            return postponed.GetProperty("sequence").EnumerateArray().ToArray() is [var origin, var number]
                ? (id, new MessageId(origin.GetUInt64(), number.GetUInt64())) : (id, id);
        }
        catch (Exception e) when (ConsumerGroupRetentionGuard.IsMalformedRecord(e))
        {
            // The group's members count and log invalid records.
            return null;
        }
    }

    /// <summary>Returns the ids in a completion record of the group, and none for any other record.</summary>
    private List<MessageId> CompletedIn(FloodMessage record)
    {
        try
        {
            using var json = JsonDocument.Parse(record.Body);
            var root = json.RootElement;
            if (!root.GetProperty("name").ValueEquals(_groupId) || !root.TryGetProperty("done", out var done))
                return [];
            var contentIds = root.TryGetProperty("doneIds", out var packed) ? packed.GetBytesFromBase64() : [];
            return
            [
                .. from origin in done.EnumerateArray()
                from number in origin.GetProperty("numbers").EnumerateArray()
                select new MessageId(origin.GetProperty("origin").GetUInt64(), number.GetUInt64()),
                .. ConsumerGroupKeyFormat.UnpackIds(contentIds),
            ];
        }
        catch (Exception e) when (ConsumerGroupRetentionGuard.IsMalformedRecord(e))
        {
            // The group's members count and log invalid records.
            return [];
        }
    }
}

using FloodActors.Together.Groups;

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
            if (ConsumerGroupKeyFormat.HashInRelocation(record.Header) != _groupHash) continue;
            var (id, sequenceId) = IdsOfRelocated(record);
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
            RemoveCompleted(record);
            if (!HasUnfinished) break;
        }
        _nextRecord = logEnd;
    }

    private void RemoveCompleted(FloodMessage record)
    {
        try
        {
            var envelope = GroupMessageCodec.Parse(record.Body.Span);
            if (envelope.Name != _groupId || GroupMessageCodec.Decode(envelope) is not WorkCompleted done) return;
            foreach (var id in done.Ids.Concat(done.ContentIds)) Remove(id);
        }
        catch (InvalidDataException)
        {
            // An invalid record completes nothing. The group's members count and log it.
        }
    }

    private static (MessageId Id, MessageId SequenceId) IdsOfRelocated(FloodMessage relocation)
    {
        try
        {
            var postponed = GroupValueDto.ParseRelocation(relocation.Body.Span);
            return (postponed.Attempt.Id, postponed.SequenceId);
        }
        catch (InvalidDataException)
        {
            // An invalid relocation counts as an unfinished message of its own, because it may hold the only copy.
            return (relocation.Id, relocation.SequenceId());
        }
    }
}

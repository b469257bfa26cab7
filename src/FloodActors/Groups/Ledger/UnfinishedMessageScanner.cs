using System.Text;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Finds a consumer group's unfinished messages in the log of a node that runs no member, one batch at a time.
/// </summary>
/// <remarks>
/// Checkpoints are not enough: they omit the oldest publishers, and may list a message under another number than this
/// node's copy has. The scanner therefore also reads the completion records, which follow their messages in the log.
/// A postponed message that has been relocated counts at the position of its latest relocation.
/// </remarks>
/// <param name="topic">The topic that the group consumes.</param>
/// <param name="group">The name of the group.</param>
/// <param name="start">The log position from which to scan.</param>
internal sealed class UnfinishedMessageScanner(string topic, string group, long start)
{
    private const int BatchSize = 30_000;

    private readonly string _topic = topic;
    private readonly string _groupId = $"{topic}/{group}";
    private readonly string _groupHash = ConsumerGroupKeyFormat.Hash(topic, group);
    private readonly Dictionary<MessageId, (MessageId SequenceId, long Position)> _batch = [];
    private readonly Dictionary<MessageId, (MessageId SequenceId, long Position)> _relocated = [];
    private long _next = start;
    private long? _nextBatch; // the position of the first message for which the batch had no room

    /// <summary>Tells from an id and a sequence id whether a checkpoint or dead letter covers them.</summary>
    public Func<MessageId, MessageId, bool> IsDone { get; set; } = (_, _) => false;

    /// <summary>The group skips messages that were published before this time.</summary>
    public DateTimeOffset? StartFrom { get; init; }

    /// <summary>The position of the oldest unfinished message, or the end of the scan if there is none.</summary>
    public long Oldest =>
        _batch.Values.Concat(_relocated.Values).Select(one => one.Position).Append(_nextBatch ?? _next).Min();

    /// <summary>
    /// Continues the scans of several groups up to <paramref name="logEnd"/>, in one pass over the log. Each scanner
    /// then holds its group's oldest batch of unfinished messages.
    /// </summary>
    public static async Task AdvanceAsync(
        Flood flood, List<UnfinishedMessageScanner> scanners, long logEnd, CancellationToken cancellation = default)
    {
        if (scanners.Count == 0) return;
        var log = flood.CreateLogReader();
        var (first, _) = await log.GetBoundsAsync(cancellation).ConfigureAwait(false);
        var byTopic = scanners.ToLookup(string? (one) => one._topic);
        var byId = scanners.ToLookup(string? (one) => one._groupId);
        var byHash = scanners.ToLookup(string? (one) => one._groupHash);
        foreach (var scanner in scanners) scanner.RemoveDone();
        while (scanners.Min(one => one._next) is var from && from < logEnd)
        {
            cancellation.ThrowIfCancellationRequested();
            var topics = scanners.Where(one => one._nextBatch is null).Select(one => one._topic)
                .Concat([ConsumerGroupKeyFormat.Topic, ConsumerGroupKeyFormat.RelocationTopic])
                .Select(name => Encoding.UTF8.GetBytes(name)).ToHashSet(Utf8NameComparer.Comparer);
            var page = await log.ReadPageAsync(Math.Max(first, from), logEnd, topics).ConfigureAwait(false);
            foreach (var message in page.Messages)
            {
                var name = message.Topic;
                var addressees = name switch
                {
                    ConsumerGroupKeyFormat.Topic => byId[GroupMessageCodec.NameIn(message.Body.Span)],
                    ConsumerGroupKeyFormat.RelocationTopic =>
                        byHash[ConsumerGroupKeyFormat.HashInRelocation(message.Header)],
                    _ => byTopic[name],
                };
                foreach (var scanner in addressees) scanner.Read(message, name);
            }
            foreach (var scanner in scanners) scanner.MoveTo(page.Next);
        }
    }

    /// <summary>Moves past the unfinished messages of the current batch, and returns their number.</summary>
    public int SkipBatch()
    {
        var count = _batch.Count;
        _batch.Clear();
        // Count relocated messages last. The scan skips their originals only while they are in _relocated.
        if (_nextBatch is not null) return count;
        count += _relocated.Count;
        _relocated.Clear();
        return count;
    }

    private void RemoveDone()
    {
        foreach (var (id, message) in _batch.Concat(_relocated))
            if (IsDone(id, message.SequenceId)) Remove(id);
        MoveTo(_next);
    }

    /// <summary>Advances the scan, or takes it back to the next batch if a full batch has been finished.</summary>
    private void MoveTo(long position)
    {
        if (_batch.Count == 0 && _nextBatch is { } nextBatch) (_next, _nextBatch) = (nextBatch, null);
        else _next = Math.Max(_next, position);
    }

    private void Remove(MessageId id)
    {
        _batch.Remove(id);
        _relocated.Remove(id);
    }

    private void Read(FloodMessage message, string? name)
    {
        if (message.Position < _next) return;
        if (name == ConsumerGroupKeyFormat.Topic) RemoveCompleted(message);
        else if (name == ConsumerGroupKeyFormat.RelocationTopic) AddRelocated(message);
        else Add(message);
    }

    private void Add(FloodMessage message)
    {
        if (_nextBatch is not null || message.Appended < StartFrom || IsDone(message.Id, message.SequenceId())
            || _relocated.ContainsKey(message.Id)) return;
        if (_batch.Count == BatchSize) _nextBatch = message.Position;
        else _batch.TryAdd(message.Id, (message.SequenceId(), message.Position));
    }

    private void AddRelocated(FloodMessage relocation)
    {
        var (id, sequenceId) = IdsOfRelocated(relocation);
        _batch.Remove(id);
        if (!IsDone(id, sequenceId)) _relocated[id] = (sequenceId, relocation.Position);
    }

    private void RemoveCompleted(FloodMessage record)
    {
        if (_batch.Count + _relocated.Count == 0) return;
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

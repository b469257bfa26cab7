using FloodActors.Storage;

namespace FloodActors.Groups.Ledger;

/// <summary>
/// Follows a log, and knows which messages one consumer group has not finished, and which records concern them. The
/// class has no clock and performs no I/O.
/// </summary>
/// <remarks>
/// Checkpoints are not enough: they omit the oldest publishers, and may list a message under another number than this
/// node's copy has. The tracker therefore also reads the completion records, which follow their messages in the log.
/// It holds a bounded batch. Later messages count as unfinished, and are read again when half of the batch is done.
/// </remarks>
/// <param name="start">The log position from which to follow the log.</param>
/// <param name="batchSize">The most messages to hold, apart from relocated ones.</param>
internal sealed class UnfinishedMessageTracker(long start, int batchSize = 30_000)
{
    private readonly Dictionary<MessageId, Entry> _batch = [];
    private readonly Dictionary<MessageId, Entry> _relocated = []; // each at the position of its latest relocation
    private readonly long _start = start;
    private long? _nextBatch; // the position of the first message for which the batch had no room
    private long _laterBytes; // of the messages and records from _nextBatch to CountedEnd

    /// <summary>Tells from an id and a sequence id whether a checkpoint or a replicated copy covers them.</summary>
    public Func<MessageId, MessageId, bool> IsDone { get; set; } = (_, _) => false;

    /// <summary>The group's member on this node needs no message before this position.</summary>
    public long FinishedBefore { get; set; }

    /// <summary>The position from which the caller must read next. It moves back when a batch is done.</summary>
    public long Next { get; private set; } = start;

    /// <summary>The end of the part of the log that has been read at least once.</summary>
    public long CountedEnd { get; private set; } = start;

    /// <summary>False if the caller may leave out the topic's messages up to <see cref="CountedEnd"/>.</summary>
    public bool NeedsMessages => _nextBatch is null || Next >= CountedEnd;

    /// <summary>True if no unfinished message precedes <see cref="Next"/>.</summary>
    public bool IsEmpty => _batch.Count + _relocated.Count == 0 && _nextBatch is null;

    /// <summary>The position of the oldest unfinished message, or <see cref="Next"/> if there is none.</summary>
    public long Oldest => Entries.Select(entry => entry.Position).Append(_nextBatch ?? Next).Min();

    /// <summary>The size of the unfinished messages and of their records.</summary>
    public long Bytes => Entries.Sum(entry => entry.Bytes) + _laterBytes;

    /// <summary>The ids of the batch, which are the oldest unfinished messages.</summary>
    public IEnumerable<(MessageId Id, MessageId SequenceId)> Ids =>
        _batch.Concat(_relocated).Select(one => (one.Key, one.Value.SequenceId));

    private IEnumerable<Entry> Entries => _batch.Values.Concat(_relocated.Values);

    public UnfinishedPositions GetPositions() => new(
        _start, _nextBatch ?? Next,
        [.. Entries.SelectMany(entry => (entry.Records ?? []).Append(entry.Position)).Distinct().Order()]);

    public void OnMessage(MessageId id, MessageId sequenceId, long position, long bytes)
    {
        var isUnfinished = _nextBatch is null && IsOpen(id, sequenceId, position) && !_relocated.ContainsKey(id);
        if (isUnfinished && _batch.Count == batchSize) _nextBatch = position;
        else if (isUnfinished) _batch.TryAdd(id, new Entry(sequenceId, position) { Bytes = bytes });
        Count(position, bytes);
    }

    public void OnRelocated(MessageId id, MessageId sequenceId, long position, long bytes)
    {
        var records = Remove(id)?.Records;
        if (IsOpen(id, sequenceId, position))
            _relocated[id] = new(sequenceId, position) { Bytes = bytes, Records = records };
    }

    /// <summary>Takes a record of any group of the topic. <c>isOwn</c> is true for one of this group.</summary>
    public void OnRecord(in LoggedRecord record, bool isOwn, long position, long bytes)
    {
        Count(position, bytes);
        foreach (var id in isOwn ? record.Finished : []) Remove(id);
        var concerned = record.Concerned.Select(id => _batch.GetValueOrDefault(id) ?? _relocated.GetValueOrDefault(id))
            .OfType<Entry>().Where(entry => !(entry.Records?[^1] >= position)).Distinct().ToList();
        foreach (var entry in concerned)
        {
            (entry.Records ??= []).Add(position);
            entry.Bytes += bytes / concerned.Count;
        }
    }

    /// <summary>Records that the log has been read up to a position.</summary>
    public void MoveTo(long position)
    {
        (Next, CountedEnd) = (Math.Max(Next, position), Math.Max(CountedEnd, position));
        if (_nextBatch is { } nextBatch && _batch.Count <= batchSize / 2) (Next, _nextBatch) = (nextBatch, null);
        else if (_nextBatch is null && Next == CountedEnd) _laterBytes = 0;
    }

    /// <summary>Forgets the messages that are done, and those before the oldest position of the log.</summary>
    public void RemoveDone(long oldest)
    {
        foreach (var (id, entry) in _batch.Concat(_relocated))
            if (entry.Position < oldest || !IsOpen(id, entry.SequenceId, entry.Position)) Remove(id);
        MoveTo(Next);
    }

    /// <summary>Moves past the unfinished messages of the current batch, and returns their ids.</summary>
    public List<(MessageId Id, MessageId SequenceId)> SkipBatch()
    {
        // Take relocated messages last. Their originals are skipped only while they are in _relocated.
        var skipped = (_nextBatch is null ? Ids : Ids.Take(_batch.Count)).ToList();
        foreach (var (id, _) in skipped) Remove(id);
        return skipped;
    }

    private bool IsOpen(MessageId id, MessageId sequenceId, long position) =>
        position >= FinishedBefore && !IsDone(id, sequenceId);

    private Entry? Remove(MessageId id) =>
        _batch.Remove(id, out var entry) || _relocated.Remove(id, out entry) ? entry : null;

    private void Count(long position, long bytes)
    {
        if (_nextBatch is not null && position >= CountedEnd) _laterBytes += bytes;
        else if (_nextBatch is null && position < CountedEnd) _laterBytes = Math.Max(0, _laterBytes - bytes);
    }

    private sealed class Entry(MessageId sequenceId, long position)
    {
        public MessageId SequenceId => sequenceId;

        public long Position => position;

        public long Bytes { get; set; }

        /// <summary>The positions of the records that concern the message, in ascending order.</summary>
        public List<long>? Records { get; set; }
    }
}

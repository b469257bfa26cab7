using System.Numerics;

namespace FloodActors.Log;

/// <summary>The node's in-memory message log: a growable ring buffer addressed by a monotonically increasing position.
/// <code>
///   MetadataFirst ..... First ............. DataStart ................. Next
///     | catch-up window   | catch-up window,  | data: the newest messages, |
///     | in the store      | slow consumers    | at most `capacity`         |
/// </code>
/// Each message has two bits per peer slot: whether the peer is known to have the message, and whether the peer
/// received it early, ahead of its causal order.</summary>
/// <remarks>Messages that no reader is about to need are packed into bytes, and are recreated when they are read. Two
/// reads of a position can therefore return different instances.</remarks>
/// <param name="topicBuffers">The buffers of topics that have their own capacity, if any. They can retain messages from
/// before <see cref="DataStart"/>.</param>
internal sealed class FloodLog(TopicBuffers? topicBuffers = null)
{
    private PackedMessageQueue _packed = new();
    private LogEntryMetadata[] _metadata = [];
    private FloodMessage?[] _messages = []; // null for a packed message
    private PackedMessageQueue.Location[] _locations = []; // allocated on first use
    private long _packedEnd;
    private FloodMessage? _lastUnpacked; // callers often read a position several times in a row
    // Prefix sums of the accounted message sizes, so the size of any range is one subtraction.
    private long[] _endOffsets = [];
    private long _firstOffset; // prefix sum before MetadataFirst
    private ulong[] _known = [];
    private ulong[] _early = []; // allocated on first use, with the same length as _known
    private int _words = 1;
    private int _mask = -1;
    private long _begunAt;
    private LogEntryMetadata _lastRemoved;

    /// <summary>The per-topic buffers, or null if all topics share one buffer.</summary>
    public TopicBuffers? TopicBuffers => topicBuffers;

    /// <summary>Position of the oldest message still in memory.</summary>
    public long First { get; private set; }

    /// <summary>Position of the oldest message whose metadata is kept. Metadata keeps no message alive.</summary>
    public long MetadataFirst { get; private set; }

    /// <summary>
    /// The position of the oldest message that fits within <c>capacity</c>. Older messages stay in the ring buffer only
    /// for slow consumers.
    /// </summary>
    public long DataStart { get; private set; }

    /// <summary>
    /// The position of the oldest message that is retained within <c>capacity</c> or within its topic's own capacity.
    /// </summary>
    public long DataFirst => topicBuffers is null ? DataStart : Math.Min(DataStart, topicBuffers.First);

    /// <summary>
    /// The number of messages evicted because of <c>capacity</c>, as reported to new peers. Excludes topics that have
    /// their own buffer.
    /// </summary>
    public long Dropped => topicBuffers is null ? DataStart : _begunAt + topicBuffers.Dropped;

    /// <summary>
    /// The position of the next message, which is also the total number of messages appended to the log.
    /// </summary>
    public long Next { get; private set; }

    /// <summary>The number of accepted messages that will enter the log at the end of their batch.</summary>
    public int PendingAppendCount { get; set; }

    /// <summary>
    /// The position for the next accepted message, counting accepted messages that are not yet appended.
    /// </summary>
    public long End => Next + PendingAppendCount;

    /// <summary>
    /// The number of messages retained within <c>capacity</c>, excluding those kept only for slow consumers.
    /// </summary>
    public int Count => topicBuffers?.Count ?? (int)(Next - DataStart);

    /// <summary>The accounted size in bytes of the messages retained within <c>capacity</c>.</summary>
    public long DataBytes => topicBuffers?.Bytes ?? BytesBetween(DataStart, Next);

    /// <summary>
    /// The accounted size in bytes of the messages that exceed <c>capacity</c> and are kept only for the catch-up
    /// window, or for slow peers and subscribers.
    /// </summary>
    public long RetainedBytes => BytesBetween(First, DataStart);

    /// <summary>The accounted size in bytes of all messages that the log has ever held.</summary>
    public long TotalBytes => EndOffset(Next - 1);

    /// <summary>The mean accounted size of the messages since the node started; at least 1.</summary>
    public long MeanSize => Math.Max(1, TotalBytes / Math.Max(1, Next - _begunAt));

    public FloodMessage this[long position] => _messages[(int)position & _mask] ?? Unpack(position);

    /// <summary>Returns the header of a message that the log holds, without unpacking the message.</summary>
    public ReadOnlySpan<byte> HeaderOf(long position) => _messages[(int)position & _mask] is { } message
        ? message.Header : _packed.HeaderAt(_locations[(int)position & _mask]);

    public bool Holds(long position) => position >= First && position < Next;

    /// <summary>The messages retained within <c>capacity</c>, oldest first.</summary>
    public IEnumerable<FloodMessage> Data =>
        topicBuffers?.All ?? Enumerable.Range(0, Count).Select(i => this[DataStart + i]);

    /// <summary>Returns the message at a position, or null if it is not in memory.</summary>
    public FloodMessage? Find(long position) => FirstBetween(position, position + 1);

    /// <summary>
    /// Reads the messages of a half-open range that are in memory, whether as objects, packed or in a topic buffer.
    /// </summary>
    public IEnumerable<FloodMessage> Read(long from, long before)
    {
        for (; FirstBetween(from, before) is { } message; from = message.Position + 1) yield return message;
    }

    /// <summary>
    /// Returns the total size in bytes, including per-message overhead, of the messages from position
    /// <paramref name="from"/> (inclusive) to <paramref name="to"/> (exclusive).
    /// </summary>
    public long BytesBetween(long from, long to) => to <= from ? 0 : EndOffset(to - 1) - EndOffset(from - 1);

    /// <summary>Returns the metadata of a message in the log.</summary>
    public ref LogEntryMetadata MetadataOf(long position) => ref _metadata[(int)position & _mask];

    /// <summary>Returns the milliseconds since the message before a position in the log arrived.</summary>
    public uint AgeBefore(long position, long now) =>
        (position > MetadataFirst ? MetadataOf(position - 1) : _lastRemoved).AgeMs(now);

    /// <summary>Sets the starting position after a restart. Must be called before the first append.</summary>
    /// <param name="position">The position of the next message.</param>
    /// <param name="older">Earlier messages that still belong in their topics' buffers.</param>
    public void BeginAt(long position, IReadOnlyList<FloodMessage> older)
    {
        MetadataFirst = First = DataStart = Next = position;
        _begunAt = position - older.Count;
        foreach (var message in older) topicBuffers!.Add(message);
    }

    public void Append(FloodMessage message, in LogEntryMetadata note)
    {
        if (Next - MetadataFirst > _mask) LargeAllocation.Run(Grow);
        var index = (int)Next & _mask;
        _messages[index] = message;
        _metadata[index] = note;
        _metadata[index].Id = message.Id;
        _endOffsets[index] = EndOffset(Next - 1) + message.AccountedSize;
        if (_words == 1) _known[index] = 0;
        else _known.AsSpan(index * _words, _words).Clear();
        if (_early.Length > 0) _early.AsSpan(index * _words, _words).Clear();
        Next++;
        topicBuffers?.Add(message);
    }

    /// <summary>
    /// Advances <see cref="DataStart"/> until the retained messages fit within both the count and the byte limit. The
    /// newest message is always retained.
    /// </summary>
    public void LimitData(long capacity, long capacityBytes) => DataStart = topicBuffers is null
        ? StartWithin(Next, capacity, capacityBytes) : Math.Max(DataStart, topicBuffers.Start);

    /// <summary>
    /// Predicts which messages an append of this size would evict, by returning the value that <see cref="DataStart"/>
    /// would have afterwards.
    /// </summary>
    public long StartWith(long accountedSize, long capacity, long capacityBytes) => topicBuffers is null
        ? StartWithin(Next + 1, capacity, capacityBytes - accountedSize)
        : Math.Max(DataStart, topicBuffers.StartWith(accountedSize));

    private long StartWithin(long next, long capacity, long capacityBytes)
    {
        var start = Math.Max(DataStart, next - capacity);
        while (start < next - 1 && BytesBetween(start, Next) > capacityBytes) start++;
        return start;
    }

    /// <summary>
    /// Returns the oldest position that can be kept for slow consumers, if the messages before <see cref="DataStart"/>
    /// may take at most <paramref name="maxBytes"/>.
    /// </summary>
    public long OldestWithin(long maxBytes)
    {
        var (low, high) = (First, DataStart);
        while (low < high)
        {
            var middle = low + ((high - low) >> 1);
            if (BytesBetween(middle, DataStart) > maxBytes) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>Replaces the message objects before a position with bytes.</summary>
    public void PackBefore(long end)
    {
        for (_packedEnd = Math.Max(_packedEnd, First); _packedEnd < end; _packedEnd++)
        {
            var index = (int)_packedEnd & _mask;
            if (_messages[index]!.Encoded.Length > PackedMessageQueue.MaxPayloadBytes) continue;
            if (_locations.Length == 0)
                LargeAllocation.Run(() => _locations = new PackedMessageQueue.Location[_messages.Length]);
            _locations[index] = _packed.Enqueue(_messages[index]!);
            _messages[index] = null;
        }
    }

    /// <inheritdoc cref="PackedMessageQueue.SpareBytes"/>
    public long SpareBytes => _packed.SpareBytes;

    /// <summary>
    /// Limits the spare memory to the unused part of a catch-up window, plus an eighth of its size. That margin stays
    /// because fewer messages are packed while a reader lags.
    /// </summary>
    public void TrimSpares(long windowBytes) =>
        _packed.TrimSpares((windowBytes / 8) + Math.Max(0, windowBytes - RetainedBytes));

    /// <summary>Removes the oldest message. Its metadata stays until <see cref="RemoveMetadataBefore"/>.</summary>
    public void RemoveFirst()
    {
        var index = (int)First & _mask;
        if (_messages[index] is null) _packed.Dequeue();
        _messages[index] = null;
        First++;
    }

    /// <summary>Removes the metadata of the removed messages before a position.</summary>
    public void RemoveMetadataBefore(long position)
    {
        position = Math.Min(position, First);
        if (position <= MetadataFirst) return;
        (_lastRemoved, _firstOffset, MetadataFirst) = (MetadataOf(position - 1), EndOffset(position - 1), position);
    }

    /// <summary>Removes all messages, and frees their memory.</summary>
    public void Clear()
    {
        First = DataStart = Next;
        RemoveMetadataBefore(Next);
        Relayout(size: 1, _words);
        (_packed, _lastUnpacked, topicBuffers) = (new PackedMessageQueue(), null, null);
    }

    public bool IsKnown(long position, int slot) => (_known[WordOf(position, slot)] & (1UL << slot)) != 0;

    /// <summary>Records that the peer has the message. Returns false if that was already known.</summary>
    public bool MarkKnown(long position, int slot)
    {
        ref var word = ref _known[WordOf(position, slot)];
        var bit = 1UL << slot;
        if ((word & bit) != 0) return false;
        word |= bit;
        return true;
    }

    public void ClearKnown(long position, int slot) => _known[WordOf(position, slot)] &= ~(1UL << slot);

    /// <summary>
    /// True if the peer was sent the message ahead of its causal order. The peer then needs only the id, to place the
    /// message in order.
    /// </summary>
    public bool HasEarly(long position, int slot) =>
        _early.Length > 0 && (_early[WordOf(position, slot)] & (1UL << slot)) != 0;

    /// <summary>Records that the peer received the message ahead of its causal order.</summary>
    public void MarkEarly(long position, int slot)
    {
        if (_early.Length == 0) _early = new ulong[_known.Length];
        _early[WordOf(position, slot)] |= 1UL << slot;
    }

    /// <summary>
    /// Grows the per-message peer bitmaps so that they have a bit for the peer with this index (slot).
    /// </summary>
    public void EnsureSlot(int slot)
    {
        if (slot >> 6 < _words) return;
        Relayout(_mask + 1, (int)BitOperations.RoundUpToPowerOf2((uint)(slot >> 6) + 1));
    }

    /// <summary>Clears all references to a removed peer, so that its slot can be reused.</summary>
    public void Forget(int slot)
    {
        var bit = 1UL << slot;
        for (var position = First; position < Next; position++)
        {
            _known[WordOf(position, slot)] &= ~bit;
            if (_early.Length > 0) _early[WordOf(position, slot)] &= ~bit;
            ref var note = ref MetadataOf(position);
            if (note.FirstSender == slot) note.FirstSender = LogEntryMetadata.RemovedPeer;
            if (note.OrderedBy == slot) note.OrderedBy = LogEntryMetadata.RemovedPeer;
        }
    }

    private FloodMessage? FirstBetween(long from, long before)
    {
        if (from < First && topicBuffers?.NextFrom(from) is { } older && older.Position < Math.Min(before, First))
            return older;
        from = Math.Max(from, First);
        return from < Math.Min(before, Next) ? this[from] : null;
    }

    private FloodMessage Unpack(long position)
    {
        if (!Holds(position)) throw new InvalidOperationException($"Position {position} is not in the in-memory log.");
        if (_lastUnpacked?.Position != position)
            _lastUnpacked = _packed.Read(_locations[(int)position & _mask], MetadataOf(position).Id, position);
        return _lastUnpacked;
    }

    private int WordOf(long position, int slot) => (((int)position & _mask) * _words) + (slot >> 6);

    private long EndOffset(long position) =>
        position < MetadataFirst ? _firstOffset : _endOffsets[(int)position & _mask];

    private void Grow() => Relayout(_mask < 0 ? 8 : (_mask + 1) * 2, _words);

    private void Relayout(int size, int words)
    {
        var messages = new FloodMessage?[size];
        var locations = new PackedMessageQueue.Location[_locations.Length > 0 ? size : 0];
        var offsets = new long[size];
        var known = new ulong[size * words];
        var early = new ulong[_early.Length > 0 ? known.Length : 0];
        var metadata = new LogEntryMetadata[size];
        for (var position = MetadataFirst; position < Next; position++)
        {
            var (from, to) = ((int)position & _mask, (int)position & (size - 1));
            messages[to] = _messages[from];
            if (locations.Length > 0) locations[to] = _locations[from];
            metadata[to] = _metadata[from];
            offsets[to] = _endOffsets[from];
            _known.AsSpan(from * _words, _words).CopyTo(known.AsSpan(to * words));
            if (early.Length > 0) _early.AsSpan(from * _words, _words).CopyTo(early.AsSpan(to * words));
        }
        (_messages, _locations, _metadata, _endOffsets) = (messages, locations, metadata, offsets);
        (_known, _early, _words, _mask) = (known, early, words, size - 1);
    }
}

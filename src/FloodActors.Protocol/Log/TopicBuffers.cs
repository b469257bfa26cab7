using FloodActors.Deduplication;

namespace FloodActors.Log;

/// <summary>
/// Holds the retained messages when some topics are configured with their own capacity.
/// <para>
/// Each buffer keeps its own newest messages, so a busy topic does not evict those of other topics. A message can stay
/// here after the log's ring buffer has dropped it.
/// </para>
/// </summary>
internal sealed class TopicBuffers
{
    private readonly TopicRules _topics;
    private readonly TopicBuffer[] _buffers; // the last buffer is shared by all other topics

    private TopicBuffers(FloodSettings settings, TopicRules topics)
    {
        _topics = topics;
        _buffers =
        [
            .. topics.BufferRules.Select(rule => new TopicBuffer(
                rule.Capacity ?? settings.Capacity, rule.CapacityBytes ?? settings.CapacityBytes)),
            new TopicBuffer(settings.Capacity, settings.CapacityBytes),
        ];
    }

    /// <summary>The number of messages in all buffers.</summary>
    public int Count => _buffers.Sum(buffer => buffer.Count);

    /// <summary>The accounted size of all buffers in bytes.</summary>
    public long Bytes => _buffers.Sum(buffer => buffer.Bytes);

    /// <summary>The position of the oldest message, or <see cref="long.MaxValue"/> if there is none.</summary>
    public long First => _buffers.Min(buffer => buffer.First);

    /// <summary>The log position from which no message has been evicted from any topic's buffer.</summary>
    public long Start { get; private set; }

    /// <summary>
    /// The number of messages evicted from the buffer shared by topics without their own capacity. Only these evictions
    /// are reported to new peers as lost history.
    /// </summary>
    public long Dropped { get; private set; }

    /// <summary>All messages, in the order of the log.</summary>
    public IEnumerable<FloodMessage> All =>
        _buffers.SelectMany(buffer => buffer.All).OrderBy(message => message.Position);

    /// <summary>Creates the buffers that the settings specify, or returns null if all topics share one.</summary>
    public static TopicBuffers? Of(FloodSettings settings) =>
        TopicRules.Of(settings) is { BufferRules.Count: > 0 } topics ? new TopicBuffers(settings, topics) : null;

    public void Add(FloodMessage message) => BufferOf(message).Add(message);

    /// <summary>Sets the byte limit of the buffer for topics without their own capacity.</summary>
    public void LimitSharedBuffer(long maxBytes) => _buffers[^1].MaxBytes = maxBytes;

    /// <summary>Retains the ids of messages from before a restart, oldest first, in the deduplication window.</summary>
    public void RetainIds(IEnumerable<MessageId> ids) => _buffers[^1].RetainIds(ids);

    /// <summary>Calls <see cref="TopicBuffer.RefreshNext"/> on each buffer.</summary>
    public void RefreshIds(SeenSet seen, long now)
    {
        foreach (var buffer in _buffers) buffer.RefreshNext(seen, now);
    }

    /// <summary>True if the message is still retained in its topic's buffer.</summary>
    public bool Has(FloodMessage message) => message.Position >= BufferOf(message).First;

    /// <summary>
    /// True if the message's topic has its own buffer, so its eviction is not reported to new peers as loss.
    /// </summary>
    public bool HasOwnBuffer(FloodMessage message) => BufferOf(message) != _buffers[^1];

    /// <summary>
    /// Evicts and returns the oldest message of a buffer that is over its limit, or returns null if none is.
    /// </summary>
    public FloodMessage? EvictExcess()
    {
        foreach (var buffer in _buffers)
        {
            if (!buffer.IsOverLimit) continue;
            var left = buffer.RemoveFirst();
            Start = Math.Max(Start, left.Position + 1);
            if (buffer == _buffers[^1]) Dropped++;
            return left;
        }
        return null;
    }

    /// <summary>
    /// Predicts which messages an append of this size to any topic could evict, by returning an upper bound for
    /// <see cref="Start"/> afterwards.
    /// </summary>
    public long StartWith(long accountedSize) =>
        Math.Max(Start, _buffers.Max(buffer => buffer.StartWith(accountedSize)));

    /// <summary>Returns the first message at or after a position, or null.</summary>
    public FloodMessage? NextFrom(long position)
    {
        FloodMessage? next = null;
        foreach (var buffer in _buffers)
            if (buffer.NextFrom(position) is { } found && !(found.Position > next?.Position)) next = found;
        return next;
    }

    /// <summary>
    /// Returns the first message at or after a position whose topic is not written to the store, or null.
    /// </summary>
    public FloodMessage? NextUnstored(long position)
    {
        var next = NextFrom(position);
        while (next is not null && !_topics.IsUnstored(next.Header)) next = NextFrom(next.Position + 1);
        return next;
    }

    /// <summary>
    /// Returns the first message at or after a position in the buffer of a topic (named in UTF-8), or null.
    /// </summary>
    public FloodMessage? NextFrom(long position, ReadOnlySpan<byte> topic) => BufferOf(topic).NextFrom(position);

    private TopicBuffer BufferOf(FloodMessage message) => BufferOf(MessageHeader.TopicOf(message.Header));

    private TopicBuffer BufferOf(ReadOnlySpan<byte> topic) =>
        _buffers[_topics.BufferIndexOf(topic) ?? _buffers.Length - 1];
}

/// <summary>A growable ring buffer with the newest messages of a group of topics.</summary>
/// <param name="maxCount">The maximum number of messages.</param>
/// <param name="maxBytes">The maximum accounted size in bytes. The newest message is always retained.</param>
internal sealed class TopicBuffer(long maxCount, long maxBytes)
{
    /// <summary>
    /// How many ids of evicted messages are kept alive in the deduplication window, as a multiple of the buffer's
    /// capacity.
    /// <para>
    /// Other nodes may still send those messages, and a busier topic would otherwise push their ids out of the window.
    /// </para>
    /// </summary>
    internal const int RetainedIdFactor = 10;

    private readonly Queue<MessageId> _retainedIds = new();
    private FloodMessage?[] _messages = new FloodMessage?[8];
    private int _first;

    public long MaxBytes { get; set; } = maxBytes;

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The position of the oldest message, or <see cref="long.MaxValue"/> if there is none.</summary>
    public long First => Count == 0 ? long.MaxValue : At(0).Position;

    public IEnumerable<FloodMessage> All => Enumerable.Range(0, Count).Select(At);

    public bool IsOverLimit => Count > maxCount || (Bytes > MaxBytes && Count > 1);

    public void Add(FloodMessage message)
    {
        if (Count == _messages.Length)
        {
            var larger = new FloodMessage?[2 * Count];
            for (var i = 0; i < Count; i++) larger[i] = At(i);
            (_messages, _first) = (larger, 0);
        }
        _messages[IndexOf(Count++)] = message;
        Bytes += message.AccountedSize;
    }

    public void RetainIds(IEnumerable<MessageId> ids)
    {
        foreach (var id in ids) _retainedIds.Enqueue(id);
    }

    public FloodMessage RemoveFirst()
    {
        var message = At(0);
        _messages[_first] = null;
        _first = IndexOf(1);
        Count--;
        Bytes -= message.AccountedSize;
        if (_retainedIds.Count >= RetainedIdFactor * maxCount) _retainedIds.Dequeue();
        _retainedIds.Enqueue(message.Id);
        return message;
    }

    /// <summary>
    /// Keeps the id of one evicted message alive in the deduplication window, taking the ids in turn.
    /// <para>Called whenever an id enters the window, so that each id is refreshed before the window drops it.</para>
    /// </summary>
    public void RefreshNext(SeenSet seen, long now)
    {
        if (_retainedIds.TryDequeue(out var id) && seen.KeepAlive(id, now)) _retainedIds.Enqueue(id);
    }

    /// <summary>Returns the position after the messages that an append of this accounted size would evict.</summary>
    public long StartWith(long accountedSize)
    {
        var (gone, bytes) = (0, Bytes + accountedSize);
        while (gone < Count && (Count + 1 - gone > maxCount || bytes > MaxBytes)) bytes -= At(gone++).AccountedSize;
        return gone == 0 ? 0 : At(gone - 1).Position + 1;
    }

    public FloodMessage? NextFrom(long position)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (At(middle).Position < position) low = middle + 1;
            else high = middle;
        }
        return low < Count ? At(low) : null;
    }

    private FloodMessage At(int i) => _messages[IndexOf(i)]!;

    private int IndexOf(int i) => (_first + i) & (_messages.Length - 1);
}

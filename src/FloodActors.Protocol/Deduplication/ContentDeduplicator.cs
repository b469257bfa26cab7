namespace FloodActors.Deduplication;

/// <summary>
/// Detects duplicate messages when ids are content hashes (<c>message-id = content</c>). Remembers the id of every
/// message in the log, plus the <c>maxCount</c> most recently seen ids of messages that have left the log, each for
/// <c>maxAgeMs</c>. Recency has a resolution of one clock tick: seeing an id again within the same tick does not move
/// it.
/// </summary>
/// <remarks><para>A message in the log does not age and does not count against the window. No setting can therefore
/// make a node forget a message that is still in its log, and eviction never has to search.</para>
/// <para>
/// <b>Age.</b> An id ages from when it was last added, seen or looked up, or from when its message left the log,
/// whichever is later. It expires after at least <c>maxAgeMs</c> and less than two ticks of 1024 ms more, whether or
/// not its slot has been cleared. Each new id clears at most two expired slots.
/// </para>
/// <para><b>Memory.</b> A slot of a full table takes 43 bytes. Slots are allocated on demand. With L as the peak number
/// of messages in the log, the capacity is at most 1 + <c>maxCount</c> + L + max(L / 2, <c>maxCount</c> / 64). The
/// spare capacity avoids frequent resizing.</para></remarks>
internal class ContentDeduplicator : SeenSet
{
    private const int ClearedPerAdd = 2;
    private const int SpareCapacityDivisor = 64;
    private const long BytesPerSlot = 43;

    // An id is pinned while its message is in the log.
    private ExpiringLruTable _ids;

    // The slots of the messages in the log, in append order. Messages leave in the same order, so removal needs no
    // lookup.
    private Queue<int> _inLog = new();
    private int _maxCount;

    /// <summary>Creates an empty deduplicator, which allocates nothing until the first id is added.</summary>
    /// <param name="maxCount">
    /// The maximum number of ids to remember for messages that have left the log. At least 1.
    /// </param>
    /// <param name="maxAgeMs">How long to remember an id after its message has left the log, in ms. At least 1.</param>
    /// <param name="salt">A random hash seed that peers do not know. See <see cref="SaltedMessageIdHasher"/>.</param>
    public ContentDeduplicator(int maxCount, long maxAgeMs, ulong salt)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxAgeMs);
        _maxCount = maxCount;
        _ids = new ExpiringLruTable(maxAgeMs, salt);
    }

    protected ExpiringLruTable Ids => _ids;

    /// <inheritdoc/>
    public override int Count => _ids.Count;

    /// <inheritdoc/>
    public override long AllocatedBytes => Capacity * BytesPerSlot;

    /// <summary>The number of remembered ids whose messages are still in the log.</summary>
    public int InLog => _ids.Count - _ids.UnpinnedCount;

    /// <summary>The number of ids that the table can hold before it must grow.</summary>
    public int Capacity => _ids.Capacity;

    /// <inheritdoc/>
    public override void Clear() => (_ids, _inLog) = (new ExpiringLruTable(maxAgeMs: 1, salt: 0), new Queue<int>());

    /// <summary>The number of ids evicted because <c>maxCount</c> other ids were seen more recently.</summary>
    public long EvictedByCount { get; private set; }

    /// <summary>
    /// The number of ids evicted because they were not seen for <c>maxAgeMs</c>. An id is counted when its table entry
    /// is removed, which may be later than its expiry.
    /// </summary>
    public long EvictedByAge { get; private set; }

    /// <inheritdoc/>
    public override DeduplicationResult TryAdd(in MessageId id, long position, long now, int bringer, out long known)
    {
        _ids.Advance(now);
        var slot = _ids.Find(id, out var hash);
        if (slot != ExpiringLruTable.None)
        {
            if (!_ids.IsExpired(slot))
            {
                _ids.Refresh(slot);
                known = PositionOf(slot);
                return DeduplicationResult.Duplicate;
            }

            Evict(slot);
        }

        known = NoPosition;
        for (var i = 0; i < ClearedPerAdd && _ids.UnpinnedCount > 0 && _ids.IsExpired(_ids.Oldest); i++)
            Evict(_ids.Oldest);

        slot = _ids.Add(id, hash, _maxCount + InLog + Math.Max(InLog / 2L, _maxCount / SpareCapacityDivisor));
        _ids.PositionOf(slot) = position;
        if (_inLog.Count == _inLog.Capacity) LargeAllocation.Run(() => _inLog.EnsureCapacity(_inLog.Count + 1));
        if (position < 0) Leave(slot);
        else _inLog.Enqueue(slot);
        return DeduplicationResult.New;
    }

    /// <inheritdoc/>
    public override bool Contains(in MessageId id, long now, out long known)
    {
        _ids.Advance(now);
        var slot = _ids.Find(id);
        if (slot == ExpiringLruTable.None || _ids.IsExpired(slot))
        {
            known = NoPosition;
            return false;
        }

        _ids.Refresh(slot);
        known = PositionOf(slot);
        return true;
    }

    /// <inheritdoc/>
    public override bool KeepAlive(in MessageId id, long now)
    {
        if (!Contains(id, now, out _)) return false;
        _ids.Refresh(_ids.Find(id), evenInSameTick: true);
        return true;
    }

    /// <inheritdoc/>
    public override void OnRemovedFromLog(in MessageId id)
    {
        if (_inLog.TryPeek(out var first) && _ids.KeyOf(first) == id)
        {
            _inLog.Dequeue();
            Leave(first);
            return;
        }

        // The message left the log out of order, so look it up by id. If the _inLog queue contains the message, the
        // queue is now wrong and is cleared. The messages that were in it will also need a lookup; later appends use
        // the queue again.
        var slot = _ids.Find(id);
        if (slot == ExpiringLruTable.None || !_ids.IsPinned(slot)) return;
        if (_inLog.Count > 0 && PositionOf(slot) >= PositionOf(first)) _inLog.Clear();
        Leave(slot);
    }

    /// <inheritdoc/>
    public override int? StopGrowing()
    {
        // Peers rely on half of the limit when they choose how many old messages to offer.
        if (Capacity >= _maxCount || Capacity - InLog <= _maxCount / 2) return null;
        return _maxCount = Capacity - InLog;
    }

    private long PositionOf(int slot) => _ids.IsPinned(slot) ? _ids.PositionOf(slot) : NoPosition;

    private void Leave(int slot)
    {
        _ids.Unpin(slot);
        if (_ids.UnpinnedCount > _maxCount) Evict(_ids.Oldest);
    }

    private void Evict(int slot)
    {
        if (_ids.IsExpired(slot)) EvictedByAge++;
        else EvictedByCount++;
        _ids.Remove(slot);
    }
}

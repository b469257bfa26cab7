namespace FloodActors.Deduplication;

/// <summary>
/// The deduplication set for <c>message-id = sequence</c>. Stores the intervals of sequence numbers seen from each
/// origin (publishing node), so memory grows with the number of origins and not with the number of messages.
/// </summary>
/// <remarks><para><b>Capacity.</b> The table holds the node's own origin and <c>maxOrigins</c> others. No origin is
/// evicted while entries are free. When none is free, a new origin replaces the longest-idle origin, provided that it
/// has been idle for more than <c>maxAgeMs</c> and has no message in the log. The evicted origin's messages then count
/// as new again (see <see cref="SeenSet.ForgottenOrigins"/>). If no origin can be evicted, the result is
/// <see cref="DeduplicationResult.Full"/>. A restored origin counts as idle until it is seen again, because a table
/// that past publishers have filled would otherwise refuse every new one after each restart.</para>
/// <para>
/// <b>Per-peer quota.</b> Origins are easy to forge, so a peer gets no free entry once it has introduced as many
/// origins as there are free entries. A single peer can thus fill at most half of the table. Network switches share
/// buffers in the same way (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches",
/// 1998).
/// </para>
/// <para>
/// <b>Gaps.</b> Above <c>maxIntervalsPerOrigin</c>, a gap is closed (see <see cref="IntervalSet"/>): its ids count as
/// seen and are not delivered if they arrive later. This preserves at-most-once delivery, and
/// <see cref="SeenSet.ClosedGapIds"/> counts the possible loss.
/// </para>
/// <para><b>Memory.</b> An origin without gaps takes 73 bytes, allocated on demand with at most 50% spare capacity.
/// Each further interval takes 24 bytes, and a dictionary indexes the messages in the log. The total number of gaps is
/// limited to four per table entry, or the per-origin limit if that is larger. At that limit an origin closes one of
/// its own gaps, but may always have eight intervals, so a peer that forges gaps cannot starve other
/// origins.</para></remarks>
internal sealed class SequenceDeduplicator : SeenSet
{
    /// <summary>
    /// The highest valid sequence number. Numbers start at 1, so this allows a million messages per second for nine
    /// years.
    /// </summary>
    public const ulong MaxSequenceNumber = 1UL << 48;

    /// <summary>
    /// The furthest that a sequence number may be ahead of the highest one seen from the same origin. At a million
    /// messages per second, this allows for a twelve-day network partition.
    /// </summary>
    public const ulong MaxSequenceJump = 1UL << 40;

    /// <summary>
    /// The average number of sequence gaps allowed per origin. Multiplied by the maximum number of origins, it limits
    /// the total number of gaps.
    /// </summary>
    private const int GapsPerOrigin = 4;

    /// <summary>
    /// The number of sequence ranges that a publishing node may always have, even when the limit on gaps across all
    /// nodes has been reached.
    /// </summary>
    private const int GuaranteedIntervals = 8;

    // The table's key is a message id with the sequence number set to 0.
    private readonly ExpiringLruTable _origins;
    private readonly ulong _own;
    private readonly int _maxOrigins;
    private readonly int _maxIntervals;
    private readonly ulong _salt;
    private OriginDeduplicationState[] _states = []; // indexed by the slots of _origins
    private Dictionary<MessageId, long>? _positions;
    private PeerNewOriginQuota[] _senderQuotas = [];
    private long _gaps;
    private long _closedGapIds;
    private bool _hasOwn;

    /// <summary>Creates an empty set.</summary>
    /// <param name="own">The id of this node as an origin of messages.</param>
    /// <param name="maxOrigins">The maximum number of other origins to remember. At least 1.</param>
    /// <param name="maxIntervalsPerOrigin">
    /// The maximum number of sequence ranges per origin. At least 1. With 1, any number below the highest seen counts
    /// as a duplicate.
    /// </param>
    /// <param name="maxAgeMs">The idle time in milliseconds after which an origin may be evicted. At least 1.</param>
    /// <param name="salt">A random hash seed that peers do not know. See <see cref="SaltedMessageIdHasher"/>.</param>
    public SequenceDeduplicator(ulong own, int maxOrigins, int maxIntervalsPerOrigin, long maxAgeMs, ulong salt)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxOrigins);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxIntervalsPerOrigin);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxAgeMs);
        _own = own;
        _maxOrigins = maxOrigins;
        _maxIntervals = maxIntervalsPerOrigin;
        _salt = salt;
        _origins = new ExpiringLruTable(maxAgeMs, salt);
    }

    /// <inheritdoc/>
    public override int Count => _origins.Count;

    /// <summary>How many messages are in the log.</summary>
    public int InLog => _positions?.Count ?? 0;

    /// <summary>The number of publishing nodes that the table can hold before it must grow.</summary>
    public int Capacity => _origins.Capacity;

    /// <summary>
    /// The number of ids that count as seen although they never arrived, because their sequence gap was closed to save
    /// memory. Saturates at <see cref="long.MaxValue"/>.
    /// </summary>
    public override long ClosedGapIds => _closedGapIds;

    private long MaxGaps => Math.Max(_maxIntervals, (long)GapsPerOrigin * _maxOrigins);

    /// <inheritdoc/>
    public override DeduplicationResult TryAdd(in MessageId id, long position, long now, int senderSlot, out long known)
    {
        if (Contains(id, now, out known)) return DeduplicationResult.Duplicate;

        var key = new MessageId(id.High, 0);
        var slot = _origins.Find(key, out var hash);
        if (IsTooFarAhead(id.Low, slot)) return DeduplicationResult.TooFarAhead;
        if (slot == ExpiringLruTable.None)
        {
            var isOwn = id.High == _own;
            if (!isOwn && EnsureFreeEntry(senderSlot) is not DeduplicationResult.New and var refusal) return refusal;
            slot = AddOrigin(key, hash);
            ref var added = ref _states[slot];
            added.Numbers = new IntervalSet(id.Low);
            // An origin is never evicted while it has messages in the log. Start this node's own count at 1, so that it
            // never reaches 0.
            added.InLog = isOwn ? 1 : 0;
            added.SenderTag = ChargeSender(isOwn ? NoSender : senderSlot);
            _hasOwn |= isOwn;
        }
        else
        {
            ref var numbers = ref _states[slot].Numbers;
            var before = numbers.Count;
            CountClosed(numbers.Add(id.Low, IntervalLimit(before)));
            _gaps += numbers.Count - before;
        }

        if (position >= 0)
        {
            _positions ??= new Dictionary<MessageId, long>(new SaltedMessageIdHasher.SaltedMessageIdComparer(_salt));
            _positions.Add(id, position);
            _states[slot].InLog++;
            _origins.Pin(slot);
        }
        else if (_states[slot].InLog == 0)
        {
            _origins.Unpin(slot);
            _origins.Refresh(slot);
        }

        return DeduplicationResult.New;
    }

    /// <inheritdoc/>
    public override bool Contains(in MessageId id, long now, out long known)
    {
        known = NoPosition;
        _origins.Advance(now);
        var slot = _origins.Find(new MessageId(id.High, 0));
        if (slot == ExpiringLruTable.None) return false;
        ref var origin = ref _states[slot];
        if (origin.SenderTag == OriginDeduplicationState.RestoredTag)
        {
            origin.SenderTag = OriginDeduplicationState.NoSenderTag;
            _origins.Refresh(slot, evenInSameTick: true);
        }
        if (!origin.Numbers.Contains(id.Low)) return false;
        _origins.Refresh(slot);
        if (origin.InLog > 0 && _positions is not null && _positions.TryGetValue(id, out var position))
            known = position;
        return true;
    }

    /// <inheritdoc/>
    public override bool UsesSequenceIds => true;

    /// <inheritdoc/>
    public override NumberInterval[] NumbersOf(ulong origin) =>
        _origins.Find(new MessageId(origin, 0)) is var slot && slot != ExpiringLruTable.None
            ? _states[slot].Numbers.ToArray() : [];

    /// <inheritdoc/>
    public override void Restore(ulong origin, IReadOnlyList<NumberInterval> numbers)
    {
        var key = new MessageId(origin, 0);
        if (_origins.Find(key, out var hash) != ExpiringLruTable.None) return;
        // A store may have more origins than the table holds, and lists the most recent ones last.
        if (_origins.Count >= _maxOrigins) Evict(_origins.Oldest);
        var slot = AddOrigin(key, hash);
        ref var added = ref _states[slot];
        added.Numbers = IntervalSet.Of(numbers);
        added.SenderTag = OriginDeduplicationState.RestoredTag;
        _gaps += numbers.Count - 1;
        _origins.Unpin(slot);
    }

    /// <inheritdoc/>
    public override void Restore(in MessageId id, long position)
    {
        if (TryAdd(id, position, 0, out _) == DeduplicationResult.New) return;
        var slot = _origins.Find(new MessageId(id.High, 0));
        if (slot == ExpiringLruTable.None) return;
        _positions ??= new Dictionary<MessageId, long>(new SaltedMessageIdHasher.SaltedMessageIdComparer(_salt));
        _positions[id] = position;
        _states[slot].InLog++;
        _origins.Pin(slot);
    }

    /// <inheritdoc/>
    public override void OnRemovedFromLog(in MessageId id)
    {
        if (_positions is null || !_positions.Remove(id)) return;
        var slot = _origins.Find(new MessageId(id.High, 0));
        if (--_states[slot].InLog == 0) _origins.Unpin(slot);
    }

    /// <inheritdoc/>
    public override void ReleaseSender(int senderSlot)
    {
        if (senderSlot >= _senderQuotas.Length) return;
        _senderQuotas[senderSlot].Origins = 0;
        _senderQuotas[senderSlot].Generation++;
    }

    private int AddOrigin(in MessageId key, uint hash)
    {
        var slot = _origins.Add(key, hash, _maxOrigins + 1L);
        if (slot >= _states.Length) Array.Resize(ref _states, _origins.Capacity + 1);
        return slot;
    }

    /// <summary>Returns how many sequence ranges may be kept for a publishing node that now has this many.</summary>
    private int IntervalLimit(int now) =>
        _gaps < MaxGaps ? _maxIntervals : Math.Min(_maxIntervals, Math.Max(now, GuaranteedIntervals));

    private bool IsTooFarAhead(ulong number, int slot)
    {
        if (number > MaxSequenceNumber) return true;
        if (slot == ExpiringLruTable.None) return false;
        var highest = _states[slot].Numbers.Highest;
        return number > highest && number - highest > MaxSequenceJump;
    }

    /// <summary>
    /// Makes room in the table for a new publishing node, by evicting an idle one if necessary. Returns
    /// <see cref="DeduplicationResult.New"/> on success, or otherwise the reason to refuse the peer's message.
    /// </summary>
    private DeduplicationResult EnsureFreeEntry(int senderSlot)
    {
        var free = _maxOrigins - (_origins.Count - (_hasOwn ? 1 : 0));
        var brought = senderSlot >= 0 && senderSlot < _senderQuotas.Length ? _senderQuotas[senderSlot].Origins : 0;
        if (brought < free) return DeduplicationResult.New;
        var oldest = _origins.Oldest;
        if (oldest == ExpiringLruTable.None || !IsIdle(oldest))
            return free == 0 ? DeduplicationResult.Full : DeduplicationResult.PeerQuotaFull;

        LastForgotten = _origins.KeyOf(oldest).High;
        ForgottenOrigins++;
        Evict(oldest);
        return DeduplicationResult.New;
    }

    private bool IsIdle(int slot) =>
        _origins.IsExpired(slot) || _states[slot].SenderTag == OriginDeduplicationState.RestoredTag;

    private void Evict(int slot)
    {
        Release(_states[slot].SenderTag);
        _gaps -= _states[slot].Numbers.Count - 1;
        _states[slot] = default;
        _origins.Remove(slot);
    }

    /// <summary>
    /// Counts a new publishing node (origin) against the quota of the peer that sent its first message. Returns a tag
    /// that identifies that peer, so that the quota can be refunded when the origin is evicted.
    /// </summary>
    private uint ChargeSender(int senderSlot)
    {
        if (senderSlot < 0) return OriginDeduplicationState.NoSenderTag;
        if (senderSlot >= _senderQuotas.Length)
            Array.Resize(
                ref _senderQuotas, Math.Max(senderSlot + 1, Math.Min(2 * _senderQuotas.Length, ushort.MaxValue)));
        _senderQuotas[senderSlot].Origins++;
        return ((uint)_senderQuotas[senderSlot].Generation << 16) | (ushort)senderSlot;
    }

    // Returns an evicted origin to the quota of the peer that introduced it. If that peer's slot has since been given
    // to another peer, the generation differs and nothing is returned.
    private void Release(uint senderTag)
    {
        if (senderTag is OriginDeduplicationState.NoSenderTag or OriginDeduplicationState.RestoredTag) return;
        ref var senderSlot = ref _senderQuotas[(ushort)senderTag];
        if (senderSlot.Generation == senderTag >> 16 && senderSlot.Origins > 0) senderSlot.Origins--;
    }

    private void CountClosed(ulong ids) => _closedGapIds = ids >= (ulong)(long.MaxValue - _closedGapIds)
        ? long.MaxValue : _closedGapIds + (long)ids;

    private struct OriginDeduplicationState
    {
        // Marks an origin that no peer introduced. It cannot equal a real tag, because peer slots are below max-peers,
        // which is at most 65535.
        public const uint NoSenderTag = uint.MaxValue;

        // Marks a stored origin that this run has not seen. Like NoSenderTag, it has the unused peer slot 65535.
        public const uint RestoredTag = ushort.MaxValue;

        public IntervalSet Numbers;
        public int InLog;
        public uint SenderTag;
    }

    private struct PeerNewOriginQuota
    {
        public int Origins;
        public ushort Generation;
    }
}

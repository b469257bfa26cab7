namespace FloodActors.Keys;

/// <summary>The latest value or tombstone of a key.</summary>
internal sealed class KeyEntry(byte[] name)
{
    /// <summary>
    /// How often a local value may be rewritten with a higher version, to supersede values that this node wrote before
    /// a restart.
    /// <para>The limit assumes that values from at most this many earlier runs still circulate.</para>
    /// </summary>
    internal const int MaxRewrites = 5;

    private const long NotSet = long.MinValue;

    private ulong[] _known = [];
    private long _setAt = NotSet; // a sentinel instead of long?, to keep the entry within KeyTable.Overhead bytes

    /// <summary>The table key: the topic's length, the topic and the key.</summary>
    public byte[] Name { get; } = name;

    public FloodMessage Message { get; set; } = null!;

    public long Version { get; set; }

    /// <summary>The value of the node's key change counter when this key was last updated.</summary>
    public long Change { get; set; }

    /// <summary>True for a tombstone.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>
    /// For the tombstone of an expired value or a scheduled message, the time on the hybrid logical clock at which it
    /// was stored; otherwise 0.
    /// </summary>
    public long ExpiredAt { get; set; }

    /// <summary>
    /// The time of the removal on the hybrid clock. Tombstones are evicted in this order.
    /// <para>
    /// For an expired value, this is the time of expiry. Its version dates from the original write, and would get the
    /// tombstone evicted before it was delivered.
    /// </para>
    /// </summary>
    public long RemovedAt => Math.Max(Version, ExpiredAt);

    /// <inheritdoc cref="ElapsedTimeToLive.IsEstimate"/>
    public bool HasEstimatedAge { get; set; }

    /// <summary>True if the entry has not been written to the store.</summary>
    public bool IsUnsaved { get; set; }

    /// <summary>True if the entry was loaded from the store and no peer has since confirmed the same value.</summary>
    public bool IsRestored { get; set; }

    /// <summary>
    /// True if this entry is a tombstone that was evicted from the key table to make room for other keys.
    /// </summary>
    public bool IsEvicted { get; set; }

    /// <summary>The monotonic time of the local write in milliseconds; null if the value came from elsewhere.</summary>
    public long? SetAt
    {
        get => _setAt == NotSet ? null : _setAt;
        set => _setAt = value ?? NotSet;
    }

    /// <summary>
    /// How often the value was rewritten with a higher version, to supersede a value that this node wrote before a
    /// restart.
    /// </summary>
    public byte Rewrites { get; set; }

    /// <summary>True for the value or tombstone of a <see cref="ScheduledMessage"/>.</summary>
    public bool IsScheduled => ReservedTopics.IsScheduledKey(Name);

    public bool HasVersion(long version, ulong incarnation) =>
        version == Version && incarnation == Message.Author.Incarnation;

    public bool IsInTopic(ReadOnlySpan<byte> topic) =>
        Name[0] == topic.Length && Name.AsSpan(1, topic.Length).SequenceEqual(topic);

    /// <summary>Returns true if the peer has this value or the value is in flight to the peer.</summary>
    public bool IsKnownTo(int slot) => slot >> 6 < _known.Length && (_known[slot >> 6] & (1UL << slot)) != 0;

    public void MarkKnown(int slot)
    {
        if (slot >> 6 >= _known.Length) Array.Resize(ref _known, (slot >> 6) + 1);
        _known[slot >> 6] |= 1UL << slot;
    }

    public void ClearKnown(int slot)
    {
        if (slot >> 6 < _known.Length) _known[slot >> 6] &= ~(1UL << slot);
    }

    public void ClearAllKnown() => Array.Clear(_known);
}

/// <summary>Orders tombstones by the time of the removal.</summary>
internal sealed class TombstoneAgeComparer : IComparer<KeyEntry>
{
    public int Compare(KeyEntry? x, KeyEntry? y)
    {
        var order = (x!.RemovedAt, x.Version, x.Message.Author.Incarnation)
            .CompareTo((y!.RemovedAt, y.Version, y.Message.Author.Incarnation));
        return order != 0 ? order : x.Name.AsSpan().SequenceCompareTo(y.Name);
    }
}

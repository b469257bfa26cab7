using FloodActors.Storage;

namespace FloodActors.Keys;

/// <summary>
/// A count and byte limit shared by a group of keys. User keys and the library's internal keys have separate quotas.
/// </summary>
/// <param name="maxCount">The maximum number of keys, including tombstones.</param>
/// <param name="maxBytes">The maximum accounted size.</param>
internal sealed class KeyQuota(long maxCount, long maxBytes)
{
    private readonly SortedSet<KeyEntry> _tombstones = new(new TombstoneAgeComparer());
    private long _tombstoneBytes;
    private bool _isWarned;

    /// <summary>The number of keys, including tombstones.</summary>
    public int Count { get; private set; }

    /// <summary>The accounted size of the keys.</summary>
    public long Bytes { get; private set; }

    /// <summary>The highest version of an evicted tombstone.</summary>
    public long EvictedUpTo { get; private set; }

    /// <summary>
    /// The highest version of an evicted tombstone, among far-future versions (above
    /// <see cref="HybridClock.MaxClockVersion"/>).
    /// <para>
    /// These are tracked separately, because one such version would otherwise make every ordinary tombstone look too
    /// old to accept.
    /// </para>
    /// </summary>
    public long FarEvictedUpTo { get; private set; }

    /// <summary>The share of the quota that live values use. Tombstones do not count: they can be evicted.</summary>
    public double Usage => Math.Max((double)LiveCount / maxCount, (double)LiveBytes / maxBytes);

    public int LiveCount => Count - _tombstones.Count;

    public long LiveBytes => Bytes - _tombstoneBytes;

    /// <summary>
    /// Returns true if enough of the quota is used that peers may need each tombstone to make room for new keys. The
    /// result becomes true at 50% usage and stays true until usage falls below 25%, which keeps it stable under churn.
    /// </summary>
    public static bool IsCrowded(double usage, bool wasCrowded) => usage >= (wasCrowded ? 0.25 : 0.5);

    /// <summary>Restores the highest versions of the evicted tombstones after a restart.</summary>
    public void Restore(in KeyVersionWatermarks marks) =>
        (EvictedUpTo, FarEvictedUpTo) = (marks.EvictedUpTo, marks.FarEvictedUpTo);

    /// <summary>Records the eviction of a tombstone.</summary>
    public void RecordEviction(long version)
    {
        if (version > HybridClock.MaxClockVersion) FarEvictedUpTo = Math.Max(FarEvictedUpTo, version);
        else EvictedUpTo = Math.Max(EvictedUpTo, version);
    }

    /// <summary>
    /// Returns true if a received tombstone for an unknown key is too old to accept: it is no newer than a tombstone
    /// that was already evicted.
    /// <para>
    /// Accepting it would evict another tombstone, which a peer would then resend, and the cycle would never end.
    /// </para>
    /// </summary>
    public bool IsBelowWatermark(long version) =>
        version <= (version > HybridClock.MaxClockVersion ? FarEvictedUpTo : EvictedUpTo);

    /// <summary>Adjusts the usage by the given deltas.</summary>
    public void AdjustUsage(int count, long bytes) => (Count, Bytes) = (Count + count, Bytes + bytes);

    /// <summary>Makes a tombstone eligible for eviction.</summary>
    public void AddTombstone(KeyEntry entry)
    {
        _tombstones.Add(entry);
        _tombstoneBytes += entry.Message.AccountedSize + KeyTable.Overhead;
    }

    /// <summary>Returns the oldest tombstone if there are at least <c>count</c>; otherwise null.</summary>
    public KeyEntry? OldestOfAtLeast(int count) => _tombstones.Count >= count ? _tombstones.Min : null;

    /// <summary>Called when a tombstone is overwritten or evicted.</summary>
    public void RemoveTombstone(KeyEntry entry)
    {
        _tombstones.Remove(entry);
        _tombstoneBytes -= entry.Message.AccountedSize + KeyTable.Overhead;
    }

    /// <summary>
    /// Returns the tombstones that must be evicted for a value to fit, oldest first, or null if eviction cannot free
    /// enough.
    /// </summary>
    /// <param name="entry">The key's existing entry, if any.</param>
    /// <param name="added">The additional bytes required.</param>
    /// <param name="below">Only tombstones with a lower <see cref="KeyEntry.RemovedAt"/> may be evicted.</param>
    public List<KeyEntry>? FindEvictions(KeyEntry? entry, long added, long below)
    {
        var keys = Count + (entry is null ? 1 : 0) - maxCount;
        var bytes = added > 0 ? Bytes + added - maxBytes : 0;
        if (keys <= 0 && bytes <= 0) return [];
        var evicted = new List<KeyEntry>(); // stays short, because each eviction frees at least the per-key overhead
        foreach (var tombstone in _tombstones)
        {
            if (tombstone.RemovedAt >= below) break;
            // Skip the tombstone of the key that is being written, because the new value replaces it anyway.
            if (ReferenceEquals(tombstone, entry)) continue;
            evicted.Add(tombstone);
            keys--;
            bytes -= tombstone.Message.AccountedSize + KeyTable.Overhead;
            if (keys <= 0 && bytes <= 0) return evicted;
        }
        return null;
    }

    /// <summary>Returns a warning if the quota has become nearly exhausted.</summary>
    public KeysNearlyFull? CheckUsage()
    {
        if (!KeysNearlyFull.ShouldRaise(Usage, ref _isWarned)) return null;
        var (keys, bytes) = (LiveCount, LiveBytes);
        return (double)keys / maxCount >= (double)bytes / maxBytes
            ? new KeysNearlyFull(null, keys, maxCount, "flood.keys.max-count")
            : new KeysNearlyFull(null, bytes, maxBytes, "flood.keys.max-bytes");
    }
}

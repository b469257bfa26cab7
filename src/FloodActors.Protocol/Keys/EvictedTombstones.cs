using System.Security.Cryptography;
using FloodActors.Deduplication;
using FloodActors.Storage;

namespace FloodActors.Keys;

/// <summary>
/// A compact record of the tombstones evicted from the key table. When a node returns after a long absence with a
/// deleted value, the value is recognized as stale and the node is sent the tombstone.
/// </summary>
/// <remarks>
/// Keys are identified by a truncated SHA-256 hash, so a peer cannot construct a name that collides with another key.
/// </remarks>
/// <param name="maxKeyBytes">The byte quota for keys. These records use about half as much again.</param>
/// <param name="salt">A random hash seed that peers do not know.</param>
internal sealed class EvictedTombstones(long maxKeyBytes, ulong salt)
{
    /// <summary>
    /// Sizes this table: it holds one record for every 128 bytes of the key quota. A record itself takes about 64
    /// bytes.
    /// </summary>
    internal const int QuotaBytesPerRecord = 128;

    /// <summary>
    /// The maximum number of distinct author names to keep. Peers choose these names, so the number must be bounded.
    /// Further authors are recorded as "unknown".
    /// </summary>
    internal const int MaxNames = 4096;

    private readonly ExpiringLruTable _tombstones = new(long.MaxValue >> 1, salt);
    private static readonly Origin s_unknownAuthor = new(0, "unknown", "");

    private readonly List<(string Name, string Stream)> _names = [("unknown", "")];
    private readonly Dictionary<(string Name, string Stream), int> _numbers = [];
    private (long Version, ulong Author, int Name)[] _values = []; // indexed by the slots of _tombstones

    /// <summary>The maximum number of records. The oldest record is dropped first.</summary>
    public int Capacity { get; } = CapacityFor(maxKeyBytes);

    public int Count => _tombstones.Count;

    /// <summary>
    /// The highest version of any tombstone that has been forgotten completely, because this table was full.
    /// <para>
    /// It is persisted as <see cref="WatermarkRecord"/>. Versions above <see cref="HybridClock.MaxClockVersion"/> are
    /// ignored.
    /// </para>
    /// </summary>
    public long DroppedUpTo { get; private set; }

    /// <summary>A special record with an all-zero key, which saves <see cref="DroppedUpTo"/> in the store.</summary>
    public EvictedTombstone WatermarkRecord => new(default, DroppedUpTo, s_unknownAuthor);

    /// <summary>Returns how many evicted tombstones are remembered for a given <c>keys.max-bytes</c> limit.</summary>
    public static int CapacityFor(long maxKeyBytes) =>
        (int)Math.Clamp(maxKeyBytes / QuotaBytesPerRecord, 1, HashToSlotIndex.MaxCapacity - 1);

    /// <summary>Returns the hash that identifies a key.</summary>
    /// <param name="name">See <see cref="StoredKeyedValue.Name"/>.</param>
    public static MessageId IdOf(ReadOnlySpan<byte> name)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(name, hash);
        return MessageId.Read(hash);
    }

    public void Add(in EvictedTombstone tombstone)
    {
        if (tombstone.Key == default)
        {
            DroppedUpTo = Math.Max(DroppedUpTo, tombstone.Version);
            return;
        }
        var slot = _tombstones.Find(tombstone.Key, out var hash);
        if (slot == 0) slot = _tombstones.Add(tombstone.Key, hash, Capacity + 1L);
        else _tombstones.Pin(slot);
        if (slot >= _values.Length) Array.Resize(ref _values, _tombstones.Capacity + 1);
        _values[slot] = (tombstone.Version, tombstone.Author.Incarnation, NumberOf(tombstone.Author));
        _tombstones.Unpin(slot); // makes this the newest record, which is dropped last
        if (_tombstones.Count <= Capacity) return;
        if (_values[_tombstones.Oldest].Version is <= HybridClock.MaxClockVersion and var version)
            DroppedUpTo = Math.Max(DroppedUpTo, version);
        _tombstones.Remove(_tombstones.Oldest);
    }

    /// <summary>Returns the key's tombstone if it supersedes the given value.</summary>
    /// <param name="name">See <see cref="StoredKeyedValue.Name"/>.</param>
    /// <param name="version">The value's version.</param>
    /// <param name="author">The id of the node that wrote the value, which breaks version ties.</param>
    public EvictedTombstone? FindSuperseding(ReadOnlySpan<byte> name, long version, ulong author)
    {
        if (_tombstones.Count == 0) return null;
        var key = IdOf(name);
        var slot = _tombstones.Find(key);
        if (slot == 0) return null;
        var tombstone = _values[slot];
        if ((tombstone.Version, tombstone.Author).CompareTo((version, author)) <= 0) return null;
        var (node, stream) = _names[tombstone.Name];
        return new EvictedTombstone(key, tombstone.Version, new Origin(tombstone.Author, node, stream));
    }

    private int NumberOf(Origin author)
    {
        var name = (author.Name, author.Stream);
        if (_numbers.TryGetValue(name, out var number)) return number;
        if (_names.Count > MaxNames) return 0;
        _numbers.Add(name, _names.Count);
        _names.Add(name);
        return _names.Count - 1;
    }
}

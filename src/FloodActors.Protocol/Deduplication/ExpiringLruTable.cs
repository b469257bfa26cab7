using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace FloodActors.Deduplication;

/// <summary>
/// A hash table with LRU ordering and expiry. An entry is either pinned (its message is in the log, so it never
/// expires) or ageing. Ageing entries form a linked list ordered by last refresh, so the next entry to evict is always
/// the first. An entry keeps its slot number, so a caller can store values for the keys in an array of its own.
/// </summary>
/// <remarks><para>Entries are slots in a paged array, linked by index. There is no object per entry; a slot takes 32
/// bytes, plus 11 bytes in the <see cref="HashToSlotIndex"/> of a full table. Growing adds pages, because copying one
/// large array would leave garbage of twice the table's size.</para>
/// <para>
/// Slot 0 is the list head and means "none" in every link, so a zeroed array is valid. Nothing is allocated before the
/// first entry. The arrays never shrink, because the caller bounds their size.
/// </para>
/// <para>Time is measured in ticks of 1024 ms (<see cref="TickMs"/>). A second refresh within a tick writes nothing, so
/// a burst of duplicates reads only a bucket and a slot. An entry expires at least the maximum age after its last
/// refresh, and less than two ticks later than that.</para></remarks>
internal sealed class ExpiringLruTable(long maxAgeMs, ulong salt)
{
    /// <summary>The slot index that means "no entry".</summary>
    public const int None = 0;

    /// <summary>The resolution of entry ages, in milliseconds.</summary>
    public const int TickMs = 1 << TickBits;

    private const int TickBits = 10;
    private const int PageBits = 12;
    private const int PageSize = 1 << PageBits;
    private const int Pinned = -1;
    private const int Free = -1;
    private const int FirstCapacity = 4;
    private const int SmallCapacity = 64;
    private const int IndexGrowthFactor = 4;

    // The table may outgrow its index by an eighth, which raises the load from 6 to at most 6.75 cells of ten. A full
    // deduplication table grows a little whenever the log reaches a new peak, and should not need a new index for that.
    private const int IndexOverloadDivisor = 8;

    // An index that all empty tables share, to avoid an allocation. It is never written, so every lookup finds nothing.
    private static readonly HashToSlotIndex NoIndex = new(1);

    private readonly SaltedMessageIdHasher _hash = new(salt);
    private readonly uint _maxAgeTicks =
        (uint)Math.Min((maxAgeMs >> TickBits) + ((maxAgeMs & (TickMs - 1)) == 0 ? 0 : 1), uint.MaxValue);
    private LruTableEntry[][] _pages = [];
    private HashToSlotIndex _index = NoIndex;
    private long _tick;
    private int _used;
    private int _firstFree;
    private int _lastFree;

    /// <summary>The number of entries, pinned or not.</summary>
    public int Count { get; private set; }

    /// <summary>The number of entries that are not pinned.</summary>
    public int UnpinnedCount { get; private set; }

    /// <summary>The number of entries that the table can hold before it must grow.</summary>
    public int Capacity => _pages.Length == 0 ? 0 : ((_pages.Length - 1) * PageSize) + _pages[^1].Length - 1;

    /// <summary>The slot of the next entry to evict: the least recently used entry that is not pinned.</summary>
    public int Oldest => UnpinnedCount == 0 ? None : At(0).Next;

    public ref readonly MessageId KeyOf(int slot) => ref At(slot).Key;

    /// <summary>
    /// The log position of a pinned entry. The caller sets it after pinning, and must not use it once the entry is
    /// unpinned, because an ageing entry keeps its age and a link in the same bytes.
    /// </summary>
    public ref long PositionOf(int slot) => ref At(slot).Position;

    /// <summary>Advances the clock that ages the entries. The clock never moves backwards.</summary>
    public void Advance(long now) => _tick = Math.Max(_tick, now >> TickBits);

    public bool IsPinned(int slot) => At(slot).Next == Pinned;

    /// <summary>True if the slot holds an entry that is not pinned.</summary>
    public bool IsAgeing(int slot) => At(slot) is { Next: not Pinned, Previous: not Free };

    /// <summary>True if the entry is unpinned and older than the maximum age. Ticks wrap after 139 years.</summary>
    public bool IsExpired(int slot)
    {
        ref var entry = ref At(slot);
        return entry.Next != Pinned && (uint)_tick - entry.Tick > _maxAgeTicks;
    }

    /// <summary>The slot of a key, or <see cref="None"/>.</summary>
    public int Find(in MessageId key) => Find(key, out _);

    /// <summary>Returns the slot of a key, or <see cref="None"/> if the key is not in the table.</summary>
    /// <param name="key">The key.</param>
    /// <param name="hash">The key's hash. Pass it to <see cref="Add"/> to avoid hashing the key twice.</param>
    public int Find(in MessageId key, out uint hash)
    {
        hash = _hash.Of(key);
        var matches = _index.Find(hash);
        int slot;
        do slot = matches.Next();
        while (slot != None && At(slot).Key != key);
        return slot;
    }

    /// <summary>
    /// Adds an entry for a new key and returns its slot. The entry starts pinned, so it cannot expire.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="hash">The hash from <see cref="Find(in MessageId, out uint)"/>.</param>
    /// <param name="maxCapacity">
    /// The capacity limit if the table must grow. Exceeded only if the table already has that many entries.
    /// </param>
    public int Add(in MessageId key, uint hash, long maxCapacity)
    {
        if (_firstFree == None && _used == Capacity) Grow(maxCapacity);
        int slot;
        if (_firstFree != None)
        {
            slot = _firstFree;
            _firstFree = At(slot).Next;
        }
        else
        {
            slot = ++_used;
        }

        ref var entry = ref At(slot);
        entry.Key = key;
        entry.Hash = hash;
        entry.Next = Pinned;
        _index.Add(hash, slot);
        Count++;
        return slot;
    }

    public void Remove(int slot)
    {
        Pin(slot);
        ref var entry = ref At(slot);
        _index.Remove(entry.Hash, slot);
        // Append the slot to the end of the free list. Reusing slots in FIFO order keeps entries of similar age
        // adjacent in the array, which saves cache misses.
        (entry.Next, entry.Previous) = (None, Free);
        if (_firstFree == None) _firstFree = slot;
        else At(_lastFree).Next = slot;
        _lastFree = slot;
        Count--;
    }

    /// <summary>Pins an entry, so that it neither expires nor is chosen for eviction.</summary>
    public void Pin(int slot)
    {
        if (IsPinned(slot)) return;
        Unlink(ref At(slot));
        At(slot).Next = Pinned;
        UnpinnedCount--;
    }

    /// <summary>Unpins an entry, which starts to age now.</summary>
    public void Unpin(int slot)
    {
        if (!IsPinned(slot)) return;
        LinkLast(slot);
        UnpinnedCount++;
    }

    /// <summary>Resets the age of an entry. Has no effect on a pinned entry.</summary>
    public void Refresh(int slot, bool evenInSameTick = false)
    {
        ref var entry = ref At(slot);
        if (entry.Next == Pinned || (entry.Tick == (uint)_tick && !evenInSameTick)) return;
        Unlink(ref entry);
        LinkLast(slot);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref LruTableEntry At(int slot) => ref _pages[slot >> PageBits][slot & (PageSize - 1)];

    private void Unlink(ref LruTableEntry entry)
    {
        At(entry.Previous).Next = entry.Next;
        At(entry.Next).Previous = entry.Previous;
    }

    private void LinkLast(int slot)
    {
        ref var head = ref At(0);
        ref var entry = ref At(slot);
        entry.Tick = (uint)_tick;
        entry.Previous = head.Previous;
        entry.Next = 0;
        At(head.Previous).Next = slot;
        head.Previous = slot;
    }

    // Enlarges the table when it is full, so every slot from 1 to _used holds an entry. A large table grows by 50%
    // instead of doubling, to limit unused memory.
    private void Grow(long maxCapacity)
    {
        var larger = Capacity < SmallCapacity ? Capacity * 2L : Capacity * 3L / 2;
        var wanted = Math.Min(Math.Max(FirstCapacity, larger), Math.Max(maxCapacity, Count + 1L));
        var capacity = (int)Math.Min(wanted, HashToSlotIndex.MaxCapacity);
        Array.Resize(ref _pages, (capacity >> PageBits) + 1);
        for (var page = 0; page < _pages.Length; page++)
        {
            var length = Math.Min(PageSize, capacity + 1 - (page * PageSize));
            LargeAllocation.Run(() => Array.Resize(ref _pages[page], length));
        }
        if (_index == NoIndex || capacity > _index.Capacity + (_index.Capacity / IndexOverloadDivisor))
            RebuildIndex(capacity, maxCapacity);
    }

    // A replaced index leaves a hole in the pinned object heap, which is never compacted, so the hole stays in the
    // working set. A large index therefore grows in few steps, which are chosen to end at the table's limit.
    private void RebuildIndex(int capacity, long maxCapacity)
    {
        var size = capacity < PageSize ? capacity : (int)Math.Clamp(maxCapacity, capacity, HashToSlotIndex.MaxCapacity);
        while (size / IndexGrowthFactor >= capacity) size /= IndexGrowthFactor;
        LargeAllocation.Run(() => _index = new HashToSlotIndex(size));
        for (var slot = 1; slot <= _used; slot++) _index.Add(At(slot).Hash, slot);
    }

    [StructLayout(LayoutKind.Explicit)]
    private struct LruTableEntry
    {
        [FieldOffset(0)] public MessageId Key;
        [FieldOffset(16)] public long Position; // only while pinned
        [FieldOffset(16)] public uint Tick; // only while ageing
        [FieldOffset(20)] public int Previous; // only while ageing; Free in a free slot
        [FieldOffset(24)] public int Next; // in a free slot: the next free slot
        [FieldOffset(28)] public uint Hash;
    }
}

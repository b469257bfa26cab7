using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace FloodActors.Deduplication;

/// <summary>
/// An open-addressing index from hashes to table slots. Each bucket is a cache line with ten cells, whose 16-bit tags
/// are compared with SIMD instructions. A full bucket overflows into the next and counts its overflowed entries, so
/// probing continues only past buckets with a non-zero count. The layout is that of F14 (Bronson and Shi, Facebook,
/// 2019) with wider tags.
/// </summary>
/// <remarks><para>With a million entries, nearly every bucket access is a cache miss, and branch mispredictions are
/// significant. Most operations therefore touch one cache line and have few branches, and the index takes only 11 bytes
/// per slot.</para>
/// <para>
/// The average load is six cells of ten. An overflowed entry counts in its home bucket until it is removed. In a
/// steady-state sliding window, an unsuccessful lookup visits 1.3 buckets (2.4 at a load of seven, 1.1 at five).
/// </para>
/// <para>
/// A probe visits each bucket at most once. The overflow counts alone do not terminate it, because in a small table all
/// counts can be non-zero at the same time.
/// </para>
/// <code>
///   bytes  0 .. 19  tag of each cell; 0 means empty
///         20 .. 23  number of entries that overflowed from this bucket
///         24 .. 63  slot of each cell
/// </code></remarks>
internal sealed class HashToSlotIndex
{
    private const int BucketBytes = 64;
    private const int OverflowCountOffset = 20;
    private const int SlotsOffset = 24;
    private const int SlotsPerBucket = 6;
    private const int SmallBuckets = 32;

    /// <summary>
    /// Keeps one bit for each of a bucket's ten cells. The SIMD comparison yields two bits per cell, because a tag has
    /// two bytes.
    /// </summary>
    private const uint CellsMask = 0x5_5555;

    private readonly byte[] _bytes;
    private readonly int _first; // offset of the first cache-line-aligned byte in _bytes
    private readonly uint _buckets;

    /// <summary>Creates a hash index for a table with up to <paramref name="capacity"/> entries.</summary>
    public HashToSlotIndex(int capacity)
    {
        _buckets = (uint)((capacity + SlotsPerBucket - 1) / SlotsPerBucket);
        // Only a large index is aligned to cache lines. Alignment needs a pinned array, which is expensive to allocate,
        // and a small index fits in the L1 cache anyway.
        var isSmall = _buckets <= SmallBuckets;
        _bytes = isSmall
            ? new byte[_buckets * BucketBytes]
            : GC.AllocateArray<byte>(checked((int)(_buckets + 1) * BucketBytes), pinned: true);
        _first = isSmall ? 0 : FirstAligned(_bytes);
    }

    /// <summary>The largest table that can be indexed, in entries. The limit is .NET's maximum array length.</summary>
    public static int MaxCapacity => (Array.MaxLength / BucketBytes - 2) * SlotsPerBucket;

    /// <summary>The number of entries at which the index reaches its intended load.</summary>
    public int Capacity => (int)_buckets * SlotsPerBucket;

    /// <summary>Enumerates the candidate slots for a hash. False positives are rare.</summary>
    public CandidateSlotEnumerator Find(uint hash) => new(this, hash);

    /// <summary>Maps a hash to a table slot. The slot must not be 0, which means "not found".</summary>
    /// <exception cref="InvalidOperationException">The index is full.</exception>
    public void Add(uint hash, int slot)
    {
        var home = Home(hash);
        var bucket = home;
        do
        {
            ref var bytes = ref Bytes(bucket);
            var empty = MatchingCells(ref bytes, 0);
            if (empty != 0)
            {
                var cell = First(empty);
                Unsafe.Add(ref Unsafe.As<byte, ushort>(ref bytes), cell) = Tag(hash);
                Slot(ref bytes, cell) = slot;
                return;
            }
            OverflowCount(ref bytes)++;
            bucket = NextBucket(bucket);
        }
        while (bucket != home);
        throw new InvalidOperationException("The hash index is full: its capacity was exceeded.");
    }

    /// <summary>Removes a slot that was added with this hash.</summary>
    /// <exception cref="InvalidOperationException">The slot is not in the index.</exception>
    public void Remove(uint hash, int slot)
    {
        var home = Home(hash);
        var bucket = home;
        do
        {
            ref var bytes = ref Bytes(bucket);
            for (var found = MatchingCells(ref bytes, Tag(hash)); found != 0; found &= found - 1)
            {
                if (Slot(ref bytes, First(found)) != slot) continue;
                Unsafe.Add(ref Unsafe.As<byte, ushort>(ref bytes), First(found)) = 0;
                return;
            }
            OverflowCount(ref bytes)--;
            bucket = NextBucket(bucket);
        }
        while (bucket != home);
        throw new InvalidOperationException("The slot is not in the index under this hash.");
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private uint Home(uint hash) => (uint)((ulong)hash * _buckets >> 32);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private uint NextBucket(uint bucket) => bucket + 1 == _buckets ? 0 : bucket + 1;

    // Uses the hash's low 16 bits as the tag, because the high bits already select the bucket. A tag is never 0, which
    // marks an empty cell.
    private static ushort Tag(uint hash) => (ushort)Math.Max(hash & 0xFFFF, 1);

    // Skip the array bounds check, because every bucket number is computed to be less than _buckets.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref byte Bytes(uint bucket) =>
        ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(_bytes), (nuint)_first + ((nuint)bucket * BucketBytes));

    private static ref uint OverflowCount(ref byte bucket) =>
        ref Unsafe.As<byte, uint>(ref Unsafe.Add(ref bucket, OverflowCountOffset));

    private static ref int Slot(ref byte bucket, int cell) =>
        ref Unsafe.Add(ref Unsafe.As<byte, int>(ref Unsafe.Add(ref bucket, SlotsOffset)), cell);

    /// <summary>Returns a mask with bit 2i set for each cell i that has this tag.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint MatchingCells(ref byte bucket, ushort tag)
    {
        // Use two 128-bit vectors. ReadyToRun cannot precompile a wider one, nor any method that inlines this one.
        ref var tags = ref Unsafe.As<byte, ushort>(ref bucket);
        var wanted = Vector128.Create(tag);
        var low = Vector128.Equals(Vector128.LoadUnsafe(ref tags), wanted).AsByte().ExtractMostSignificantBits();
        var high = Vector128.Equals(Vector128.LoadUnsafe(ref tags, 8), wanted).AsByte().ExtractMostSignificantBits();
        return (low | (high << 16)) & CellsMask;
    }

    private static int First(uint cells) => BitOperations.TrailingZeroCount(cells) >> 1;

    private static unsafe int FirstAligned(byte[] pinned) =>
        (int)((0 - (nuint)Unsafe.AsPointer(ref MemoryMarshal.GetArrayDataReference(pinned))) % BucketBytes);

    /// <summary>Enumerates the table slots whose tag matches a hash.</summary>
    public struct CandidateSlotEnumerator
    {
        private readonly HashToSlotIndex _index;
        private readonly ushort _tag;
        private readonly uint _home;
        private uint _bucket;
        private uint _cells;

        internal CandidateSlotEnumerator(HashToSlotIndex index, uint hash)
        {
            _index = index;
            _tag = Tag(hash);
            _bucket = _home = index.Home(hash);
            _cells = MatchingCells(ref index.Bytes(_bucket), _tag);
        }

        /// <summary>Returns the next candidate slot, or 0 at the end.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public int Next()
        {
            while (true)
            {
                ref var bytes = ref _index.Bytes(_bucket);
                if (_cells != 0)
                {
                    var cell = First(_cells);
                    _cells &= _cells - 1;
                    return Slot(ref bytes, cell);
                }
                if (OverflowCount(ref bytes) == 0) return 0;
                _bucket = _index.NextBucket(_bucket);
                if (_bucket == _home) return 0;
                _cells = MatchingCells(ref _index.Bytes(_bucket), _tag);
            }
        }
    }
}

using System.Numerics;

namespace FloodActors.Log;

/// <summary>
/// A set of small indexes, such as peer slots or route numbers, stored as one bit each.
/// <para>
/// The first 64 bits are stored inline to avoid an allocation: every pending message has such a set, and few nodes have
/// more peers.
/// </para>
/// </summary>
internal struct PeerBitSet
{
    private const int BitsPerWord = 64;

    private ulong _first;
    private ulong[]? _others;

    public readonly bool Contains(int slot) => (WordOf(slot / BitsPerWord) & (1UL << slot)) != 0;

    public void Add(int slot)
    {
        var (word, bit) = (slot / BitsPerWord, 1UL << slot);
        if (word == 0)
        {
            _first |= bit;
            return;
        }
        // Doubling keeps the total cost linear in the number of peers.
        if (word >= Words) Array.Resize(ref _others, (int)BitOperations.RoundUpToPowerOf2((uint)word));
        _others![word - 1] |= bit;
    }

    public void Remove(int slot)
    {
        if (slot < BitsPerWord) _first &= ~(1UL << slot);
        else if (slot / BitsPerWord < Words) _others![(slot / BitsPerWord) - 1] &= ~(1UL << slot);
    }

    /// <summary>Counts the indexes that are in both sets.</summary>
    public readonly int CountShared(PeerBitSet other)
    {
        var count = 0;
        for (var word = 0; word < Words; word++) count += BitOperations.PopCount(WordOf(word) & other.WordOf(word));
        return count;
    }

    public readonly Enumerator GetEnumerator() => new(this);

    private readonly int Words => 1 + (_others?.Length ?? 0);

    private readonly ulong WordOf(int word) => word == 0 ? _first : word < Words ? _others![word - 1] : 0;

    /// <summary>Enumerates the slots in ascending order.</summary>
    public struct Enumerator(PeerBitSet set)
    {
        private ulong _left = set._first;
        private int _word;

        public int Current { get; private set; }

        public bool MoveNext()
        {
            while (_left == 0)
            {
                if (++_word >= set.Words) return false;
                _left = set.WordOf(_word);
            }
            Current = (_word * BitsPerWord) + BitOperations.TrailingZeroCount(_left);
            _left &= _left - 1;
            return true;
        }
    }
}

using System.Numerics;
using System.Text.Json.Serialization;

namespace FloodActors.Groups.Records;

/// <summary>A set of a group's partitions, with one bit for each.</summary>
[method: JsonConstructor]
internal readonly record struct PartitionSet(
    [property: JsonPropertyName("a")] ulong A,
    [property: JsonPropertyName("b")] ulong B,
    [property: JsonPropertyName("c")] ulong C,
    [property: JsonPropertyName("d")] ulong D)
{
    /// <summary>The number of partitions of every group. It is part of the record format.</summary>
    public const int Capacity = 256;

    public static PartitionSet All => new(ulong.MaxValue, ulong.MaxValue, ulong.MaxValue, ulong.MaxValue);

    public static PartitionSet Of(IEnumerable<int> partitions) =>
        partitions.Aggregate(default(PartitionSet), (all, partition) => all.With(partition));

    public static PartitionSet OfKeys(IEnumerable<ulong> keyHashes) => Of(keyHashes.Select(PartitionOf));

    /// <summary>
    /// Maps the hash of an ordering key to a partition. The mapping must never change, because members of different
    /// releases work together.
    /// </summary>
    public static int PartitionOf(ulong keyHash) => (int)((keyHash * 0x9E3779B97F4A7C15UL) >> 56);

    /// <summary>
    /// The key hash of a message that has no ordering key. The formula must never change, because members of different
    /// releases work together.
    /// </summary>
    public static ulong KeyHashOf(MessageId id) => id.High ^ (id.Low * 0xD6E8FEB86659FD93UL);

    public static PartitionSet operator |(PartitionSet x, PartitionSet y) =>
        new(x.A | y.A, x.B | y.B, x.C | y.C, x.D | y.D);

    public static PartitionSet operator &(PartitionSet x, PartitionSet y) =>
        new(x.A & y.A, x.B & y.B, x.C & y.C, x.D & y.D);

    public static PartitionSet operator -(PartitionSet x, PartitionSet y) =>
        new(x.A & ~y.A, x.B & ~y.B, x.C & ~y.C, x.D & ~y.D);

    public bool IsEmpty() => (A | B | C | D) == 0;

    public bool Overlaps(PartitionSet other) => !(this & other).IsEmpty();

    public int Count() =>
        BitOperations.PopCount(A) + BitOperations.PopCount(B) + BitOperations.PopCount(C) + BitOperations.PopCount(D);

    public bool Contains(int partition) =>
        ((partition >> 6) switch { 0 => A, 1 => B, 2 => C, _ => D } >> (partition & 63) & 1) != 0;

    public PartitionSet With(int partition) => this | Single(partition);

    public PartitionSet Without(int partition) => this - Single(partition);

    public int[] ToArray() => IsEmpty() ? [] : [.. Enumerable.Range(0, Capacity).Where(Contains)];

    private static PartitionSet Single(int partition)
    {
        var bit = 1UL << (partition & 63);
        return (partition >> 6) switch
        {
            0 => new(bit, 0, 0, 0), 1 => new(0, bit, 0, 0), 2 => new(0, 0, bit, 0), _ => new(0, 0, 0, bit),
        };
    }
}

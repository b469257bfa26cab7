using System.Collections.Immutable;
using FloodActors.Payloads;
using Hyperion;

namespace FloodActors.Tests.Payloads;

/// <summary>
/// Hash flooding: sets and dictionaries whose keys were chosen to collide take quadratic time to build.
/// </summary>
public class HashCollisionAttackTests
{
    private const int Limit = 1 << 26;
    private const int Many = 5_000;

    private static readonly Type[] Listed =
    [
        typeof(HashSet<long>), typeof(Dictionary<long, int>), typeof(ImmutableHashSet<long>),
        typeof(ImmutableDictionary<long, int>),
        typeof(HashSet<int>), typeof(HashSet<EqualsCountingKey>), typeof(Dictionary<EqualsCountingKey, string>),
        typeof(ImmutableHashSet<EqualsCountingKey>),
        typeof(ImmutableDictionary<EqualsCountingKey, string>),
        typeof(HashSet<string>), typeof(Dictionary<string, int>), typeof(HashSet<object>), typeof(EqualsCountingKey),
        typeof(ModelWithObjectMember),
        typeof(List<HashSet<long>>),
        typeof(SortedSet<long>), typeof(SortedDictionary<long, int>), typeof(ImmutableSortedDictionary<long, int>),
    ];

    private static readonly HyperionPayloadSerializer Objects = new(Listed, 64);
    private static readonly PermittedTypes Permitted = new(Listed);
    private static readonly int BucketCount = new HashSet<int>(Many).EnsureCapacity(0);

    /// <summary>Longs that all hash to zero, because a long's hash code is the XOR of its two halves.</summary>
    private static IEnumerable<long> Colliding => Enumerable.Range(0, Many).Select(i => ((long)i << 32) | (uint)i);

    // Cases are looked up by name, because test runners copy theory data.
    private static readonly Dictionary<string, Func<object>> Attacks = new()
    {
        ["a set of numbers"] = () => Colliding.ToHashSet(),
        ["a dictionary of numbers"] = () => Colliding.ToDictionary(key => key, _ => 1),
        ["an immutable set of numbers"] = () => Colliding.ToImmutableHashSet(),
        ["an immutable dictionary of numbers"] = () => Colliding.ToImmutableDictionary(key => key, _ => 1),
        ["a set of listed types"] = () => Colliding.Select(key => new EqualsCountingKey(key)).ToHashSet(),
        ["a dictionary of listed types"] = () => Colliding.ToDictionary(key => new EqualsCountingKey(key), _ => ""),
        ["a set of anything"] = () => Colliding.Select(key => (object)key).ToHashSet(),
        ["a set inside an object"] = () => new ModelWithObjectMember(Colliding.ToHashSet()),
        ["many sets of few keys"] = () => Colliding.Chunk(1000).Select(keys => keys.ToHashSet()).ToList(),
        ["numbers apart by the number of buckets"] = () =>
            Enumerable.Range(0, Many).Select(i => i * BucketCount).ToHashSet(),
    };

    public static TheoryData<string> Names => [.. Attacks.Keys];

    [Theory, Trait("Tier", "Integration")]
    [MemberData(nameof(Names))]
    public void Colliding_keys_are_rejected_by_sender_and_receiver(string attack)
    {
        var value = Attacks[attack]();
        Assert.False(Objects.TryEncode(value, Limit, out _, out var why));
        Assert.Equal(RejectReason.NotSerializable, why!.Reason);
        Assert.Contains("same hash code", why.Message, StringComparison.Ordinal);
        Assert.Contains(
            "same hash code",
            Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(WrittenByAnAttacker(value))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Set_with_too_many_hash_collisions_is_rejected_before_any_Equals_call()
    {
        var body = WrittenByAnAttacker(
            Enumerable.Range(0, 5000).Select(i => new EqualsCountingKey(i) { Same = true }).ToHashSet());
        EqualsCountingKey.Compared = 0;
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(body));
        Assert.Equal(0, EqualsCountingKey.Compared);
    }

    [Fact, Trait("Tier", "Integration")]
    public void Large_collections_of_ordinary_keys_are_accepted()
    {
        const int count = 200_000;
        var numbers = Enumerable.Range(0, count);
        object[] values =
        [
            numbers.ToHashSet(), numbers.Select(i => (long)i * 1000).ToHashSet(),
            numbers.Select(i => $"key {i}").ToHashSet(), numbers.Select(i => new EqualsCountingKey(i)).ToHashSet(),
            numbers.ToDictionary(i => (long)i, i => i), numbers.ToImmutableDictionary(i => (long)i, i => i),
            numbers.Select(i => (long)i).ToImmutableHashSet(),
        ];
        foreach (var value in values)
        {
            Assert.True(Objects.TryEncode(value, Limit, out var body, out var why), why?.Message);
            Assert.Equal(count, ((System.Collections.IEnumerable)Objects.Decode(body)).Cast<object>().Count());
        }
    }

    [Fact]
    public void Thousand_keys_with_the_same_hash_code_are_accepted()
    {
        object[] values =
        [
            Colliding.Take(1000).ToHashSet(), Colliding.Take(1000).ToImmutableHashSet(),
            Colliding.Take(1000).ToDictionary(i => i, _ => 1),
            Colliding.Take(1000).ToImmutableDictionary(i => i, _ => 1),
        ];
        foreach (var value in values)
        {
            Assert.True(Objects.TryEncode(value, Limit, out var body, out var why), why?.Message);
            Assert.Equivalent(value, Objects.Decode(body));
        }
    }

    [Fact, Trait("Tier", "Integration")]
    public void Sorted_collections_are_unaffected_by_colliding_hash_codes()
    {
        object[] values = [
            new SortedSet<long>(Colliding), new SortedDictionary<long, int>(Colliding.ToDictionary(i => i, _ => 1)),
            Colliding.ToImmutableSortedDictionary(i => i, _ => 1)];
        foreach (var value in values)
        {
            Assert.True(Objects.TryEncode(value, Limit, out var body, out var why), why?.Message);
            Assert.Equal((System.Collections.IEnumerable)value, (System.Collections.IEnumerable)Objects.Decode(body));
        }
    }

    [Fact]
    public void Null_set_element_round_trips_and_a_key_of_the_wrong_type_is_undecodable()
    {
        Assert.True(
            Objects.TryEncode(new HashSet<string?> { null, "a" }, Limit, out var body, out var why), why?.Message);
        Assert.Equal([null, "a"], Assert.IsType<HashSet<string?>>(Objects.Decode(body)));
        var bytes = WrittenByAnAttacker(new Dictionary<string, int> { ["a"] = 1 });
        bytes[^7] = 99; // the header of the key, a string, before length, text and value
        Assert.Throws<UndecodablePayloadException>(() => Objects.Decode(bytes));
    }

    /// <summary>
    /// Serializes with plain Hyperion, which skips the sender's check for hash collisions, and adds a valid header of
    /// type signatures.
    /// </summary>
    private static byte[] WrittenByAnAttacker(object value)
    {
        var stream = new MemoryStream();
        new Serializer(new SerializerOptions(false, false, null, null, null, true, null, false, null))
            .Serialize(value, stream);
        var named = HyperionPayloadValidator.CheckValue(Permitted, stream.ToArray(), 64, out _);
        return TypeSignaturePreamble.Compose(named, stream.ToArray());
    }

    public sealed record EqualsCountingKey(long Number)
    {
        public static int Compared { get; set; }

        public bool Same { get; init; }

        public bool Equals(EqualsCountingKey? other)
        {
            Compared++;
            return other is not null && other.Number == Number;
        }

        public override int GetHashCode() => Same ? 1 : Number.GetHashCode();
    }
}

namespace FloodActors.Groups.Tests;

public sealed class MessageIdRangeSetTests
{
    [Fact]
    public void Adding_merging_and_encoding_agree_with_a_hash_set()
    {
        ulong[] numbers = [.. Enumerable.Range(0, 40).SelectMany(i => new[] { (ulong)i, ulong.MaxValue - (ulong)i })];
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var (one, other, expected) = (new MessageIdRangeSet(), new MessageIdRangeSet(), new HashSet<MessageId>());
            for (var i = 0; i < 100; i++) Assert.Equal(expected.Add(Next(out var id)), one.Add(id));
            var before = expected.Count;
            for (var i = random.Next(30); i > 0; i--)
            {
                other.Add(Next(out var id));
                expected.Add(id);
            }

            Assert.Equal(expected.Count > before, one.UnionWith(MessageIdRangeSet.Decode(other.Encode())));
            var decoded = MessageIdRangeSet.Decode(one.Encode());
            foreach (var id in numbers.SelectMany(number => new MessageId[] { new(0, number), new(1, number) }))
                Assert.True(expected.Contains(id) == decoded.Contains(id), $"Seed {seed}: {id}");

            MessageId Next(out MessageId id) => id = new MessageId((ulong)random.Next(2), numbers[random.Next(80)]);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Set_over_its_range_limit_drops_only_short_old_ranges_of_the_publisher_with_most_gaps(bool trims)
    {
        var (set, last) = (new MessageIdRangeSet(), 2_000 + (10UL * MessageIdRangeSet.MaxRanges));
        for (var number = 0UL; number < 200; number += 2) set.Add(new MessageId(2, number));
        set.Add(1, 1, 1_000);
        for (var number = 2_000UL; number <= last; number += 2) set.Add(new MessageId(1, number));

        if (trims) set.Trim();
        else set = MessageIdRangeSet.Decode(set.Encode());

        Assert.Equal(MessageIdRangeSet.MaxRanges, set.RangeCount);
        MessageId[] kept = [new(1, 500), new(1, last), new(2, 0), new(2, 198)];
        Assert.All(kept, id => Assert.True(set.Contains(id)));
        Assert.DoesNotContain(Enumerable.Range(1_000, (int)last / 2), i => set.Contains(new(1, (2 * (ulong)i) + 1)));
    }

    [Fact]
    public void Encoded_set_has_a_bounded_size_and_keeps_the_most_recent_publishers()
    {
        var set = new MessageIdRangeSet();
        for (var origin = 1UL; origin <= 3 * MessageIdRangeSet.MaxOrigins; origin++)
        {
            set.Add(new MessageId(origin * 0x9E3779B97F4A7C15UL, 1));
            if (origin % 1_000 == 0) set.Encode();
        }
        for (var number = 0UL; number < 4 * MessageIdRangeSet.MaxRanges; number += 2) set.Add(new MessageId(1, number));

        var encoded = set.Encode();
        Assert.InRange(encoded.Length, 1, 200_000);
        var decoded = MessageIdRangeSet.Decode(encoded);
        Assert.True(decoded.HasOrigin(unchecked(3 * MessageIdRangeSet.MaxOrigins * 0x9E3779B97F4A7C15UL)));
        Assert.False(decoded.HasOrigin(0x9E3779B97F4A7C15UL));
    }
}

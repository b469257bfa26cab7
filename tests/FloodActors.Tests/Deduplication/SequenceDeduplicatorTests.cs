using FloodActors.Deduplication;


namespace FloodActors.Tests.Deduplication;

[Collection(HeapMeasuringTestCollection.Name)]
public class SequenceDeduplicatorTests
{
    private const long Age = 60_000;
    private const ulong Own = 1_000_000;

    [Fact]
    public void Repeated_id_is_a_duplicate_and_reports_its_log_position_until_the_message_is_evicted()
    {
        var seen = new SequenceDeduplicator(Own, 10, 10, Age, 1);

        Assert.Equal((DeduplicationResult.New, SeenSet.NoPosition), Add(seen, 1, 5, 7, 0));
        Assert.Equal((DeduplicationResult.Duplicate, 7), Add(seen, 1, 5, 8, 0));
        seen.OnRemovedFromLog(new MessageId(1, 5));
        seen.OnRemovedFromLog(new MessageId(1, 5));
        seen.OnRemovedFromLog(new MessageId(2, 5));
        Assert.Equal((DeduplicationResult.Duplicate, SeenSet.NoPosition), Add(seen, 1, 5, 8, 0));
        Assert.Equal((1, 0), (seen.Count, seen.InLog));
    }

    [Theory]
    [InlineData(0UL)]
    [InlineData(1UL)]
    [InlineData(SequenceDeduplicator.MaxSequenceNumber - 5)]
    public void Duplicates_are_detected_at_the_lowest_and_highest_sequence_numbers(ulong first)
    {
        var seen = new SequenceDeduplicator(Own, 10, 10, Age, 1);
        ulong[] order = [first + 3, first, first + 5, first + 1, first + 4, first + 2];
        foreach (var number in order)
        {
            Assert.Equal(DeduplicationResult.New, Add(seen, 1, number, SeenSet.NoPosition, 0).Result);
            Assert.Equal(DeduplicationResult.Duplicate, Add(seen, 1, number, SeenSet.NoPosition, 0).Result);
        }

        Assert.False(seen.Contains(new MessageId(1, first - 1), 0, out _));
        Assert.False(seen.Contains(new MessageId(1, first + 6), 0, out _));
        Assert.False(seen.Contains(new MessageId(2, first), 0, out _));
    }

    [Fact]
    public void Full_table_refuses_a_new_publisher_while_all_tracked_publishers_are_active()
    {
        var seen = new SequenceDeduplicator(Own, 2, 10, Age, 1);
        Add(seen, 1, 0, SeenSet.NoPosition, 0);
        Add(seen, 2, 0, SeenSet.NoPosition, 0);

        Assert.Equal((DeduplicationResult.Full, SeenSet.NoPosition), Add(seen, 3, 0, 0, Age));
        Assert.Equal((2, 0, 0), (seen.Count, seen.InLog, seen.ForgottenOrigins));
        Assert.Equal(DeduplicationResult.New, Add(seen, 2, 1, SeenSet.NoPosition, Age).Result);
    }

    [Fact]
    public void Full_table_evicts_an_idle_publisher_for_a_new_one_and_keeps_an_active_publisher()
    {
        var seen = new SequenceDeduplicator(Own, 2, 10, Age, 1);
        Add(seen, 1, 0, SeenSet.NoPosition, 0);
        Add(seen, 2, 0, SeenSet.NoPosition, 0);
        Add(seen, 1, 0, SeenSet.NoPosition, Age);

        Assert.Equal(DeduplicationResult.New, Add(seen, 3, 0, SeenSet.NoPosition, 3 * Age / 2).Result);
        Assert.True(seen.Contains(new MessageId(1, 0), 3 * Age / 2, out _));
        Assert.False(seen.Contains(new MessageId(2, 0), 3 * Age / 2, out _));
        Assert.Equal(1, seen.ForgottenOrigins);
    }

    [Fact]
    public void Idle_publisher_is_tracked_for_as_long_as_the_table_has_space()
    {
        const int slots = 100;
        var seen = new SequenceDeduplicator(Own, slots, 10, Age, 1);
        for (var origin = 0UL; origin < slots; origin++)
            Assert.Equal(
                DeduplicationResult.New, Add(seen, origin, 1, SeenSet.NoPosition, 1000 * Age * (long)origin).Result);
        Assert.Equal((slots, 0), (seen.Count, seen.ForgottenOrigins));
        Assert.Equal(DeduplicationResult.Duplicate, Add(seen, 0, 1, SeenSet.NoPosition, 1000 * Age * slots).Result);

        for (var origin = 200UL; origin < 203; origin++)
        {
            Assert.Equal(DeduplicationResult.New, Add(seen, origin, 1, SeenSet.NoPosition, 1001 * Age * slots).Result);
            // The duplicate marked publisher 0 as recently seen, so publishers 1, 2 and 3 are evicted, in that order.
            Assert.Equal(((int)origin - 199, origin - 199), (seen.ForgottenOrigins, seen.LastForgotten));
        }
        Assert.Equal(slots, seen.Count);
    }

    [Fact]
    public void Local_node_has_a_reserved_entry_in_the_publisher_table_and_is_never_evicted()
    {
        var seen = new SequenceDeduplicator(Own, 2, 10, Age, 1);
        Add(seen, 1, 1, SeenSet.NoPosition, 0);
        Add(seen, 2, 1, SeenSet.NoPosition, 0);
        Assert.Equal(DeduplicationResult.New, Add(seen, Own, 1, SeenSet.NoPosition, 0).Result);
        for (var origin = 3UL; origin < 100; origin++)
            Assert.Equal(
                DeduplicationResult.New, Add(seen, origin, 1, SeenSet.NoPosition, 2 * Age * (long)origin).Result);

        Assert.Equal((DeduplicationResult.Duplicate, SeenSet.NoPosition), Add(seen, Own, 1, 0, 1000 * Age));
        Assert.Equal((DeduplicationResult.New, SeenSet.NoPosition), Add(seen, Own, 2, 5, 1000 * Age));
        Assert.Equal((DeduplicationResult.Duplicate, 5L), Add(seen, Own, 2, 6, 1000 * Age));
        Assert.Equal((3, 97), (seen.Count, seen.ForgottenOrigins));
    }

    [Fact]
    public void Implausibly_high_sequence_number_is_refused_and_leaves_no_state()
    {
        var seen = new SequenceDeduplicator(Own, 10, 10, Age, 1);
        foreach (var number in new[] { SequenceDeduplicator.MaxSequenceNumber + 1, ulong.MaxValue })
            Assert.Equal((DeduplicationResult.TooFarAhead, SeenSet.NoPosition), Add(seen, 1, number, 0, 0));
        Assert.Equal((0, 0), (seen.Count, seen.InLog));

        // The first sequence number seen from a publisher may be high, because this node may have joined late.
        Assert.Equal(DeduplicationResult.New, Add(seen, 1, 1_000_000, SeenSet.NoPosition, 0).Result);
        const ulong farthest = 1_000_000 + SequenceDeduplicator.MaxSequenceJump;
        Assert.Equal(DeduplicationResult.TooFarAhead, Add(seen, 1, farthest + 1, 0, 0).Result);
        Assert.Equal(DeduplicationResult.New, Add(seen, 1, farthest, 0, 0).Result);
        Assert.Equal(DeduplicationResult.New, Add(seen, 1, farthest + 1, 1, 0).Result);
        Assert.Equal(DeduplicationResult.New, Add(seen, 1, 1_000_001, 2, 0).Result);
    }

    [Fact]
    public void Peer_that_forges_publisher_ids_can_fill_only_half_of_the_free_table_entries()
    {
        const int slots = 1024;
        var seen = new SequenceDeduplicator(Own, slots, 10, Age, 1);
        var made = 0UL;
        // Three peers in turn invent publisher ids until they are refused.
        var taken = new List<int>();
        for (var liar = 0; liar < 3; liar++)
        {
            var before = seen.Count;
            while (AddFromPeer(seen, ++made, liar, 0) == DeduplicationResult.New)
            {
            }
            Assert.Equal(DeduplicationResult.PeerQuotaFull, AddFromPeer(seen, ++made, liar, 0));
            taken.Add(seen.Count - before);
        }
        Assert.Equal([slots / 2, slots / 4, slots / 8], taken);

        for (var origin = 1_000_000UL; origin < 1_000_000 + (slots / 16); origin++)
            Assert.Equal(DeduplicationResult.New, AddFromPeer(seen, origin, bringer: 3, 0));
        // The invented publishers eventually count as idle and can be evicted.
        Assert.Equal(DeduplicationResult.New, AddFromPeer(seen, ++made, 0, 3 * Age));
        Assert.Equal(1, seen.ForgottenOrigins);
    }

    [Fact]
    public void Releasing_a_peer_resets_its_quota_of_new_publishers()
    {
        var seen = new SequenceDeduplicator(Own, 1000, 10, Age, 1);
        for (var origin = 0UL; origin < 500; origin++)
            Assert.Equal(DeduplicationResult.New, AddFromPeer(seen, origin, 7, 0));
        Assert.Equal(DeduplicationResult.PeerQuotaFull, AddFromPeer(seen, 999, 7, 0));
        seen.ReleaseSender(7);
        seen.ReleaseSender(70);
        for (var origin = 500UL; origin < 750; origin++)
            Assert.Equal(DeduplicationResult.New, AddFromPeer(seen, origin, 7, 0));
        Assert.Equal(DeduplicationResult.PeerQuotaFull, AddFromPeer(seen, 999, 7, 0));
    }

    [Fact]
    public void Publisher_is_never_evicted_while_one_of_its_messages_is_in_the_log()
    {
        var seen = new SequenceDeduplicator(Own, 1, 10, Age, 1);
        Add(seen, 1, 0, 0, 0);
        Add(seen, 1, 1, 1, 0);

        seen.OnRemovedFromLog(new MessageId(1, 0));
        Assert.Equal(DeduplicationResult.Full, Add(seen, 2, 0, 2, 100 * Age).Result);
        seen.OnRemovedFromLog(new MessageId(1, 1));
        Assert.Equal(DeduplicationResult.Full, Add(seen, 2, 0, 2, 100 * Age).Result);
        Assert.Equal(DeduplicationResult.New, Add(seen, 2, 0, 2, 102 * Age).Result);
        Assert.Equal((1, 1, 1), (seen.Count, seen.InLog, seen.ForgottenOrigins));
    }

    [Fact]
    public void Publisher_with_endless_sequence_gaps_uses_bounded_memory_and_abandoned_gaps_are_counted()
    {
        var seen = new SequenceDeduplicator(Own, 10, 100, Age, 1);
        for (var number = 0UL; number < 200_000; number += 2)
            Assert.Equal(DeduplicationResult.New, Add(seen, 1, number, SeenSet.NoPosition, 0).Result);
        Assert.InRange(RetainedMemory.By(seen), 1, 8 * 1024);

        Assert.Equal(100_000 - 100, seen.ClosedGapIds);
        for (var number = 0UL; number < 200_000; number += 2)
            Assert.Equal(DeduplicationResult.Duplicate, Add(seen, 1, number, SeenSet.NoPosition, 0).Result);
        var open = Enumerable.Range(0, 100_000 - 1).Select(n => new MessageId(1, (ulong)(2 * n + 1)));
        Assert.Equal(99, open.Count(id => !seen.Contains(id, 0, out _)));
    }

    [Fact]
    public void Sequence_gaps_of_many_publishers_use_bounded_memory_and_new_publishers_can_still_have_gaps()
    {
        const int slots = 200;
        var seen = new SequenceDeduplicator(Own, slots, 1024, Age, 1);
        for (var origin = 0UL; origin < slots; origin++)
        {
            for (var number = 0UL; number < 4000; number += 2) Add(seen, origin, number, SeenSet.NoPosition, 0);
        }
        // Memory is bounded by four gaps per publisher plus about a thousand for the first publisher, or by eight
        // intervals for each.
        Assert.InRange(RetainedMemory.By(seen), 1, slots * (73 + (24 * 2 * 8)) + (1024 * 24 * 2));

        // Messages of new publishers are still accepted out of order, although the earlier publishers used up the
        // shared allowance for gaps.
        for (var origin = 1000UL; origin < 1050; origin++)
        {
            foreach (var number in new ulong[] { 1, 5, 3, 9, 7, 2, 4, 8, 6 })
                Assert.Equal(DeduplicationResult.New, Add(seen, origin, number, SeenSet.NoPosition, 3 * Age).Result);
        }
    }

    [Fact]
    public void Counter_of_abandoned_sequence_numbers_saturates_instead_of_overflowing()
    {
        var seen = new SequenceDeduplicator(Own, 40_000, 1, Age, 1);
        for (var origin = 0UL; seen.ClosedGapIds < long.MaxValue; origin++)
        {
            Assert.True(origin < 40_000);
            for (var number = 0UL; number <= SequenceDeduplicator.MaxSequenceNumber;
                 number += SequenceDeduplicator.MaxSequenceJump)
                Add(seen, origin, number, SeenSet.NoPosition, 0);
        }

        Add(seen, 50_000, 0, SeenSet.NoPosition, 0);
        Add(seen, 50_000, 2, SeenSet.NoPosition, 0);
        Assert.Equal(long.MaxValue, seen.ClosedGapIds);
    }

    [Fact]
    public void A_duplicate_allocates_nothing()
    {
        var seen = new SequenceDeduplicator(Own, 1000, 100, Age, 1);
        for (var number = 0UL; number < 100; number += 3)
        {
            for (var origin = 0UL; origin < 100; origin++)
                Add(seen, origin, number, origin % 2 == 0 ? 1 : SeenSet.NoPosition, 0);
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0UL; i < 100_000; i++)
            seen.TryAdd(new MessageId(i % 100, i % 34 * 3), 0, (long)i, out _);
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
        Assert.Equal((100, 0, 3400 / 2), (seen.Count, seen.ClosedGapIds, seen.InLog));
    }

    [Fact]
    public void Empty_deduplicator_allocates_less_than_200_bytes()
    {
        var first = new SequenceDeduplicator(Own, 10_000, 64, Age, 1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var seen = new SequenceDeduplicator(Own, 10_000, 64, Age, 2);
        var bytes = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.InRange(bytes, 1, 199);
        Assert.Equal(first.Count, seen.Count);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(10_000)]
    [InlineData(1_000_000)]
    public void Tracking_10_000_publishers_takes_less_than_1_MB_for_any_number_of_messages(int maxOrigins)
    {
        const int origins = 10_000;
        const int window = 16;
        const int seed = 11;
        var random = new Random(seed);
        var seen = new SequenceDeduplicator(Own, maxOrigins, 64, Age, 1);

        // Messages of all publishers are interleaved and shuffled in groups of 16. Memory must not grow with the number
        // of messages.
        var numbers = Enumerable.Range(0, window).ToArray();
        for (var round = 0; round < 8; round++)
        {
            random.Shuffle(numbers);
            foreach (var number in numbers)
            {
                for (var origin = 0UL; origin < origins; origin++)
                {
                    var id = new MessageId(origin, (ulong)(round * window + number));
                    Assert.True(seen.TryAdd(id, 0, round, out _) == DeduplicationResult.New, $"seed {seed}, {id}");
                    seen.OnRemovedFromLog(id);
                }
            }

            if (round is 0 or 7)
                Assert.InRange(RetainedMemory.By(seen), 100_000, 1_000_000);
        }

        Assert.Equal((origins, 0, 0), (seen.Count, seen.ClosedGapIds, seen.ForgottenOrigins));
        Assert.Equal(DeduplicationResult.Duplicate, Add(seen, 0, 0, 0, 20).Result);
    }

    [Theory]
    [InlineData(0, 1, 1)]
    [InlineData(1, 0, 1)]
    [InlineData(1, 1, 0)]
    public void Invalid_bounds_are_rejected(int maxOrigins, int maxIntervals, long maxAge)
    {
        void Create() => _ = new SequenceDeduplicator(Own, maxOrigins, maxIntervals, maxAge, 1);
        Assert.Throws<ArgumentOutOfRangeException>(Create);
    }

    private static DeduplicationResult AddFromPeer(SequenceDeduplicator seen, ulong origin, int bringer, long now) =>
        seen.TryAdd(new MessageId(origin, 1), SeenSet.NoPosition, now, bringer, out _);

    private static (DeduplicationResult Result, long Known) Add(
        SequenceDeduplicator seen, ulong origin, ulong number, long position, long now)
        => (seen.TryAdd(new MessageId(origin, number), position, now, out var known), known);
}

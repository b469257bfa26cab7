using FloodActors.Deduplication;

namespace FloodActors.Tests.Deduplication;

/// <summary>Tests the restart of a node whose past publishers have filled <c>seen.max-origins</c>.</summary>
public sealed class RestoredOriginTests
{
    private const int MaxOrigins = 16;

    [Fact]
    public void Store_with_more_origins_than_the_table_holds_restores_the_most_recent()
    {
        var seen = Restore(origins: MaxOrigins + 10);

        Assert.Equal(MaxOrigins, seen.Count);
        Assert.True(seen.Contains(new MessageId(MaxOrigins + 10, 1), now: 0, out _));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void New_publisher_replaces_a_restored_origin_unless_all_were_active_since_the_restart(bool areAllActive)
    {
        var seen = Restore(MaxOrigins);
        for (var origin = 1UL; origin <= (areAllActive ? MaxOrigins : 1UL); origin++)
            Assert.True(seen.Contains(new MessageId(origin, 1), now: 0, out _));

        var result = seen.TryAdd(new MessageId(500, 1), SeenSet.NoPosition, now: 0, senderSlot: 0, out _);

        Assert.Equal(areAllActive ? DeduplicationResult.Full : DeduplicationResult.New, result);
        Assert.True(seen.Contains(new MessageId(1, 1), now: 0, out _));
    }

    private static SequenceDeduplicator Restore(ulong origins)
    {
        var seen = new SequenceDeduplicator(own: 999, MaxOrigins, maxIntervalsPerOrigin: 8, maxAgeMs: 60_000, salt: 1);
        for (var origin = 1UL; origin <= origins; origin++) seen.Restore(origin, [new NumberInterval(1, 1, 1)]);
        return seen;
    }
}

using FloodActors.Deduplication;

namespace FloodActors.Tests.Deduplication;

public sealed class MessageNumberSetTests
{
    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void Set_contains_exactly_the_added_numbers(int seed)
    {
        var (random, set, model) = (new Random(seed), new MessageNumberSet(10), new HashSet<(ulong, long)>());
        for (var i = 0; i < 300; i++)
        {
            var (origin, first, count) = ((ulong)random.Next(3), random.Next(1, 500), random.Next(1, 8));
            set.Add(origin, first, first + count - 1);
            model.UnionWith(Enumerable.Range(first, count).Select(number => (origin, (long)number)));
        }

        for (var origin = 0UL; origin < 4; origin++)
            for (var number = 0; number < 520; number++)
                Assert.Equal(model.Contains((origin, number)), set.Contains(origin, number));
        Assert.Equal(model.Count(one => !model.Contains((one.Item1, one.Item2 - 1))), set.RangeCount);
    }

    [Fact]
    public void Full_set_closes_old_narrow_gaps_but_neither_wide_nor_recent_ones()
    {
        const long Last = 1000 + (6 * MessageNumberSet.MaxGaps);
        var set = new MessageNumberSet(10);
        set.Add(1, 1, 1);
        for (var number = 1000; number <= Last; number += 2) set.Add(1, number, number);

        Assert.InRange(set.RangeCount, 1, MessageNumberSet.MaxGaps + 1);
        Assert.True(set.Contains(1, 1000) && set.Contains(1, 1001) && set.Contains(1, Last));
        Assert.False(set.Contains(1, 500));
        Assert.False(set.Contains(1, Last - 1));
    }

    [Fact]
    public void Full_set_removes_the_least_recently_active_origins()
    {
        var set = new MessageNumberSet(maxOrigins: 4);
        foreach (var origin in (ulong[])[1, 2, 3, 4, 1, 5]) set.Add(origin, 1, 1);

        Assert.Equal([1, 3, 4, 5], Enumerable.Range(1, 5).Where(origin => set.Contains((ulong)origin, 1)));
    }
}

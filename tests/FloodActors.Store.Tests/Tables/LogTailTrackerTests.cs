namespace FloodActors.Store.Tests;

/// <summary>Tests the range of the newest messages, which retention must not delete.</summary>
public sealed class LogTailTrackerTests
{
    [Theory]
    [InlineData(30, long.MaxValue), InlineData(long.MaxValue, 3000)]
    public void Tail_is_the_fewest_rows_that_reach_a_limit_although_rows_are_rewritten(long count, long bytes)
    {
        var tail = new LogTailTracker(count, bytes);
        for (var first = 100; first < 200; first += 10)
        {
            tail.Add(first, 4, 400);
            tail.RemoveFrom(first);
            tail.Add(first, 10, 1000);
            Assert.Equal(Math.Max(100, first - 20), tail.From);
        }
    }

    [Fact]
    public void Tail_is_the_newest_row_if_the_limits_are_zero()
    {
        var tail = new LogTailTracker(0, 0);
        tail.Add(100, 10, 1000);
        tail.Add(110, 10, 1000);

        Assert.Equal(110, tail.From);
    }

    [Fact]
    public void Compacted_messages_no_longer_count_towards_the_limit()
    {
        var tail = new LogTailTracker(30, long.MaxValue);
        for (var first = 100; first < 130; first += 10) tail.Add(first, 10, 1000);
        Assert.Equal((30, 100), tail.State);
        tail.Remove(110, removed: 5);
        Assert.Equal((30, 0), tail.State);

        tail.Add(130, 10, 1000);
        Assert.Equal((30, 100), tail.State);
        tail.Add(140, 10, 1000);
        Assert.Equal((30, 120), tail.State);
    }

    [Theory]
    [InlineData(2000, long.MaxValue), InlineData(long.MaxValue, 20_000)]
    public void Tail_of_many_small_rows_never_covers_less_than_the_limit(long count, long bytes)
    {
        var tail = new LogTailTracker(count, bytes);
        for (var next = 1; next <= 5000; next++)
        {
            tail.Add(next - 1, 1, 10);
            Assert.InRange(next - tail.From, Math.Min(next, 2000), 2200);
        }
    }
}

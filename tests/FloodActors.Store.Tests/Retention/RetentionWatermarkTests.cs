namespace FloodActors.Store.Tests;

/// <summary>Tests the log position below which a topic's count or byte limit allows deletion.</summary>
public sealed class RetentionWatermarkTests
{
    [Theory]
    [InlineData(1, 1), InlineData(10, 1), InlineData(640, 1), InlineData(6400, 30)]
    public void Watermark_retains_the_whole_limit_and_at_most_a_sixty_fourth_more_across_restarts(int limit, int size)
    {
        const int first = 1000;
        var watermark = new RetentionWatermark(limit);
        for (var count = 1; count <= 1000; count++)
        {
            watermark.Add(first + count - 1, size);
            if (count % 7 == 0) watermark = RetentionWatermark.Read(watermark.Write(), limit);
            if (count * size < limit) Assert.Equal(0, watermark.End);
            else Assert.InRange((first + count - watermark.End) * size, limit, limit + (limit / 64) + (2 * (size - 1)));
        }
    }

    [Fact]
    public void Watermark_needs_saving_after_a_sixty_fourth_of_the_limit_has_been_added()
    {
        var watermark = new RetentionWatermark(64_000);
        for (var position = 0; position < 4; position += 2)
        {
            watermark.Add(position, 1000);
            Assert.False(watermark.IsDirty);
            watermark.Add(position + 1, 1);
            Assert.True(watermark.IsDirty);
            watermark.Write();
        }
    }

    [Theory]
    [InlineData(new byte[0])]
    [InlineData(new byte[] { 100, 50 })] // a position without its running total
    [InlineData(new byte[] { 100, 50, 0, 60, 101 })] // a running total above the final total
    public void Damaged_watermark_allows_no_deletion(byte[] saved) =>
        Assert.Equal(0, RetentionWatermark.Read(saved, limit: 10).End);
}

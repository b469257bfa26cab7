namespace FloodActors.Tests.Log;

public sealed class CpuCacheTests
{
    [Theory, InlineData(0), InlineData(1023), InlineData(1024), InlineData(1025), InlineData(5000)]
    public void Non_temporal_copy_changes_exactly_its_destination_at_any_alignment(int length)
    {
        var source = new byte[length];
        new Random(1).NextBytes(source);
        for (var offset = 0; offset <= 64; offset++)
        {
            byte[] expected = new byte[length + 128], actual = new byte[length + 128];
            source.CopyTo(expected, offset);

            CpuCache.CopyNonTemporal(source, actual.AsSpan(offset));

            Assert.Equal(expected, actual);
        }
    }

    [Fact]
    public void Non_temporal_copy_refuses_a_short_destination() =>
        Assert.ThrowsAny<ArgumentException>(() => CpuCache.CopyNonTemporal(new byte[2048], new byte[2047]));
}

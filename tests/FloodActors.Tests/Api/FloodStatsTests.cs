namespace FloodActors.Tests;

public sealed class FloodStatsTests
{
    [Fact]
    public async Task Stats_have_value_equality_and_a_readable_ToString()
    {
        await using var node = TestNode.Start("node");
        var flood = node.Flood;
        var (before, same) = (await flood.StatsAsync(), await flood.StatsAsync());
        Assert.Equal(before, same);
        Assert.True(before == same);
        Assert.Equal(before.GetHashCode(), same.GetHashCode());
        await flood.AppendAsync("hello");
        var after = await flood.StatsAsync();
        Assert.True(before != after);
        Assert.StartsWith("FloodStats { Appended = 1, ", after.ToString(), StringComparison.Ordinal);
        Assert.Contains(", LogCount = 1, ", after.ToString(), StringComparison.Ordinal);
    }
}

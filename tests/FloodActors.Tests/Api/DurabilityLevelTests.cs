namespace FloodActors.Tests.Api;

public sealed class DurabilityLevelTests
{
    [Fact]
    public void Level_has_its_peers_and_a_default_timeout_of_ten_seconds()
    {
        var second = TimeSpan.FromSeconds(1);
        var level = DurabilityLevel.OnPeers(2) with { Timeout = second };

        Assert.Equal((2, second), (level.Peers, level.Timeout));
        Assert.Equal((0, TimeSpan.FromSeconds(10)), (DurabilityLevel.OnDisk.Peers, DurabilityLevel.OnDisk.Timeout));
    }
}

namespace FloodActors.Simulation.Tests;

/// <summary>The rules of <c>RequestSchedule</c> under overload, where most missing messages are only late.</summary>
public sealed class OverloadRequestTests
{
    [Fact]
    public void Messages_in_an_inbound_backlog_are_not_requested()
    {
        var mesh = new OverloadScenario("complete", Nodes: 5, Publishers: 5)
        {
            MessageBytes = 16_000, Cores = node => 0.04 + (0.01 * node.Index),
        };

        Assert.InRange(mesh.Run().Duplicates, 0, 0.005);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData("ring", 6, 6, 100_000), InlineData("random", 7, 4, 50_000)]
    public void Estimates_from_a_busy_period_stall_no_node(string shape, int nodes, int publishers, int bytes)
    {
        var result = new OverloadScenario(shape, nodes, publishers)
        {
            MessageBytes = bytes, Cores = node => node.World.Time < 20_000_000 ? 0.003 : 1,
        }.Run();

        Assert.InRange(result.LongestSilenceSeconds, 0, 5);
        Assert.Equal(0, result.Lost);
    }
}

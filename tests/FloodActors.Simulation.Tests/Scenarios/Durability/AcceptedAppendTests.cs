namespace FloodActors.Simulation.Tests;

/// <summary>Tests when the append queue accepts a message on the node's behalf.</summary>
public sealed class AcceptedAppendTests
{
    private static readonly SimulationOptions s_awaitedAppends = new()
    {
        Topology = Topology.Line(2),
        Appends =
        [
            .. Enumerable.Range(0, 40).Select(
                i => new SimulatedAppend(TimeSpan.FromMilliseconds(1000 + i), 0, 100, i) { IsAwaited = true }),
        ],
    };

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Queue_accepts_appends_only_on_a_node_without_a_store(bool hasStore)
    {
        var world = new SimWorld(s_awaitedAppends with { Disks = new HashSet<int>(hasStore ? [0] : []) });
        world.Run().Verify();
        Assert.Equal(hasStore, world.Nodes[0]!.Queue.MaxAcceptedBytes == 0);
    }

    [Fact]
    public void Simulator_detects_an_accepted_append_that_the_node_then_rejects()
    {
        var options = s_awaitedAppends with { RefusesOneIn = new Dictionary<int, int> { [0] = 2, [1] = 2 } };
        Assert.Null(Simulator.Run(options).Broken);
        Assert.Contains(
            "but then completed it with", Simulator.Run(options, new AcceptsDespiteValidator()).Broken?.Text);
    }

    private sealed class AcceptsDespiteValidator : Mutation
    {
        public override void ProcessingAppends(SimNode node) => node.Queue.MaxAcceptedBytes = 1 << 20;
    }
}

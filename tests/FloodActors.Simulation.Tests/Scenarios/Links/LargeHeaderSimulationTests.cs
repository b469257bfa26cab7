namespace FloodActors.Simulation.Tests;

public sealed class LargeHeaderSimulationTests
{
    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5)]
    public void Large_headers_cross_lossy_links(int seed)
    {
        var random = new Random(seed);
        SimulatedAppend[] appends =
        [
            .. Enumerable.Range(0, 90).Select(i =>
                new SimulatedAppend(TimeSpan.FromMilliseconds(5000 + (10 * i)), 1 + random.Next(4), 100 + i, i)
                {
                    Topic = "t",
                    Headers = new Dictionary<string, string> { ["n"] = new('x', i % 2 * random.Next(252, 8192)) },
                }),
        ];
        var world = new SimWorld(new()
        {
            Seed = (ulong)seed,
            Topology = Topology.Ring(5),
            Settings = new() { MaxFrame = 1024 * seed },
            Network = new() { Loss = 0.03, Duplication = 0.02, Reordering = 0.02 },
            Appends = appends,
        });

        world.Run().Verify();
        Assert.All(world.Alive, node => Assert.Equal(
            appends.Select(append => (append.Size, Header: append.Headers!["n"])),
            Enumerable.Range(0, (int)node.Node.State.Log.Next).Select(position => node.Node.State.Log[position])
                .Select(message => (message.Body.Length, message.Headers["n"])).Order()));
    }
}

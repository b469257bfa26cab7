namespace FloodActors.Simulation.Tests;

public sealed class LargeHeaderSimulationTests
{
    [Theory]
    [InlineData(1, false), InlineData(2, false), InlineData(3, true), InlineData(4, true), InlineData(5, true)]
    public void Large_headers_cross_lossy_links_and_are_withheld_only_from_an_earlier_release(int seed, bool isMixed)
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
            OldNodes = isMixed ? new HashSet<int> { 0 } : [],
            Appends = appends,
        });

        world.Run().Verify();
        Assert.All(world.Alive, node => Assert.Equal(
            appends.Select(append => (append.Size, Header: append.Headers!["n"]))
                .Where(sent => !node.IsOldRelease || sent.Header.Length == 0),
            Enumerable.Range(0, (int)node.Node.State.Log.Next).Select(position => node.Node.State.Log[position])
                .Select(message => (message.Body.Length, message.Headers["n"])).Order()));
    }
}

namespace FloodActors.Simulation.Tests;

/// <summary>The common setup of the small simulations of nodes with stores.</summary>
internal static class StoreScenarios
{
    public static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Node 0 appends 100 messages a second, and the listed nodes have a store.</summary>
    public static SimulationOptions WithStores(Topology topology, int appends, params int[] stores) => new()
    {
        Topology = topology,
        Settings = new FloodSettings
        {
            Capacity = 10, MaxMessageSize = 1024, MaxLag = 16 << 10, CatchUpWindow = TimeSpan.Zero,
        },
        Disks = stores.ToHashSet(),
        Appends =
        [
            .. Enumerable.Range(0, appends).Select(i => new SimulatedAppend(Second + (i * Second / 100), 0, 100, i)),
        ],
    };

    public static SimWorld Run(SimulationOptions options)
    {
        var world = new SimWorld(options);
        world.Run().Verify();
        return world;
    }
}

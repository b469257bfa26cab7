namespace FloodActors.Simulation.Tests;

/// <summary>
/// Measures the work of a star's central node by counting loop iterations and sent packets rather than time. Ten times
/// the load may cost ten times the work, so superlinear work is detected on any machine.
/// </summary>
public sealed class LinearWorkScalingTests
{
    /// <summary>
    /// The factor by which work may grow under ten times the load: ten, plus a margin for uneven growth.
    /// </summary>
    private const double TenTimes = 13;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static TheoryData<string> Jobs => [.. Schedules.Keys];

    /// <summary>
    /// Simulation scenarios, each of which scales one dimension of the load and keeps the others fixed.
    /// </summary>
    private static IReadOnlyDictionary<string, Func<int, SimulationOptions>> Schedules { get; } =
        new Dictionary<string, Func<int, SimulationOptions>>
        {
            ["peers"] = count => Star(10 * count) with { Appends = Appends(20) },
            ["messages"] = count => Star(10) with { Appends = Appends(20 * count) },
            ["keys"] = count => Star(10) with
            {
                Keys = [.. Enumerable.Range(0, 20 * count).Select(i => new SimulatedKeyWrite(2 * Second, Hub, i, 20))],
            },
            ["keys sent to a joiner"] = count => Star(3) with
            {
                Keys = [.. Enumerable.Range(0, 20 * count).Select(i => new SimulatedKeyWrite(2 * Second, Hub, i, 20))],
                Faults = [new LeaveFault(4 * Second, Second, Node: 1, Restarts: true)],
            },
            ["callers"] = count => Star(10) with
            {
                Appends = Appends(20 * count),
                Uses = [.. Enumerable.Range(0, 20 * count).Select(_ => new FlushUse(2 * Second, 9 * Second, Hub))],
            },
            ["listeners"] = count => Star(10) with
            {
                Appends = Appends(20),
                Uses =
                [
                    .. Enumerable.Range(0, 20 * count).Select(i => new SubscribeUse(
                        Second, 9 * Second, Hub, Drops: false, Replay: false, TimeSpan.Zero) { Topic = $"t{i}" }),
                ],
            },
        };

    private const int Hub = 0;

    [Theory, MemberData(nameof(Jobs))]
    public void Ten_times_the_load_costs_a_node_at_most_about_ten_times_the_work(string job)
    {
        var (few, many) = (Steps(Schedules[job](1)), Steps(Schedules[job](10)));
        Assert.InRange(many, few, TenTimes * few);
    }

    [Fact]
    public void Injected_scan_of_all_peers_per_message_is_detected_as_superlinear_work()
    {
        var peers = Schedules["peers"];
        var (few, many) = (Steps(peers(1), new ScansAllPeers()), Steps(peers(10), new ScansAllPeers()));
        Assert.True(many > TenTimes * few, $"{few} steps became {many}");
    }

    private static SimulationOptions Star(int leaves) => new()
    {
        Topology = Topology.Star(leaves + 1),
        Settings = new FloodSettings { MaxPeers = 1000, MaxPendingLinks = 1000 },
        Network = new NetworkConditions { Latency = Second / 1000 },
    };

    private static List<SimulatedAppend> Appends(int count) =>
        [.. Enumerable.Range(0, count).Select(i => new SimulatedAppend((2 + (i * 0.001)) * Second, Hub, 20, i))];

    private static long Steps(SimulationOptions options, Mutation? mutation = null)
    {
        var world = new SimWorld(options, mutation);
        // Exclude the work of the first 1.9 seconds, in which the nodes connect to each other.
        var before = 0L;
        world.Later(SimWorld.Micros(1.9 * Second), () => before = Count());
        world.Run().Verify();
        return Count() - before;

        long Count() => world.Nodes[Hub]!.Steps + world.Network.Sent;
    }

    /// <summary>An injected bug that iterates over all peers for every mailbox message.</summary>
    private sealed class ScansAllPeers : Mutation
    {
        public override void Stepped(SimNode node) => node.Node.State.Peers.TrueForAll(peer => peer.Connected);
    }
}

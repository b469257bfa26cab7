namespace FloodActors.Simulation.Tests;

/// <summary>
/// Everyday situations: rate limits are reached, many nodes start together, and handlers await appends.
/// </summary>
public sealed class EverydayWorkloadTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Messages_within_the_publishers_rate_limit_are_accepted_by_all_nodes()
    {
        // Append one message, then nine, then ten. The publishing node accepts at most ten in any second.
        List<double> at = [2.5, .. Enumerable.Repeat(3.4, 9), .. Enumerable.Repeat(3.55, 10)];
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Line(3), MostInASecond = 10,
            Appends = [.. at.Select((time, i) => new SimulatedAppend(time * Second, Node: 0, Size: 20, i))],
        });
        Assert.Equal([11, 11, 11], world.Alive.Select(node => node.Node.State.Log.Count));
        Assert.All(world.Alive, node => Assert.Equal(0, node.Node.State.Counters.Ignored));
    }

    [Fact]
    public void Handler_append_that_equals_an_earlier_queued_append_is_processed_in_its_turn()
    {
        var options = RandomSchedule.Create(88000058986);
        Assert.True(options.Appends.Count(append => append is { IsByHandler: true, Node: 0, Content: 1 }) > 1);
        Run(options);
    }

    [Theory, InlineData(1), InlineData(30)]
    public void Many_nodes_dialling_at_once_all_connect_without_warnings(int latency)
    {
        const int crowd = 150;
        var lastUp = TimeSpan.Zero;
        var alarms = new List<FloodEvent>();
        Run(
            new SimulationOptions
            {
                Topology = Topology.Of(
                    "crowd", crowd + 1, [.. Enumerable.Range(0, crowd).Select(node => new TopologyLink(node, crowd))]),
                Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(latency) },
            },
            (node, raised) =>
            {
                if (raised is PeerConnected) lastUp = TimeSpan.FromMicroseconds(node.World.Time);
                else if (raised is not PeerCaughtUp) alarms.Add(raised);
            });
        Assert.Empty(alarms);
        Assert.InRange(lastUp, TimeSpan.Zero, 2 * Second);
    }

    [Fact]
    public void Nodes_that_start_together_catch_up_quickly_despite_ongoing_appends()
    {
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Line(5),
            Appends =
            [
                .. Enumerable.Range(5, 100).Select(i => new SimulatedAppend(i * Second / 10, Node: 0, Size: 20, i)),
            ],
        });
        var ready = 0;
        world.Later(SimWorld.Micros(5 * Second), () => ready = world.Alive.Count(node => node.Node.HasCaughtUp));
        world.Run().Verify();
        Assert.Equal(5, ready);
    }

    [Fact]
    public void Handlers_that_await_appends_and_flushes_do_not_deadlock_under_backpressure()
    {
        var settings = new FloodSettings
        {
            Capacity = 1, MaxMessageSize = 1024, MaxLag = 2048, OnLag = LagPolicy.Wait, ListenerBatch = 4,
            LagTimeout = TimeSpan.FromDays(1),
        };
        var world = Run(new SimulationOptions
        {
            Topology = Topology.Line(2), Settings = settings, SubscriberDelay = Second / 10,
            Appends =
            [
                .. Enumerable.Range(0, 200).Select(i =>
                    new SimulatedAppend(2 * Second, i % 2, 500, i) { IsByHandler = i % 4 < 2 }),
            ],
        });
        Assert.All(world.Alive, node => Assert.Equal(200, node.Node.State.Log.Next));
    }

    private static SimWorld Run(SimulationOptions options, Action<SimNode, FloodEvent>? watch = null)
    {
        var world = new SimWorld(options);
        world.Oracle.Watch = watch;
        world.Run().Verify();
        return world;
    }
}

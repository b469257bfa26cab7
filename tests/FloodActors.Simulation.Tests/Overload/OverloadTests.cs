using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>An overload slows the publishers, and one slow reader does not.</summary>
[Trait("Tier", "Integration")]
public sealed class OverloadTests
{
    /// <summary>The time for a burst at the floor, with a tenth more for the ends of the pauses.</summary>
    private const double SecondsAtFloor = 1.1 * OverloadScenario.BurstBytes / PacingFloor.CostPerMs / 1000;

    /// <summary>One publisher that offers more than twice the floor to nodes with enough CPU time.</summary>
    private static readonly OverloadScenario s_single =
        new("complete", Nodes: 4, Publishers: 1) { MessageBytes = 32_000, Cores = _ => 1 };

    /// <summary><c>FLOOD_OVERLOADS</c> sets the number of drawn floods.</summary>
    public static TheoryData<int> Seeds =>
    [
        .. Enumerable.Range(0, int.TryParse(Environment.GetEnvironmentVariable("FLOOD_OVERLOADS"), out var n) ? n : 4),
    ];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Starved_flood_loses_nothing_keeps_its_rate_and_becomes_idle(int seed)
    {
        var scenario = OverloadScenario.Draw(seed);

        var saturated = scenario.Run();
        // If this lower load is delivered as fast as it is offered, the saturated flood has lost over a fifth.
        var lighter = (scenario with { OfferedPerSecond = 1.3 * saturated.DeliveredPerSecond }).Run();

        AssertLossless(saturated);
        AssertLossless(lighter);
        Assert.InRange(saturated.DeliveredPerSecond / lighter.DeliveredPerSecond, 0.8, 2);
        Assert.InRange(saturated.Fairness, 0.4, 1);
    }

    [Theory]
    [InlineData(2, 2), InlineData(4, 1), InlineData(4, 4)]
    public void Flood_with_narrow_links_loses_nothing(int nodes, int publishers) => AssertLossless((s_single with
    {
        Nodes = nodes,
        Publishers = publishers,
        Adjust = options => options with { Network = options.Network with { BytesPerSecond = 1_250_000 } },
    }).Run());

    [Fact]
    public void Backlogs_of_many_publishers_together_stay_well_below_max_lag()
    {
        var scenario = new OverloadScenario("complete", Nodes: 5, Publishers: 5)
        {
            MessageBytes = 16_000, Cores = node => 0.01 + (0.012 * node.Index), DecodingFactor = 2,
        };

        var (result, peakBytes) = RunWithPeakLag(scenario, sampleMicros: 20_000);

        AssertLossless(result);
        Assert.InRange(peakBytes, 2 << 20, 6 << 20); // max-lag is 8 MiB
    }

    [Fact]
    public void Dozen_publishers_stop_before_they_have_heard_of_each_other()
    {
        var result = new OverloadScenario("complete", Nodes: 12, Publishers: 12)
        {
            Cores = _ => 1, OfferedPerSecond = 1800,
            Adjust = options => options with { Network = options.Network with { BytesPerSecond = 60_000 } },
        }.Run();

        Assert.Equal((0, 0), (result.Lost, result.LossNotices));
    }

    [Fact]
    public void Loops_stay_slowed_while_their_nodes_lack_the_CPU_time_to_renew_a_pause() =>
        AssertLossless(new OverloadScenario("complete", Nodes: 10, Publishers: 10)
        {
            MessageBytes = 30_000, Scale = 2, Cores = _ => 0.01,
        }.Run());

    [Fact]
    public void Publisher_keeps_waiting_although_the_other_one_seems_to_have_stopped() =>
        AssertLossless(new OverloadScenario("complete", Nodes: 2, Publishers: 2)
        {
            Cores = _ => 1, MessageBytes = 16_000, OfferedPerSecond = 200,
            Adjust = options => options with
            {
                Network = options.Network with { BytesPerSecond = 400_000 },
                Faults = [new FreezeFault(TimeSpan.FromSeconds(8), TimeSpan.FromSeconds(3.5), 1)],
            },
        }.Run());

    [Fact]
    public void Starved_flood_that_waits_on_lag_loses_nothing() => AssertLossless(new OverloadScenario("complete", 5, 5)
    {
        DecodingFactor = 3,
        Adjust = options => options with { Settings = options.Settings with { OnLag = LagPolicy.Wait } },
    }.Run());

    [Fact]
    public void Publishers_share_the_floor_for_a_handler_that_is_faster_than_it() =>
        AssertLossless((s_single with { Publishers = 4, HandlerMicros = node => node == 3 ? 1500 : 0 }).Run());

    [Theory, InlineData(1), InlineData(2)]
    public void Starved_only_peer_loses_nothing_although_it_publishes_little_or_nothing(int publishers) =>
        AssertLossless((s_single with
        {
            Nodes = 2, Publishers = publishers, Cores = node => node.Index == 1 ? 0.01 : 1,
            Adjust = options => options with
            {
                Appends = [.. options.Appends.Select((one, i) => i % 100 == 1 ? one : one with { Node = 0 })],
            },
        }).Run());

    [Theory]
    [InlineData(3, 1, 0.01), InlineData(4, 1, 0.0005), InlineData(5, 4, 0.01)]
    public void One_slow_or_frozen_peer_leaves_the_publishers_the_floor(int nodes, int publishers, double cores) =>
        AssertKeepsFloor(s_single with
        {
            Nodes = nodes, Publishers = publishers, Cores = node => node.Index == nodes - 1 ? cores : 1,
        });

    [Theory]
    [InlineData(0, 0), InlineData(3, 3), InlineData(0, 3)]
    public void Handlers_that_await_slow_io_leave_the_publisher_the_floor(int firstNode, int lastNode) =>
        AssertKeepsFloor(s_single with { HandlerMicros = node => node >= firstNode && node <= lastNode ? 10_000 : 0 });

    [Theory]
    [InlineData(0), InlineData(3)]
    public void One_slow_codec_leaves_the_publisher_the_floor(int slowNode) => AssertKeepsFloor(
        s_single with { HandlerMicros = node => node == slowNode ? 10_000 : 0, WaitsInCodec = true });

    [Fact]
    public void Slow_peer_holds_the_publisher_only_while_a_second_peer_is_slow_too()
    {
        var recoversAt = SimWorld.Micros(OverloadScenario.Start) + 500_000;
        var result = (s_single with
        {
            Cores = node => node.Index == 3 || (node.Index == 2 && node.World.Time < recoversAt) ? 0.01 : 1,
        }).Run();

        Assert.InRange(result.PublishSeconds, 0, SecondsAtFloor + 0.5);
    }

    [Fact]
    public void Light_publisher_is_never_paused_and_keyed_values_and_links_survive_an_overload()
    {
        var times = Enumerable.Range(0, 50).Select(i => OverloadScenario.Start + TimeSpan.FromSeconds(i / 5.0));
        var light = times.Select((at, i) => new SimulatedAppend(at, 4, 200, i) { Publisher = PublisherKind.Paced });
        var scenario = new OverloadScenario("complete", Nodes: 5, Publishers: 4)
        {
            Adjust = options => options with
            {
                Appends = [.. options.Appends, .. light],
                Keys = [new SimulatedKeyWrite(2 * OverloadScenario.Start, Node: 0, Key: 0, Size: 100)],
            },
        };
        SimWorld? observed = null;
        var nodesWithKey = 0;

        AssertLossless(scenario.Run(world => (observed = world).Later(
            SimWorld.Micros(2 * OverloadScenario.Start) + 1_000_000,
            () => nodesWithKey = world.Alive.Count(node => node.Node.State.Keys.UserCount == 1))));

        Assert.Equal((0, 5), (observed!.Nodes[4]!.Publisher.PausedMs, nodesWithKey));
        Assert.All(observed.Alive.SelectMany(node => node.Node.Links), link => Assert.InRange(link.Since.Second, 0, 1));
    }

    [Fact]
    public void Starved_flood_with_stores_does_not_outrun_their_retention() =>
        AssertLossless(new OverloadScenario("complete", Nodes: 3, Publishers: 3)
        {
            Cores = node => node.Index == 0 ? 0.05 : 0.01,
            Adjust = options => options with { Disks = new HashSet<int> { 0, 1, 2 }, DiskKeeps = 100 },
            DecodingFactor = 3,
        }.Run());

    [Theory, InlineData(1), InlineData(5)]
    public void Backlog_in_the_stores_is_delivered_before_retention_deletes_it(ulong seed) =>
        AssertLossless(WithShortRetention(nodes: 2, seed).Run());

    [Theory, InlineData(3), InlineData(12)]
    public void Three_publishers_share_the_room_in_their_stores(ulong seed) =>
        Assert.Equal(0, (WithShortRetention(nodes: 3, seed) with { Scale = 2, OfferedPerSecond = 240 }).Run().Lost);

    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public void Publisher_does_not_outrun_the_retention_when_the_other_one_finishes(ulong seed)
    {
        var both = WithShortRetention(nodes: 2, seed);
        var scenario = both with
        {
            Adjust = options => both.Adjust(options) with
            {
                Appends =
                [
                    .. options.Appends.Select((one, i) => i > options.Appends.Count / 2 ? one with { Node = 0 } : one),
                ],
            },
        };

        Assert.Equal(0, scenario.Run().Lost);
    }

    [Theory, InlineData("map"), InlineData(ConsumerGroupKeyFormat.Topic)]
    public void Import_into_stores_regains_its_rate_when_the_other_publisher_finishes(string topic)
    {
        var result = ImportIntoStores(topic, movesToImporter: i => i > 2000).Run();

        // The offered rate takes 42 s, and the link's rate over 100 s.
        Assert.InRange(result.PublishSeconds, 0, 50);
        Assert.Equal(0, result.Lost);
    }

    [Fact]
    public void Import_into_stores_without_groups_regains_its_rate_beside_a_light_publisher()
    {
        // After ten seconds, the second node publishes four messages a second.
        var result = ImportIntoStores("map", movesToImporter: i => i > 2000 && i % 50 != 1).Run();

        // The offered rate takes 42 s. An import that is slowed until the light publisher has finished takes 47 s.
        Assert.InRange(result.PublishSeconds, 0, 44);
        Assert.Equal(0, result.Lost);
    }

    [Theory, InlineData(ConsumerGroupKeyFormat.Topic, 0, 5), InlineData("map", 10, 60)]
    public void Backlog_between_stores_stays_short_only_if_groups_depend_on_it(string topic, int least, int most)
    {
        var result = new OverloadScenario("complete", Nodes: 2, Publishers: 2)
        {
            Cores = _ => 1, MessageBytes = 16_000, OfferedPerSecond = 180,
            Adjust = options => options with
            {
                Settings = options.Settings with { MaxLag = 64 << 20 },
                Disks = new HashSet<int> { 0, 1 }, Network = options.Network with { BytesPerSecond = 600_000 },
                Keys = [new(TimeSpan.FromSeconds(1), 0, 0, 100) { Topic = topic }],
            },
        }.Run();

        Assert.InRange(result.DrainSeconds, least, most);
    }

    [Fact]
    public void Backlog_of_a_flood_with_groups_stays_bounded_while_a_narrow_line_limits_the_other_publisher()
    {
        var scenario = new OverloadScenario("complete", Nodes: 2, Publishers: 2)
        {
            Cores = _ => 1, Scale = 4, MessageBytes = 16_000, OfferedPerSecond = 60,
            Adjust = options => options with
            {
                Disks = new HashSet<int> { 0, 1 }, DiskKeeps = 60_000,
                Network = options.Network with { BytesPerSecond = 150_000 },
                Appends = [.. options.Appends.Take(4000)],
                Keys = [new(TimeSpan.FromSeconds(1), 0, 0, 100) { Topic = ConsumerGroupKeyFormat.Topic }],
            },
        };

        var (result, peakBytes) = RunWithPeakLag(scenario, sampleMicros: 100_000);

        Assert.Equal(0, result.Lost);
        Assert.InRange(peakBytes, 1, 20 << 20);
    }

    [Fact]
    public void Publishers_with_slow_stores_leave_no_long_backlog() => AssertLossless(WithSlowStores(3).Run());

    [Fact]
    public void Bulk_publisher_waits_for_its_slow_store_before_the_node_holds_all_messages()
    {
        var wasHeld = false;

        AssertLossless(WithSlowStores(1).Run(Watch));
        Assert.False(wasHeld);

        void Watch(SimWorld world) => world.Later(10_000, () =>
        {
            wasHeld |= world.Alive.Any(node => node.Node.State.Retention.IsStoreBehind);
            Watch(world);
        });
    }

    private static (OverloadResult Result, long PeakBytes) RunWithPeakLag(OverloadScenario scenario, long sampleMicros)
    {
        var peak = 0L;
        var result = scenario.Run(Watch);
        return (result, peak);

        void Watch(SimWorld world) => world.Later(sampleMicros, () =>
        {
            peak = Math.Max(peak, world.Alive.Max(node => node.Node.State.Retention.LagBytes));
            Watch(world);
        });
    }

    /// <summary>Two stores on a narrow line. The first node publishes the selected messages of the second.</summary>
    private static OverloadScenario ImportIntoStores(string keyTopic, Func<int, bool> movesToImporter) =>
        new("complete", Nodes: 2, Publishers: 2)
        {
            Cores = _ => 1, Scale = 4, MessageBytes = 16_000, OfferedPerSecond = 200,
            Adjust = options => options with
            {
                Disks = new HashSet<int> { 0, 1 }, DiskKeeps = 60_000,
                Network = options.Network with { BytesPerSecond = 1_000_000 },
                Appends = [.. options.Appends.Select((one, i) => movesToImporter(i) ? one with { Node = 0 } : one)],
                Keys = [new(TimeSpan.FromSeconds(1), 0, 0, 100) { Topic = keyTopic }],
            },
        };

    private static OverloadScenario WithShortRetention(int nodes, ulong seed) => new("complete", nodes, nodes)
    {
        Seed = seed, Cores = _ => 1, MessageBytes = 16_000, OfferedPerSecond = 200,
        Adjust = options => options with
        {
            Settings = options.Settings with { MaxLag = 2 << 20, MaxMessageSize = 100_000, StoreKeepBytes = 16 << 20 },
            Disks = Enumerable.Range(0, nodes).ToHashSet(), DiskKeeps = 1000,
            Network = options.Network with { BytesPerSecond = 400_000 },
        },
    };

    private static OverloadScenario WithSlowStores(int publishers) => s_single with
    {
        Publishers = publishers,
        Adjust = options => options with { Disks = Enumerable.Range(0, publishers).ToHashSet(), DiskMicros = 500_000 },
    };

    private static void AssertLossless(OverloadResult result)
    {
        Assert.Equal((0, 0), (result.Lost, result.LossNotices));
        Assert.InRange(result.DrainSeconds, 0, 10);
    }

    private static void AssertKeepsFloor(OverloadScenario scenario)
    {
        var result = scenario.Run();
        Assert.InRange(result.PublishSeconds, 0, SecondsAtFloor);
        Assert.NotEqual(0, result.Lost);
    }
}

using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>Callers are held when a backlog threatens a loss, and never otherwise.</summary>
[Trait("Tier", "Integration")]
public sealed class IndependentCallerTests
{
    /// <summary>Two publishers, of which the first builds a backlog of about 40 MiB.</summary>
    private static readonly CallerScenario s_stores = new(2, new(0, 100, 64_000, 8), new(1, 20, 64_000, 8))
    {
        HasStores = true, BytesPerSecond = 1_250_000,
    };

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 24)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Backlog_below_a_quarter_of_the_room_holds_no_caller(int seed)
    {
        var result = CallerScenario.Draw(seed).Run();

        if (result.RoomUsed < 0.25) AssertHoldsNobody(result);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Backlog_below_a_quarter_of_the_retention_holds_no_caller(int seed)
    {
        var drawn = CallerScenario.Draw(seed);

        AssertHoldsNobody((drawn with
        {
            Settings = drawn.Settings with { MaxLag = 4 << 20, MaxMessageSize = 100_000, StoreKeepBytes = 256 << 20 },
            // Adapters wait for a link at a quarter of max-lag, also with stores.
            Loads = [.. drawn.Loads.Select(load => load with { UseAdapter = false })],
            HasStores = true, HasGroups = false, BytesPerSecond = 500_000, CoresOfLast = 1,
        }).Run());
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Stores_on_a_narrow_line_hold_no_caller(bool hasGroups) => AssertHoldsNobody((s_stores with
    {
        Loads = [new(0, 300, 1500, 15), new(1, 200, 100, 15)], BytesPerSecond = 250_000, HasGroups = hasGroups,
    }).Run());

    [Theory, InlineData(false), InlineData(true)]
    public void Only_peer_that_lacks_CPU_time_holds_no_caller(bool hasGroups) => AssertHoldsNobody(
        new CallerScenario(2, new(0, 500, 1000, 8), new(1, 500, 1000, 8))
        {
            CoresOfLast = 0.004, HasStores = hasGroups, HasGroups = hasGroups,
        }.Run());

    [Theory, InlineData(false), InlineData(true)]
    public void Import_holds_no_caller_on_another_topic(bool useAdapter) => AssertHoldsNobody(
        new CallerScenario(3, new(0, 100, 60_000, 1), new(0, 100, 200, 10) { UseAdapter = useAdapter })
        {
            BytesPerSecond = 500_000,
        }.Run());

    [Theory, InlineData(11, 60, false), InlineData(11, 90, true), InlineData(50, 4, true)]
    public void Large_backlog_holds_callers_if_it_will_soon_fill_half_of_the_room(int rate, int seconds, bool holds)
    {
        var result = new CallerScenario(3, new Callers(0, rate, 64_000, seconds)) { BytesPerSecond = 530_000 }.Run();

        Assert.InRange(result.RoomUsed, 0.25, 0.75);
        Assert.Equal(holds, result.LongestWaitMs > FlowController.BriefPauseMs);
    }

    [Theory, InlineData(2), InlineData(3)]
    public void Backlog_beyond_max_lag_holds_no_caller_while_the_stores_have_room(int nodes)
    {
        var result = (s_stores with { Nodes = nodes }).Run();

        Assert.InRange(result.RoomUsed, 1, 2);
        AssertHoldsNobody(result);
    }

    [Theory]
    [InlineData("keep-bytes"), InlineData("keep-for"), InlineData("unstored topic"), InlineData("groups")]
    public void Backlog_that_approaches_max_lag_holds_callers_if_the_stores_give_no_more_room(string limit)
    {
        var settings = limit switch
        {
            "keep-bytes" => s_stores.Settings with { StoreKeepBytes = 64 << 20 },
            "keep-for" => s_stores.Settings with { StoreKeepFor = TimeSpan.FromMinutes(15) },
            "unstored topic" => s_stores.Settings with { Topics = ["ticks: store = off"] },
            _ => s_stores.Settings,
        };

        Assert.True((s_stores with { Settings = settings, HasGroups = limit == "groups" }).Run().LongestWaitMs > 1000);
    }

    [Theory, InlineData(2, false), InlineData(3, true)]
    public void Deduplication_window_limits_the_room_in_the_stores_only_in_a_mesh(int nodes, bool holds)
    {
        var result = (s_stores with { Nodes = nodes, Settings = s_stores.Settings with { SeenMaxCount = 2000 } }).Run();

        Assert.Equal((holds, 0), (result.LongestWaitMs > FlowController.BriefPauseMs, result.Lost));
    }

    private static void AssertHoldsNobody(CallerResult result)
    {
        Assert.InRange(result.LongestWaitMs, 0, FlowController.BriefPauseMs);
        Assert.Equal(0, result.Lost);
    }
}

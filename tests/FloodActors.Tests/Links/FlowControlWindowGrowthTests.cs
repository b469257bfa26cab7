using FloodActors.Links;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>
/// With default settings, a link saturates its path at any RTT, and the total memory of all windows is bounded.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class FlowControlWindowGrowthTests
{
    private const int Size = 10_000, BytesPerMs = 10_000; // bytes that the path carries per millisecond

    [Theory, InlineData(10), InlineData(40), InlineData(100)]
    public void High_latency_link_saturates_its_path_with_default_settings(int latency) =>
        Assert.InRange(Utilization(Linked(latency, new FlowControlMemoryBudget(64 << 20))), 0.85, 1.01);

    [Fact]
    public void Window_grows_despite_lost_and_duplicated_messages()
    {
        var pair = Linked(latency: 100, new FlowControlMemoryBudget(64 << 20));
        (pair.Loss, pair.Duplication, pair.Jitter) = (0.002, 0.1, 0);
        pair.Left.Enqueue(6_000, Size, Size);
        pair.RunUntil(() => pair.Left.Link.Window >= 1 << 20);
        Assert.InRange(pair.Left.Link.Window, 1 << 20, FlowControlMemoryBudget.MaxWindowBytes);
        pair.RunUntil(() => pair.Right.Received.Count == 6_000);
        Assert.Equal(pair.Left.Sent, pair.Right.Received);
    }

    [Fact]
    public void Enlarged_window_is_kept_while_in_continuous_use()
    {
        var pair = Linked(latency: 300, new FlowControlMemoryBudget(64 << 20));
        pair.Left.Enqueue(1_000, Size, Size);
        pair.RunUntil(() => pair.Left.Link.Window > 1 << 20);
        for (var i = 0; i < 10_000; i++)
        {
            pair.Left.Enqueue(1, Size, Size);
            pair.Run(TimeSpan.FromMilliseconds(8));
        }
        Assert.InRange(pair.Left.Link.Window, 1 << 20, FlowControlMemoryBudget.MaxWindowBytes);
    }

    [Fact]
    public void Window_does_not_grow_without_free_memory_budget_or_with_an_old_protocol_peer()
    {
        var full = Linked(latency: 100, new FlowControlMemoryBudget(0));
        Assert.InRange(Utilization(full), 0.15, 0.35);
        var old = Linked(latency: 100, new FlowControlMemoryBudget(64 << 20), ProtocolCapabilities.None);
        Assert.InRange(Utilization(old), 0.15, 0.35);
        Assert.Equal((CongestionWindow.DefaultBytes, CongestionWindow.DefaultBytes),
            (full.Left.Link.Window, old.Left.Link.Window));
    }

    [Fact]
    public void Windows_of_200_peers_stay_within_the_shared_memory_budget_while_the_store_is_stalled()
    {
        const int peers = 200;
        const long budget = 64 << 20;
        var shared = new FlowControlMemoryBudget(budget);
        var pairs = new List<SimulatedLinkPair>();
        // Start the links one at a time, so that each can use the full bandwidth.
        for (var i = 0; i < peers; i++)
        {
            pairs.Add(Linked(latency: 100, shared, seed: i));
            if (i == 0) pairs[i].Left.Enqueue(4_000, Size, Size);
            else pairs[i].Left.EnqueueSameAs(pairs[0].Left);
            pairs[i].RunUntil(() => pairs[i].Left.Link.Window > 3 << 20, TimeSpan.FromSeconds(3));
            pairs[i].Right.HoldsAll = true;
            pairs[i].Run(TimeSpan.FromSeconds(2));
        }
        Assert.InRange(shared.ReservedBytes, budget / 2, budget);
        // Each link may have one default-size window in flight, and the receiver may buffer up to two more.
        const long usual = 3 * (CongestionWindow.DefaultBytes + 64_000);
        Assert.InRange(pairs.Sum(pair => pair.Right.UnprocessedBytes), budget / 4, (peers * usual) + budget);
        Assert.All(pairs, pair => Assert.Null(pair.Right.EndCause));

        foreach (var pair in pairs) pair.Right.Link.Dispose();
        Assert.Equal(0, shared.ReservedBytes);
    }

    [Fact]
    public void Enlarged_window_shrinks_after_a_minute_of_low_traffic_and_can_grow_again()
    {
        var budget = new FlowControlMemoryBudget(64 << 20);
        var pair = Linked(latency: 100, budget);
        pair.Duplication = 0.1;
        for (var burst = 0; burst < 3; burst++)
        {
            pair.Left.Enqueue(2_000, Size, Size);
            pair.RunUntil(() => pair.Left.Link.Window > 1 << 20);
            Assert.NotEqual(0, budget.ReservedBytes);
            // A trickle of messages keeps the link from being completely idle.
            for (var i = 0; i < 1000; i++)
            {
                pair.Left.Enqueue(1);
                pair.Run(TimeSpan.FromMilliseconds(100));
            }
            Assert.Equal((0, CongestionWindow.DefaultBytes), (budget.ReservedBytes, pair.Left.Link.Window));
        }
        pair.RunUntil(() => pair.Right.Received.Count == pair.Left.Sent.Count, TimeSpan.FromSeconds(2));
        Assert.Equal(pair.Left.Sent, pair.Right.Received);
        Assert.Null(pair.Right.EndCause);
    }

    [Fact]
    public void Receiver_takes_back_a_window_increase_that_the_sender_has_no_memory_to_use()
    {
        var budget = new FlowControlMemoryBudget(64 << 20);
        var pair = Linked(latency: 100, budget, sendingBudget: new FlowControlMemoryBudget(0));
        pair.Left.Enqueue(3_000, Size, Size);
        pair.RunUntil(() => budget.ReservedBytes > 0);
        Assert.NotEqual(0, budget.ReservedBytes);
        pair.RunUntil(() => budget.ReservedBytes == 0, TimeSpan.FromSeconds(2));
        Assert.Equal((0, CongestionWindow.DefaultBytes), (budget.ReservedBytes, pair.Left.Link.Window));
    }

    [Fact]
    public void Ping_encoding_matches_the_golden_bytes_with_and_without_window_fields()
    {
        var ping = new Ping(LinkSamples.Session, LinkSamples.Acks) { Window = 1 << 20, RequestedWindow = 300 };
        var bytes = Convert.FromHexString("040102030405060708" + "AC02A70202" + "808040" + "AC02");
        Assert.Equal(bytes, LinkCodec.Encode(ping));
        var read = Assert.IsType<Ping>(LinkCodec.DecodePing(bytes));
        Assert.Equal((1 << 20, 300), (read.Window, read.RequestedWindow));
        Assert.IsType<MalformedLinkMessage>(LinkCodec.DecodePing(bytes.AsSpan(0, bytes.Length - 2)));
        Assert.IsType<MalformedLinkMessage>(LinkCodec.DecodePing([.. bytes, 0]));
        Assert.Equal(LinkSamples.Bytes("P"), LinkSamples.Encode("P"));
    }

    /// <summary>Returns the steady-state utilization of the path.</summary>
    private static double Utilization(SimulatedLinkPair pair)
    {
        const int seconds = 2;
        pair.Left.Enqueue(3 * seconds * 1000 * BytesPerMs / Size, Size, Size);
        pair.Run(TimeSpan.FromSeconds(3));
        var before = pair.Right.Received.Count;
        pair.Run(TimeSpan.FromSeconds(seconds));
        return (pair.Right.Received.Count - before) * (double)Size / (seconds * 1000 * BytesPerMs);
    }

    private static SimulatedLinkPair Linked(
        int latency, FlowControlMemoryBudget budget, ProtocolCapabilities? capabilities = null, int seed = 1,
        FlowControlMemoryBudget? sendingBudget = null)
    {
        var pair = new SimulatedLinkPair(
            seed, records: false, windowBytes: budget, latency: latency, sendingBudget: sendingBudget)
        {
            BytesPerSecond = 1000 * BytesPerMs,
        };
        if (capabilities is { } older) pair.Right.Info = pair.Right.Info with { Capabilities = older };
        pair.RunUntil(() => pair.Left.Link is { IsUp: true } && pair.Right.Link is { IsUp: true });
        return pair;
    }
}

using FloodActors.Links;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>
/// The congestion window adapts to the network path: it is large at high latency and small at low bandwidth.
/// </summary>
public sealed class CongestionControlTests
{
    [Theory, InlineData(10), InlineData(40), InlineData(100)]
    [Trait("Tier", "Integration")]
    public void Window_grows_until_a_high_latency_path_is_saturated(int latency)
    {
        const int rate = 10_000_000;
        var pair = Linked(new FloodSettings { Window = 4 << 20 }, latency, rate);
        pair.Left.Enqueue(6_000, maxSize: 10_000, minSize: 10_000);
        pair.Run(TimeSpan.FromSeconds(2));
        var before = pair.Right.Received.Count;
        pair.Run(TimeSpan.FromSeconds(2));
        Assert.InRange((pair.Right.Received.Count - before) * 10_000.0 / (2 * rate), 0.9, 1.01);
        Assert.InRange(pair.Left.Link.OutboundPath.BytesPerSecond, 0.8 * rate, 1.2 * rate);
        Assert.InRange(pair.Right.Link.InboundPath.DelayMs, 0, 2 * latency);
    }

    [Fact]
    public void Queueing_delay_stays_low_on_a_slow_path()
    {
        const int rate = 125_000;
        var pair = Linked(new FloodSettings { Window = 4 << 20 }, latency: 20, rate);
        pair.Left.Enqueue(400, maxSize: 10_000, minSize: 10_000);
        for (var i = 0; i < 100; i++)
        {
            pair.Run(TimeSpan.FromMilliseconds(100));
            Assert.InRange(pair.Right.BusyUntil - pair.Now, long.MinValue, 500);
        }
        Assert.InRange(pair.Right.Received.Count, 115, 130);
    }

    /// <summary>Each seed selects a different path and different receiver stalls.</summary>
    [Fact]
    [Trait("Tier", "Integration")]
    public void Link_saturates_any_path_soon_after_the_receiver_stalls()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            var (latency, rate) = (Draw(random, 1, 600), Draw(random, 20_000, 1_000_000));
            var size = Draw(random, rate / 500, rate / 10);
            var pair = Linked(new FloodSettings { Window = 4 << 20 }, latency, rate);
            pair.Left.Enqueue(50 * rate / size, size, size);
            for (var stalls = 3; stalls > 0; stalls--)
            {
                pair.Right.Slow = true;
                pair.Run(TimeSpan.FromMilliseconds(random.Next(4000)));
                pair.Right.Slow = false;
                pair.Run(TimeSpan.FromMilliseconds(Draw(random, 1, 3000)));
            }
            pair.Run(TimeSpan.FromMilliseconds(1000 + (15 * 2 * latency)));
            var utilization = Utilization(pair, size);
            Assert.True(
                utilization > 0.8, $"seed {seed}: {utilization:P0} of {rate} B/s, {latency} ms away, {size} B each");
        }

        static int Draw(Random random, int min, int max) =>
            (int)(min * Math.Pow((double)max / min, random.NextDouble()));
    }

    [Theory, InlineData(150), InlineData(300)]
    public void Link_saturates_the_path_again_after_its_latency_increases(int latency)
    {
        const int rate = 1_000_000, size = 10_000;
        var pair = Linked(new FloodSettings { Window = 4 << 20 }, latency: 10, rate);
        pair.Left.Enqueue(4000, size, size);
        pair.Run(TimeSpan.FromSeconds(2));
        pair.Latency = latency;
        pair.Run(TimeSpan.FromSeconds(25));
        Assert.InRange(Utilization(pair, size), 0.85, 1.05);
    }

    [Fact]
    public void Window_on_a_fast_low_latency_path_opens_fully_after_one_ack_and_stays_open_when_idle()
    {
        var pair = Linked(new FloodSettings(), latency: 0, rate: 0);
        for (var burst = 1; burst <= 2; burst++)
        {
            var frames = pair.Left.Frames;
            pair.Left.Enqueue(1, 1_000_000, 1_000_000);
            pair.RunUntil(() => pair.Right.Received.Count == burst);
            // The 1 MB message needs 17 full frames. The first burst may take a few more while the window is still
            // small.
            Assert.InRange(pair.Left.Frames - frames, 17, burst == 1 ? 20 : 17);
            pair.Run(TimeSpan.FromMinutes(1));
        }
    }

    /// <summary>
    /// The frames in flight did not request an immediate ack, because the window was still large when they were sent.
    /// The sender must request one when the window shrinks.
    /// </summary>
    [Fact]
    public void Sender_does_not_stall_until_the_ack_timer_when_the_window_shrinks_below_the_bytes_in_flight()
    {
        const int latency = 200;
        for (var quietMs = 1500; quietMs < 4000; quietMs += 50)
        {
            var pair = Linked(new FloodSettings(), latency, rate: 200_000);
            pair.Left.Enqueue(100, 10_000, 10_000);
            pair.RunUntil(() => pair.Right.Received.Count == 100);
            pair.BytesPerSecond = 0;
            pair.Run(TimeSpan.FromMilliseconds(quietMs));
            pair.Left.Enqueue(1, 20_000, 20_000);
            pair.Run(TimeSpan.FromMilliseconds(100));
            var before = pair.Now;
            pair.Left.Enqueue(1);
            pair.RunUntil(() => pair.Right.Received.Count == 102);
            // At worst, the small message is sent only after the large message has been acknowledged.
            Assert.InRange(pair.Now - before, latency, (3 * latency) - 100);
        }
    }

    /// <summary>
    /// The old bandwidth estimate is unsafe after a pause, because other links may have begun to share the network path
    /// or may resume at the same time.
    /// </summary>
    [Fact]
    public void Window_restarts_small_on_a_slow_path_after_an_idle_period()
    {
        var pair = Linked(new FloodSettings(), latency: 20, rate: 125_000);
        pair.Left.Enqueue(50, 10_000, 10_000);
        pair.Run(TimeSpan.FromSeconds(10));
        pair.Left.Enqueue(50, 10_000, 10_000);
        pair.Run(TimeSpan.FromMilliseconds(1));
        Assert.InRange(pair.Right.BusyUntil - pair.Now, 50, CongestionWindow.BurstMs);
    }

    [Fact]
    public void Receiver_estimates_the_bandwidth_from_a_large_message()
    {
        const int rate = 125_000;
        var pair = Linked(new FloodSettings(), latency: 20, rate);
        Assert.Equal(0, pair.Right.Link.InboundPath.TransferTimeMs(1000));
        pair.Left.Enqueue(1, maxSize: 500_000, minSize: 500_000);
        pair.RunUntil(() => pair.Right.Received.Count == 1);
        Assert.InRange(pair.Right.Link.InboundPath.BytesPerSecond, 0.8 * rate, 1.2 * rate);
        Assert.InRange(pair.Right.Link.InboundPath.TransferTimeMs(rate), 800, 1300);
    }

    [Fact]
    public void Outage_during_a_large_message_does_not_lower_the_bandwidth_estimate()
    {
        var estimator = new ReceiveRateEstimator();
        long now = 1;
        estimator.OnFrame(10_000, isContinuation: false, now);
        for (var i = 0; i < 20; i++)
        {
            estimator.OnFrame(10_000, isContinuation: true, now += i == 10 ? 60_000 : 100);
            if (i > 0) Assert.InRange(estimator.BytesPerSecond, 80_000, 120_000);
        }
    }

    /// <summary>
    /// A sender with a full window requests an ack instead of waiting for the peer's delayed-ack timer.
    /// </summary>
    [Theory, InlineData(60_000, 200), InlineData(1024, 200), InlineData(1024, 20_000)]
    public void Latency_with_the_smallest_window_depends_only_on_round_trips(int window, int size)
    {
        var pair = Linked(new FloodSettings { Window = window, MaxFrame = window }, latency: 2, rate: 0);
        for (var i = 1; i <= 5; i++)
        {
            var before = pair.Now;
            pair.Left.Enqueue(1, maxSize: size, minSize: size);
            pair.RunUntil(() => pair.Right.Received.Count == i);
            Assert.InRange(pair.Now - before, 2, 6 + (5 * size / window));
        }
    }

    [Fact]
    public void Quiet_link_retransmits_nothing_even_with_a_short_resend_timeout()
    {
        var pair = Linked(new FloodSettings { ResendTimeout = TimeSpan.FromMilliseconds(50) }, latency: 2, rate: 0);
        for (var i = 0; i < 20; i++)
        {
            pair.Left.Enqueue(1);
            pair.Run(TimeSpan.FromMilliseconds(730));
        }
        Assert.Equal((20, 0), (pair.Right.Received.Count, pair.Left.Link.FramesResent));
    }

    /// <summary>Returns the path utilization over the next ten seconds, for messages of the given size.</summary>
    private static double Utilization(SimulatedLinkPair pair, int size)
    {
        var before = pair.Right.Received.Count;
        pair.Run(TimeSpan.FromSeconds(10));
        return (pair.Right.Received.Count - before) * (double)size / (10 * pair.BytesPerSecond);
    }

    private static SimulatedLinkPair Linked(FloodSettings settings, int latency, int rate)
    {
        var pair = new SimulatedLinkPair(1, records: false, settings, latency: latency) { BytesPerSecond = rate };
        pair.RunUntil(() => pair.Left.Link is { IsUp: true } && pair.Right.Link is { IsUp: true });
        return pair;
    }
}

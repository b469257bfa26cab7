using Akka.Actor;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>Nodes with different settings either link successfully or report the setting to change.</summary>
public sealed class LinkSettingsNegotiationTests
{
    private const string SmallFrames =
        """
        akka.remote.dot-netty.tcp {
          maximum-frame-size = 32000b
          send-buffer-size = 64000b
          receive-buffer-size = 64000b
        }
        """;

    private static FloodSettings Small(FloodSettings s) => s with { Window = 8 << 10, MaxFrame = 4 << 10 };

    [Theory, Trait("Tier", "Integration")]
    [InlineData(true), InlineData(false)]
    public async Task Nodes_with_different_window_and_frame_sizes_deliver_both_ways(bool smallDials)
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b", configure: Small);
        await Link(smallDials ? b : a, smallDials ? a : b);
        var texts = await Exchange(a, b, 500, 3000);
        await AssertDelivered(a, b, texts);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData(600, 300, 2, 0.5), InlineData(2, 0.5, 600, 300), InlineData(2, 0.1, 4, 2), InlineData(60, 30, 2, 1)]
    public async Task Nodes_with_different_timeouts_stay_linked(
        double timeoutA, double pingA, double timeoutB, double pingB)
    {
        await using var a = TestNode.Start("a", configure: WithTimeouts(timeoutA, pingA));
        await using var b = TestNode.Start("b", configure: WithTimeouts(timeoutB, pingB));
        await Link(a, b);
        var linkedAt = SteadyClock.Elapsed;
        await Eventually.Holds(
            () => SteadyClock.Elapsed - linkedAt >= TimeSpan.FromSeconds(3),
            "the link has been idle for longer than the shorter peer timeout, by the nodes' clock");
        Assert.Single(a.Events.OfType<PeerConnected>());
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerDisconnected);
        await AssertDelivered(a, b, await Exchange(a, b, 10, 10));
    }

    [Theory]
    [InlineData("a"), InlineData("b"), InlineData("ab")]
    public async Task Frame_size_respects_the_transport_limit_of_either_side(string limited)
    {
        await using var a = TestNode.Start("a", limited.Contains('a') ? SmallFrames : "");
        await using var b = TestNode.Start("b", limited.Contains('b') ? SmallFrames : "");
        await Link(a, b);
        await a.Flood.AppendAsync(new byte[1 << 20]);
        await b.Flood.AppendAsync(Enumerable.Repeat((byte)1, 1 << 20).ToArray());
        var texts = await Exchange(a, b, 100, 2000);
        foreach (var node in new[] { a, b })
            await Eventually.Holds(
                () => node.Events.OfType<MessageReceived>().Any(e => e.Message.Body.Length == 1 << 20),
                "the 1 MiB message arrives");
        await AssertDelivered(a, b, texts);
    }

    [Fact]
    public async Task Undeliverable_frame_ends_the_link_and_names_the_setting_to_change()
    {
        // The peer advertises a frame size that its transport cannot carry, as if the path limited it.
        await using var node = TestNode.Start("node", configure: s => s with
        {
            PeerTimeout = TimeSpan.FromSeconds(1), PingInterval = TimeSpan.FromMilliseconds(250),
            ResendTimeout = TimeSpan.FromMilliseconds(100),
        });
        await using var hostile = HostilePeer.Start(SmallFrames);
        var link = hostile.Open(node, "small");
        await link.WaitForWelcome();
        link.Send(new Ping(link.Session, default));
        await node.Flood.WhenConnectedAsync().Soon();
        await node.Flood.AppendAsync(new byte[50_000]);
        await Eventually.Holds(
            () =>
            {
                link.Send(new Ping(link.Session, default));
                node.Clock.Advance(node.Flood.Settings.PeerTimeout); // every tick then retransmits the frame
                return node.Events.OfType<PeerDisconnected>().Any();
            },
            "the link ends");
        var end = node.Events.OfType<PeerDisconnected>().First();
        Assert.Equal(LinkEnd.FrameLost, end.Cause);
        Assert.Contains("maximum-frame-size", end.Reason, StringComparison.Ordinal);
        Assert.Contains("flood.max-frame", end.Reason, StringComparison.Ordinal);
    }

    private static Func<FloodSettings, FloodSettings> WithTimeouts(double timeout, double ping) => s => s with
    {
        PeerTimeout = TimeSpan.FromSeconds(timeout), PingInterval = TimeSpan.FromSeconds(ping),
    };

    private static async Task Link(TestNode from, TestNode to)
    {
        Assert.IsType<Connected>(await from.Flood.ConnectAsync(to.Address).Soon());
        // Wait for both sides, so that later messages cannot leave the 100-message log before the link is up.
        await to.Flood.WhenConnectedAsync().Soon();
    }

    private static async Task<(List<string> A, List<string> B)> Exchange(TestNode a, TestNode b, int count, int size)
    {
        var texts = (A: Texts("a"), B: Texts("b"));
        await Task.WhenAll(Append(a, texts.A), Append(b, texts.B)).Soon();
        return texts;

        List<string> Texts(string from) =>
            Enumerable.Range(0, count).Select(i => $"{from} {i} {new string('x', size)}").ToList();

        static async Task Append(TestNode node, List<string> texts)
        {
            foreach (var text in texts) Assert.IsType<Appended>(await node.Flood.AppendAsync(text));
        }
    }

    private static async Task AssertDelivered(TestNode a, TestNode b, (List<string> A, List<string> B) texts)
    {
        // Count the events, because TestNode.Received would decode every text at every poll.
        await Eventually.Holds(
            () => TextCount(a) >= texts.B.Count && TextCount(b) >= texts.A.Count, "all messages arrive");
        Assert.Equal(texts.B, a.Received);
        Assert.Equal(texts.A, b.Received);
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerDisconnected or PeerLagged);

        static int TextCount(TestNode node) =>
            node.Events.OfType<MessageReceived>().Count(e => e.Message.Kind == PayloadKind.Text);
    }
}

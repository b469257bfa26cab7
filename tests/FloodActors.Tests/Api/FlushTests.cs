using FloodActors.Wire;

namespace FloodActors.Tests.Api;

/// <summary>The per-peer results of a flush or leave.</summary>
public sealed class FlushTests
{
    private static FloodSettings Small(FloodSettings settings) => settings with
    {
        Capacity = 10, MaxMessageSize = 1024, MaxLag = 16 << 10, Window = 8 << 10, MaxFrame = 1 << 10,
        PeerTimeout = TimeSpan.FromMinutes(1),
    };

    [Fact]
    public async Task Flush_reports_success_when_the_peer_has_acknowledged_all_messages()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        await a.Flood.ConnectAsync(b.Address);
        var texts = Enumerable.Range(0, 3000).Select(i => $"m{i}").ToList();
        foreach (var text in texts) _ = a.Flood.AppendAsync(text);
        var flushed = await a.Flood.FlushAsync().Soon();
        Assert.Equal([new PeerFlush("b", FlushOutcome.Taken, 0)], flushed.Peers);
        Assert.True(flushed.IsComplete);
        Assert.Equal(texts[^1], (await b.Flood.DataAsync()).Messages[^1].AsText());
        Assert.Empty((await DisconnectAndFlush(a, b)).Peers);
    }

    [Fact]
    public async Task All_pending_flushes_report_Skipped_for_a_lagging_peer()
    {
        await using var node = TestNode.Start("node", configure: Small);
        await using var hostile = HostilePeer.Start();
        var slow = await OpenLink(hostile, node, "slow");
        for (var i = 0; i < 300; i++)
            Assert.IsType<Appended>(await node.Flood.AppendAsync(NodeTestHelpers.Numbered(600, i)));
        Task<FlushResult>[] flushes = [node.Flood.FlushAsync(), node.Flood.FlushAsync()];
        await node.Flood.StatsAsync();
        Assert.All(flushes, flush => Assert.False(flush.IsCompleted));

        await AckUntil(slow, () => flushes.All(flush => flush.IsCompleted));
        var skipped = (await node.Flood.StatsAsync()).Skipped;
        Assert.InRange(skipped, 1, 300);
        foreach (var flush in flushes)
            Assert.Equal([new PeerFlush("slow", FlushOutcome.Skipped, skipped)], (await flush).Peers);
        Assert.Equal([new PeerFlush("slow", FlushOutcome.Taken, 0)], (await node.Flood.FlushAsync().Soon()).Peers);
    }

    [Fact]
    public async Task Flush_reports_Skipped_when_a_message_is_too_large_for_the_peer()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b", configure: Small);
        await a.Flood.ConnectAsync(b.Address);
        await a.Flood.AppendAsync(new byte[2000]);
        await a.Flood.AppendAsync("small");
        Assert.Equal([new PeerFlush("b", FlushOutcome.Skipped, 1)], (await a.Flood.FlushAsync().Soon()).Peers);
        await Eventually.Holds(() => b.Received.Contains("small"), "the small message is delivered");
        Assert.Equal(["small"], b.Received);
    }

    [Fact]
    public async Task Flush_reports_LinkLost_when_the_link_closes_before_the_ack()
    {
        await using var node = TestNode.Start("node", configure: Small);
        await using var hostile = HostilePeer.Start();
        var slow = await OpenLink(hostile, node, "slow");
        await node.Flood.AppendAsync("never confirmed");
        var flush = node.Flood.FlushAsync();
        await slow.Receives<Frame>();
        slow.Send(new Bye(slow.Session, LinkEnd.Failure, "gone"));
        Assert.Equal([new PeerFlush("slow", FlushOutcome.LinkLost, 0)], (await flush.Soon()).Peers);
    }

    [Fact]
    public async Task Cancelled_flush_is_removed_from_the_nodes_pending_calls()
    {
        await using var node = TestNode.Start("node", configure: Small);
        await using var hostile = HostilePeer.Start();
        await OpenLink(hostile, node, "slow");
        await node.Flood.AppendAsync("never confirmed");
        using var stop = new CancellationTokenSource();
        var flush = node.Flood.FlushAsync(stop.Token);
        Assert.Equal(1, await node.Flood.Inspect(n => n.PendingCallCount));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => flush.Soon());
        Assert.Equal(0, await node.Flood.Inspect(n => n.PendingCallCount));
    }

    [Fact]
    public async Task Leave_reports_peers_that_did_not_acknowledge_in_time()
    {
        await using var node = TestNode.Start(
            "node", configure: s => Small(s) with { LeaveTimeout = TimeSpan.FromMilliseconds(500) });
        await using var hostile = HostilePeer.Start();
        await OpenLink(hostile, node, "slow");
        await node.Flood.AppendAsync("never confirmed");
        var outcome = Assert.Single((await node.Flood.LeaveAsync().Soon()).Peers);
        Assert.Equal("slow", outcome.Peer);
        Assert.NotEqual(FlushOutcome.Taken, outcome.Outcome);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Leave_reports_the_number_of_unreplicated_messages()
    {
        using var network = new ProxiedNetwork();
        await using var other = TestNode.Start("other", network.Connect(), WithShortTimeouts);
        await using var node = TestNode.Start("node", network.Connect(), WithShortTimeouts);
        await node.Flood.ConnectAsync(other.Address);
        await node.Flood.AppendAsync("both have it");
        var levels = node.Flood.Topic("levels", FloodCodec.Text);
        await levels.AppendAsync("both have it, too", "north");
        Assert.True((await node.Flood.FlushAsync().Soon()).IsComplete);
        network.Cut();
        await node.Flood.AppendAsync("on its way");
        await Eventually.Holds(() => node.Events.OfType<PeerDisconnected>().Any(), "the peer has disconnected");
        await node.Flood.AppendAsync("only here");
        await levels.AppendAsync("only here, too", "north");
        var left = await node.Flood.LeaveAsync().Soon();
        Assert.Equal((0, 3), (left.Peers.Count, left.Unshared));

        // A message that is appended after the only peer has left gracefully is also reported as unreplicated.
        await using var first = TestNode.Start("first");
        await using var last = TestNode.Start("last");
        await first.Flood.ConnectAsync(last.Address);
        await last.Flood.WhenConnectedAsync().Soon();
        await first.Flood.LeaveAsync().Soon();
        await Eventually.Holds(() => last.Events.OfType<PeerDisconnected>().Any(), "the only peer has left");
        await last.Flood.AppendAsync("too late");
        Assert.Equal(1, (await last.Flood.LeaveAsync().Soon()).Unshared);

        // A node that never had or dialled a peer reports no unreplicated messages.
        await using var alone = TestNode.Start("alone");
        await alone.Flood.AppendAsync("for myself");
        Assert.Equal(0, (await alone.Flood.LeaveAsync().Soon()).Unshared);

        static FloodSettings WithShortTimeouts(FloodSettings settings) => settings with
        {
            PeerTimeout = TimeSpan.FromSeconds(1), PingInterval = TimeSpan.FromMilliseconds(200),
        };
    }

    /// <summary>Disconnects the nodes, then flushes with no peer to wait for.</summary>
    private static async Task<FlushResult> DisconnectAndFlush(TestNode a, TestNode b)
    {
        await a.Flood.DisconnectAsync("b");
        await Eventually.Holds(() => b.Events.OfType<PeerDisconnected>().Any(), "the nodes have disconnected");
        return await a.Flood.FlushAsync().Soon();
    }

    private static async Task<HostilePeerConnection> OpenLink(HostilePeer hostile, TestNode node, string name)
    {
        var link = hostile.Open(node, name);
        await link.WaitForWelcome();
        link.Send(new Ping(link.Session, default));
        await node.Flood.WhenConnectedAsync().Soon();
        return link;
    }

    /// <summary>Acknowledges received frames until the condition holds.</summary>
    private static Task AckUntil(HostilePeerConnection link, Func<bool> until) => Eventually.Holds(
        () =>
        {
            var last = link.Received.OfType<Frame>().Select(frame => frame.Seq).DefaultIfEmpty().Max();
            link.Send(new Ack(link.Session, new AckNumbers(last, last, last), AckReason.Due));
            return until();
        },
        "the acknowledgements complete the operation");
}

using Akka.Actor;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Attacks;

/// <summary>Spoofing: false claims about a peer's own identity or about other peers.</summary>
[Trait("Tier", "Integration")]
public sealed class PeerSpoofingTests
{
    private static FloodSettings Quick(FloodSettings s) => s with
    {
        PeerTimeout = TimeSpan.FromSeconds(1), PingInterval = TimeSpan.FromMilliseconds(250), MaxPeers = 2,
        MaxPendingLinks = 4,
    };

    [Fact]
    public async Task Handshake_that_claims_the_address_of_another_node_is_refused()
    {
        await using var node = TestNode.Start("node");
        await using var honest = TestNode.Start("honest");
        await using var hostile = HostilePeer.Start();
        await node.Flood.ConnectAsync(honest.Address);
        string[] addresses =
            [PathOf(honest), PathOf(node), "akka.tcp://flood@127.0.0.1:1/system/flood", "akka://flood/system/flood"];
        foreach (var address in addresses)
        {
            var link = hostile.Open(node, "liar");
            link.ToNode(new Hello(link.HelloSession, LinkMessage.Version, link.Info with { Address = address }));
            await link.Receives<Refused>(refused => refused.Cause == LinkEnd.ProtocolError && refused.Reason.Contains(
                address, StringComparison.Ordinal));
        }
        Assert.Equal(["honest"], (await node.Flood.PeersAsync()).Select(peer => peer.Id));
        await AssertDeliversBothWays(node, honest);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Spoofed_close_message_neither_ends_a_link_nor_stops_reconnects(bool sessionIsGuessed)
    {
        await using var node = TestNode.Start("node");
        var port = FreePort.Next();
        await using var honest = StartAt(port);
        await using var hostile = HostilePeer.Start();
        await node.Flood.ConnectAsync(honest.Address);
        var session = await node.Flood.Inspect(n => n.Links.Single().Session);
        var child = ((ActorRefWithCell)node.Flood.Actor).Children.Single().Path.ToStringWithoutAddress();
        var link = hostile.Open(node, "stranger");
        // The attacker either knows the link's session id and sends as itself, or forges the honest peer's sender
        // address and guesses the session id.
        var (said, sender) = sessionIsGuessed ? (session + 1, HonestLink(hostile, honest)) : (session, null);
        foreach (var cause in new[] { LinkEnd.Disconnected, LinkEnd.Leaving, LinkEnd.Failure })
        {
            object[] messages = [new Bye(said, cause, "says a stranger"), new Refused(said, cause, "says a stranger")];
            foreach (var message in messages)
            {
                hostile.Find($"akka.tcp://flood@{node.Address}{child}").Tell(message, sender ?? link.Probe);
                link.ToNode(message, sender);
            }
        }
        // The node refuses this handshake (protocol version 9), and the reply proves that the earlier messages were
        // processed.
        link.ToNode(new Hello(link.HelloSession, 9, link.Info));
        await link.Receives<Refused>(refused => refused.Cause == LinkEnd.Version);

        await AssertDeliversBothWays(node, honest);
        Assert.DoesNotContain(node.Events.Concat(honest.Events), e => e is PeerDisconnected);
        Assert.True(await node.Flood.Inspect(n => n.Links.Single(l => l.IsUp).IsDialled));
        await AssertStillDialled(node, honest, port);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Messages_with_the_right_session_from_the_wrong_sender_are_ignored(bool nodeDials)
    {
        await using var node = TestNode.Start("node");
        await using var honest = TestNode.Start("honest");
        await using var hostile = HostilePeer.Start();
        if (nodeDials) await node.Flood.ConnectAsync(honest.Address);
        else await honest.Flood.ConnectAsync(node.Address);
        await node.Flood.WhenConnectedAsync().Soon();
        await AssertDeliversBothWays(node, honest);
        var session = await node.Flood.Inspect(n => n.Links.Single().Session);
        var child = ((ActorRefWithCell)node.Flood.Actor).Children.Single().Path.ToStringWithoutAddress();
        var end = hostile.Find($"akka.tcp://flood@{node.Address}{child}");
        var link = hostile.Open(node, "stranger");
        byte[] start = [.. LinkCodec.Encode(new Ping(session, default))[..9]];
        for (var seq = 1; seq <= 20; seq++)
        {
            var records = HostilePeer.Records(HostilePeer.Text($"forged {seq}"));
            end.Tell(LinkCodec.EncodeFrame(records, session, seq, default, push: true, opens: 0), link.Probe);
        }
        object[] forged =
        [
            new Ack(session, new AckNumbers(1_000_000, 1_000_000, 1_000_000), AckReason.Missing),
            new Ack(session, new AckNumbers(1, 1, 1), AckReason.NoRoom),
            new Ping(session, new AckNumbers(1_000_000, 5, 5)), new Welcome(session, 77, link.Info),
            new Hello(session, LinkMessage.Version, link.Info), new Refused(session, LinkEnd.Restarted, "forged"),
            new Bye(session, LinkEnd.Disconnected, "forged"),
            .. LinkSamples.Golden.Keys.Select(manifest => new RawLinkMessage(manifest, [.. start, 0xFF])),
        ];
        foreach (var message in forged)
        {
            end.Tell(message, link.Probe);
            // Also send each message to the node's top-level actor, which knows only the session ids of handshakes.
            if (message is not Hello) link.ToNode(message);
        }
        // The node refuses this handshake (protocol version 9), and the reply proves that the earlier messages were
        // processed.
        link.ToNode(new Hello(link.HelloSession, 9, link.Info));
        await link.Receives<Refused>(refused => refused.Cause == LinkEnd.Version);

        await AssertDeliversBothWays(node, honest, "again");
        Assert.DoesNotContain(node.Events.Concat(honest.Events), e => e is PeerDisconnected);
        Assert.DoesNotContain(node.Received, text => text.StartsWith("forged", StringComparison.Ordinal));
        Assert.Equal(["honest"], (await node.Flood.PeersAsync()).Select(peer => peer.Id));
    }

    [Fact]
    public async Task Handshake_replies_are_accepted_only_from_the_dialled_address()
    {
        await using var node = TestNode.Start("node");
        await using var hostile = HostilePeer.Start();
        var port = FreePort.Next();
        var connecting = node.Flood.ConnectAsync($"127.0.0.1:{port}");
        var session = await node.Flood.Inspect(n => n.Links.Single().Session);
        var child = ((ActorRefWithCell)node.Flood.Actor).Children.Single().Path.ToStringWithoutAddress();
        var end = hostile.Find($"akka.tcp://flood@{node.Address}{child}");
        var link = hostile.Open(node, "stranger");
        end.Tell(new Welcome(session, 77, link.Info), link.Probe);
        foreach (var cause in new[] { LinkEnd.Disconnected, LinkEnd.Self, LinkEnd.Leaving })
        {
            end.Tell(new Refused(session, cause, "forged"), link.Probe);
            end.Tell(new Bye(session, cause, "forged"), link.Probe);
        }
        link.ToNode(new Hello(link.HelloSession, 9, link.Info));
        await link.Receives<Refused>(refused => refused.Cause == LinkEnd.Version);

        Assert.Empty(link.Received.OfType<Ping>());
        await using var real = TestNode.Start("real", $"akka.remote.dot-netty.tcp.port = {port}");
        Assert.Equal(new Connected("real"), await connecting.Soon());
        Assert.Equal(session, await node.Flood.Inspect(n => n.Links.Single().Session));
    }

    /// <summary>
    /// An attacker can learn a node's incarnation (the random id of its current run), because every message from the
    /// node carries it.
    /// </summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Peer_that_claims_another_nodes_incarnation_does_not_block_that_node(bool comesUp)
    {
        await using var node = TestNode.Start("node");
        await using var hostile = HostilePeer.Start();
        // When two nodes dial each other at once, the link from the node with the lower random run id (incarnation)
        // wins. Repeat to cover both orders.
        for (var i = 0; i < 4; i++)
        {
            await using var honest = TestNode.Start($"honest-{i}");
            var incarnation = await honest.Flood.Inspect(n => n.State.Self.Incarnation);
            var liar = hostile.Open(node, $"liar-{i}");
            await liar.WaitForWelcome(liar.Info with { Incarnation = incarnation });
            if (comesUp)
            {
                liar.Send(new Ping(liar.Session, default));
                await Eventually.Holds(
                    () => node.Events.OfType<PeerConnected>().Any(e => e.Peer == liar.Name), "the liar connects");
            }
            var connecting = i % 2 == 0
                ? node.Flood.ConnectAsync(honest.Address)
                : honest.Flood.ConnectAsync(node.Address);
            Assert.Equal(new Connected(i % 2 == 0 ? $"honest-{i}" : "node"), await connecting.Soon());
            await AssertDeliversBothWays(node, honest, $"{i}");
        }
    }

    [Fact]
    public async Task Flapping_peer_is_rate_limited_and_does_not_flood_the_event_buffer()
    {
        await using var node = TestNode.Start("node", "flood.event-buffer = 256");
        await using var hostile = HostilePeer.Start();
        var refused = 0;
        for (var i = 0; i < 150; i++)
        {
            var link = hostile.Open(node, $"fickle-{i}");
            link.ToNode(new Hello(link.HelloSession, LinkMessage.Version, link.Info));
            await Eventually.Holds(() => link.Received.Any(m => m is Welcome or Refused), "the handshake is answered");
            if (link.Received.Any(m => m is Refused))
            {
                refused++;
                continue;
            }
            await link.WaitForWelcome();
            link.Send(new Ping(link.Session, default));
            link.Send(new Bye(link.Session, LinkEnd.Leaving, "changed my mind"));
        }
        Assert.InRange(refused, 1, 150 - LinkFlapLimiter.Burst);
        await Eventually.Holds(() => node.Events.OfType<PeerRefused>().Any(), "the refusal is reported");
        Assert.Single(node.Events.OfType<PeerRefused>());
        // The rate limit applies only to the flapping actor system, so other nodes can still connect.
        await using var honest = TestNode.Start("honest");
        Assert.Equal(new Connected("node"), await honest.Flood.ConnectAsync(node.Address).Soon());
    }

    [Fact]
    public async Task Close_message_from_one_peer_does_not_stop_reconnects_to_another_peer()
    {
        await using var node = TestNode.Start("node");
        var port = FreePort.Next();
        await using var honest = StartAt(port);
        await using var hostile = HostilePeer.Start();
        await node.Flood.ConnectAsync(honest.Address);
        var link = hostile.Open(node, "peer");
        await link.WaitForWelcome();
        link.Send(new Ping(link.Session, default));
        await node.Flood.WhenConnectedAsync(2).Soon();
        link.Send(new Bye(link.Session, LinkEnd.Disconnected, "not wanted"));
        await Eventually.Holds(
            () => node.Events.OfType<PeerDisconnected>().Any(e => e.Peer == "peer"), "the peer has disconnected");
        await AssertDeliversBothWays(node, honest);
        await AssertStillDialled(node, honest, port);
    }

    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Impostor_that_uses_the_name_of_a_connected_peer_does_not_replace_its_link(
        bool nodeDials, bool sameIncarnation)
    {
        await using var node = TestNode.Start("node");
        await using var honest = TestNode.Start("honest");
        await using var hostile = HostilePeer.Start();
        if (nodeDials) await node.Flood.ConnectAsync(honest.Address);
        else await honest.Flood.ConnectAsync(node.Address);
        await node.Flood.WhenConnectedAsync().Soon();
        var incarnation = await node.Flood.Inspect(n => n.Links.Single().Node!.Incarnation);
        var link = hostile.Open(node, "honest");
        link.ToNode(new Hello(
            link.HelloSession, LinkMessage.Version,
            link.Info with { Incarnation = sameIncarnation ? incarnation : incarnation + 1 }));
        await link.Receives<Refused>(refused => refused.Cause is LinkEnd.IdTaken or LinkEnd.Duplicate);
        await AssertDeliversBothWays(node, honest);
        Assert.Single(node.Events.OfType<PeerConnected>());
        Assert.DoesNotContain(node.Events, e => e is PeerDisconnected);
    }

    [Fact]
    public async Task Unfinished_handshakes_have_their_own_limit_and_do_not_count_against_MaxPeers()
    {
        await using var node = TestNode.Start("node", configure: Quick);
        await using var honest = TestNode.Start("honest");
        await using var caller = TestNode.Start("caller");
        await using var hostile = HostilePeer.Start();
        await OpenPendingLinks(hostile, node, 4);
        var one = hostile.Open(node, "one too many");
        one.ToNode(new Hello(one.HelloSession, LinkMessage.Version, one.Info));
        await one.Receives<Refused>(refused => refused.Cause == LinkEnd.TooManyPeers && refused.Reason.Contains(
            "flood.max-pending-links", StringComparison.Ordinal));

        node.Clock.Resume();
        Assert.Equal(new Connected("honest"), await node.Flood.ConnectAsync(honest.Address).Soon());
        // The caller keeps redialling and is admitted when a pending link times out.
        _ = caller.Flood.ConnectAsync(node.Address);
        await node.Flood.WhenConnectedAsync(2).Soon();
        Assert.Equal(["caller", "honest"], (await node.Flood.PeersAsync()).Select(peer => peer.Id).Order());
    }

    [Fact]
    public async Task Unfinished_handshakes_do_not_evict_the_state_of_disconnected_peers()
    {
        await using var node = TestNode.Start("node", configure: Quick);
        await using var hostile = HostilePeer.Start();
        foreach (var name in new[] { "first", "second" })
        {
            await using var absent = TestNode.Start(
                name, "akka.coordinated-shutdown.run-by-actor-system-terminate = off");
            Assert.Equal(new Connected("node"), await absent.Flood.ConnectAsync(node.Address).Soon());
            // The dialler sees the link first, and must not stop before the node has seen it too.
            await Eventually.Holds(
                () => node.Events.OfType<PeerConnected>().Any(e => e.Peer == name), $"{name} is connected");
        }
        await Eventually.HoldsAsync(() => node.Flood.Inspect(n => n.Links.Count == 0), "both peers are gone");
        await OpenPendingLinks(hostile, node, 4);
        Assert.Equal(["first", "second"], (await node.Flood.PeersAsync()).Select(peer => peer.Id).Order());
        Assert.DoesNotContain(node.Events, e => e is PeerForgotten);
    }

    [Fact]
    public async Task Peer_id_reserved_for_a_dialled_address_cannot_be_claimed_by_another_node()
    {
        await using var node = TestNode.Start("node");
        await using var hostile = HostilePeer.Start();
        var port = FreePort.Next();
        var connecting = node.Flood.ConnectAsync($"127.0.0.1:{port}", "prices");
        var link = hostile.Open(node, "prices");
        link.ToNode(new Hello(link.HelloSession, LinkMessage.Version, link.Info));
        await link.Receives<Refused>(refused => refused.Cause == LinkEnd.IdTaken);

        await using var real = TestNode.Start("anything", $"akka.remote.dot-netty.tcp.port = {port}");
        Assert.Equal(new Connected("prices"), await connecting.Soon());
        Assert.Equal(real.Address, (await node.Flood.PeersAsync()).Single().Address.Split('@')[1].Split('/')[0]);
    }

    private static TestNode StartAt(int port) =>
        TestNode.Start("honest", $"akka.remote.dot-netty.tcp.port = {port}");

    /// <summary>Restarts the peer on the same port and asserts that the node reconnects to it.</summary>
    private static async Task AssertStillDialled(TestNode node, TestNode honest, int port)
    {
        await honest.DisposeAsync();
        await using var again = StartAt(port);
        await Eventually.Holds(
            () => node.Events.OfType<PeerConnected>().Count(e => e is { Peer: "honest", Dialled: true }) == 2,
            "the node has reconnected to the restarted peer");
    }

    private static string PathOf(TestNode node) => $"akka.tcp://flood@{node.Address}{Flood.DefaultPath}";

    /// <summary>The honest peer's link actor, resolved in the attacker's system.</summary>
    private static IActorRef HonestLink(HostilePeer hostile, TestNode honest) => hostile.Find(
        $"akka.tcp://flood@{honest.Address}"
        + ((ActorRefWithCell)honest.Flood.Actor).Children.Single().Path.ToStringWithoutAddress());

    private static async Task AssertDeliversBothWays(TestNode node, TestNode honest, string what = "sent")
    {
        var (there, back) = ($"{what} by the node", $"{what} by the honest peer");
        await node.Flood.AppendAsync(there);
        await honest.Flood.AppendAsync(back);
        await Eventually.Holds(
            () => honest.Received.Contains(there) && node.Received.Contains(back),
            "the honest link delivers both ways");
    }

    /// <summary>Starts handshakes with the node and never completes them.</summary>
    /// <summary>Pauses the node's clock, so that no handshake times out, and starts unfinished handshakes.</summary>
    private static async Task OpenPendingLinks(HostilePeer hostile, TestNode node, int count)
    {
        node.Clock.Pause();
        await Task.WhenAll(Enumerable.Range(0, count).Select(i => hostile.Open(node, $"pending-{i}").WaitForWelcome()));
        Assert.Equal(count, await node.Flood.Inspect(n => n.Links.Count(link => link.IsPending)));
    }
}

using Akka.Actor;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Tests.Payloads;
using FloodActors.Tests.Wire;

namespace FloodActors.Tests.Links;

/// <summary>Link admission, termination and the resulting events, between real actor systems.</summary>
public sealed class LinkLifecycleTests
{
    private const string Throttled = """akka.remote.dot-netty.tcp.applied-adapters = ["trttl"]""";

    private static readonly Func<FloodSettings, FloodSettings> LongPeerTimeout = s =>
        s with { PeerTimeout = TimeSpan.FromMinutes(1) };

    [Fact]
    public async Task Node_that_dials_itself_is_refused_and_does_not_retry()
    {
        await using var a = TestNode.Start("a");
        var refused = Assert.IsType<ConnectRefused>(await a.Flood.ConnectAsync(a.Address));
        Assert.Equal(LinkEnd.Self, refused.Cause);
        await Eventually.Holds(
            () => a.Events.OfType<PeerRefused>().Any(e => e.Cause == LinkEnd.Self), "the refusal event is raised");
        await Eventually.Holds(() => AttackedNodeFixture.Children(a) == 0, "no link actor remains");
        Assert.False(await a.Flood.DisconnectAsync(PathOf(a)));
        Assert.DoesNotContain(a.Events, e => e is PeerConnected);
    }

    [Fact]
    public async Task Dialling_two_addresses_of_one_node_creates_one_link()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        b.System.ActorOf(Props.Create(() => new MessageForwardingActor(b.Flood.Actor)), "door");
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync($"akka.tcp://flood@{b.Address}/user/door"));
        await Eventually.Holds(
            () => AttackedNodeFixture.Children(a) == 1 && AttackedNodeFixture.Children(b) == 1, "one link is left");
        await Eventually.Holds(
            () => a.Events.OfType<PeerConnected>().Any() && b.Events.OfType<PeerConnected>().Any(),
            "both nodes report the link");
        Assert.Single(a.Events.OfType<PeerConnected>());
        Assert.Single(b.Events.OfType<PeerConnected>());
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerDisconnected or PeerRefused);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Second_node_with_the_same_name_is_refused_and_both_sides_raise_an_event(bool secondDials)
    {
        await using var hub = TestNode.Start("hub");
        await using var first = TestNode.Start("twin");
        await using var second = TestNode.Start("twin");
        await first.Flood.ConnectAsync(hub.Address);
        await hub.Flood.WhenConnectedAsync(); // the dialler sees the link first
        var refused = Assert.IsType<ConnectRefused>(
            secondDials ? await second.Flood.ConnectAsync(hub.Address) : await hub.Flood.ConnectAsync(second.Address));
        Assert.Equal(LinkEnd.IdTaken, refused.Cause);
        Assert.Contains("flood.node-name", refused.Reason, StringComparison.Ordinal);
        foreach (var node in new[] { hub, second })
            await Eventually.Holds(
                () => node.Events.OfType<PeerRefused>().Any(e => e.Cause == LinkEnd.IdTaken),
                "the refusal is reported");
        Assert.DoesNotContain(hub.Events, e => e is PeerDisconnected);
        Assert.DoesNotContain(first.Events, e => e is PeerRefused or PeerDisconnected);
    }

    [Fact]
    public async Task Node_restarted_at_the_same_address_replaces_its_old_link_and_catches_up()
    {
        // Use a port outside the ephemeral range, so that no other socket takes it during the restart.
        var abrupt = "akka.coordinated-shutdown.run-by-actor-system-terminate = off\nakka.remote.dot-netty.tcp.port = "
            + $"{FreePort.Next()}";
        await using var a = TestNode.Start("a", configure: LongPeerTimeout);
        var old = TestNode.Start("b", abrupt);
        await old.Flood.ConnectAsync(a.Address);
        await a.Flood.AppendAsync("before");
        await Eventually.Holds(() => old.Received.Contains("before"), "b has the message before its restart");
        await old.DisposeAsync();
        await a.Flood.AppendAsync("between");
        Assert.DoesNotContain(a.Events, e => e is PeerDisconnected);

        await using var again = TestNode.Start("b", abrupt);
        Assert.Equal(new Connected("a"), await again.Flood.ConnectAsync(a.Address));
        await Eventually.Holds(() => again.Received.Count == 2, "the restarted node has both messages");
        Assert.Equal(["before", "between"], again.Received);
        await Eventually.Holds(() => a.Events.OfType<PeerConnected>().Count() >= 2, "a reports the new link");
        Assert.Equal(
            new PeerDisconnected("b", "b has restarted", LinkEnd.Restarted),
            Assert.Single(a.Events.OfType<PeerDisconnected>()));
        Assert.Equal(2, a.Events.OfType<PeerConnected>().Count());
        await Eventually.Holds(() => AttackedNodeFixture.Children(a) == 1, "the old link's actor has stopped");
        Assert.Single(await a.Flood.PeersAsync());
    }

    [Theory]
    [InlineData(MessageIdMode.Sequence, ContentHash.XxHash128), InlineData(MessageIdMode.Content, ContentHash.Sha256)]
    public async Task Nodes_with_different_id_modes_refuse_each_other_and_both_raise_an_event(
        MessageIdMode mode, ContentHash hash)
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b", configure: s => s with { MessageId = mode, ContentHash = hash });
        var refused = Assert.IsType<ConnectRefused>(await b.Flood.ConnectAsync(a.Address));
        Assert.Equal(LinkEnd.MessageIdMode, refused.Cause);
        Assert.Contains("flood.message-id", refused.Reason, StringComparison.Ordinal);
        foreach (var node in new[] { a, b })
            await Eventually.Holds(
                () => node.Events.OfType<PeerRefused>().Any(e => e.Cause == LinkEnd.MessageIdMode),
                "the refusal is reported");
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerConnected);
    }

    [Fact]
    public async Task Node_at_max_peers_refuses_a_link_and_accepts_it_once_a_slot_is_free()
    {
        await using var hub = TestNode.Start("hub", configure: s => s with { MaxPeers = 1 });
        await using var first = TestNode.Start("first");
        await using var second = TestNode.Start("second");
        await first.Flood.ConnectAsync(hub.Address);
        await hub.Flood.WhenConnectedAsync().Soon(); // the dialler sees the link first
        var refused = Assert.IsType<ConnectRefused>(await second.Flood.ConnectAsync(hub.Address));
        Assert.Equal(LinkEnd.TooManyPeers, refused.Cause);
        foreach (var node in new[] { hub, second })
            await Eventually.Holds(
                () => node.Events.OfType<PeerRefused>().Any(e => e.Cause == LinkEnd.TooManyPeers),
                "the refusal is reported");
        Assert.True(await first.Flood.DisconnectAsync("hub"));
        await Eventually.Holds(() => second.Events.OfType<PeerConnected>().Any(), "the second node is connected");
        Assert.Single(second.Events.OfType<PeerRefused>());
    }

    [Fact]
    public async Task Leaving_node_sends_all_messages_before_closing_the_link()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        await a.Flood.ConnectAsync(b.Address);
        var texts = Enumerable.Range(0, 2000).Select(i => $"last words {i}").ToList();
        foreach (var text in texts) _ = a.Flood.AppendAsync(text);
        await a.Flood.LeaveAsync();
        await Eventually.Holds(() => b.Events.OfType<PeerDisconnected>().Any(), "b reports the disconnect");
        Assert.Equal(LinkEnd.Leaving, b.Events.OfType<PeerDisconnected>().Single().Cause);
        Assert.Equal(texts, b.Received);
        Assert.Empty(await b.Flood.PeersAsync());
        Assert.Equal(
            RejectReason.Leaving, Assert.IsType<Rejected>(await a.Flood.AppendAsync("too late")).Rejection.Reason);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Explicitly_disconnected_link_is_not_redialled_by_either_side(bool dialledByBoth)
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        await b.Flood.ConnectAsync(a.Address);
        await a.Flood.WhenConnectedAsync();
        if (dialledByBoth) await a.Flood.ConnectAsync(b.Address);
        Assert.True(await a.Flood.DisconnectAsync("b"));
        foreach (var node in new[] { a, b })
        {
            await Eventually.Holds(() => node.Events.OfType<PeerDisconnected>().Any(), "the disconnect is reported");
            Assert.Equal(LinkEnd.Disconnected, node.Events.OfType<PeerDisconnected>().Single().Cause);
            await Eventually.Holds(() => AttackedNodeFixture.Children(node) == 0, "no link is left");
            Assert.Empty(await node.Flood.PeersAsync());
        }
        // DisconnectAsync returns false on both nodes, because neither still has the other's address on its redial
        // list.
        Assert.False(await b.Flood.DisconnectAsync(PathOf(a)));
        Assert.False(await a.Flood.DisconnectAsync(PathOf(b)));
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
    }

    [Fact]
    public async Task Disconnect_also_stops_redialling_on_a_peer_that_had_dialled_too()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        await a.Flood.ConnectAsync(b.Address);
        Assert.Equal(new Connected("a"), await b.Flood.ConnectAsync(a.Address));
        Assert.True(await a.Flood.DisconnectAsync("b"));
        await Eventually.Holds(() => b.Events.OfType<PeerDisconnected>().Any(), "b reports the disconnect");
        Assert.False(await b.Flood.DisconnectAsync(PathOf(a)));
    }

    [Fact]
    public async Task Pending_ConnectAsync_is_refused_when_DisconnectAsync_is_called_for_its_address()
    {
        await using var a = TestNode.Start("a");
        var waiting = a.Flood.ConnectAsync("127.0.0.1:1");
        Assert.True(await a.Flood.DisconnectAsync($"akka.tcp://flood@127.0.0.1:1{Flood.DefaultPath}"));
        Assert.Equal(LinkEnd.Disconnected, Assert.IsType<ConnectRefused>(await waiting).Cause);
    }

    /// <summary>
    /// The durations of the simulated outage in seconds. The one-minute case, with default timeouts, runs only with
    /// <c>FLOOD_LONG_TESTS=1</c>.
    /// </summary>
    public static TheoryData<int> BlackholeSeconds =>
        Environment.GetEnvironmentVariable("FLOOD_LONG_TESTS") == "1" ? [0, 60] : [0];

    [Theory]
    [MemberData(nameof(BlackholeSeconds))]
    public async Task Link_recovers_from_total_packet_loss_without_losing_messages_even_with_a_small_log(int seconds)
    {
        FloodSettings Quick(FloodSettings s) =>
            seconds > 0 ? s with { Capacity = 5 } : s with
            {
                Capacity = 5,
                PeerTimeout = TimeSpan.FromSeconds(2),
                PingInterval = TimeSpan.FromMilliseconds(300),
                RedialMax = TimeSpan.FromMilliseconds(500),
            };
        await using var a = TestNode.Start("a", Throttled, Quick);
        await using var b = TestNode.Start("b", Throttled, Quick);
        Assert.Equal(new Connected("b"), await a.Flood.ConnectAsync(b.Address));
        await a.Flood.AppendAsync("before");
        await Eventually.Holds(() => b.Received.Count == 1, "the link works");

        await Throttle(a, b, Blackhole.Instance);
        List<string> texts = ["before"];
        for (var i = 0; i < 300; i++)
        {
            texts.Add($"during {i}");
            Assert.IsType<Appended>(await a.Flood.AppendAsync(texts[^1]));
        }
        foreach (var node in new[] { a, b })
            await Eventually.Holds(
                () => node.Events.OfType<PeerDisconnected>().Any(e => e.Cause == LinkEnd.Timeout), "the link is lost");
        await Eventually.Holds(() => a.Events.OfType<PeerUnreachable>().Any(), "b is reported unreachable");
        await b.Flood.AppendAsync("from b");
        var since = System.Diagnostics.Stopwatch.StartNew();
        await Eventually.Holds(() => since.Elapsed.TotalSeconds >= seconds, "the outage time has passed");

        await Throttle(a, b, Unthrottled.Instance);
        await Eventually.Holds(() => b.Received.Count >= texts.Count && a.Received.Count >= 1, "all messages arrive");
        Assert.Equal(texts, b.Received);
        Assert.Equal(["from b"], a.Received);
        Assert.DoesNotContain(a.Events.Concat(b.Events), e => e is PeerLagged or PeerForgotten);
        Assert.Equal((0, 0), ((await a.Flood.StatsAsync()).Skipped, (await a.Flood.StatsAsync()).Unreachable));
    }

    [Fact]
    public async Task Relay_forwards_an_object_of_a_type_that_it_cannot_decode()
    {
        static FloodSettings AllowLine(FloodSettings s) => s.AllowObjects(types => types.Add<SampleOrderLine>());
        await using var a = TestNode.Start("a", configure: AllowLine);
        await using var relay = TestNode.Start("relay");
        await using var c = TestNode.Start("c", configure: AllowLine);
        await a.Flood.ConnectAsync(relay.Address);
        await relay.Flood.ConnectAsync(c.Address);
        Assert.IsType<Appended>(await a.Flood.AppendAsync(FloodPayload.Object(new SampleOrderLine("tea", 2, 3m))));
        await Eventually.Holds(
            () => c.Events.OfType<MessageReceived>().Any() && relay.Events.OfType<MessageUndecodable>().Any(),
            "the object has reached the relay and c");
        Assert.Equal(new SampleOrderLine("tea", 2, 3m), c.Events.OfType<MessageReceived>().Single().Message.AsObject());
        Assert.Contains(
            "flood.hyperion.types", relay.Events.OfType<MessageUndecodable>().Single().Reason,
            StringComparison.Ordinal);
        Assert.DoesNotContain(relay.Events, e => e is MessageReceived or PeerDisconnected);
        Assert.Equal(1, (await relay.Flood.StatsAsync()).Undecodable);
    }

    private static string PathOf(TestNode node) => $"akka.tcp://flood@{node.Address}{Flood.DefaultPath}";

    /// <summary>Enables or disables silent packet loss between two nodes.</summary>
    private static async Task Throttle(TestNode a, TestNode b, ThrottleMode mode)
    {
        foreach (var (from, to) in new[] { (a, b), (b, a) })
        {
            var address = ProviderOf(to).DefaultAddress.WithProtocol("akka");
            Assert.True(
                await ProviderOf(from).Transport.ManagementCommand(
                    new SetThrottle(address, ThrottleTransportAdapter.Direction.Both, mode)));
        }
    }

    private static IRemoteActorRefProvider ProviderOf(TestNode node) =>
        (IRemoteActorRefProvider)((ExtendedActorSystem)node.System).Provider;

    private sealed class MessageForwardingActor(IActorRef flood) : UntypedActor
    {
        protected override void OnReceive(object message) => flood.Forward(message);
    }
}

using Akka.Actor;
using Akka.Remote;

namespace FloodActors.Tests.Remoting;

/// <summary>
/// Tests <see cref="QuarantinePreventionKeepAlive"/>. After a lost connection, Akka quarantines a peer whose writer
/// stays idle. These tests shorten that timeout from days to seconds.
/// </summary>
public sealed class QuarantinePreventionKeepAliveTests
{
    private static readonly TimeSpan QuarantineTimeout = TimeSpan.FromSeconds(2);

    private static readonly string Settings =
        $$"""
        akka.remote {
          quarantine-after-silence = {{QuarantineTimeout.TotalSeconds}}s
          transport-failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 1s }
        }
        {{FloodRemoting.Config()}}
        """;

    [Fact]
    public async Task Peer_that_reconnected_is_not_quarantined_while_its_link_is_up()
    {
        using var network = new ProxiedNetwork();
        await using var hub = TestNode.Start("hub", $"{network.Connect()}\n{Settings}", WithShortTimeouts);
        await using var leaf = TestNode.Start("leaf", $"{network.Connect()}\n{Settings}", WithShortTimeouts);
        using var quarantined = Inbox.Create(hub.System);
        using var ended = Inbox.Create(hub.System);
        hub.System.EventStream.Subscribe(quarantined.Receiver, typeof(QuarantinedEvent));
        hub.System.EventStream.Subscribe(ended.Receiver, typeof(DisassociatedEvent));
        Assert.Equal(new Connected("hub"), await leaf.Flood.ConnectAsync(hub.Address));
        await Eventually.Holds(() => hub.Events.OfType<PeerConnected>().Any(), "the hub reports the link");

        network.Cut();
        await Eventually.Holds(() => hub.Events.OfType<PeerDisconnected>().Any(), "the link has ended");
        Assert.IsType<DisassociatedEvent>(ended.Receive(Eventually.DefaultTimeout));
        network.Heal();
        await Exchange(hub, leaf, "after a partition");
        Assert.Throws<TimeoutException>(() => quarantined.Receive(2 * QuarantineTimeout));
        network.Reset();
        await Exchange(hub, leaf, "after the next break");
    }

    /// <summary>
    /// The two actor systems exchange an ordinary Akka message and lose the connection before their FloodActors nodes
    /// ever connect.
    /// </summary>
    [Fact]
    public async Task Akka_connection_lost_before_the_nodes_first_connect_does_not_cause_quarantine()
    {
        var quarantineTimeout = TimeSpan.FromSeconds(5);
        var settings = $"{Settings}\nakka.remote.quarantine-after-silence = {quarantineTimeout.TotalSeconds}s";
        using var network = new ProxiedNetwork();
        await using var hub = TestNode.Start("hub", $"{network.Connect()}\n{settings}", WithShortTimeouts);
        await using var leaf = TestNode.Start("leaf", $"{network.Connect()}\n{settings}", WithShortTimeouts);
        using var quarantined = Inbox.Create(hub.System);
        using var events = Inbox.Create(hub.System);
        hub.System.EventStream.Subscribe(quarantined.Receiver, typeof(QuarantinedEvent));
        hub.System.EventStream.Subscribe(events.Receiver, typeof(AssociatedEvent));
        hub.System.EventStream.Subscribe(events.Receiver, typeof(DisassociatedEvent));
        leaf.System.ActorSelection($"akka.tcp://flood@{hub.Address}/user/nobody").Tell("hello");
        Assert.IsType<AssociatedEvent>(events.Receive(Eventually.DefaultTimeout));
        network.Cut();
        Assert.IsType<DisassociatedEvent>(events.Receive(Eventually.DefaultTimeout));
        network.Heal();

        Assert.Equal(new Connected("hub"), await leaf.Flood.ConnectAsync(hub.Address));
        Assert.Throws<TimeoutException>(() => quarantined.Receive(2 * quarantineTimeout));
        network.Reset();
        await Exchange(hub, leaf, "after the next break");
    }

    /// <summary>
    /// A connection may break after Akka's handshake but before the FloodActors handshake, and the remote system may
    /// reconnect only days later.
    /// </summary>
    [Fact]
    public async Task Hardened_node_does_not_quarantine_a_silent_system_that_never_linked()
    {
        var settings = $"{Settings}\n{FloodHardening.Config()}\nakka.remote.quarantine-after-silence = 8s";
        using var network = new ProxiedNetwork();
        await using var hub = TestNode.Start("hub", $"{network.Connect()}\n{settings}");
        await using var leaf = TestNode.Start("leaf", $"{network.Connect()}\n{FloodRemoting.Config()}");
        using var events = Inbox.Create(hub.System);
        // One subscription from the start misses no event, however late this test reads it.
        Type[] types =
        [
            typeof(AssociatedEvent), typeof(DisassociatedEvent), typeof(AssociationErrorEvent),
            typeof(QuarantinedEvent),
        ];
        foreach (var type in types) hub.System.EventStream.Subscribe(events.Receiver, type);
        leaf.System.ActorSelection($"akka.tcp://flood@{hub.Address}/user/nobody").Tell("hello");
        Assert.IsType<AssociatedEvent>(events.Receive(Eventually.DefaultTimeout));
        network.Cut();
        Assert.IsType<DisassociatedEvent>(events.Receive(Eventually.DefaultTimeout));
        network.Heal();

        // Akka now either stops the hub's writer to the leaf (expected) or quarantines the leaf (a failure).
        Assert.IsType<AssociationErrorEvent>(
            events.ReceiveWhere(e => e is AssociationErrorEvent or QuarantinedEvent, Eventually.DefaultTimeout));
        Assert.Equal(new Connected("hub"), await leaf.Flood.ConnectAsync(hub.Address).Soon());
    }

    private static FloodSettings WithShortTimeouts(FloodSettings settings) => settings with
    {
        PeerTimeout = TimeSpan.FromSeconds(1),
        PingInterval = TimeSpan.FromMilliseconds(200),
    };

    private static async Task Exchange(TestNode one, TestNode other, string text)
    {
        Assert.IsType<Appended>(await one.Flood.AppendAsync($"{text}, one"));
        Assert.IsType<Appended>(await other.Flood.AppendAsync($"{text}, other"));
        await Eventually.Holds(
            () => one.Received.Contains($"{text}, other") && other.Received.Contains($"{text}, one"), text);
    }
}

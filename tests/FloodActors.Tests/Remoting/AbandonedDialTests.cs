using Akka.Actor;
using Akka.Remote;
using Akka.TestKit.TestActors;
using FloodActors.Remoting;

namespace FloodActors.Tests.Remoting;

/// <summary>
/// Akka stops its writer while it is redialling a killed peer, but leaves the dial running. A proxy delays that dial
/// until the peer's new process can answer it.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class AbandonedDialTests : IDisposable
{
    private const string Timeouts =
        """
        akka.remote {
          dot-netty.tcp.connection-timeout = 10m
          transport-failure-detector.heartbeat-interval = 100ms
          watch-failure-detector.acceptable-heartbeat-pause = 10m
        }
        """;

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromMilliseconds(500);

    private readonly int _peerPort = FreePort.Next();
    private readonly TcpProxy _proxy;
    private readonly ManualClock _clock = new();

    public AbandonedDialTests() => _proxy = new TcpProxy(_peerPort);

    public enum Transport
    {
        Sockets,
        WrappedDotNetty,

        /// <summary>Akka's own transport, with the setting that the manual recommends for it.</summary>
        AkkaWithoutPassiveConnections,
    }

    public static TheoryData<Transport> Transports => [.. Enum.GetValues<Transport>()];

    /// <summary>The survivor writes to the peer's connection, which the peer stops reading for the late dial.</summary>
    [Theory, MemberData(nameof(Transports))]
    public async Task Systems_reconnect_if_the_restarted_peer_connects_before_the_dial_arrives(Transport transport)
    {
        await using var survivor = Start("survivor", transport);
        await KillPeerAndDelayRedial(survivor, transport);
        await using var restarted = StartPeer(transport);
        using Inbox peersWatcher = Inbox.Create(restarted.System), survivorsWatcher = Inbox.Create(survivor.System);

        await AwaitInboundConnection(survivor, cause: () => peersWatcher.Watch(EchoOf(survivor, from: restarted)));
        survivorsWatcher.Watch(EchoOf(restarted, from: survivor));
        await AwaitInboundConnection(restarted, cause: _proxy.Resume);

        await AssertReplies(EchoOf(survivor, from: restarted));
        await AssertReplies(EchoOf(restarted, from: survivor));
        await AssertWatchWorks(survivor, peersWatcher);
        await AssertWatchWorks(restarted, survivorsWatcher);
    }

    /// <summary>The peer writes to the late dial, which the survivor never reads.</summary>
    [Theory, MemberData(nameof(Transports))]
    public async Task Systems_reconnect_if_the_killed_peer_is_quarantined_before_the_dial_arrives(Transport transport)
    {
        await using var survivor = Start("survivor", transport);
        var (address, uid) = await KillPeerAndDelayRedial(survivor, transport);
        using var events = Inbox.Create(survivor.System);
        survivor.System.EventStream.Subscribe(events.Receiver, typeof(QuarantinedEvent));
        ((IRemoteActorRefProvider)ProviderOf(survivor)).Quarantine(address, uid);
        Assert.IsType<QuarantinedEvent>(await events.ReceiveAsync(Eventually.DefaultTimeout));
        await using var restarted = StartPeer(transport);

        await AwaitInboundConnection(restarted, cause: _proxy.Resume);

        await AssertReplies(
            EchoOf(survivor, from: restarted),
            beforeAttempt: () => _clock.Now += HandshakeInspectingAssociation.UnusedDialTimeout);
        await AssertReplies(EchoOf(restarted, from: survivor));
    }

    public void Dispose() => _proxy.Dispose();

    private TestNode Start(string name, Transport transport, string hocon = "")
    {
        var selection = transport switch
        {
            Transport.Sockets => $"{FloodRemoting.Config()}",
            Transport.WrappedDotNetty => $"{FloodRemoting.Config()}\nakka.remote.dot-netty.tcp.flood.sockets = off",
            _ => "akka.remote.use-passive-connections = off",
        };
        var node = TestNode.Start(name, $"{selection}\n{Timeouts}\n{hocon}");
        TransportFastPath.Of(node.System).Connections.Clock = _clock;
        node.System.ActorOf(SimpleEchoActor.Props(), "echo");
        return node;
    }

    private TestNode StartPeer(Transport transport) =>
        Start("peer", transport, $"akka.remote.dot-netty.tcp {{ port = {_peerPort}, public-port = {_proxy.Port} }}");

    /// <summary>Returns the killed peer's identity, once the survivor's next dial waits in the proxy.</summary>
    private async Task<(Address Address, int Uid)> KillPeerAndDelayRedial(TestNode survivor, Transport transport)
    {
        IActorRef echo;
        int uid;
        await using (var peer = StartPeer(transport))
        {
            (echo, uid) = (EchoOf(peer, from: survivor), AddressUidExtension.Uid(peer.System));
            await AssertReplies(echo);
            _proxy.Pause();
            _proxy.CloseConnections();
        }
        await Eventually.Holds(
            () =>
            {
                echo.Tell("redial", ActorRefs.NoSender);
                return _proxy.DelayedDials > 0;
            },
            "the survivor redials");
        return (echo.Path.Address, uid);
    }

    private static IActorRefProvider ProviderOf(TestNode node) => ((ExtendedActorSystem)node.System).Provider;

    /// <summary>Returns a reference that includes the actor's uid, as a watch requires, without connecting.</summary>
    private static IActorRef EchoOf(TestNode node, TestNode from)
    {
        var path = ProviderOf(node).ResolveActorRef("akka://flood/user/echo").Path;
        return ProviderOf(from).ResolveActorRef(path.ToSerializationFormatWithAddress(ProviderOf(node).DefaultAddress));
    }

    private static async Task AwaitInboundConnection(TestNode node, Action cause)
    {
        using var events = Inbox.Create(node.System);
        node.System.EventStream.Subscribe(events.Receiver, typeof(AssociatedEvent));
        cause();
        AssociatedEvent next;
        do next = Assert.IsType<AssociatedEvent>(await events.ReceiveAsync(Eventually.DefaultTimeout));
        while (!next.IsInbound);
    }

    private static Task AssertReplies(IActorRef echo, Action? beforeAttempt = null) => Eventually.HoldsAsync(
        async () =>
        {
            beforeAttempt?.Invoke();
            Task reply = echo.Ask<string>("ping", s_askTimeout);
            await reply.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return reply.IsCompletedSuccessfully;
        },
        "the echo actor replies");

    /// <summary>Stops a node's echo actor. Its watcher learns of that only if no system message was lost.</summary>
    private static async Task AssertWatchWorks(TestNode node, Inbox watcher)
    {
        node.System.ActorSelection("/user/echo").Tell(PoisonPill.Instance);
        var notice = Assert.IsType<Terminated>(await watcher.ReceiveAsync(Eventually.DefaultTimeout));
        Assert.False(notice.AddressTerminated);
    }
}

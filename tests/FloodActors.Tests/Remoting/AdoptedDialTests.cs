using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Akka.TestKit.TestActors;
using FloodActors.Remoting;
using FloodActors.Tests.Sockets;

namespace FloodActors.Tests.Remoting;

/// <summary>
/// Akka dials for a message and then discards that message. The connection carries only heartbeats, like an abandoned
/// dial, but an endpoint writer has adopted it.
/// </summary>
public sealed class AdoptedDialTests
{
    private static readonly byte[] s_oversized = new byte[4 << 20];

    [Theory]
    [InlineData("")]
    [InlineData("akka.remote.log-remote-lifecycle-events = off")]
    [InlineData("akka.remote.dot-netty.tcp.flood.sockets = off")]
    [InlineData("akka.remote.dot-netty.tcp.applied-adapters = [trttl]")]
    public async Task Dial_stays_open_if_Akka_discards_an_oversized_message(string hocon)
    {
        await using var sender = TestNode.Start("sender", $"{FloodRemoting.Config()}\n{hocon}");
        await using var receiver = TestNode.Start("receiver", $"{FloodRemoting.Config()}\n{hocon}");
        await AssertDialStaysOpen(sender.System, receiver.System, s_oversized);
    }

    [Fact]
    public async Task Dial_stays_open_if_Akka_discards_an_unserializable_message()
    {
        await using var sender = TestNode.Start("sender", $"{FloodRemoting.Config()}");
        await using var receiver = TestNode.Start("receiver", $"{FloodRemoting.Config()}");
        await AssertDialStaysOpen(sender.System, receiver.System, new UnserializableMessage());
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    [Trait("Tier", "Integration")]
    public async Task Tls_dial_stays_open_if_Akka_discards_an_oversized_message(TransportUnderTest transport)
    {
        using var certificate = TlsPeer.Certificate("node.test");
        var setup = new DotNettySslSetup(
            certificate, suppressValidation: false, requireMutualAuthentication: true,
            CertificateValidation.PinnedCertificate(certificate.Thumbprint));
        await using var sender = TlsPeer.Start(transport, setup: setup);
        await using var receiver = TlsPeer.Start(transport, setup: setup);
        await AssertDialStaysOpen(sender.System, receiver.System, s_oversized);
    }

    private static async Task AssertDialStaysOpen(ActorSystem sender, ActorSystem receiver, object discarded)
    {
        var (connections, clock) = (TransportFastPath.Of(sender).Connections, new ManualClock());
        connections.Clock = clock;
        receiver.ActorOf(SimpleEchoActor.Props(), "echo");
        var address = receiver.OwnAddress();
        var echo = sender.ActorSelection($"{address}/user/echo");
        using var errors = Inbox.Create(sender);
        sender.EventStream.Subscribe(errors.Receiver, typeof(Error));

        echo.Tell(discarded);
        var error = Assert.IsType<Error>(await errors.ReceiveAsync(Eventually.DefaultTimeout));
        Assert.Equal("EndpointWriter", error.LogClass.Name);
        var dial = connections.Find(address)!;
        clock.Now += HandshakeInspectingAssociation.UnusedDialTimeout;
        dial.Write(AkkaPdu.Heartbeat);

        Assert.True(dial.IsOpen, "The transport closed a dial that Akka had adopted.");
        Assert.Equal("ping", await echo.Ask<string>("ping", Eventually.DefaultTimeout));
        Assert.Same(dial, connections.Find(address));
    }

    private sealed class UnserializableMessage
    {
        public string Value => throw new InvalidOperationException($"{this} cannot be serialized.");
    }
}

using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Remoting;

namespace FloodActors.Tests.Links;

/// <summary>A peer may dial an actor system that is already listening but has not yet started its node.</summary>
public class DialBeforeNodeStartTests
{
    [Theory]
    [InlineData("on"), InlineData("off")]
    public async Task Dialling_an_actor_system_before_its_node_has_started_logs_no_warning(string sockets)
    {
        var hocon = $"{FloodRemoting.Config()}\nakka.remote.dot-netty.tcp.flood.sockets = {sockets}";
        await using var early = TestNode.Start("early", hocon);
        var late = ActorSystem.Create("flood", ConfigurationFactory.ParseString(
            $$"""
            akka { loglevel = WARNING, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            {{hocon}}
            """));
        try
        {
                var warnings = AkkaLogCollector.Of(late, typeof(Warning)).Lines;
            var address = late.OwnAddress();
            var link = early.Flood.ConnectAsync($"{address.Host}:{address.Port}");
            var dialler = early.System.OwnAddress();
            await Eventually.Holds(
                () => TransportFastPath.Of(late).Connections.Find(dialler) is not null, "the dial has arrived");
            // This request travels behind the handshake on the same connection, so its reply proves that the handshake
            // has arrived.
            await early.System.ActorSelection($"{address}/user").Ask<ActorIdentity>(new Identify(1)).Soon();
            Flood.Start(late);
            await link.Soon();
            Assert.Empty(warnings);
        }
        finally
        {
            await late.Terminate();
        }
    }
}

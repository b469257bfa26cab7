using Akka.Actor;
using Akka.Remote.Transport;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the behaviour of Akka.Remote that lets the socket transport bound its send queue.</summary>
public sealed class RefusedWriteTests
{
    [Fact]
    public async Task Akka_writes_a_frame_again_after_the_transport_has_refused_it()
    {
        using var sender = Start("sender");
        using var receiver = Start("receiver");
        var guardian = await sender.ActorSelection("akka.test://receiver@memory:1/user")
            .ResolveOne(Eventually.DefaultTimeout);
        var (transport, _) = AssociationRegistry.Get(nameof(RefusedWriteTests))
            .TransportFor(new Address("test", "sender", "memory", 1))!.Value;
        var writes = 0;
        transport.WriteBehavior.Push(write =>
        {
            if (write.Item2.Span.IndexOf("marker"u8) >= 0) Interlocked.Increment(ref writes);
            return Task.FromResult(false);
        });

        var reply = guardian.Ask<ActorIdentity>(new Identify("marker"), Eventually.DefaultTimeout);
        await Eventually.Holds(() => Volatile.Read(ref writes) > 0, "the transport has refused the frame");
        transport.WriteBehavior.Pop();

        Assert.Equal("marker", (await reply).MessageId);
    }

    private static ActorSystem Start(string name) => ActorSystem.Create(name, $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
        akka.remote.enabled-transports = ["akka.remote.test"]
        akka.remote.test {
          transport-class = "Akka.Remote.Transport.TestTransport, Akka.Remote"
          applied-adapters = []
          registry-key = {{nameof(RefusedWriteTests)}}
          local-address = "test://{{name}}@memory:1"
          maximum-payload-bytes = 32000b
          scheme-identifier = test
        }
        """);
}

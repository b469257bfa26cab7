using Akka.Actor;
using FloodActors.Remoting;

namespace FloodActors.Tests.Remoting;

/// <summary>Systems that announce another system's address in their handshake.</summary>
public sealed class AddressImpersonationTests
{
    private static readonly Address Somewhere = new("akka.tcp", "flood", "somewhere", 4053);

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task System_that_claims_a_linked_peers_address_does_not_disconnect_that_peer(bool dialled)
    {
        // A peer's claim on its address expires after real-time silence. Keep it for an hour, so that a stalled test
        // machine cannot expire it.
        var hocon = $"{FloodHardening.Config()}\nakka.remote.dot-netty.tcp.flood.address-kept-for = 1h";
        await using var node = TestNode.Start("node", hocon);
        await using var honest = TestNode.Start("honest", hocon);
        var connect = dialled ? node.Flood.ConnectAsync(honest.Address) : honest.Flood.ConnectAsync(node.Address);
        Assert.IsType<Connected>(await connect);
        await node.Flood.WhenConnectedAsync();

        // The impostor is rejected and retries while it has a message to send.
        await using (var impostor = Impostor(honest))
        {
            var ended = impostor.Ended(node.Address);
            impostor.Tell(node.Address, Flood.DefaultPath, "I am honest");
            await ended;
        }

        await honest.Flood.AppendAsync("still here");
        await Eventually.Holds(() => node.Received.Contains("still here"), "the real peer's message arrives");
        Assert.DoesNotContain(node.Events, e => e is PeerDisconnected);
    }

    [Fact]
    public async Task Plain_Akka_disconnects_the_real_peer_when_an_impostor_announces_its_address()
    {
        await using var node = TestNode.Start("node");
        await using var honest = TestNode.Start("honest");
        Assert.IsType<Connected>(await honest.Flood.ConnectAsync(node.Address));
        await node.Flood.WhenConnectedAsync();
        await using var impostor = Impostor(honest);
        impostor.Tell(node.Address, Flood.DefaultPath, "I am honest");
        await Eventually.Holds(() => node.Events.Any(e => e is PeerDisconnected), "the real peer is disconnected");
    }

    [Fact]
    public async Task Peer_that_restarts_at_its_address_is_admitted_immediately()
    {
        var hocon = FloodHardening.Config().ToString();
        var fixedPort = $"{hocon}\nakka.remote.dot-netty.tcp.port = {FreePort.Next()}";
        await using var node = TestNode.Start("node", hocon);
        for (var run = 0; run < 3; run++)
        {
            await using var peer = TestNode.Start("peer", fixedPort);
            Assert.Equal(new Connected("node"), await peer.Flood.ConnectAsync(node.Address).Soon());
        }
    }

    [Fact]
    public void Address_stays_reserved_for_one_remote_system_until_timeout_release_or_an_outbound_dial()
    {
        var clock = new ManualClock();
        var claims = new AddressOwnershipTracker(TimeSpan.FromSeconds(10), clock);
        Assert.True(claims.TryClaim(Somewhere, 1, dialled: false, out var first));
        Assert.True(claims.TryClaim(Somewhere, 1, dialled: false, out var again));
        Assert.Same(first, again);
        Assert.False(claims.TryClaim(Somewhere, 2, dialled: false, out _));

        clock.Now += TimeSpan.FromSeconds(9);
        claims.RecordActivity(first);
        clock.Now += TimeSpan.FromSeconds(9);
        Assert.False(claims.TryClaim(Somewhere, 2, dialled: false, out _));
        claims.Release(first);
        Assert.False(claims.TryClaim(Somewhere, 2, dialled: false, out _)); // one connection is left
        clock.Now += TimeSpan.FromSeconds(1);
        Assert.True(claims.TryClaim(Somewhere, 2, dialled: false, out var second)); // the first claim has expired

        claims.Release(first); // a late release does not affect the second claim
        Assert.False(claims.TryClaim(Somewhere, 3, dialled: false, out _));
        claims.Release(second);
        Assert.True(claims.TryClaim(Somewhere, 3, dialled: false, out _));
        Assert.True(claims.TryClaim(Somewhere, 4, dialled: true, out _));
        Assert.False(claims.TryClaim(Somewhere, 3, dialled: false, out _));
    }

    private static UntrustedClient Impostor(TestNode of) =>
        UntrustedClient.Start(
            $"akka.remote.dot-netty.tcp {{ public-hostname = \"127.0.0.1\", public-port = "
            + $"{of.System.OwnAddress().Port} }}");
}

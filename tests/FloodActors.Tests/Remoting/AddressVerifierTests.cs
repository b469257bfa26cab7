using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using FloodActors.Remoting;
using FloodActors.Tests.Sockets;

namespace FloodActors.Tests.Remoting;

/// <summary>A node with seeds asks each address which one it advertises, before Akka connects to it.</summary>
public sealed class AddressVerifierTests : InFolder
{
    [Theory]
    [InlineData("sockets", "sockets"), InlineData("dot-netty", "dot-netty"), InlineData("akka", "akka")]
    [InlineData("sockets", "akka"), InlineData("akka", "sockets"), InlineData("akka-tls", "akka-tls")]
    public async Task Seed_that_is_listed_under_an_alias_is_linked_over_one_association_without_a_warning(
        string seedTransport, string memberTransport)
    {
        await using var seed = TestNode.Start("seed", HoconOf(seedTransport));
        using var seen = Inbox.Create(seed.System);
        foreach (var type in new[] { typeof(Warning), typeof(Error), typeof(AssociatedEvent) })
            seed.System.EventStream.Subscribe(seen.Receiver, type);
        await using var member = TestNode.Start(
            "member", HoconOf(memberTransport), s => s with { Seeds = [$"localhost:{AddressOf(seed).Port}"] });
        await member.Flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);

        Assert.DoesNotContain(member.Events, e => e is PeerRefused or PeerUnreachable { MayBeStarting: false });
        seen.Receiver.Tell("the end");
        List<Address> associated = [];
        while (await seen.ReceiveAsync(Eventually.DefaultTimeout) is not "the end" and var next)
            associated.Add((next as AssociatedEvent ?? throw new InvalidOperationException($"{next}")).RemoteAddress);
        Assert.Single(associated, AddressOf(member));
    }

    [Theory]
    [InlineData("sockets"), InlineData("dot-netty"), InlineData("akka")]
    public async Task Closed_port_is_a_refusal_and_a_TLS_mismatch_is_not(string transport)
    {
        await using var node = TestNode.Start("node", HoconOf(transport));
        await using var secured = TestNode.Start("secured", $"{HoconOf("sockets")}\n{HoconOf("akka-tls")}");
        Assert.True((await FailToVerifyAsync(node, AddressOf(node).WithPort(FreePort.Next()))).IsRefused);
        Assert.False((await FailToVerifyAsync(node, AddressOf(node).WithPort(AddressOf(secured).Port))).IsRefused);
        Assert.False((await FailToVerifyAsync(secured, AddressOf(secured).WithPort(AddressOf(node).Port))).IsRefused);
    }

    [Theory]
    [InlineData("sockets"), InlineData("akka")]
    public async Task Node_recognizes_itself_under_an_alias(string transport)
    {
        await using var node = TestNode.Start("node", HoconOf(transport));
        await using var other = TestNode.Start("other", HoconOf(transport));
        Assert.True((await FailToVerifyAsync(node, AddressOf(node).WithHost("localhost"))).IsOwnListener);
        Assert.False((await FailToVerifyAsync(node, AddressOf(other).WithHost("localhost"))).IsOwnListener);
    }

    [Fact]
    public async Task System_that_is_reachable_only_through_its_own_connection_is_linked_on_Akkas_transport()
    {
        var closed = FreePort.Next();
        await using var hidden = TestNode.Start("hidden", $"akka.remote.dot-netty.tcp.public-port = {closed}");
        await using var node = TestNode.Start("node", configure: s => s with { Seeds = [$"127.0.0.1:{closed}"] });
        await node.Flood.StatsAsync();
        await hidden.System.ActorSelection($"{AddressOf(node)}/user").ResolveOne(Eventually.DefaultTimeout);
        await node.Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    [Theory]
    [InlineData("sockets"), InlineData("dot-netty")]
    public async Task System_that_has_answered_is_probed_again_only_after_its_connection_has_ended(string transport)
    {
        var port = FreePort.Next();
        using var proxy = new TcpProxy(port);
        await using var peer = TestNode.Start(
            "peer", $"akka.remote.dot-netty.tcp {{ port = {port}, public-port = {proxy.Port} }}");
        await using var node = TestNode.Start("node", HoconOf(transport));
        var (address, verifier) = (AddressOf(peer), AddressVerifier.Of(node.System));
        DialResultRegistry.Of(node.System).Add(address);
        await node.System.ActorSelection($"{address}/user").ResolveOne(Eventually.DefaultTimeout);

        proxy.Pause();
        Assert.True(await verifier.VerifyAsync(address));
        Assert.Equal(0, proxy.DelayedDials);

        // The port still accepts connections, but the system behind it no longer answers.
        proxy.Cut();
        var connections = TransportFastPath.Of(node.System).Connections;
        await Eventually.Holds(() => connections.Find(address) is null, "the connection has ended");
        Assert.Null((await FailToVerifyAsync(node, address)).Announced);
    }

    [Fact]
    public async Task Probe_of_an_IP_address_validates_the_certificate_against_the_advertised_name()
    {
        var hocon = $$"""
            {{HoconOf("sockets")}}
            {{HoconOf("akka-tls")}}
            akka.remote.dot-netty.tcp { public-hostname = localhost, ssl.validate-certificate-hostname = on }
            """;
        await using var owner = TestNode.Start("owner", hocon);
        await using var twin = TestNode.Start(
            "twin", $"{hocon}\nakka.remote.dot-netty.tcp.public-port = {AddressOf(owner).Port}");
        Assert.False(await TransportFastPath.Of(owner.System).Probe!.ReachesAnotherAsync("127.0.0.1"));
        Assert.True(await TransportFastPath.Of(twin.System).Probe!.ReachesAnotherAsync("127.0.0.1"));
    }

    [Fact]
    public async Task Probe_sends_heartbeats_until_it_is_answered()
    {
        await using var node = TestNode.Start("node", HoconOf("sockets"));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var verifying = FailToVerifyAsync(node, AddressOf(node).WithPort(((IPEndPoint)listener.LocalEndpoint).Port));
        using (var connection = await listener.AcceptTcpClientAsync().WaitAsync(Eventually.DefaultTimeout))
        {
            await ReadFrameAsync(connection.GetStream());
            Assert.Equal(AkkaPdu.Heartbeat.ToByteArray(), await ReadFrameAsync(connection.GetStream()));
        }
        await verifying;

        static async Task<byte[]> ReadFrameAsync(Stream stream)
        {
            var length = new byte[sizeof(int)];
            await stream.ReadExactlyAsync(length);
            var frame = new byte[BitConverter.ToInt32(length)];
            await stream.ReadExactlyAsync(frame);
            return frame;
        }
    }

    private static async Task<DialResult> FailToVerifyAsync(TestNode node, Address address)
    {
        var dials = DialResultRegistry.Of(node.System);
        dials.Add(address);
        Assert.False(await AddressVerifier.Of(node.System).VerifyAsync(address));
        return dials.Find(address)!;
    }

    private static Address AddressOf(TestNode node) => node.System.OwnAddress();

    private string HoconOf(string transport)
    {
        if (transport == "akka") return "";
        if (transport != "akka-tls")
            return $"{FloodRemoting.Config()}\nakka.remote.dot-netty.tcp.flood.sockets = "
                + (transport == "sockets" ? "on" : "off");
        var path = Path.Combine(Folder, Path.GetRandomFileName()).Replace('\\', '/');
        using var certificate = TlsPeer.Certificate("localhost");
        File.WriteAllBytes(path, certificate.Export(X509ContentType.Pfx, "secret"));
        return $$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on, connection-timeout = 2m
              ssl { suppress-validation = on, certificate { path = "{{path}}", password = secret } }
            }
            """;
    }
}

using Akka.Actor;
using Akka.Event;
using FloodActors.Remoting;

namespace FloodActors.Tests.Remoting;

/// <summary>A node connects to its own advertised address, to find another node that advertises it too.</summary>
public sealed class OwnAddressProbeTests
{
    [Theory]
    [InlineData("on"), InlineData("off")]
    public async Task Probe_tells_the_node_itself_from_another_and_logs_no_warning(string sockets)
    {
        var transport = $"{FloodRemoting.Config()}\nakka.remote.dot-netty.tcp.flood.sockets = {sockets}";
        await using var owner = TestNode.Start("owner", transport);
        await using var twin = Advertising(PortOf(owner), transport);
        using var log = Inbox.Create(owner.System);
        foreach (var node in new[] { owner, twin })
            foreach (var level in new[] { typeof(Warning), typeof(Error) })
                node.System.EventStream.Subscribe(log.Receiver, level);

        Assert.False(await IsSharedAsync(owner));
        Assert.True(await IsSharedAsync(twin));
        Assert.False(await IsSharedAsync(owner));
        log.Receiver.Tell("the end");
        Assert.Equal("the end", await log.ReceiveAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Probe_finds_a_node_on_which_Akka_answers()
    {
        await using var owner = TestNode.Start("owner");
        await using var twin = Advertising(PortOf(owner), $"{FloodRemoting.Config()}");
        Assert.True(await IsSharedAsync(twin));
    }

    [Fact]
    public async Task Address_is_not_shared_with_a_node_that_advertises_another()
    {
        await using var other = TestNode.Start("other", $"{FloodRemoting.Config()}");
        using var proxy = new TcpProxy(PortOf(other));
        await using var node = Advertising(proxy.Port, $"{FloodRemoting.Config()}");
        Assert.False(await IsSharedAsync(node));
    }

    private static TestNode Advertising(int port, string transport) =>
        TestNode.Start("twin", $"{transport}\nakka.remote.dot-netty.tcp.public-port = {port}");

    private static int PortOf(TestNode node) => node.System.OwnAddress().Port!.Value;

    private static Task<bool> IsSharedAsync(TestNode node) =>
        TransportFastPath.Of(node.System).Probe!.ReachesAnotherAsync();
}

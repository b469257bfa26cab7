namespace FloodActors.Store.Tests;

/// <summary>
/// Tests how long an append with <see cref="DurabilityLevel.OnPeers"/> waits for a disconnected peer. After the
/// <c>alone-after</c> timeout, the node stops waiting for replicas.
/// </summary>
public sealed class DurableAppendWithoutPeersTests : StoreTestBase
{
    private static readonly DurabilityLevel OnOnePeer =
        DurabilityLevel.OnPeers(1) with { Timeout = TimeSpan.FromDays(1) };

    [Fact]
    public async Task Replicated_append_waits_for_a_peer_that_restarts_before_the_run_alone_timeout()
    {
        await using var node = Start("a", TimeSpan.FromMinutes(10));
        await using var peer = Start("b", TimeSpan.Zero);
        await peer.Flood.ConnectAsync(node.Address);
        await node.Flood.WhenConnectedAsync();
        await peer.Leave();
        await Eventually.Holds(() => node.Events.OfType<PeerDisconnected>().Any(), "the link has closed");

        var append = node.Flood.AppendAsync("order", OnOnePeer);
        await node.Flood.AppendAsync("later", DurabilityLevel.OnDisk);
        Assert.False(append.IsCompleted);
        peer.Start();
        await peer.Flood.ConnectAsync(node.Address);
        Assert.Equal(1, (await append.WaitAsync(Eventually.DefaultTimeout).OrThrow()).PeerDisks);
    }

    [Fact]
    public async Task Replicated_append_completes_with_only_the_local_copy_once_the_peer_has_been_offline_too_long()
    {
        await using var node = Start("a", TimeSpan.FromMilliseconds(200));
        await using var peer = Start("b", TimeSpan.Zero);
        await peer.Flood.ConnectAsync(node.Address);
        await node.Flood.WhenConnectedAsync();
        await peer.Leave();
        var appended = await node.Flood.AppendAsync("order", OnOnePeer).WaitAsync(Eventually.DefaultTimeout).OrThrow();
        Assert.Equal((true, 0), (appended.IsOnDisk, appended.PeerDisks));
    }

    [Fact]
    public async Task Replicated_append_completes_with_only_the_local_copy_on_a_node_without_configured_peers()
    {
        await using var node = Start("a", TimeSpan.FromMinutes(10));
        var appended = await node.Flood.AppendAsync("order", OnOnePeer).WaitAsync(Eventually.DefaultTimeout).OrThrow();
        Assert.Equal((true, 0), (appended.IsOnDisk, appended.PeerDisks));
    }

    private RestartableNode Start(string name, TimeSpan aloneAfter)
    {
        var node = new RestartableNode(name, Folder, settings => settings with { AloneAfter = aloneAfter });
        node.Start();
        return node;
    }
}

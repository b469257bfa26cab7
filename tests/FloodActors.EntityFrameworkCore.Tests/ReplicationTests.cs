namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A row stays until a second store has its message, and holds up no later row meanwhile.</summary>
public class ReplicationTests : OutboxTest
{
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Rows_are_published_and_kept_until_the_other_store_is_back(bool isFrozen)
    {
        var (shop, peer, network) = await StartPairAsync();
        using var _ = network;
        if (isFrozen) network.Pause();
        else await CutAsync(network, shop);
        var notes = Numbers(1200);
        await shop.CommitAsync(notes);
        await shop.ExpectAsync(notes);
        Assert.Equal(notes.Length, (await RowsAsync()).Count);
        if (isFrozen) network.Resume();
        else network.Heal();
        await WaitUntilEmptyAsync();
        await peer.ExpectAsync(notes);
        Assert.Equal(notes, shop.Notes);
        Assert.Empty(shop.Log.With("only this node has stored"));
    }

    [Fact]
    public async Task Kept_rows_survive_the_loss_of_the_relaying_instance_and_its_store()
    {
        var (shop, _, network) = await StartPairAsync("LeaveTimeout=1s");
        using (network)
        {
            await CutAsync(network, shop);
            await shop.CommitAsync("kept");
            await shop.ExpectAsync("kept");
            await shop.DisposeAsync();
        }
        var successor = Build();
        await successor.CommitAsync("new");
        await successor.StartAsync();
        await successor.ExpectAsync("kept", "new");
    }

    [Theory]
    [InlineData("AloneAfter=1s", 1, 0), InlineData("Seen:MaxCount=1000", 600, 1)]
    public async Task Wait_for_a_lost_store_ends_at_its_limit(string limit, int count, int warnings)
    {
        var (shop, _, network) = await StartPairAsync(limit, "Capacity=100", "LeaveTimeout=1s");
        using var proxy = network;
        await CutAsync(network, shop);
        await shop.CommitAsync(Numbers(count));
        await WaitUntilEmptyAsync();
        await shop.ExpectAsync(Numbers(count));
        Assert.Equal(warnings, shop.Log.With("only this node has stored").Count);
    }

    [Fact]
    public async Task Peer_without_a_store_is_not_awaited()
    {
        var shop = await Build().StartAsync();
        await Build([shop.AsPeer, "Store:Path="]).Flood.WhenCaughtUpAsync();
        await shop.CommitAsync("note");
        await WaitUntilEmptyAsync();
        await shop.ExpectAsync("note");
    }

    private static Task CutAsync(TcpProxy network, Instance shop)
    {
        network.Cut();
        return Eventually.HoldsAsync(async () => (await shop.Flood.StatsAsync()).Peers == 0, "the link has ended");
    }

    /// <summary>Starts a relaying instance, and a peer with another database that dials it through a proxy.</summary>
    private async Task<(Instance Shop, Instance Peer, TcpProxy Network)> StartPairAsync(params string[] settings)
    {
        var port = FreePort.Next();
        var network = new TcpProxy(port);
        var shop = await Build([$"Port={port}", $"PublicPort={network.Port}", .. settings]).StartAsync();
        await Eventually.Holds(() => shop.IsRelaying, "the relay runs");
        var peer = await Build([$"Peers:0=127.0.0.1:{network.Port}", .. settings], database: "other").StartAsync();
        await peer.Flood.WhenCaughtUpAsync();
        return (shop, peer, network);
    }
}

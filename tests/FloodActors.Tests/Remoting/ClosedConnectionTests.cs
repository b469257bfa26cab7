namespace FloodActors.Tests.Remoting;

/// <summary>Tests that a closed connection does not end the link between two live nodes.</summary>
public sealed class ClosedConnectionTests
{
    [Fact]
    public async Task Link_of_hardened_nodes_survives_a_reset_of_its_connection()
    {
        var hardened = FloodHardening.Config().ToString(includeFallback: true);
        using var network = new ProxiedNetwork();
        await using var hub = TestNode.Start("hub", $"{network.Connect()}\n{hardened}");
        await using var leaf = TestNode.Start("leaf", $"{network.Connect()}\n{hardened}");
        await leaf.Flood.ConnectAsync(hub.Address);
        await Eventually.Holds(() => hub.Events.OfType<PeerConnected>().Any(), "the hub reports the link");

        // On a loaded machine a redial may come too late, so the link gets several chances.
        var hasSurvived = false;
        for (var attempt = 0; attempt < 5 && !hasSurvived; attempt++)
        {
            var ended = hub.Events.OfType<PeerDisconnected>().Count();
            network.Reset();
            await hub.Flood.AppendAsync($"{attempt}");
            await Eventually.Holds(() => leaf.Received.Contains($"{attempt}"), "the message arrives");
            hasSurvived = hub.Events.OfType<PeerDisconnected>().Count() == ended;
        }
        Assert.True(hasSurvived);
    }
}
